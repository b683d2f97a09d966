/*
 * differences.h
 *	  Finds the keys whose rows differ between this node and another member, while both are written
 *	  to.
 */
#ifndef RP_COMPARE_DIFFERENCES_H
#define RP_COMPARE_DIFFERENCES_H

#include "postgres.h"

#include "compare/look.h"
#include "compare/others.h"
#include "node/shmem.h"

/*
 * The state of comparing one table with other members. A large table is compared in pieces, which
 * are intervals of its key (piece.h).
 */
typedef struct RpComparison
{
	RpNode *node;
	const RpIdentity *me;
	MemoryContext sessions; /* holds the sessions with other members; outlives the comparison */
	Oid relid;
	bool still;     /* nobody writes concurrently, so each node uses its transaction's snapshot */
	bool may_count; /* the caller accepts a table without a key */
	bool counts;    /* the table has no key, so equal rows are counted */
	/* the active snapshot is this backend's only one, and may be replaced with a newer one */
	bool renews;
	/* encoded key after which the first piece starts; NULL to start with the first row */
	const bytea *from;
	MemoryContext memory;              /* for the whole comparison */
	uint8 seed[P2P_COMPARE_SEED_SIZE]; /* random seed for the hashes, used by all nodes */
	uint32 npieces;                    /* number of pieces so far */
	uint32 at_most;                    /* maximum number of rows in a new piece */

	/* The remaining fields describe the current piece. */
	P2pPiece piece;   /* its bounds; a member may shorten it unless piece.limit is 0 */
	bool again;       /* a member has shortened the piece, so it must be read and compared again */
	int64 slowest_us; /* longest time that a node took to read the piece */
	uint64 *sums;     /* for each hash range, the sum of the local rows' hashes */
	uint64 nrows;     /* number of local rows */
	int64 listed;     /* row count of the longer list from the last rp_comparison_list() */
	HTAB *found;      /* hashes of the keys whose rows differ on any member */
	uint64 restless;  /* number of keys that changed too often to be compared */
} RpComparison;

/* One row in an RpList. */
typedef struct RpListed
{
	uint8 key[P2P_COMPARE_KEY_SIZE]; /* hash of the row's key */
	uint64 hash;                     /* hash of the row */
	uint64 place; /* the row's location on the node that listed it: see rp_look_place() */
	List *others; /* in a table without a key, the places (uint64 *) of further equal rows */
} RpListed;

/* The hashes of one node's rows in some hash ranges: a result of rp_comparison_list(). */
typedef struct RpList
{
	P2pVector vector; /* of the snapshot in which the rows were read */
	bool is_judged;   /* see RpLook */
	HTAB *rows;       /* RpListed entries, by the hash of the key */
	HTAB *changes; /* hashes of the keys that changed since the previous list; NULL if not known */
} RpList;

/*
 * Begin to compare a table, and hash the local rows of its first piece. The caller must have set
 * the fields node, me, sessions and relid. Allocates in CurrentMemoryContext. The whole table is
 * one piece if `still` is set, or if its key has no order that all nodes agree on.
 */
void rp_comparison_begin(RpComparison *comparison);
/*
 * Advance to the next piece of the table, and hash its local rows. If comparison->again is set,
 * hash the current piece again instead. Returns false at the end of the table.
 */
bool rp_comparison_next(RpComparison *comparison);
/*
 * Make an earlier piece of the table current again, and hash its local rows. No member may shorten
 * the piece this time.
 */
void rp_comparison_revisit(RpComparison *comparison, const P2pPiece *piece);
/*
 * Open the current piece of the local table for reading, in a snapshot that includes the vector
 * `covers`. The caller must pass *look to rp_look_end() (look.h).
 */
void rp_comparison_look(const RpComparison *comparison, const P2pVector *covers, RpLook *look);
/* Let VACUUM remove what only earlier snapshots see, if comparison->renews allows that. */
void rp_comparison_renew(const RpComparison *comparison);
/* Ask all of `others` (RpOther) at once for their sums of the current piece. */
void rp_comparison_sums_ask(RpComparison *comparison, const List *others);
/*
 * Compare the current piece with the member `other`, after rp_comparison_sums_ask(). Adds the keys
 * whose rows differ to comparison->found, which takes at most P2P_COMPARE_MAX_KEYS keys. Returns
 * false if the member could not answer, with the reason in other->call.error.
 */
bool rp_comparison_run(RpComparison *comparison, RpOther *other);
/*
 * The callback of rp_comparison_ranges(). `ranges` is a bitmap of some hash ranges whose rows
 * differ. The callback runs in a memory context that is reset afterwards. It must set
 * comparison->listed, and return false if the member has failed.
 */
typedef bool (*RpRangesVisit)(RpComparison *comparison, RpOther *other, const uint8 *ranges,
							  void *arg);
/*
 * Find the hash ranges (core/p2p_compare.h) of the current piece whose rows differ on the member
 * `other`, and pass them to `visit` in groups, unless that is NULL. Returns the number of differing
 * ranges. Returns -1 if the member could not answer, with the reason in other->call.error.
 */
int rp_comparison_ranges(RpComparison *comparison, RpOther *other, RpRangesVisit visit, void *arg);
/*
 * List the hashes of the local rows in *here, and those of the member's rows in *there. Only the
 * hash ranges in the bitmap `ranges` are listed. Both snapshots include the vector `covers`. Zero
 * both lists before the first call. Later calls also report which keys have changed since the
 * previous call. Returns false if the member has failed.
 */
bool rp_comparison_list(RpComparison *comparison, RpOther *other, const uint8 *ranges,
						const P2pVector *covers, RpList *here, RpList *there);
/*
 * Return whether two lists have equal rows for the key hash `key`, or neither has a row. A
 * displaced row does not equal a row in the table.
 */
bool rp_list_row_is_equal(const RpList *here, const RpList *there, const uint8 *key);
/*
 * Send a COMPARE request to the member `other`, and collect the whole reply in `answer`. Fills in
 * the table and the seed of the request from `comparison`. Returns false on failure.
 */
bool rp_comparison_ask(const RpComparison *comparison, RpOther *other, P2pCompare *request,
					   StringInfo answer);
/* The same for the only request to a member: the session is closed afterwards. */
bool rp_comparison_ask_once(const RpComparison *comparison, RpOther *other, P2pCompare *request,
							StringInfo answer);

#endif /* RP_COMPARE_DIFFERENCES_H */
