/*
 * state.h
 *	  The state of the model of parallel apply, which main.c describes.
 */
#ifndef PARALLEL_STATE_H
#define PARALLEL_STATE_H

#include "p2p_resolve.h"
#include "random.h"

#define ORIGINS 3
#define LOCAL 0 /* the origin of the node that is modelled */
#define MAX_SEQ 24
#define MAX_CHANGES 3 /* of a transaction */
#define MAX_GROUP 3
#define MAX_QUEUED 6
#define MAX_KEYS 16
#define TABLES 3
#define UNIQUE_TABLE 1  /* has a second unique key */
#define COUNTER_TABLE 2 /* has a counter */
#define TABLE_OF(key) ((key) % TABLES)

/* The sessions are the apply worker, the parallel workers and the clients, in this order. */
#define APPLY 0
#define WORKERS 4
#define CLIENTS 2
#define SESSIONS (1 + WORKERS + CLIENTS)
#define BIT(n) (1u << (n))

/* A departure from the rules. main.c says what each one does. */
typedef enum Plant
{
	NO_PLANT,
	CERTIFY_INSERTS_ONLY,
	FLOOR_WHEN_FIRST,
	WORKER_IGNORES_DELETES,
	CERTIFY_IGNORES_DELETES,
	IGNORE_DEPS,
	FLOOR_OF_FIRST,
	FLOOR_AT_COMMIT,
	NEXT_BEFORE_VISIBLE,
	ANY_OLDER_ROW,
	UNDECODED_IS_ANCIENT,
	DELETE_MISSING_ROW,
	UPDATE_IGNORES_UNIQUE,
	LOSER_IGNORES_LOCK,
	WAIT_FOR_ROW,
	APPLY_WAITS_FOR_TABLE,
	WORKER_WAITS_FOR_TABLE,
	KEEP_LATER_GROUPS,
	HINT_IGNORES_CANCEL,
	CERTIFY_BEFORE_WRITES,
	CERTIFY_INCOMPLETE,
	CERTIFY_BY_STAMP,
	CERTIFY_BY_LAST,
	TOMBSTONES_BEFORE_COMMIT,
	PUBLISH_WITH_ORIGIN,
	DEAD_MEANS_ABORTED,
	DEAD_LEAVES_NO_TOMBSTONES,
	EARLY_SUCCESSOR,
	NO_REBUILD,
	SKIP_BEFORE_TOAST,
	SKIP_WITH_UNIQUE,
	SKIP_BY_OWN_DEPS,
	SKIP_WITH_FULL_RULES,
	CERTIFY_DISPLACED,
	CERTIFY_WITHOUT_KEY_SET,
	ANY_OLD_ROW,
	SKIP_ANY_OLD_ROW,
	SKIP_WITH_KEY_SET,
	WORKER_LEAVES_NO_VERSIONS,
	UNDO_FIRST_GROUPED,
	VECTOR_AFTER_COMMIT,
	VECTOR_BEFORE_COMMIT,
	RESTART_IGNORES_VECTOR,
	APPLY_IGNORES_DELETES,
	BOTH_IGNORE_DELETES,
	FLOOR_OF_LAST,
	SKIP_OTHER_ORIGIN,
	SKIP_AROUND_CONFLICT,
	INSERTS_UNCHECKED,
	INSERTS_CHECKED_EARLY,
	INSERTS_CHECKED_BY_GROUP,
	POSTPONE_UNCHECKED,
	POSTPONE_WITH_UNIQUE,
	LARGE_CERTIFIED_EARLY,
	LARGE_TOMBSTONES_LATE,
	LARGE_COUNTS_AS_QUEUED,
	LARGE_ONLY_TIMEOUT,
	LARGE_AFTER_RETRY,
	LARGE_LOSER_UNLOCKED,
	LARGE_KEEPS_TOAST,
	PLANTS
} Plant;

typedef struct Txn Txn;

typedef struct Row
{
	bool exists;
	const Txn *writer; /* NULL if the version is ancient */
	int value;
	int toast;
	int unique;     /* 0 is NULL */
	bool displaced; /* it has lost its unique value, and a parallel worker does not find it */
	int count;
	const Txn *xmin; /* the writer, or a loser that has changed the counter */
} Row;

typedef struct Change
{
	P2pOp op;
	int key;
	Row row;
	int old_count;
	bool toast_unchanged; /* row.toast is not sent; only the apply worker can fetch it */
} Change;

struct Txn
{
	int origin;
	int seq;
	int seen[ORIGINS]; /* the same as deps */
	P2pVersion version;
	P2pVector deps;
	int nchanges;
	Change changes[MAX_CHANGES];
};

/* The greatest delete of each key, or NULL. */
typedef const Txn *Tombstones[MAX_KEYS];

/* For each key and origin, the seqs that have written the key, as bits. */
typedef unsigned KeySets[MAX_KEYS][ORIGINS];

typedef struct Conflict
{
	P2pConflict kind;
	const Txn *with;
	bool in_unique_key;
	bool in_key_set;
} Conflict;

/* A change in a commit group. */
typedef struct Item
{
	const Txn *txn;
	const Change *change;
	int previous;     /* the last earlier item that is known to have the same key, or -1 */
	const Txn *after; /* ends an earlier commit group that is known to have the same key */
	bool postponed;
	bool unchecked; /* an insert that may have missed an undecoded local delete */
	bool skipped;
	bool amid_skip; /* between a skipped update of its table and the one that supersedes it */
	const Txn *first_skipped; /* of the updates that this one supersedes, or NULL */
	int old_count;            /* of that update, or else of this change */
	Conflict conflict;
} Item;

typedef struct CommitGroup
{
	int ntxns;
	const Txn *txns[MAX_GROUP];
	int nitems;
	Item items[MAX_GROUP * MAX_CHANGES];
	int worker;    /* APPLY if no parallel worker has the commit group */
	bool is_large; /* one transaction outside the commit order */
	bool careful;  /* each insert waits for undecoded local deletes */
	bool checked;  /* the unchecked inserts have passed */
	bool given_up;
	bool certified; /* too early, by a planted bug */
} CommitGroup;

typedef enum Phase
{
	IDLE,
	WRITING,
	WRITTEN,
	CERTIFIED,
	LOGGED, /* the commit record is written */
	VISIBLE,
	PUBLISHED,
	GAVE_UP,
	DEAD
} Phase;

typedef struct Session
{
	Phase phase;
	CommitGroup group;
	int next_item;
	bool in_postponed; /* next_item is in its second pass */
	bool cancelled;
	int origin_held;        /* the replication origin, or LOCAL for none */
	unsigned keys;          /* locked or inserted */
	Row rows[MAX_KEYS];     /* these keys as the session sees them */
	unsigned unique_values; /* of all row versions that it has written or replaced */
	Tombstones deleted;     /* not committed yet */
	unsigned tables;        /* locked for writing rows */
	unsigned exclusive;     /* tables whose exclusive lock it holds or waits for */
	unsigned waits_for;     /* sessions, as the deadlock detector sees them */
	unsigned absent;        /* keys that it has found without a row, and so could not lock */
	unsigned overtaken;     /* those of them that a client has written since */
	Txn txn;                /* of a client */
	int next_key;           /* of a client */
} Session;

typedef struct World
{
	Random random;
	int nkeys;
	int hint_percent;
	int respelled_percent; /* of keys that have other bytes than equal keys */
	int large_percent;     /* of attempts to queue that first offer a large transaction */
	int skew;              /* the clocks of other nodes are ahead by up to a multiple of this */
	int delete_every;
	int now;
	const char *wrong;

	Txn log[ORIGINS][MAX_SEQ + 1];
	int seen[ORIGINS][ORIGINS]; /* by each node; seen[LOCAL] is visible to our readers */
	Row rows[ORIGINS][MAX_KEYS];
	P2pStamp floor[ORIGINS];

	int decoded;           /* local transactions that capture has read */
	int progress[ORIGINS]; /* of the replication origins */
	int vector[ORIGINS];   /* the progress in the table row */
	int logged[ORIGINS];   /* the true progress, which the apply worker must not use */
	Session sessions[SESSIONS];

	/* what one process would have */
	Row serial_rows[MAX_KEYS];
	Tombstones serial_tombstones;
	KeySets serial_versions;

	/* the private memory of the apply worker */
	Tombstones tombstones;
	KeySets versions;
	int applied[ORIGINS];
	CommitGroup queue[MAX_QUEUED];
	int nqueued;
	const Txn *alone[MAX_GROUP]; /* the rest of a failed commit group, to be applied one by one */
	int nalone;
	CommitGroup large; /* open if a parallel worker has it */
} World;

/* How often the paths were taken, over all seeds. */
typedef struct Totals
{
	long parallel;
	long uncertified;
	long failed;
	long skipped;
	long conflicts;
	long mixed;
	long careful;
	long postponed;
	long large;
	long large_conflicts;
	long deaths;
	long crashes;
} Totals;

extern World w;
extern Plant plant;
extern Totals totals;

static inline int
any(int n)
{
	return (int) random_below(&w.random, (uint32_t) n);
}

static inline void
require(bool condition, const char *otherwise)
{
	if (!condition && w.wrong == NULL)
		w.wrong = otherwise;
}

#endif /* PARALLEL_STATE_H */
