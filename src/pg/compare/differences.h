/*
 * differences.h
 *	  Finds the keys whose rows differ between this node and another member, while both are written
 *	  to.
 */
#ifndef RP_COMPARE_DIFFERENCES_H
#define RP_COMPARE_DIFFERENCES_H

#include "postgres.h"

#include "compare/look.h"
#include "link/peer_call.h"
#include "node/shmem.h"

/* Another member, as the comparison sees it. */
typedef struct RpOther
{
	int slot;
	char name[NAMEDATALEN];
	P2pId id;
	char dsn[P2P_DSN_SIZE];
	RpPeerSession *session; /* NULL: not open */
	char *error;            /* why the last request has failed; NULL: it has not */
	bool incomplete;        /* a table could not be compared */
	Oid failed;             /* the last such table */
} RpOther;

/* Describe the member in a slot. The caller holds node->lock. */
void rp_other_set(const RpNode *node, int slot, RpOther *other);

/* A table that is being compared, piece by piece. */
typedef struct RpComparison
{
	RpNode *node;
	const RpIdentity *me;
	MemoryContext sessions; /* lives longer than the comparison */
	Oid relid;
	bool still;     /* no concurrent writes: each node reads in the snapshot of its transaction */
	bool may_count; /* a table without a key is allowed */
	bool counts;    /* the table has no key, so equal rows are counted */
	bool renews;    /* the active snapshot is the only one, and can be replaced by a later one */
	/* begin after this encoded key, if the table is divided; NULL: with the first row */
	const bytea *from;
	MemoryContext memory; /* for the whole comparison */
	uint8 seed[P2P_COMPARE_SEED_SIZE];
	uint32 npieces;
	uint32 at_most; /* maximum number of rows in a new piece */

	/* The present piece. */
	P2pPiece piece;   /* its limit is for other members; 0: its end is fixed */
	bool again;       /* a member has shortened the piece, so it must be read and compared again */
	int64 slowest_us; /* longest time that a node took to read the piece */
	uint64 *sums;     /* of the rows here */
	uint64 nrows;
	int64 listed;    /* number of rows in the longer of the last two lists */
	HTAB *found;     /* hashes of the keys whose rows differ, of any member */
	uint64 restless; /* keys that changed too often to be compared */
} RpComparison;

/* A row that a node has listed. */
typedef struct RpListed
{
	uint8 key[P2P_COMPARE_KEY_SIZE];
	uint64 hash;
	uint64 place; /* where the node has stored it: core/p2p_compare.h */
	List *others; /* uint64 *: the places of equal rows, in a table without a key */
} RpListed;

/* What one node has listed. */
typedef struct RpList
{
	P2pVector vector;
	HTAB *rows;    /* RpListed */
	HTAB *changes; /* keys that have changed since the last list; NULL: not known */
} RpList;

/*
 * Begin to compare a table, in CurrentMemoryContext: read its first piece here. The caller has set
 * node, me, sessions and relid. A table is one piece if it is `still`, or if its key has no order
 * that all nodes agree on.
 */
void rp_comparison_begin(RpComparison *comparison);
/*
 * Read the next piece here, or the present one if it must be compared again: see `again`. Returns
 * false if there is none.
 */
bool rp_comparison_next(RpComparison *comparison);
/* Go back to a piece of this table. Its end stays where it is. */
void rp_comparison_return(RpComparison *comparison, const P2pPiece *piece);
/* Begin a look (look.h) at the current piece on this node, in a snapshot that includes `covers`. */
void rp_comparison_look(const RpComparison *comparison, const P2pVector *covers, RpLook *look);
/*
 * Add the keys that differ on another member to comparison->found, up to P2P_COMPARE_MAX_KEYS in
 * all. Returns false if the member could not answer; other->error says why.
 */
bool rp_comparison_run(RpComparison *comparison, RpOther *other);
/*
 * Called for some of the ranges whose rows differ, in a memory context that is reset afterwards.
 * Sets comparison->listed. Returns false if the member has failed.
 */
typedef bool (*RpRangesVisit)(RpComparison *comparison, RpOther *other, const uint8 *ranges,
							  void *arg);
/*
 * Visit all ranges of the piece whose rows differ on another member, some at a time. Returns their
 * number, or -1 if the member could not answer; other->error says why.
 */
int rp_comparison_ranges(RpComparison *comparison, RpOther *other, RpRangesVisit visit, void *arg);
/*
 * Have both nodes list their rows of these ranges, in snapshots that include `covers`. Zero both
 * lists before the first call. After each further call, they also say which keys have changed since
 * the last call. Returns false if the member has failed.
 */
bool rp_comparison_list(RpComparison *comparison, RpOther *other, const uint8 *ranges,
						const P2pVector *covers, RpList *here, RpList *there);
/* Return whether both nodes have equal rows for a key, or neither has a row. */
bool rp_list_row_is_equal(const RpList *here, const RpList *there, const uint8 *key);
/*
 * Request something from a member, and collect the whole answer. Fills in the table and the seed.
 * Returns false if it fails.
 */
bool rp_comparison_ask(const RpComparison *comparison, RpOther *other, P2pCompare *request,
					   StringInfo answer);

#endif /* RP_COMPARE_DIFFERENCES_H */
