/*
 * base.h
 *	  Which of the former member's transactions both this database and the group have.
 */
#ifndef RP_JOIN_PLAN_BASE_H
#define RP_JOIN_PLAN_BASE_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "utils/hsearch.h"

#include "p2p_unsent.h"

#include "transfer/donor_session.h"
#include "transfer/former.h"

/* The result of rp_base_find(). */
typedef struct RpBase
{
	RpFormer former;
	uint64 own_seq; /* both have the former member's transactions up to this one */
	bool is_exact;  /* the group has no later one */
	bool has_all;   /* the group has all transactions of this database */
	HTAB *commits;  /* local transactions after the base; NULL if the WAL does not tell */
	HTAB *written;  /* RpWritten: what these have written; NULL if the WAL does not tell */
	P2pUnit *units; /* of those that the group may lack */
	int nunits;
} RpBase;

/* A key that the group may lack. */
typedef struct RpWrittenKey
{
	HeapTuple row; /* only the columns of the key are set */
	P2pUnit writer;
} RpWrittenKey;

/* What this database has written to one table. */
typedef struct RpWritten
{
	Oid table;
	bool knows_keys;
	List *keys; /* RpWrittenKey *; a key can be there several times */
	bool knows_writers;
	List *writers;  /* P2pUnit: the transactions that the group may lack */
	int64 appended; /* rows inserted after the base; -1 if that is unknown, or was not all */
} RpWritten;

/* Ask the sponsor, and read the WAL. The result is in CurrentMemoryContext. In a write. */
RpBase *rp_base_find(RpJoin *join);

/* Return whether the group may lack the transaction that has written a row of a local table. */
bool rp_base_may_lack(const RpBase *base, TupleTableSlot *row);

/* Return whether a local transaction after the base has written a row. Needs base->commits. */
bool rp_base_precedes(const RpBase *base, TupleTableSlot *row);
/* Return the transaction that has written such a row. */
P2pUnit rp_base_writer(const RpBase *base, TupleTableSlot *row);

/* Return what the WAL says about a table. */
RpWritten rp_base_written(const RpBase *base, Oid table);

/* Unite all transactions that may have written a table, and return their unit. */
P2pUnit rp_base_unite(const RpBase *base, const RpWritten *written);

/* Return whether the sponsor's snapshot has all transactions of join->state. */
bool rp_sponsor_has_applied(RpJoin *join);

#endif /* RP_JOIN_PLAN_BASE_H */
