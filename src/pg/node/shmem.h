/*
 * shmem.h
 *	  Shared memory of the cluster: one RpNode for each database that is a node, with its members
 *	  and vectors.
 *
 * Workers and backends exchange state only through this memory and the change logs. They never
 * include each other's headers.
 *
 * Lock order. Take locks from left to right, and hold none of them across I/O, SPI, decoding or a
 * wait:
 *
 *	  RpShared.lock  ->  RpNode.lock  ->  RpNode.vector_lock (spinlock)
 *
 * RpNode.notes_lock is taken while none of these is held. vector_lock may be taken while notes_lock
 * is held.
 *
 * A member's slot is its index in RpNode.members. It identifies one (node id, epoch), on this node
 * only, and does not change during the life of the node. Slot 0 is this node.
 */
#ifndef RP_SHMEM_H
#define RP_SHMEM_H

#include "postgres.h"

#include "access/xlogdefs.h"
#include "port/atomics.h"
#include "replication/origin.h"
#include "storage/condition_variable.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "storage/spin.h"
#include "utils/timestamp.h"

#include "node/copying.h"
#include "node/pollers.h"
#include "support/compat.h"
#include "support/settings.h"
#include "p2p_awaited.h"
#include "p2p_finding.h"
#include "p2p_lock.h"
#include "p2p_message.h"
#include "p2p_swim.h"
#include "p2p_token.h"
#include "p2p_vector.h"

#define RP_SELF 0
#define RP_MAX_MEMBERS P2P_MAX_MEMBERS
#define RP_ERROR_TEXT_SIZE 512

/*
 * Whether this node has displaced rows, or touched keys that are yet to be judged
 * (rp_droppable_seq). Unknown until apply has read the tables.
 */
typedef enum RpDisplaced
{
	RP_DISPLACED_UNKNOWN = 0,
	RP_DISPLACED_NONE,
	RP_DISPLACED_SOME
} RpDisplaced;

/*
 * Capture ignores transactions with this replication origin: the copy of a join, and other changes
 * that must not reach peers.
 */
#define RP_COPY_ORIGIN DoNotReplicateId

typedef enum RpNodeStatus
{
	RP_NODE_NONE = 0, /* no node in this database, or status not loaded yet */
	RP_NODE_CREATING, /* create_group has committed; capture creates its slot */
	RP_NODE_JOINING,  /* the copy is incomplete: nothing is exchanged or applied */
	RP_NODE_CATCHUP,  /* copied; pulls and applies the changes made since then */
	RP_NODE_ACTIVE,
	RP_NODE_LEAVING, /* leave_group has committed; peers still fetch its last changes */
	RP_NODE_GONE,    /* catalog rows deleted; the launcher starts the sweep worker */
	RP_NODE_EVICTED  /* knows of its eviction: sends, pulls and applies nothing */
} RpNodeStatus;

#define RP_SNAPSHOT_NAME_SIZE 64

/* What clients can do on a member: replp2p.set_node_role(). */
typedef enum RpRole
{
	RP_ROLE_PEER = 0,  /* read and write */
	RP_ROLE_READ_ONLY, /* read replicated tables; write only to others */
	RP_ROLE_RELAY      /* the node stores and passes on changes, and has no replicated tables */
} RpRole;

typedef enum RpMemberStatus
{
	RP_MEMBER_FREE = 0, /* slot not in use */
	RP_MEMBER_ADMITTED,
	RP_MEMBER_LEFT,   /* former member; its name and replication origin are kept */
	RP_MEMBER_EVICTED /* former member; can limit what is stable: membership/evict.h */
} RpMemberStatus;

/*
 * Number of counters of one node. When all are in use, further tables share one counter for each
 * type, shown with a NULL relation.
 */
#define RP_CONFLICT_COUNTS 1024
/* Number of these shared counters. */
#define RP_CONFLICT_OTHERS 32
#define RP_CONFLICT_TYPE_SIZE 32

typedef struct RpConflictCount
{
	Oid relation; /* InvalidOid: all tables without a counter of their own */
	char type[RP_CONFLICT_TYPE_SIZE];
	int64 count;
	TimestampTz last_at;
} RpConflictCount;

/* Lock: RpNode.lock. Writers: apply adds, stat_reset() clears. */
typedef struct RpConflictCounts
{
	TimestampTz stats_reset;
	bool loaded; /* the counters saved by the last shutdown have been added */
	int n;
	RpConflictCount entries[RP_CONFLICT_COUNTS + RP_CONFLICT_OTHERS];
} RpConflictCounts;

typedef enum RpWorkerKind
{
	RP_WORKER_CAPTURE = 0,
	RP_WORKER_GOSSIP,
	RP_WORKER_APPLY,
	RP_WORKER_JOIN,
	RP_WORKER_SWEEP,  /* removes the slot, origins and files of a former node */
	RP_WORKER_HEALTH, /* checks the node, for the other members */
	RP_WORKER_KINDS
} RpWorkerKind;

/*
 * One worker of a node. Lock: RpNode.lock; latch and stop are also read without it.
 *
 * Writers: the worker (pid, latch, started_us, last_error), the launcher (retry_us, restarts,
 * last_error), and commands that need the workers out of the database (stop: drops.c).
 */
typedef struct RpWorkerSlot
{
	pid_t pid;        /* 0 = not running */
	Latch *latch;     /* of the running worker, or NULL */
	int64 started_us; /* monotonic; 0 = never */
	int64 retry_us;   /* monotonic; the launcher does not restart it before this time */
	int64 restarts;
	bool stop; /* it must exit, and the launcher must not start it */
	char last_error[RP_ERROR_TEXT_SIZE];
	bool error_quotes_rows; /* support/error_text.h */
	TimestampTz last_error_at;
} RpWorkerSlot;

/* State of applying one origin. Writer: apply. Lock: vector_lock. */
typedef enum RpApplyState
{
	RP_APPLY_IDLE = 0, /* nothing left to apply */
	RP_APPLY_APPLYING,
	RP_APPLY_WAITING, /* the next transaction depends on one that is not applied or captured yet */
	RP_APPLY_HELD,    /* the next stamp is too far ahead of group time */
	RP_APPLY_PAUSED,
	RP_APPLY_BLOCKED, /* the next transaction needs a lock that a client has */
	RP_APPLY_ERROR    /* RpMember.apply_error has the message; apply retries */
} RpApplyState;

/* The session, or prepared transaction, that has a lock which apply or another node needs. */
typedef struct RpBlocker
{
	pid_t pid;    /* -1: a prepared transaction; 0: not found yet */
	bool idle;    /* in a transaction */
	bool copying; /* a joining node copies this one in it: copying.h */
	TimestampTz state_since;
	Oid role;
	int64 seen_us; /* when it was last seen to have the lock, monotonic */
} RpBlocker;

/* What a member can acknowledge. */
typedef enum RpAckKind
{
	RP_ACK_STORED = 0, /* it has the transactions in its change logs, durably */
	RP_ACK_APPLIED,    /* it shows them to its clients */
	RP_ACK_STATE,      /* the same, for the transactions of all origins */
	RP_ACK_KINDS
} RpAckKind;

typedef struct RpMember
{
	/* Lock: RpNode.lock. Writer: rp_members_load (membership/members.h). */
	RpMemberStatus status;
	P2pOrigin origin;
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	uint64 dsn_serial; /* of the announcement that it comes from: gossip/addresses.c */
	uint8 public_key[P2P_PUBLIC_KEY_SIZE];
	RepOriginId roident; /* replication origin; self: for displaced rows that return */
	uint64 left_seq;     /* former member: its last transaction that counts; 0 = unknown */
	bool paused;
	RpRole role;
	P2pStamp accepted_stamp; /* the operator accepted stamps up to this: they are not held */
	bool newcomer;           /* was admitted since this server was started */

	/*
	 * This node's change log of the member. Lock: vector_lock. Writers: capture for self, gossip
	 * for all others.
	 */
	uint64 stored_seq; /* durable, or reproducible from the WAL: capture/batch.c */
	/* verified, in the file: peers and apply can read it */
	uint64 written_seq;
	uint64 durable_seq;   /* flushed to disk */
	uint32 written_parts; /* parts in the file of a large transaction after written_seq */

	/*
	 * Batches up to this may be durable only as notes in the WAL: wal/batch_note.h. Lock:
	 * vector_lock. Writers: apply, gossip.
	 */
	uint64 noted_seq;

	/*
	 * Number of times that the log was opened for writing. Opening can truncate it, so bytes that
	 * were read before may be gone. Lock: vector_lock. Writers: capture for self, gossip.
	 */
	uint64 opened;
	uint64 oldest_seq; /* first seq in the log, 0 = empty; writers: as above, and gossip */

	/* Progress with the member's transactions. Lock: vector_lock. */
	uint64 captured_seq;  /* applied, and read from the flushed WAL; writer: capture */
	uint64 applied_seq;   /* visible; writers: apply, rp_members_load, capture for self */
	uint64 stable_seq;    /* writer: gossip */
	uint64 rechecked_seq; /* see rp_droppable_seq(); writer: apply */
	uint64 required_seq;  /* the copy of a join covers it; apply waits until it is stored */
	/* its last schema change that this node knows of; writers: backends that change the schema */
	uint64 schema_seq;
	/*
	 * no later change that is applied here has changed the schema; 0: not known; writers: apply,
	 * placement/serve.c
	 */
	uint64 applied_schema_seq;
	P2pStamp written_stamp; /* stamp of written_seq; same writers */
	P2pStamp applied_stamp; /* stamp of applied_seq; writers: apply, capture for self */
	RpApplyState apply_state;
	/* the transaction that waited when apply_state changed last; writer: apply */
	uint64 next_seq;
	P2pStamp next_stamp;
	/*
	 * Since when apply has been waiting for a client's lock, monotonic; 0: it does not. Writer:
	 * apply. For whom it waits; writer: the launcher. On which table; writer: apply.
	 */
	int64 blocked_us;
	RpBlocker blocker;
	char blocked_table[2 * NAMEDATALEN];
	char apply_error[RP_ERROR_TEXT_SIZE];
	bool apply_error_quotes_rows;
	TimestampTz apply_error_at;
	int64 apply_errors;
	int64 transactions_applied;
	int64 commits_applied; /* local transactions that contained them */
	int64 changes_applied;
	int64 conflicts;

	/* Link from here to that member. Writer: gossip. Lock: vector_lock. */
	bool connected;
	int64 contact_us; /* monotonic time of the last reply from it; 0: none yet */
	TimestampTz connect_failed_at;
	int64 rtt_us;          /* smoothed; -1 = never measured */
	int64 clock_offset_us; /* its clock minus our clock */
	bool clock_known;
	int64 bytes_received;
	int64 batches_received;
	int64 link_errors;
	char link_error[RP_ERROR_TEXT_SIZE];
	int64 link_error_us;            /* monotonic time of that error */
	int64 undelivered;              /* times that it did not deliver what it says it stores */
	char fault[RP_ERROR_TEXT_SIZE]; /* what it last did that no honest member does */
	TimestampTz fault_at;           /* 0 = never */
	uint64 heard_counter;           /* of its newest signed state, received from any peer */
	int64 heard_us;                 /* monotonic time when that state arrived; 0: none yet */
	int64 alive_us; /* the same, but 0 for the first state, which may be an old one */
	P2pNodePhase heard_phase;
	int64 heard_phase_us;    /* monotonic time when the phase was first heard */
	P2pService service;      /* how far clients of other nodes can use its tables */
	uint64 heard_dsn_serial; /* of the dsn in that state */
	P2pAcks acks;            /* what it acknowledges of this node's own transactions */
	uint8 reads;             /* newest protocol version that it can read; 0 = unknown */
	P2pVersions speaks;      /* from our last handshake with it; newest = 0: none yet */
	int pull_source;         /* slot of the peer that we pull this origin from; -1 = none */

	/* Its newest signed state. Lock: RpNode.lock. Writer: gossip and serving backends. */
	P2pIncarnation incarnation; /* the one that this node follows; self: node/incarnation.c */
	uint32 state_length;        /* 0 = no state received */
	uint8 state_bytes[P2P_STATE_MAX_SIZE];
} RpMember;

/* Another copy of a member, which this node does not follow: membership/copies.c. */
typedef struct RpCopy
{
	int slot;           /* RP_SELF: another copy of this node */
	uint64 incarnation; /* 0 = this entry is free */
	uint64 counter;     /* of its newest state */
	TimestampTz found_at;
	int64 first_us;   /* monotonic; when its first state arrived */
	int64 heard_us;   /* the same for its newest one */
	char address[64]; /* from which it connects to this node; '' = unknown */
	uint32 state_length;
	uint8 state_bytes[P2P_STATE_MAX_SIZE];
} RpCopy;

#define RP_COPIES 4

/*
 * Another incarnation of this node that members know: membership/copies.c. All times are monotonic.
 */
typedef struct RpRival
{
	P2pIncarnation incarnation; /* id 0 = none */
	uint64 counter;             /* of its newest state */
	int64 first_us;             /* when this node first heard of it */
	int64 alive_us;             /* when it has last shown that it still runs; 0 = it has not */
	int64 followed_us;          /* when a member last said that it follows it; 0 = never */
	int64 followed_since_us;
} RpRival;

/* Counters of one node; all atomics, any writer. */
typedef struct RpNodeStats
{
	pg_atomic_uint64 captured_transactions;
	pg_atomic_uint64 captured_changes;
	pg_atomic_uint64 captured_bytes; /* size of batch bodies before compression */
	pg_atomic_uint64 captured_batches;
	pg_atomic_uint64 skipped_changes; /* the WAL lacks their old row, or they are too large */
	pg_atomic_uint64 log_syncs;
	pg_atomic_uint64 requests_served;
	pg_atomic_uint64 bytes_sent;
	pg_atomic_uint64 refused_strangers; /* sessions whose key is not a member's */
	pg_atomic_uint64 refused_messages;  /* malformed, replayed, forged, oversized */
	pg_atomic_uint64 refused_batches;
} RpNodeStats;

/*
 * Refusals that were logged recently. They limit how fast a client can fill the server log:
 * exchange/refusals.c.
 */
#define RP_REFUSAL_SLOTS 16

typedef struct RpRefusal
{
	uint64 who; /* hash of a key or of an address; 0 = free */
	TimestampTz logged_at;
} RpRefusal;

/*
 * Buckets of table oids for counting local deletes that capture may not have decoded:
 * wal/local_deletes.h.
 */
#define RP_DELETE_BUCKETS 256
/* An additional bucket, for transactions that may delete from any table. */
#define RP_DELETE_EVERY RP_DELETE_BUCKETS

/*
 * Local commits that have written to shells, by the hashes of keys and tables: placement/order.c.
 */
#define RP_WRITTEN_HASHES 4096

typedef struct RpWritten
{
	pg_atomic_uint32 committing;
	pg_atomic_uint64 lsn;
} RpWritten;

/* A member, other than the sponsor, from which a join copies tables. */
typedef struct RpJoinDonor
{
	P2pId id;
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	char snapshot[RP_SNAPSHOT_NAME_SIZE];
} RpJoinDonor;

/* How much of a change log can be read: rp_log_extent(). */
typedef struct RpLogExtent
{
	/*
	 * A reader that sees this increase must seek again: the log may have been truncated and
	 * rewritten.
	 */
	uint64 opened;
	uint64 readable_seq; /* includes batches that are written but not durable */
	uint64 durable_seq;  /* missing data after this seq is not damage */
} RpLogExtent;

/* A change of an origin's transaction. change = 0: none. */
typedef struct RpOverdueChange
{
	int slot;
	uint64 seq;
	uint64 change;
} RpOverdueChange;

/*
 * Code of a table's owner that takes too long: apply/overdue.c, and before that
 * transfer/slow_code.c. Writers: apply, and the processes of a join, also in signal handlers, so
 * there is no lock. Readers copy the names, and then look at `since` again.
 */
typedef struct RpOverdue
{
	volatile TimestampTz since; /* it has been running since then; 0: none takes long */
	int slot; /* the origin of the change, unless the node is joining; its table: */
	char schema[NAMEDATALEN];
	char table[NAMEDATALEN];
	RpOverdueChange fails; /* this change must fail at its next attempt */
	bool ended_join;       /* the join worker had to end for it: the next attempt must fail */
} RpOverdue;

/* The last comparison of the schema with that of a member: health/check_schemas.c. */
typedef struct RpSchemaResult
{
	int slot;
	int differences; /* objects */
	char first[P2P_FINDING_NAME_SIZE];
	char others[256];               /* the names of as many as fit */
	char error[RP_ERROR_TEXT_SIZE]; /* why no comparison succeeds; "" if they do */
} RpSchemaResult;

/* What this node has found wrong with itself. Lock: RpNode.lock. Writer: the health worker. */
typedef struct RpHealth
{
	int64 checked_us; /* monotonic time of its last look; 0 = none yet */
	P2pReport report; /* for the other members; age_s is not set */
	/* The oldest commit that capture has not read, as that worker knows it. */
	XLogRecPtr waiting_lsn; /* end of a commit record */
	int64 waiting_us;       /* monotonic time when it was there already */
	int64 conflicts;        /* within the last hour */
	/*
	 * by slot, monotonic: since when another member has transactions of it that were not received;
	 * 0: none
	 */
	int64 lacking_us[RP_MAX_MEMBERS];
	RpSchemaResult schema;
} RpHealth;

/*
 * The table that is being repaired, or was the last one: compare/repair.c. Lock: RpNode.lock.
 * Writers: the backend that has requested it, and then the repair worker.
 */
typedef struct RpRepair
{
	bool busy;
	bool alone;   /* nobody waits for the worker, so it ends `busy` itself */
	Oid relation; /* InvalidOid: none yet */
	int slot;     /* the member whose rows it gets */
	char from_node[NAMEDATALEN];
	TimestampTz started_at;
	TimestampTz ended_at; /* 0 = it has not ended */
	int64 rows;           /* that were written or deleted here */
	int64 bytes;          /* that the other member has sent */
	int64 left;           /* keys whose rows still differ */
	P2pVector stable;     /* it needs the change logs after this: membership/stability.c */
	bool complete;        /* the worker has done what it could */
	int sqlerrcode;       /* 0 = no error */
	char error[RP_ERROR_TEXT_SIZE];
	char hint[RP_ERROR_TEXT_SIZE];
} RpRepair;

/*
 * A call of verify() that runs, or was interrupted: compare/verify_progress.c. Lock: RpNode.lock.
 * Writer: the backend that has the entry.
 */
typedef struct RpVerification
{
	pid_t pid;              /* 0 = it does not run */
	Oid relation;           /* the present table; InvalidOid: the entry is free */
	TimestampTz started_at; /* with this table */
	int64 stopped_us;       /* monotonic time when it was interrupted */
	int64 rows;             /* of this table that were compared */
	/* Where a later call can go on. */
	uint64 members;   /* identifies the members with which it has compared */
	int64 equal_rows; /* the first rows of the table, all equal */
	uint32 length;    /* of the last key of these rows; 0 = none */
	uint8 last_key[1024];
} RpVerification;

#define RP_VERIFICATIONS 8

typedef struct RpNode
{
	/* Lock: RpShared.lock for in_use and dboid. */
	bool in_use;
	Oid dboid;

	LWLock lock;
	/*
	 * Apply holds it while it notes a batch in the WAL, gossip while it counts the opening of a
	 * log: wal/batch_note.h.
	 */
	LWLock notes_lock;

	slock_t vector_lock;

	ConditionVariable schema_lock_cv; /* change of schema_lock */
	ConditionVariable captured_cv;    /* change of captured_lsn */
	ConditionVariable applied_cv;     /* change of an applied_seq */
	ConditionVariable status_cv;      /* status, members, workers or join phase */

	/*
	 * Local deletes, truncates and key updates, by bucket of table oids. deleting: number of
	 * transactions between the announcement and their end. deleted_lsn: greatest end of the commit
	 * record of one. See wal/local_deletes.h.
	 */
	pg_atomic_uint32 deleting[RP_DELETE_BUCKETS + 1];
	pg_atomic_uint64 deleted_lsn[RP_DELETE_BUCKETS + 1];

	RpWritten written[RP_WRITTEN_HASHES + 2];

	RpPollers pollers; /* backends that wait for new batches: pollers.h */

	/*
	 * The fields above live as long as the entry: a process may use them after its node is gone.
	 * All fields from here on belong to one node, and are zeroed for the next one (node_reset).
	 */

	/* Lock: RpNode.lock. Writers: rp_members_load; rp_node_sweep_after_commit for status GONE. */
	RpNodeStatus status;
	TimestampTz status_since; /* at most since the server started */
	/*
	 * It existed when the server was started, even if its status is still NONE. Writer: the
	 * launcher.
	 */
	bool resumed;
	P2pId group;
	char group_name[NAMEDATALEN];
	int nmembers; /* number of slots in use, including former members */
	uint64 loaded_generation;
	bool any_evicted;
	bool cuts_known; /* all members have published their freezes: membership/evict.h */
	/*
	 * The loaded_generation for which apply found that nothing more of any evicted member can be
	 * applied. Writer: apply.
	 */
	uint64 settled_generation;
	bool swept; /* status is GONE, all is removed; writer: the sweep worker */
	RpRepair repair;
	RpHealth health;

	/*
	 * Incremented when a transaction that changed the node's catalog commits. Workers then reload
	 * it (rp_members_load).
	 */
	pg_atomic_uint64 wanted_generation;
	/* Incremented when a local transaction that changed the schema commits: schema/translate.c. */
	pg_atomic_uint64 schema_changes;
	pg_atomic_uint64 catalog_changes; /* the same for all, also received and unsent ones */

	RpWorkerSlot workers[RP_WORKER_KINDS];

	/* Lock: vector_lock. Writer: gossip. */
	bool notes_known; /* batches noted in the WAL before the start are in the logs */

	/*
	 * Lock: vector_lock. Writer: capture. Every commit record that ends at or before captured_lsn
	 * is in the change log, the version index and the vectors.
	 */
	XLogRecPtr captured_lsn;
	XLogRecPtr confirmed_lsn;     /* confirmed position of the replication slot */
	TransactionId captured_below; /* committed earlier xids are captured; Invalid = unknown */
	P2pStamp last_stamp;          /* greatest stamp that capture has given */
	P2pStamp own_time;            /* greatest stamp that was a time of this node's own clock */
	bool capture_ready;           /* the replication slot exists and capture has started */
	TimestampTz last_commit_time; /* of the last captured local transaction */
	/*
	 * Greatest stamp of any transaction that apply has begun, or a join has copied. New local
	 * stamps exceed it. A writer has either inserted a note with the value into the WAL (apply and
	 * join: rp_floor_raise), or read one there (capture). Lock: vector_lock.
	 */
	P2pStamp floor;
	/* Lock: vector_lock. Writer: apply. */
	RpDisplaced displaced;
	/* Lock: vector_lock. Writers: see protocol.c. */
	uint8 protocol; /* protocol version of the group, as known here; 0 = unknown */
	/*
	 * Which members are alive, by slot: membership/detector.h. Lock: vector_lock. Writers: gossip,
	 * and backends that serve peers.
	 */
	P2pSwim swim;
	/* Lock: vector_lock. Writer: gossip. */
	int64 group_offset_us; /* group time minus own clock */
	bool clock_is_outlier;

	/*
	 * Greatest end of the commit record of a local transaction. Commit callbacks write it:
	 * rp_commit_publish.
	 */
	pg_atomic_uint64 commit_lsn;
	/*
	 * Capture sleeps until a commit that ends after this LSN wakes it. PG_UINT64_MAX = it reads the
	 * WAL soon without that. Writer: capture.
	 */
	pg_atomic_uint64 capture_listens;
	/* 1 = capture must wake apply after local transactions, too. Writer: apply. */
	pg_atomic_uint32 apply_listens;

	/*
	 * handler_changes: number of changes of conflict handlers; a transaction that makes or applies
	 * one adds to it before its commit. handlers_settled: 1 + the value of handler_changes for
	 * which apply found all changes settled; 0 = apply has not looked yet. See
	 * conflict/handlers_catalog.c.
	 */
	pg_atomic_uint64 handler_changes;
	pg_atomic_uint64 handlers_settled;

	/*
	 * The last id that next_id() returned, without the node's number, and its limit: sql/next_id.c.
	 */
	pg_atomic_uint64 last_id;
	pg_atomic_uint64 id_limit_ms; /* 0 = not read since the start */

	/*
	 * Who changes the schema: core/p2p_lock.h. Lock: vector_lock. Writers: backends that change the
	 * schema, and those that serve peers.
	 */
	P2pLock schema_lock;
	pid_t schema_lock_pids[P2P_LOCK_REQUESTS]; /* of the requests of this node */
	/*
	 * No local transaction after this seq has changed the schema. Lock: vector_lock. Writer:
	 * capture.
	 */
	uint64 schema_seq;

	/*
	 * This node's own transactions, for the sync worker. Lock: vector_lock. Writer: capture.
	 */
	P2pAwaited awaited;
	/*
	 * The stamp of a commit that waits for other members, and holds up what apply has to do; 0:
	 * none. Lock: vector_lock. Writer: the sync worker.
	 */
	P2pStamp yields_to;

	/* Why this node cannot send its own changes: node/faults.h. */
	pg_atomic_uint32 faults;
	/* 1 + the RpRole of this node; 0 = not loaded yet. Writer: rp_members_load. */
	pg_atomic_uint32 own_role;
	/*
	 * 1: clients cannot write, because this node announces that it leaves. Writer: the gossip
	 * worker (membership/leave.c).
	 */
	pg_atomic_uint32 leaves;
	/* Number of tables that are set aside (rows/excluded.h). Writer: rp_members_load. */
	pg_atomic_uint32 aside_tables;
	/*
	 * The loaded_generation (its lower bits) by which apply begins transactions now. Writer: apply,
	 * which wakes applied_cv.
	 */
	pg_atomic_uint32 apply_generation;
	/*
	 * The transaction that is making a copy of a table, and the last one that has completed one;
	 * invalid: none. Writer: the placement worker (placement/fill.c).
	 */
	pg_atomic_uint32 filling_xid;
	pg_atomic_uint32 arrived_xid;
	/*
	 * Monotonic time until which this node has contact with a majority of the members; 0 = it has
	 * had none since the start. Writer: gossip (membership/majority.h).
	 */
	pg_atomic_uint64 majority_until_us;

	/* Lock: RpNode.lock. Writers: gossip, and backends that serve peers. */
	RpCopy copies[RP_COPIES];
	RpRival rival;
	/*
	 * Time of an operator's decision that this copy is the node; 0 = gossip has taken it.
	 * decided_alone is written first: the decision also counts if no other member can be asked.
	 */
	pg_atomic_uint64 decided;
	pg_atomic_uint32 decided_alone;

	/*
	 * Acknowledgements are sent at once while somebody waits for them. Monotonic times; 0 = never.
	 * acks_awaited_us: until then a client of this node waits for those of others. acks_wanted_us:
	 * until then another member waits for those of this node. See node/acks.h.
	 */
	pg_atomic_uint64 acks_awaited_us[RP_ACK_KINDS];
	pg_atomic_uint64 acks_wanted_us[RP_ACK_KINDS];

	RpCopying copying[RP_MAX_COPYING]; /* backends from which joining nodes copy: copying.h */
	/* transactions after these are kept for some of them. Lock: vector_lock */
	uint64 held_seqs[RP_MAX_MEMBERS];

	/*
	 * Progress of a join, for the view stat_join and for copiers. Writers: join worker, copiers.
	 * Lock: RpNode.lock.
	 */
	struct
	{
		char phase[32];
		int64 tables_total;
		int64 tables_processed;
		int64 indexes_total;
		int64 indexes_processed;
		int64 bytes_total; /* size of the tables at the sponsor */
		int64 bytes_processed;
		int64 rows_processed;
		char snapshot[RP_SNAPSHOT_NAME_SIZE]; /* exported by the sponsor */
		P2pStamp stamp;                       /* no row in that snapshot has a greater stamp */
		RpJoinDonor others[RP_JOIN_DONORS_LIMIT - 1]; /* donors other than the sponsor */
		int nothers;
		uint32 ncopiers;                 /* number of copiers started so far */
		char donors[RP_ERROR_TEXT_SIZE]; /* names of all donors, the sponsor first */
		TimestampTz started_at;
		char waits_for[128];
		char last_error[RP_ERROR_TEXT_SIZE];
		bool error_quotes_rows;
		char last_hint[RP_ERROR_TEXT_SIZE];
		/*
		 * Number of attempts that repeated the error of the attempt before. Counts only errors that
		 * persist until an operator acts (rp_join_error_lasts).
		 */
		uint32 nblocked;
		bool retry_wanted; /* wait_for_ready was called: start the next attempt now */
	} join;

	/* Lock: vector_lock. Writers: backends that serve peers. */
	RpRefusal refusals[RP_REFUSAL_SLOTS];

	RpOverdue overdue;

	RpVerification verifications[RP_VERIFICATIONS];

	RpConflictCounts conflict_counts;

	TimestampTz stats_reset;
	RpNodeStats stats;
	RpMember members[RP_MAX_MEMBERS];
} RpNode;

/*
 * The sync worker of the server: sync/sync.c. Lock: RpShared.lock, except for reading the latch.
 * Writer: itself.
 */
typedef struct RpSync
{
	pid_t pid;      /* 0 = not running */
	Latch *latch;   /* NULL = not running */
	bool connected; /* the server takes its reports */
	/* Since when the oldest commit has been waiting, monotonic, and for what; 0: none waits. */
	int64 waits_us;
	RpAckKind waits_for;
	XLogRecPtr waits_lsn; /* what was flushed then */
	bool alone;           /* commits do not wait, because of replp2p.synchronous_timeout */
	char last_error[RP_ERROR_TEXT_SIZE];
} RpSync;

/*
 * A call of rejoin(). Lock: RpShared.lock. Writers: the backend, which reserves it with its pid,
 * and the worker (rejoin/rejoin.c).
 */
typedef struct RpRejoin
{
	pid_t pid;
	Oid dboid;                         /* clients cannot write there now */
	char invite[P2P_INVITE_TEXT_SIZE]; /* '' = the worker has read it, or there is none */
	char dsn[P2P_DSN_SIZE];            /* '' = that of the node */
	bool complete;
	int sqlerrcode; /* of the error with which it has ended; 0 = none */
	char error[RP_ERROR_TEXT_SIZE];
	char detail[8 * RP_ERROR_TEXT_SIZE]; /* may have a line for each member */
	char hint[RP_ERROR_TEXT_SIZE];
} RpRejoin;

typedef struct RpShared
{
	LWLock lock;
	Latch *launcher_latch; /* NULL = not running; lock: RpShared.lock to write */
	pid_t launcher_pid;
	bool nodes_known; /* the launcher has read the folder replp2p/; writer: launcher */
	int max_nodes;
	/*
	 * Two full xids of the time when the server was started. Earlier than known_xid: all that its
	 * WAL had then, and nothing later. Not before next_xid: nothing that its WAL had then. Writer:
	 * launcher, once.
	 */
	uint64 known_xid;
	uint64 next_xid;
	RpSync sync;
	RpRejoin rejoin;
	RpNode nodes[FLEXIBLE_ARRAY_MEMBER];
} RpShared;

extern RpShared *rp_shared; /* NULL unless in shared_preload_libraries */

/* Return the n-th of max_nodes entries, or NULL if it is free. */
RpNode *rp_node_at(int n);

/*
 * Return the node of a database, or NULL. The entry keeps its address for the life of the
 * postmaster.
 */
RpNode *rp_node_find(Oid dboid);
/*
 * Return the node of this process's database, or NULL. Takes no lock, so that commit paths can call
 * it.
 */
RpNode *rp_node_current(void);
/*
 * Return the node of a database, or take a free entry for it. NULL if all replp2p.max_databases
 * entries are in use. Raises no error.
 */
RpNode *rp_node_claim(Oid dboid);
/* Free the entry. Only the launcher calls this, after all workers of the node have ended. */
void rp_node_release(RpNode *node);
/* Return the node of this process's database; ERROR with a hint if there is none. */
RpNode *rp_node_required(void);

RpNodeStatus rp_node_status(RpNode *node);

/* Return whether this node is a relay. Its members must have been loaded. */
static inline bool
rp_node_is_relay(RpNode *node)
{
	return pg_atomic_read_u32(&node->own_role) == 1 + RP_ROLE_RELAY;
}

/*
 * Return the seq up to which stable data of a slot may be dropped. The caller holds vector_lock.
 *
 * Data is kept until displaced rows have been compared with it. It is also kept while a key that a
 * local write has touched cannot be judged (conflict/tracked_follow.c).
 */
static inline uint64
rp_droppable_seq(const RpNode *node, int slot)
{
	const RpMember *member = &node->members[slot];

	switch (node->displaced)
	{
		case RP_DISPLACED_UNKNOWN:
			return 0;
		case RP_DISPLACED_NONE:
			return member->stable_seq;
		case RP_DISPLACED_SOME:
			break;
	}
	return Min(member->stable_seq, member->rechecked_seq);
}

/* Copy a vector as it is at one moment. Former members are included. */
void rp_vector_stored(RpNode *node, P2pVector *v);
void rp_vector_captured(RpNode *node, P2pVector *v);
void rp_vector_applied(RpNode *node, P2pVector *v);
void rp_vector_stable(RpNode *node, P2pVector *v);
void rp_vector_oldest(RpNode *node, P2pVector *v);
/* The same for rp_droppable_seq(). Only for the apply worker. */
void rp_vector_droppable(RpNode *node, P2pVector *v);

/*
 * Return the slot of an origin, of a replication origin id, or of a name; -1 if there is none, or
 * if several present members have the name. Takes RpNode.lock in shared mode.
 */
int rp_member_by_origin(RpNode *node, const P2pOrigin *origin);
int rp_member_by_roident(RpNode *node, RepOriginId roident);
int rp_member_by_name(RpNode *node, const char *name);
/* Does this text mean the member: is it its name, or its id? */
bool rp_member_is_meant(const RpMember *member, const char *text);
/*
 * Write how users see a member: by its name, or by its id if another present member has the same
 * name. The caller holds RpNode.lock.
 */
void rp_member_label(const RpNode *node, int slot, char label[NAMEDATALEN]);

/*
 * Publish the end of the commit record of a local transaction, and wake capture if it sleeps until
 * then. For commit paths: takes no lock, scans nothing, and rarely makes a system call.
 */
void rp_commit_publish(RpNode *node, XLogRecPtr end);
/* Return the position up to which capture has accounted for all commits. */
XLogRecPtr rp_captured_lsn(RpNode *node);

/*
 * Return how much of a member's change log can be read now. This includes batches that are not
 * durable yet, because apply commits from them (wal/batch_note.h).
 */
RpLogExtent rp_log_extent(RpNode *node, int slot);
/* Wake one worker of the node, or the launcher. Does nothing if that process does not run. */
void rp_worker_wake(RpNode *node, RpWorkerKind kind);
void rp_launcher_wake(void);
/* Return whether there is a sync worker, so that commits can wait for other members. */
static inline bool
rp_sync_is_running(void)
{
	return ((volatile RpShared *) rp_shared)->sync.latch != NULL;
}

/*
 * Wake the sync worker, if there is one: a member has acknowledged something, or capture has read
 * on.
 */
void rp_sync_wake(void);
/* Record a worker's last error, for the views. */
void rp_worker_error(RpNode *node, RpWorkerKind kind, const char *text, bool quotes_rows);

/* Set all counters to zero. The caller holds RpNode.lock exclusively. */
void rp_conflict_counts_reset(RpConflictCounts *counts);
/*
 * Return whether a change of conflict handlers may be unsettled (conflict/handlers_catalog.c).
 * Nothing is trimmed then. True until apply has checked. Any process may call this.
 */
bool rp_handlers_unsettled(RpNode *node);

/* Initialize the memory, or attach to it where processes are not forked. */
void rp_shmem_startup(void);

/* Request the memory, in the postmaster. */
void rp_shmem_request(void);

#endif /* RP_SHMEM_H */
