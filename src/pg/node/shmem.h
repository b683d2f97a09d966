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
 * node/progress/pollers.h, progress.h, leadership.h and node/subjects/lock_state.h each add one
 * rule to this order. All these locks are LWLocks. The extension has no spinlock, because the
 * server panics if a process holds one for long.
 *
 * A member's slot is its index in RpNode.members, and in the arrays of the subjects. It identifies
 * one (node id, epoch), on this node only, until the group releases that member
 * (membership/release.c). So slots below RpNode.nmembers can be free. Slot 0 is this node.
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

#include "node/slot_set.h"
#include "server/compat_origins.h"
#include "support/error_text.h"
#include "support/settings.h"
#include "p2p_message.h"
#include "p2p_token.h"
#include "p2p_vector.h"

/* The slot of this node itself in RpNode.members. */
#define RP_SELF 0
#define RP_MAX_MEMBERS P2P_MAX_MEMBERS
/* Shared memory has this many of the members that were released last: released.h. */
#define RP_MAX_RELEASED 1024

/*
 * Capture ignores transactions with this replication origin: the copy of a join, and other changes
 * that must not reach peers.
 */
#define RP_COPY_ORIGIN DoNotReplicateId

/* The stage in the life of this node. membership/members.c lists the transitions. */
typedef enum RpNodeStatus
{
	RP_NODE_NONE = 0, /* no node in this database, or status not loaded yet */
	RP_NODE_CREATING, /* create_group has committed; capture creates the replication slot */
	RP_NODE_JOINING,  /* the copy is incomplete: nothing is exchanged or applied */
	RP_NODE_CATCHUP,  /* the copy is complete; the node applies the changes since then */
	RP_NODE_ACTIVE,
	RP_NODE_REWINDING, /* a former leader replaces its tables; it exchanges messages, and votes */
	RP_NODE_LEAVING,   /* leave_group has committed; peers still fetch its last changes */
	RP_NODE_GONE,      /* the node's rows are deleted; the launcher starts the sweep worker */
	RP_NODE_EVICTED    /* the node knows of its eviction; it sends, pulls and applies nothing */
} RpNodeStatus;

/* Return whether the join worker copies the tables of a node with this status. */
static inline bool
rp_status_copies(RpNodeStatus status)
{
	return status == RP_NODE_JOINING || status == RP_NODE_REWINDING;
}

/* What clients can do on a member: replp2p.set_node_role(). */
typedef enum RpRole
{
	RP_ROLE_PEER = 0,  /* read and write */
	RP_ROLE_READ_ONLY, /* read replicated tables; write only to other tables */
	RP_ROLE_RELAY      /* the node stores and passes on changes, and has no replicated tables */
} RpRole;

/* Whether a slot of RpNode.members holds a present member, a former member, or none. */
typedef enum RpMemberStatus
{
	RP_MEMBER_FREE = 0, /* slot not in use */
	RP_MEMBER_ADMITTED,
	RP_MEMBER_LEFT,   /* former member */
	RP_MEMBER_EVICTED /* former member; can limit what is stable: membership/evict.h */
} RpMemberStatus;

/* The background workers that the launcher runs for each node. */
typedef enum RpWorkerKind
{
	RP_WORKER_CAPTURE = 0,
	RP_WORKER_GOSSIP,
	RP_WORKER_APPLY,
	RP_WORKER_JOIN,
	RP_WORKER_SWEEP,  /* removes the slot, origins and files of a former node */
	RP_WORKER_HEALTH, /* runs the health checks that are reported to other members */
	RP_WORKER_LEADER, /* takes part in the election, if the group has a leader */
	RP_WORKER_FEED,   /* runs the rounds of feeds, if the group has partners */
	RP_WORKER_KINDS
} RpWorkerKind;

/*
 * The state of one background worker of a node. RpNode.lock protects it, but `latch` and `stop` are
 * also read without the lock.
 *
 * The worker writes pid, latch, started_us and last_error. The launcher writes retry_us, restarts
 * and last_error. Commands that need the workers out of the database write `stop` (drops.c).
 */
typedef struct RpWorkerEntry
{
	pid_t pid;        /* 0 = not running */
	Latch *latch;     /* of the running worker, or NULL */
	int64 started_us; /* monotonic; 0 = never */
	int64 retry_us;   /* monotonic; the launcher does not restart it before this time */
	int64 restarts;
	bool stop;   /* the worker must exit, and the launcher must not start it */
	bool renews; /* the worker has exited in order to be started again: rp_worker_exit_for_restart()
				  */
	bool is_renewed; /* its predecessor has exited in that way, so started_us stays */
	RpError last_error;
} RpWorkerEntry;

/* How this node and a member reach each other: link/linkage.h. */
typedef enum RpLinkage
{
	RP_LINKAGE_DIRECT = 0, /* this node connects to the member's address */
	RP_LINKAGE_TUNNEL,     /* the member is a spoke of this node */
	RP_LINKAGE_NONE        /* one of them is a spoke, and the other is none of its hubs: no link */
} RpLinkage;

/* A present or former member. Lock: RpNode.lock. */
typedef struct RpMember
{
	/* Writer: rp_members_load (membership/members.h). */
	RpMemberStatus status;
	P2pOrigin origin;
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	uint64 dsn_serial; /* serial of the membership row that set dsn: gossip/addresses.c */
	bool is_spoke;     /* these three follow from the dsns */
	RpSlotSet hubs;
	RpLinkage linkage;
	uint8 public_key[P2P_PUBLIC_KEY_SIZE];
	/*
	 * The member's replication origin. This node's own is for displaced rows that return. A former
	 * member may have none: membership/origins.c.
	 */
	RepOriginId roident;
	uint64 left_seq; /* last seq that counts of a former member; 0 = unknown */
	bool is_done;    /* this node no longer needs the former member: membership/release.c */
	bool has_log;    /* false if the sponsor of this node was done with it */
	bool paused;
	RpRole role;
	/*
	 * An operator has accepted stamps up to this one. Apply does not hold them back, even if they
	 * are far ahead of group time.
	 */
	P2pStamp accepted_stamp;
	bool newcomer; /* the member was admitted after this server started */

	/* The member's newest signed state. Writers: gossip, and backends that serve peers. */
	P2pIncarnation incarnation; /* the one that this node accepts; for self, see incarnation.c */
	uint32 state_length;        /* 0 = no state received */
	uint8 state_bytes[P2P_STATE_MAX_SIZE];
	P2pRenewal renewal; /* of that state */
} RpMember;

/* Return whether a slot holds a member that has left or was evicted. */
static inline bool
rp_member_is_former(const RpMember *member)
{
	return member->status == RP_MEMBER_LEFT || member->status == RP_MEMBER_EVICTED;
}

/* A former member that no longer has a slot: released.h. */
typedef struct RpReleased
{
	P2pOrigin origin;
	uint64 last_seq; /* every member has applied its transactions up to this one */
	P2pStamp stamp;  /* each transaction with a greater stamp has seen them */
} RpReleased;

/* The shared memory of one node, that is, of one database that belongs to a group. */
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
	struct RpFlow *flow;                      /* flow_state.h */
	struct RpLeadership *leadership;          /* leadership.h */
	struct RpCopyings *copying;               /* copying.h */
	struct RpSchemaState *schema;             /* schema_state.h */
	struct RpClosureState *closure;           /* closure_state.h */
	struct RpLocks *locks;                    /* lock_state.h */
	struct RpJoinProgress *join;              /* join_progress.h */
	struct RpHealth *health;                  /* health_state.h */
	struct RpEvents *events;                  /* events.h */
	struct RpRepair *repair;                  /* repair_state.h */
	struct RpConflictCounts *conflict_counts; /* conflict_counts.h */
	struct RpNodeStats *stats;                /* stats.h */
	struct RpRemovals *removals;              /* versions/removals.h */
	struct RpExemptions *exemptions;          /* schema/exemptions.h */
	struct RpDeletes *deletes;                /* wal/local_deletes.h */
	struct RpClones *clones;                  /* membership/clones.h */
	struct RpVerifications *verifications;    /* compare/verify_progress.h */
	struct RpPlacementState *placement;       /* placement/state.h */
	struct RpLastId *last_id;                 /* sequences/next_id.h */
	struct RpRefusals *refusals;              /* exchange/refusals.h */
	struct RpAnchors *anchors;                /* anchors.h */
	struct RpFeeds *feeds;                    /* node/subjects/feed_state.h */

	/*
	 * The fields above stay valid when the entry passes to another node, so a process may use them
	 * after its node is gone. All fields from here on belong to one node, and are zeroed for the
	 * next.
	 */

	/* Lock: RpNode.lock. Writers: rp_members_load; rp_node_sweep_after_commit for status GONE. */
	RpNodeStatus status;
	TimestampTz status_since; /* no earlier than the server start */
	bool resumed;             /* the node existed when the server started; writer: the launcher */
	P2pId group;
	char group_name[NAMEDATALEN];
	int nmembers;             /* all slots from this one on are free */
	uint64 loaded_generation; /* the wanted_generation that rp_members_load has loaded */
	bool any_evicted;
	bool cuts_known; /* all members have published their freezes: membership/evict.h */
	/*
	 * The value of loaded_generation at which apply found that no more transactions of any evicted
	 * member can be applied. Writer: apply.
	 */
	uint64 final_generation;
	P2pOrigin final_members[RP_MAX_MEMBERS]; /* by slot: the former members at that time */
	bool swept; /* the slot, origins and files are removed; writer: the sweep worker */

	/*
	 * Incremented when a transaction that changed the node's catalog commits. Workers then reload
	 * it (rp_members_load).
	 */
	pg_atomic_uint64 wanted_generation;
	/* The lower 32 bits of the loaded_generation that apply uses for new transactions. */
	pg_atomic_uint32 apply_generation;

	/*
	 * handler_changes counts the changes of conflict handlers. A transaction that makes or applies
	 * a change increments it before committing. When apply finds all changes settled, it sets
	 * handlers_settled to handler_changes + 1. 0 means that apply has not checked yet. See
	 * conflict/handlers_catalog.c.
	 */
	pg_atomic_uint64 handler_changes;
	pg_atomic_uint64 handlers_settled;

	/*
	 * The next fields decide whether clients may write. Each writing statement reads them without a
	 * lock.
	 */
	pg_atomic_uint32 faults;     /* why this node cannot send its changes: faults.h */
	pg_atomic_uint32 checked_by; /* pid of the last capture that found slot and log sound; or 0 */
	pg_atomic_uint32 service;    /* whether the node is in maintenance: maintenance.c */
	pg_atomic_uint32 own_role; /* 1 + the node's RpRole; 0 = not loaded; writer: rp_members_load */
	pg_atomic_uint32 leaves;   /* 1 = the node announces its leave: membership/leave.c */
	pg_atomic_uint32 stops_sending; /* 1 = a shutdown would leave commits unsent: shutdown.c */
	pg_atomic_uint32 aside_tables;  /* number of tables that are set aside: tables/excluded.h */
	/*
	 * The monotonic time until which this node has contact with a majority of the members. 0 means
	 * that it has had no such contact yet.
	 */
	pg_atomic_uint64 majority_until_us;

	pg_atomic_uint32 has_partners; /* 1 = the launcher runs the feed worker, which clears it */

	RpWorkerEntry workers[RP_WORKER_KINDS];
	RpMember members[RP_MAX_MEMBERS];

	/* Lock: RpNode.lock. Writer: rp_members_load. */
	bool is_releasing; /* the slot of a released member is not cleared yet: apply/free_slots.c */
	uint32 nreleased;  /* all members that were ever released */
	RpReleased released[RP_MAX_RELEASED]; /* the latest of them, sorted by origin */
	pg_atomic_uint32 gossip_released; /* nreleased when gossip began to use slots; writer: gossip */
	pg_atomic_uint32 capture_forgets; /* apply sets it, and capture clears it when it has done so */
} RpNode;

/* A setting that does not fit is not compared with other nodes. */
#define RP_CLIENT_DEFAULTS_SIZE 16384

/* The extension's shared memory. `nodes` has an entry for each database that is a node. */
typedef struct RpShared
{
	LWLock lock;
	ConditionVariable entries_cv; /* an entry was reserved or released */
	Latch *launcher_latch;        /* NULL = not running; written under RpShared.lock */
	pid_t launcher_pid;
	pid_t rejoin_pid;         /* the worker of rejoin() or restore_group(), or 0: blockers.c */
	bool nodes_known;         /* the launcher has read the folder replp2p/; writer: launcher */
	bool is_shutting_down;    /* shutdown.c; writer: launcher */
	volatile uint32 clients;  /* changes at each authentication; no lock (leader/probe.c) */
	pg_atomic_uint32 reloads; /* of the configuration: reload.c; writer: launcher */
	volatile uint32
		reservations; /* counts the entries that were reserved; written under RpShared.lock */
	int max_nodes;
	struct RpFences *fences;                  /* fences.h */
	struct RpSync *sync;                      /* sync_state.h */
	struct RpRejoin *rejoin;                  /* rejoin/rejoin.h */
	struct RpSession *sessions;               /* leader/sessions.h */
	struct RpLockSession *lock_sessions;      /* lock_state.h */
	struct RpShutdownEntry *shutdown_entries; /* shutdown.h */
	/* Strings, up to an empty one: client_defaults.c. Lock: RpShared.lock. Writer: launcher. */
	char client_defaults[RP_CLIENT_DEFAULTS_SIZE];
	RpNode nodes[FLEXIBLE_ARRAY_MEMBER];
} RpShared;

/* The name of *rp_shared in the view pg_shmem_allocations. */
#define RP_SHMEM_NAME "replp2p"
extern RpShared *rp_shared; /* NULL unless in shared_preload_libraries */

/* Return entry n of RpShared.nodes, or NULL if no node uses it. n must be less than max_nodes. */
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
 * Return the node of a database. If it has none, take a free entry of RpShared.nodes for it. Return
 * NULL if all replp2p.max_databases entries are in use. Raises no error.
 */
RpNode *rp_node_reserve(Oid dboid);
/*
 * Free the node's entry in RpShared.nodes. Only the launcher calls this, after all workers of the
 * node have exited.
 */
void rp_node_release(RpNode *node);
/* Return the node of this process's database; ERROR with a hint if there is none. */
RpNode *rp_node_required(void);

/* Return node->status. Takes RpNode.lock in shared mode. */
RpNodeStatus rp_node_status(RpNode *node);

/* Return whether this node has the role "relay". rp_members_load() must have run. */
static inline bool
rp_node_is_relay(RpNode *node)
{
	return pg_atomic_read_u32(&node->own_role) == 1 + RP_ROLE_RELAY;
}

/*
 * Return the slot of the present or former member with the given origin, replication origin id or
 * name. Return -1 if there is none, or if several present members have the name. These functions
 * take RpNode.lock in shared mode.
 */
int rp_member_by_origin(RpNode *node, const P2pOrigin *origin);
int rp_member_by_roident(RpNode *node, RepOriginId roident);
int rp_member_by_name(RpNode *node, const char *name);
/* Return whether `text` is the member's name or node id. */
bool rp_member_is_meant(const RpMember *member, const char *text);
/*
 * Write the label that users see for a member: its name, or its id if another present member has
 * the same name. The caller holds RpNode.lock.
 */
void rp_member_label(const RpNode *node, int slot, char label[NAMEDATALEN]);
/* Return the name of the member in a slot, palloc'd. Takes RpNode.lock. */
char *rp_member_name(RpNode *node, int slot);

/* Wake one worker of the node, or the launcher. Does nothing if that process does not run. */
void rp_worker_wake(RpNode *node, RpWorkerKind kind);
void rp_launcher_wake(void);
/*
 * Record `text` as a worker's last error, for the views. quotes_rows is true if the text may
 * contain values from users' rows.
 */
void rp_worker_error_record(RpNode *node, RpWorkerKind kind, const char *text, bool quotes_rows);

/*
 * Return whether a change of conflict handlers may not be settled yet (conflict/handlers_catalog.c
 * defines this). Change logs and versions are not trimmed during that time. The result is true
 * until apply has checked for the first time. Any process may call this.
 */
bool rp_handlers_unsettled(RpNode *node);

/* Return the size in bytes of RpShared with all its entries. subjects.c calls this. */
Size rp_shmem_size(void);
/*
 * Set rp_shared to `shared`, and initialize that memory if is_new is true. `reset` is called
 * whenever an entry passes from one node to the next. It must clear the structs to which RpNode
 * points.
 */
void rp_shmem_attach(RpShared *shared, bool is_new, void (*reset)(RpNode *node));

#endif /* RP_SHMEM_H */
