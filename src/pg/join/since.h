/*
 * since.h
 *	  Copies what has changed since the tables here were left behind, instead of comparing them.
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
 * Make a table like that of the sponsor. Returns false if it has to be compared. Adds the number of
 * rows that were copied or deleted to *rows, at least. since: NULL: false.
 */
bool rp_since_copy(RpJoin *join, const RpSince *since, const RpJoinTable *table, Oid relid,
				   uint64 *rows);

#endif /* RP_JOIN_SINCE_H */
