/*
 * base.h
 *	  Which of the former member's transactions both this database and the group have.
 */
#ifndef RP_JOIN_BASE_H
#define RP_JOIN_BASE_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/hsearch.h"

#include "join/former.h"
#include "transfer/donor_session.h"

/* The result of rp_base_find(). */
typedef struct RpBase
{
	RpFormer former;
	uint64 own_seq;    /* both have the former member's transactions up to this one */
	bool is_exact;     /* the group has no later one */
	bool has_all;      /* the group has all transactions of this database */
	HTAB *unsent_xids; /* those that the group may lack; NULL if the WAL does not tell */
	HTAB *written;     /* what these have written; NULL if the WAL does not tell */
} RpBase;

/* Ask the sponsor, and read the WAL. The result is in CurrentMemoryContext. In a write. */
RpBase *rp_base_find(RpJoin *join);

/* Return whether the group may lack the transaction that has written a row of a local table. */
bool rp_base_may_lack(const RpBase *base, TupleTableSlot *row);

/*
 * Return whether the keys are known that the group may lack for a table. If so, *keys is a list of
 * HeapTuple, in which only the columns of the key are set. A key can be there several times.
 */
bool rp_base_keys(const RpBase *base, Oid table, List **keys);

/* Return whether the sponsor's snapshot has all transactions of join->state. */
bool rp_sponsor_has_applied(RpJoin *join);

#endif /* RP_JOIN_BASE_H */
