/*
 * misfits.h
 *	  Finds the displaced rows that violate a constraint of their table, and takes them away.
 */
#ifndef RP_SCHEMA_LATE_ROWS_MISFITS_H
#define RP_SCHEMA_LATE_ROWS_MISFITS_H

#include "postgres.h"

/* What to check for, and what to do. */
typedef enum RpMisfitRule
{
	RP_MISFITS_OF_CHECKS, /* only report those that violate a valid CHECK */
	RP_MISFITS_OF_ALL,    /* also those that violate NOT NULL or the partition bound */
	RP_MISFITS_DISCARD    /* move all of these to the history; only in the session of a client */
} RpMisfitRule;

/* Return whether a table has no displaced row that violates its constraints, or has none left. */
bool rp_misfits_resolve(Oid table, RpMisfitRule rule);

#endif /* RP_SCHEMA_LATE_ROWS_MISFITS_H */
