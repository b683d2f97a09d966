/*
 * key_versions.h
 *	  The versions of each key in the recent part of the change logs, read when they are needed.
 */
#ifndef RP_VERSIONS_KEY_VERSIONS_H
#define RP_VERSIONS_KEY_VERSIONS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "p2p_statements.h"

#include "rows/relation.h"

/* A shape in the attribute numbers of the local table, from 0. Key columns are left out. */
typedef struct RpShape
{
	P2pShape columns;
	bool writes_dropped; /* the update has also set a column that does not exist any more */
} RpShape;

typedef struct RpLoggedTransaction
{
	uint64 seq;
	P2pStamp stamp;
	uint32 ndeps;
	const P2pVectorEntry *deps;
} RpLoggedTransaction;

typedef struct RpLoggedVersion
{
	const RpLoggedTransaction *transaction;
	uint32 step;
	P2pOp op;
} RpLoggedVersion;

/* Versions of one key that have the same origin and the same shape, in the order of their log. */
typedef struct RpChain
{
	struct RpChain *next;
	const RpShape *shape; /* NULL: they have none */
	uint32 count;
	uint32 capacity;
	RpLoggedVersion versions[FLEXIBLE_ARRAY_MEMBER];
} RpChain;

/*
 * Return chains (RpChain *) that have all versions of a key in the transactions of a member after
 * after_seq and up to last_seq, including the truncates of its table. They can have further ones.
 * The chains are valid until a call for the same member with other seqs.
 *
 * If reading the log takes long, the apply worker gets an ERROR, so that it can serve other
 * origins. The next call continues.
 */
List *rp_key_versions(int slot, uint64 after_seq, uint64 last_seq, Oid relid, RpKeyHash key);

/* Note that a table may have changed. Raises no error. */
void rp_key_versions_invalidate(void);
/* Call this before the first lookup for a conflict. No earlier chain is valid afterwards. */
void rp_key_versions_begin(void);
/* Free what no conflict has needed lately. Call this outside of a transaction. */
void rp_key_versions_upkeep(void);

#endif /* RP_VERSIONS_KEY_VERSIONS_H */
