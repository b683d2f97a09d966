/*
 * since.h
 *	  Copies only the rows that have changed since the known state of the local tables, instead of
 *	  comparing the tables.
 */
#ifndef RP_JOIN_SINCE_H
#define RP_JOIN_SINCE_H

#include "postgres.h"

#include "join/plan.h"
#include "transfer/donor_session.h"

/*
 * Ask the sponsor what has changed since join->state. Returns NULL if that is not known, and all
 * tables have to be compared.
 */
typedef struct RpSince RpSince;
RpSince *rp_since_ask(RpJoin *join);
/*
 * Make a table equal to the sponsor's. Returns false if the table must be compared instead, which
 * is always the case if since is NULL. Adds to *rows a lower bound of the number of rows that were
 * copied or deleted.
 */
bool rp_since_copy(RpJoin *join, const RpSince *since, const RpJoinTable *table, Oid relid,
				   uint64 *rows);

#endif /* RP_JOIN_SINCE_H */
