/*
 * shmem.h
 *	  Shared memory of the server: one RpNode for each database that is a node.
 *
 * Workers and backends exchange state only through shared memory and the change logs. RpNode has
 * what nearly all code needs: the status of the node, its members and its workers. Every other
 * subject has its own struct, header and lock, and RpNode only points to it. subjects.c lists them.
 *
 * Take locks in this order, and hold none of them across I/O, SPI, decoding or a wait:
 *
 *	  RpShared.lock  ->  RpNode.lock  ->  the lock of one subject  ->  RpProgress.lock
 *
 * node/pollers.h and node/progress.h each add one rule to this order. All these locks are LWLocks.
 * The extension has no spinlock, because the server panics if a process holds one for long.
 *
 * A member's slot is its index in RpNode.members, and in the arrays of the subjects. It identifies
 * one (node id, epoch), on this node only, and does not change during the life of the node. Slot 0
 * is this node.
 */
#ifndef RP_SHMEM_H
#define RP_SHMEM_H

#include "postgres.h"

#include "port/atomics.h"
#include "replication/origin.h"
#include "storage/condition_variable.h"
#include "storage/latch.h"
#include "storage/lwlock.h"
#include "utils/timestamp.h"

#include "support/compat.h"
#include "support/error_text.h"
#include "support/settings.h"
#include "p2p_message.h"
#include "p2p_token.h"
#include "p2p_vector.h"

#define RP_SELF 0
#define RP_MAX_MEMBERS P2P_MAX_MEMBERS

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
	RpError last_error;
} RpWorkerSlot;

/* A present or former member. Lock: RpNode.lock. */
typedef struct RpMember
{
	/* Writer: rp_members_load (membership/members.h). */
	RpMemberStatus status;
	P2pOrigin origin;
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	uint64 dsn_serial; /* serial of the announcement of dsn: gossip/addresses.c */
	uint8 public_key[P2P_PUBLIC_KEY_SIZE];
	RepOriginId roident; /* replication origin; self: for displaced rows that return */
	uint64 left_seq;     /* former member: its last transaction that counts; 0 = unknown */
	bool paused;
	RpRole role;
	P2pStamp accepted_stamp; /* the operator accepted stamps up to this: they are not held */
	bool newcomer;           /* was admitted since this server was started */

	/* Its newest signed state. Writers: gossip, and backends that serve peers. */
	P2pIncarnation incarnation; /* the incarnation that this node follows; self: incarnation.c */
	uint32 state_length;        /* 0 = no state received */
	uint8 state_bytes[P2P_STATE_MAX_SIZE];
} RpMember;

typedef struct RpNode
{
	/* Lock: RpShared.lock for in_use and dboid. */
	bool in_use;
	Oid dboid;

	LWLock lock;
	ConditionVariable status_cv; /* status, faults, members, workers or join phase have changed */

	/* The state of the subjects, and their headers. These pointers never change. */
	struct RpProgress *progress;              /* progress.h */
	struct RpApplyStatus *applying;           /* apply_status.h */
	struct RpContacts *contacts;              /* contacts.h */
	struct RpPollers *pollers;                /* pollers.h */
	struct RpAckHurry *hurry;                 /* acks.h */
	struct RpCopyings *copying;               /* copying.h */
	struct RpSchemaState *schema;             /* schema_state.h */
	struct RpJoinProgress *join;              /* join_progress.h */
	struct RpHealth *health;                  /* health_state.h */
	struct RpRepair *repair;                  /* repair_state.h */
	struct RpConflictCounts *conflict_counts; /* conflict_counts.h */
	struct RpNodeStats *stats;                /* stats.h */
	struct RpDeletes *deletes;                /* wal/local_deletes.h */
	struct RpClones *clones;                  /* membership/clones.h */
	struct RpVerifications *verifications;    /* compare/verify_progress.h */
	struct RpPlacementState *placement;       /* placement/state.h */
	struct RpLastId *last_id;                 /* sql/next_id.h */
	struct RpRefusals *refusals;              /* exchange/refusals.h */

	/*
	 * The fields above live as long as the entry: a process may use them after its node is gone.
	 * All fields from here on belong to one node, and are zeroed for the next one.
	 */

	/* Lock: RpNode.lock. Writers: rp_members_load; rp_node_sweep_after_commit for status GONE. */
	RpNodeStatus status;
	TimestampTz status_since; /* no earlier than the server start */
	bool resumed;             /* the node existed when the server started; writer: the launcher */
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
	bool swept; /* status is GONE, and all is removed; writer: the sweep worker */

	/*
	 * Incremented when a transaction that changed the node's catalog commits. Workers then reload
	 * it (rp_members_load).
	 */
	pg_atomic_uint64 wanted_generation;
	/* The lower bits of the loaded_generation with which apply begins transactions now. */
	pg_atomic_uint32 apply_generation;

	/*
	 * handler_changes: number of changes of conflict handlers; a transaction that makes or applies
	 * one adds to it before its commit. handlers_settled: 1 + the value of handler_changes for
	 * which apply found all changes settled; 0 = apply has not checked yet. See
	 * conflict/handlers_catalog.c.
	 */
	pg_atomic_uint64 handler_changes;
	pg_atomic_uint64 handlers_settled;

	/* Whether clients may write. Each statement that writes reads these without a lock. */
	pg_atomic_uint32 faults;       /* why this node cannot send its changes: faults.h */
	pg_atomic_uint32 own_role;     /* 1 + its RpRole; 0 = not loaded; writer: rp_members_load */
	pg_atomic_uint32 leaves;       /* 1 = it announces that it leaves: membership/leave.c */
	pg_atomic_uint32 aside_tables; /* number of tables that are set aside: rows/excluded.h */
	/* Monotonic time until which it has contact with a majority; 0 = it has had none yet. */
	pg_atomic_uint64 majority_until_us;

	RpWorkerSlot workers[RP_WORKER_KINDS];
	RpMember members[RP_MAX_MEMBERS];
} RpNode;

typedef struct RpShared
{
	LWLock lock;
	ConditionVariable entries_cv; /* an entry was claimed or released */
	Latch *launcher_latch;        /* NULL = not running; lock: RpShared.lock to write */
	pid_t launcher_pid;
	bool nodes_known; /* the launcher has read the folder replp2p/; writer: launcher */
	int max_nodes;
	/*
	 * Two full xids, recorded at server start. At that time the WAL contained all transactions
	 * before known_xid, and none from next_xid on. Writer: the launcher, once.
	 */
	uint64 known_xid;
	uint64 next_xid;
	struct RpSync *sync;     /* sync_state.h */
	struct RpRejoin *rejoin; /* rejoin/rejoin.h */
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
/* Free the entry. Only the launcher calls this, after all workers of the node have exited. */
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
 * Return the slot of an origin, of a replication origin id, or of a name; -1 if there is none, or
 * if several present members have the name. Takes RpNode.lock in shared mode.
 */
int rp_member_by_origin(RpNode *node, const P2pOrigin *origin);
int rp_member_by_roident(RpNode *node, RepOriginId roident);
int rp_member_by_name(RpNode *node, const char *name);
/* Return whether the text is the member's name or id. */
bool rp_member_is_meant(const RpMember *member, const char *text);
/*
 * Write the label that users see for a member: its name, or its id if another present member has
 * the same name. The caller holds RpNode.lock.
 */
void rp_member_label(const RpNode *node, int slot, char label[NAMEDATALEN]);

/* Wake one worker of the node, or the launcher. Does nothing if that process does not run. */
void rp_worker_wake(RpNode *node, RpWorkerKind kind);
void rp_launcher_wake(void);
/* Record a worker's last error, for the views. */
void rp_worker_error(RpNode *node, RpWorkerKind kind, const char *text, bool quotes_rows);

/*
 * Return whether a change of conflict handlers may be unsettled (conflict/handlers_catalog.c).
 * Nothing is trimmed then. True until apply has checked. Any process may call this.
 */
bool rp_handlers_unsettled(RpNode *node);

/* For subjects.c: return the size of RpShared with all its entries. */
Size rp_shmem_size(void);
/*
 * Use this memory, and initialize it if it is new. `reset` is called whenever an entry passes from
 * one node to the next, and must clear the state of the subjects.
 */
void rp_shmem_attach(RpShared *shared, bool is_new, void (*reset)(RpNode *node));

#endif /* RP_SHMEM_H */
