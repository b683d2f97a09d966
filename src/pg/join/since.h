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

/* The sponsor's report of which tables have changed; see rp_since_ask(). */
typedef struct RpSince RpSince;

/*
 * Ask the sponsor which tables have changed since join->state, the vector of the transactions that
 * the local tables contain. Returns NULL if that is not known; then all tables must be compared.
 */
RpSince *rp_since_ask(RpJoin *join);

/*
 * Make the local table relid equal to the sponsor's table, by replacing only the rows that have
 * changed. since is the result of rp_since_ask(). Returns false if the table must be compared
 * instead, which is always the case if since is NULL. Adds to *rows a lower bound on the number of
 * rows that were copied or deleted.
 */
bool rp_since_copy(RpJoin *join, const RpSince *since, const RpJoinTable *table, Oid relid,
				   uint64 *rows);

#endif /* RP_JOIN_SINCE_H */
