/*
 * node_state.h
 *	  The state of one node: its tables, WAL and logs, shared memory, and the memory of its workers.
 *
 * A node is identified by its index, and the first byte of its id is that index + 1. Where the
 * server has a local slot number, the model uses the index.
 */
#ifndef SIM_NODE_STATE_H
#define SIM_NODE_STATE_H

#include "p2p_cursor.h"
#include "p2p_relay.h"
#include "p2p_stability.h"

#include "random.h"
#include "transaction.h"

#define MAX_EFFECTS (MAX_OPS * MAX_KEYS + MAX_CHANGES)
#define MAX_SESSIONS 5 /* clients of one node at once */
#define MAX_QUEUE 64   /* transactions that wait for a free session */
#define MAX_WAL 4096   /* records of one node */
#define MAX_SEQ 512    /* transactions of one origin */
#define MAX_XIDS 4096
#define NONE 0xFF
#define COPIED 0xFE /* version index: a row that a join copied */

/* --- what is on disk --- */

typedef struct Row
{
	bool exists;
	uint32_t xid;
	uint32_t value;
	Local *truth;
} Row;

/* The effect of a WAL record on one key or member. */
typedef struct Effect
{
	uint8_t what; /* EFFECT_... */
	uint8_t table;
	uint8_t key;
	uint32_t value;
	struct Local *truth;
	const P2pNumbers *numbers;
} Effect;

/* ADMIT and later ones: of member `key`, by member `table`. In the order of OP_ADMIT and later. */
enum
{
	EFFECT_ROW,
	EFFECT_GONE,
	EFFECT_ADMIT,
	EFFECT_LEAVE,
	EFFECT_EVICT,
	EFFECT_FREEZE,
	EFFECT_GIVE,
	EFFECT_TAKE
};

/* FLOOR, BATCH: notes of apply, before its lookups and before its commit. */
typedef enum WalKind
{
	WAL_LOCAL,
	WAL_REMOTE,
	WAL_COPY,
	WAL_BARRIER,
	WAL_FLOOR,
	WAL_BATCH
} WalKind;

typedef struct Wal
{
	uint8_t kind;
	uint8_t origin;
	uint8_t neffects;
	uint32_t xid;
	uint32_t seq;   /* remote: origin_lsn */
	P2pStamp stamp; /* remote: origin_timestamp; copy, note: floor */
	P2pStamp time;  /* of the commit record */
	Local *local;   /* local, remote: the transaction */
	Batch *batch;   /* of a note */
	Effect *effects;
	uint32_t vector[MAX_NODES]; /* applied, this record included (for checks) */
	P2pStamp greatest;          /* greatest stamp applied up to here (for checks) */
} Wal;

/* A position record of the own log. */
typedef struct Position
{
	bool there;
	uint32_t lsn;
	uint32_t seq;
	uint32_t batches; /* before it */
	P2pStamp stamp;
	P2pStamp floor;
	uint32_t vector[MAX_NODES];
} Position;

/* The change log of one origin on one node. Batches [first, synced) are durable. */
typedef struct Log
{
	bool open;
	uint32_t first;
	uint32_t count;
	uint32_t synced;
	P2pCursor cursor; /* after the last batch */
	Batch *batches[MAX_SEQ];
} Log;

typedef struct VersionEntry
{
	uint8_t origin; /* NONE = no entry */
	bool synced;
	uint32_t seq;
	P2pStamp stamp;
} VersionEntry;

typedef enum MemberStatus
{
	MEMBER_FREE,
	MEMBER_ADMITTED,
	MEMBER_LEFT,
	MEMBER_EVICTED
} MemberStatus;

/* The members according to a node's tables. */
typedef struct Catalog
{
	uint8_t members[MAX_NODES]; /* MemberStatus */
	uint32_t left_seq[MAX_NODES];
	uint32_t frozen[MAX_NODES][MAX_NODES]; /* [by][gone]: 1 + seq; 0 = not announced */
	P2pNumberOwner numbers[MAX_NODES];
	uint8_t asked[MAX_NODES];      /* as in P2pNumberPeer */
	uint8_t given_to[MAX_NODES];   /* 1 + the last node to which each gave numbers */
	uint8_t evicted_by[MAX_NODES]; /* 1 + the first of the nodes that have evicted it */
} Catalog;

/* The content of the disk besides logs and WAL: the result of the flushed WAL. */
typedef struct Disk
{
	Row rows[NTABLES][MAX_KEYS];
	Catalog catalog;
	uint32_t required[MAX_NODES];
	uint32_t next_xid;
	uint8_t status;
	uint8_t donor;
	uint32_t confirmed;
	Position position;
} Disk;

/* --- clients --- */

/* The owner of a lock: 0 for none, 1 + session, or apply. */
#define BY_APPLY 100

typedef struct Cell
{
	Row row;     /* committed and visible */
	Row pending; /* the row as the owner of the lock has changed it */
	uint8_t locked_by;
} Cell;

typedef enum SessionPhase
{
	SESSION_FREE,
	SESSION_RUNS,
	SESSION_COMMITS,
	SESSION_WRITTEN
} SessionPhase;

/* A client's transaction. */
typedef struct Session
{
	uint8_t phase;
	uint8_t nwanted;
	uint8_t next;
	bool async;
	uint32_t xid;
	uint32_t lsn;
	uint32_t blocked; /* tries in a row */
	P2pStamp time;
	const Op *wanted;
	Local *local;
} Session;

/* --- workers --- */

typedef struct PendingVersion
{
	uint32_t xid;
	uint32_t seq;
	P2pStamp stamp;
} PendingVersion;

typedef enum CaptureStage
{
	CAPTURE_DOWN,
	CAPTURE_READS,
	CAPTURE_APPENDED,
	CAPTURE_SYNCED,
	CAPTURE_ENTERED
} CaptureStage;

/* The memory of the capture worker. */
typedef struct Capture
{
	uint8_t stage;
	uint32_t read_lsn; /* done_lsn */
	uint32_t captured[MAX_NODES];
	uint32_t seq;
	P2pStamp stamp;
	P2pStamp floor; /* from the WAL up to read_lsn */
	uint32_t nbody;
	Captured *body[MAX_SEQ];
	uint32_t npending;
	PendingVersion pending[MAX_SEQ];
	Position position;  /* appended, not synced yet */
	uint32_t below_xid; /* 0 = none */
	uint32_t below_lsn;
	uint32_t synced_lsn;
	bool appended;
	uint32_t alone;    /* seal so many transactions each alone after a start */
	bool out;          /* the appended batch may be served before it is synced */
	uint32_t unsynced; /* number of published batches that are not synced */
	uint32_t appended_tick;
	uint32_t confirm_lsn;              /* next position of the slot; 0 = none */
	uint32_t confirm_noted[MAX_NODES]; /* notes before that position */
} Capture;

typedef struct KeyEntry
{
	bool there;
	bool is_row;
	P2pVersion version;
} KeyEntry;

typedef enum ApplyStage
{
	APPLY_DOWN,
	APPLY_LOADS,
	APPLY_IDLE,
	APPLY_WORKS
} ApplyStage;

typedef enum SubStep
{
	SUB_LOOK,
	SUB_INSERT,
	SUB_OVERRULE,
	SUB_TRUNCATE
} SubStep;

/* The memory of the apply worker. */
typedef struct Apply
{
	uint8_t stage;
	uint32_t applied[MAX_NODES];
	KeyEntry keys[NTABLES][MAX_KEYS];
	KeyEntry truncates[NTABLES];
	uint32_t own_seq;
	uint32_t deletes_known_to;
	uint32_t barrier; /* 0 = apply does not wait */
	/* the current transaction */
	uint8_t origin;
	uint8_t nsubops;
	uint8_t subop;
	uint8_t substep;
	bool waited;     /* for the version of the current row */
	bool secured;    /* if the commit is durable, so is its batch */
	uint32_t opened; /* value of Shared.opened when it was read */
	uint32_t blocked;
	uint32_t xid;
	Captured *transaction;
	Batch *batch;
	P2pVersion version;
	bool deleted[NTABLES][MAX_KEYS]; /* become tombstones at commit */
	bool truncated[NTABLES];
	SubOp subops[MAX_SUBOPS];
} Apply;

typedef enum Status
{
	STATUS_UNBORN,
	STATUS_JOINING,
	STATUS_CATCHUP,
	STATUS_ACTIVE,
	STATUS_LEAVING,
	STATUS_GONE,
	STATUS_EVICTED /* and knows it, or was wiped */
} Status;

/* The signed state of a member. It never changes after it is made. */
typedef struct State
{
	uint8_t node;
	uint8_t phase;
	uint64_t counter;
	const P2pVector *ack;
	const P2pVector *stored;
} State;

/* Shared memory, which is lost in a crash. */
typedef struct Shared
{
	uint32_t captured_lsn;
	uint32_t captured_below;
	P2pStamp last_stamp;
	P2pStamp own_time;
	P2pStamp floor;                /* as captured */
	P2pStamp noted;                /* greatest floor that apply has noted in the WAL */
	uint32_t noted_seq[MAX_NODES]; /* last seq of an origin that the WAL has a note of */
	uint32_t opened[MAX_NODES];    /* how often each log was opened */
	bool notes_known;              /* the logs have all batches noted before the start */
	bool capture_ready;
	int64_t group_offset;
	uint32_t stored[MAX_NODES];
	uint32_t captured[MAX_NODES];
	uint32_t applied[MAX_NODES];
	uint32_t stable[MAX_NODES];
	uint32_t required[MAX_NODES];
	Catalog catalog; /* as loaded */
	uint32_t wanted_generation;
	uint32_t loaded_generation;
	const State *states[MAX_NODES];
	int64_t offsets[MAX_NODES];
	bool offset_known[MAX_NODES];
	uint32_t deleting[NTABLES];
	uint32_t deleted_lsn[NTABLES];
	uint64_t heard_self;               /* counter of this node's newest state that others know */
	P2pStamp begun[NTABLES][MAX_KEYS]; /* for checks: greatest stamp of a lookup by apply */
} Shared;

/* The memory of the gossip worker. */
typedef struct Gossip
{
	uint8_t source[MAX_NODES];
	bool over_relay[MAX_NODES]; /* the source is the relay of the origin's tree */
	P2pRelayTrust trust[MAX_NODES];
	uint32_t penalty[MAX_NODES][MAX_NODES]; /* [origin][peer]: do not ask before this tick */
	uint32_t asked[MAX_NODES];              /* 0, or the tick of the open PULL */
	uint32_t silent[MAX_NODES];             /* unreachable until this tick */
	bool dirty;
	uint32_t dirty_since;
	const State *seen[MAX_NODES]; /* last state whose ack was used */
	uint32_t ripe_at[MAX_NODES];  /* captured vector at the last check of stability */
} Gossip;

typedef enum JoinStage
{
	JOIN_NONE,
	JOIN_CONNECTS,
	JOIN_ADMITTED,
	JOIN_SNAPSHOT,
	JOIN_COPIES,
	JOIN_READ,
	JOIN_DONE
} JoinStage;

/* A snapshot of the sponsor, and the data copied with it. */
typedef struct Join
{
	uint8_t stage;
	uint8_t sponsor;
	uint32_t sponsor_life;
	uint32_t barrier;
	uint32_t wait;
	uint32_t xmin;
	uint32_t xmax;
	uint32_t nrunning;
	uint32_t running[MAX_SESSIONS + 1];
	Row rows[NTABLES][MAX_KEYS];
	Catalog catalog;
	uint32_t vector[MAX_NODES];
	P2pStamp stamp;
	uint32_t xid;
} Join;

typedef struct Node
{
	uint8_t index;
	bool up;
	uint8_t status;
	uint32_t life; /* number of crashes */
	Random random;
	int64_t clock_offset;
	int64_t clock_drift; /* per million */
	/* speed of each worker: its weight for the scheduler */
	uint32_t weights[5];
	uint32_t run_on; /* chance in percent that a worker does its next step at once */
	uint32_t batch_size;

	Cell cells[NTABLES][MAX_KEYS];
	uint8_t table_lock[NTABLES]; /* owner of an exclusive lock */
	Catalog catalog;             /* as committed */
	uint32_t next_xid;
	uint32_t nwal;
	uint32_t flushed;
	Wal wal[MAX_WAL];
	uint32_t trimmed_xid;
	uint32_t nversions; /* greatest xid with an entry, + 1 */
	VersionEntry versions[MAX_XIDS];

	Log logs[MAX_NODES];
	Disk disk;
	Shared shared;
	Capture capture;
	Apply apply;
	Gossip gossip;
	Join join;
	Session sessions[MAX_SESSIONS];
	uint32_t nqueued;
	const struct Event *queue[MAX_QUEUE];
	uint32_t restart_tick; /* while down */
	uint8_t armed;         /* crash at this moment: ARM_... */
	bool armed_power;
	uint32_t armed_ticks;
	uint32_t paused[MAX_NODES]; /* apply ignores an origin until this tick */
	uint32_t trim_chance;       /* percent */
	uint32_t talk_chance;
	uint32_t error_chance; /* per ten thousand steps of apply */
	uint32_t leave_barrier;
	bool leave_looked;              /* leave_deps are known */
	uint32_t leave_generation;      /* generation of the members at the barrier of a leave */
	uint32_t leave_deps[MAX_NODES]; /* captured vector at the barrier */

	/*
	 * for checks: the greatest applied versions, in WAL order, and those that a copy started with
	 */
	Local *top[NTABLES][MAX_KEYS];
	Local *base_top[NTABLES][MAX_KEYS];
	uint32_t base_vector[MAX_NODES];
	P2pStamp base_greatest;
	uint32_t wal_vector[MAX_NODES];
	P2pStamp wal_greatest;
	P2pAck acks[MAX_NODES];
} Node;

#endif /* SIM_NODE_STATE_H */
