/*
 * state.h
 *	  The data of the model of foreign keys: the schema, transactions, sessions and nodes.
 */
#ifndef INTEGRITY_STATE_H
#define INTEGRITY_STATE_H

#include <stdint.h>

#include "model.h"
#include "random.h"

constexpr int NODES = 3;
constexpr int TABLES = 3;
constexpr int IDS = 4; /* ids and other values go from 1 to this; 0 is NULL */
constexpr int KEYS = TABLES * IDS;
constexpr int MAX_UNIQUES = 2; /* of a table, besides its primary key */
constexpr int MAX_FOREIGN_KEYS = 2 * TABLES;
constexpr int MAX_TXNS = 64;
constexpr int MAX_CHANGES = 16; /* of a transaction */
constexpr int MAX_GROUPED = 3;  /* transactions of a commit group */
constexpr int CLIENTS = 2;
constexpr int MAX_QUEUED = 3; /* commit groups */

/* Indexes of Node.sessions. The clients come first. */
constexpr int UPKEEP = CLIENTS; /* the apply worker, when it walks or scans */
constexpr int QUEUE = UPKEEP + 1;
constexpr int SESSIONS = QUEUE + MAX_QUEUED;

/* Each one changes a rule at the place where planted() asks for it. */
typedef enum Plant
{
	NO_PLANT,
	NO_GRANDCHILDREN,
	PARENT_UNLOCKED,
	NO_DELETE_LOCK,
	SKIP_DESPITE_DELETE,
	SKIP_DESPITE_DISPLACED,
	SKIP_FOR_UNIQUE_COLUMN,
	SKIP_FOR_LATE_ROW,
	SKIP_AFTER_CONFLICT,
	SKIP_FOR_DISPLACED_CHILD,
	SKIP_FOR_CHANGED_KEY,
	LOCAL_DELETE_UNCOUNTED,
	DISPLACED_DELETE_UNCOUNTED,
	IDLE_DELETE_UNCOUNTED,
	LATER_DELETE_IS_SEEN,
	VECTOR_LOST,
	WORKER_CHECKS_EARLY,
	WALK_BESIDE_WORKER,
	PARENT_WAKES_NO_CHILD,
	NOTHING_DUE_AFTER_START,
	NO_PINS_FOR_ORPHANS,
	NO_CLAIMS,
	ONE_BY_ONE,
	GREATER_ROW_WAITS,
	NEW_CLAIM_WAKES_NO_RIVAL,
	LOST_CLAIM_WAKES_NO_RIVAL,
	CLAIM_IGNORES_PARENTS,
	STAND_IN_DISPLACED,
	NO_SCAN_FOR_NEW_KEY,
	NO_SCAN_AFTER_END,
	ENDING_LOST,
	END_IGNORES_WRITERS,
	END_WAKES_NOTHING,
	BUGS,
	/* these are correct as well */
	DISPLACEMENT_UNCOUNTED = BUGS,
	SKIP_DESPITE_END,
	PLANTS
} Plant;

/* A set of keys, tables, columns, values or foreign keys, with one bit for each. */
typedef unsigned Set;

/* The columns of every table. U and V can be unique, and F and G can be references. */
typedef enum Column
{
	ID,
	U,
	V,
	F,
	G,
	COLUMNS
} Column;

/* With the id 0, there is no row. */
typedef struct Row
{
	uint8_t values[COLUMNS];
} Row;

typedef enum Action
{
	NO_ACTION,
	CASCADE, /* also ON UPDATE */
	SET_NULL
} Action;

typedef struct ForeignKey
{
	int child;
	Column column;
	int parent;
	Column referenced;
	Action on_delete;
	bool has_stand_ins; /* SET NULL, and the column is in no unique index */
} ForeignKey;

typedef struct Schema
{
	int ntables;
	Set uniques[TABLES][MAX_UNIQUES]; /* columns; an empty set is no index */
	ForeignKey fks[MAX_FOREIGN_KEYS];
	int nfks;
	bool by_statement; /* otherwise the handler is last_writer_wins */
} Schema;

/* The roles of the foreign keys that are enforced. */
typedef struct Plan
{
	Set soft;          /* an orphan gets a stand-in */
	Set cyclic;        /* of the others, those within a cycle of tables */
	Set outer;         /* the rest */
	Set above[TABLES]; /* a table and its ancestors, by cyclic and outer keys */
} Plan;

typedef struct Vector
{
	uint8_t seqs[NODES];
} Vector;

typedef enum ChangeKind
{
	INSERT,
	NEW_KEY, /* the insert that follows the delete, when an update changes the id */
	UPDATE,
	DELETE
} ChangeKind;

typedef struct Change
{
	ChangeKind kind;
	int key;
	Row row;
	uint8_t writes; /* columns: the shape of an update */
	uint8_t reads;
} Change;

/* The id of an exemption is the number of the transaction that has added it. */
typedef struct Txn
{
	int number; /* in the order of all commits */
	int origin;
	int seq;
	int stamp;
	Vector deps; /* with seq - 1 for the origin */
	Change changes[MAX_CHANGES];
	int nchanges;
	Set toggles; /* foreign keys that it adds or drops */
	Set exempts; /* foreign keys that get an exemption */
	int ended_fk;
	uint64_t ended; /* exemptions of that key */
} Txn;

/* What a node stores for one key. With both rows, the first one is a stand-in. */
typedef struct Cell
{
	Row row;
	Row displaced;
	bool is_pinned;
	const Txn *writer; /* nullptr if the version is forgotten */
} Cell;

typedef struct Catalog
{
	Set declared; /* foreign keys */
	Set ending;   /* an exemption has ended, and the tables may still have orphans */
	uint64_t exemptions[MAX_FOREIGN_KEYS];
} Catalog;

/* What apply must check before its commit, for each foreign key. */
typedef struct Notes
{
	Set values[MAX_FOREIGN_KEYS];
	Set vouched[MAX_FOREIGN_KEYS];          /* new references that their origins have checked */
	Vector seen[MAX_FOREIGN_KEYS][IDS + 1]; /* by all these origins */
} Notes;

typedef enum Phase
{
	IDLE,
	QUEUED,
	WRITTEN,
	CHECKED
} Phase;

typedef struct Node Node;

/* A local transaction. It reads the committed cells, except for those that it has written. */
typedef struct Session
{
	Node *node;
	Phase phase;
	bool is_parallel;
	bool must_wait;  /* the current step has met a lock, and does not count */
	bool must_abort; /* the server refuses a client, or apply gives up */
	const Txn *txns[MAX_GROUPED];
	int ntxns;
	const Txn *current; /* the one that is being applied */
	Vector past;        /* of a commit group: all that precedes it in the queue */

	Cell cells[KEYS];
	Set written;
	Set locked;       /* FOR NO KEY UPDATE; includes the written keys */
	Set exclusive;    /* FOR UPDATE */
	Set shared;       /* FOR KEY SHARE */
	Set delete_locks; /* tables */
	Set relied_on;    /* foreign keys whose own exemptions a client has locked */

	Notes notes;
	Vector deletes[TABLES];
	Set judged;  /* displaced rows that are due again after an abort */
	Set scanned; /* foreign keys whose ending is complete with the commit */
} Session;

/* What a crash loses. */
typedef struct Memory
{
	Vector deletes[TABLES]; /* each origin's last transaction that has deleted or displaced */
	Vector key_changes;     /* the same for schema changes and ends of exemptions */
	Set due;
	Set claims;
	Set watches[KEYS]; /* a write of these keys makes a displaced row due */
	Set round_tables;  /* that the current round has not walked yet */
	Set round_rows;    /* of the current table, which are not judged yet */
	Set round_claims;  /* judged in this round */
	int nqueued;
	int nalone; /* so many transactions are applied alone */
} Memory;

struct Node
{
	int number;
	Cell cells[KEYS];
	Catalog catalog;
	Vector applied;
	int floor; /* of stamps */
	Memory memory;
	Session sessions[SESSIONS];
	Txn drafts[CLIENTS];
};

typedef struct World
{
	Random random;
	Schema schema;
	Set first_declared;
	Node nodes[NODES];
	int ntxns;
	int clock;
	bool is_serial;
	const char *wrong;

	/* these differ from seed to seed */
	int nids;
	int nvalues;
	int skew;
	int max_grouped;
	int parallel_percent;
	int unchecked_percent; /* of clients that switch the triggers off */
	int whole_percent;     /* of walks that judge all rows of a table */
	int delete_percent;
	int new_key_percent;
} World;

/* How often something has happened, in all histories. */
typedef struct Totals
{
	long txns;
	long merges;
	long orphans;
	long stand_ins;
	long skips;
	long parallel_commits;
	long give_ups;
	long claims;
	long joint_returns;
	long ends;
	long crashes;
} Totals;

extern World w;
extern Totals totals;

/* Run a statement for each member of a set, in ascending order. */
#define foreach(member, set) \
	for (int member##_rest = (int) (set), member; \
		 member##_rest != 0 && ((member) = set_first((Set) member##_rest), true); \
		 member##_rest &= member##_rest - 1)

static inline Set
bit(int member)
{
	return 1U << member;
}

static inline bool
has(Set set, int member)
{
	return (set & bit(member)) != 0;
}

static inline int
set_first(Set set)
{
	return __builtin_ctz(set);
}

static inline int
set_count(Set set)
{
	return __builtin_popcount(set);
}

static inline bool
planted(Plant plant)
{
	return model_plant == (int) plant;
}

static inline int
any(int n)
{
	return (int) random_below(&w.random, (uint32_t) n);
}

static inline bool
chance(int percent)
{
	return any(100) < percent;
}

/* Return a random member of a set that is not empty. */
static inline int
any_of(Set set)
{
	for (int n = any(set_count(set)); n > 0; n--)
		set &= set - 1;
	return set_first(set);
}

static inline void
require(bool condition, const char *otherwise)
{
	if (!condition && w.wrong == nullptr)
		w.wrong = otherwise;
}

#endif /* INTEGRITY_STATE_H */
