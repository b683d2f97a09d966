/*
 * settings.h
 *	  The settings replp2p.*, and the name of the extension's schema.
 *
 * Each comment ends with how the setting can be changed (postmaster: by a restart, sighup: by a
 * reload, superuser or any user: by SET), and with the default. The name of a variable has its
 * unit.
 */
#ifndef RP_SETTINGS_H
#define RP_SETTINGS_H

#include "postgres.h"

#define RP_SCHEMA "replp2p"
/* The schema with the state of feeds (feeds/state.c). */
#define RP_FEEDS_SCHEMA "replp2p_feeds"

/* Maximum number of databases that can be nodes (postmaster, default 4). */
extern int rp_max_databases;
/* Transactions whose stamp is further ahead of group time are held (sighup, default 600). */
extern int rp_max_clock_skew_s;
/* Time between two exchanges of state with peers (sighup, default 1000). */
extern int rp_gossip_interval_ms;
/* Maximum time that a request for new batches waits at a peer (sighup, default 2000). */
extern int rp_poll_timeout_ms;
/* Size at which a batch is complete. A batch can be larger (sighup, default 1024). */
extern int rp_batch_max_kb;
#define RP_MAX_BATCH_KB 8192
/* Maximum time to hold a batch open for more transactions (sighup, default 10). */
extern int rp_batch_delay_ms;
/* Size of a node's change logs above which health() warns (sighup, default 4096). */
extern int rp_max_log_size_mb;
/*
 * How long trimmed log segments are kept for nodes that are restored from a backup. 0 deletes them
 * at once (sighup, default 2 days).
 */
extern int rp_keep_logs_s;
/* Age at which conflicts are removed from the history (sighup, default 30). */
extern int rp_conflict_history_days;
/* Maximum number of conflicts in the history (sighup, default 100000). */
extern int rp_conflict_history_rows;
/* Maximum time to wait for a connection to a peer (sighup, default 5). */
extern int rp_connect_timeout_s;
/* Time without contact after which a member counts as unreachable (sighup, default 10). */
extern int rp_dead_after_s;
extern int rp_max_lag_ms; /* -1 = only on a leader; RpFlow.max_lag_ms has the value in effect */
/* replp2p.leader_lease: for so long, a node that has heard the leader elects no other. */
extern int rp_leader_lease_ms;
/* replp2p.leader_priority: see core/p2p_succession.c. */
extern int rp_leader_priority;
/* Time limit for a table owner's code per applied change. 0 = none (sighup, default 10000). */
extern int rp_change_timeout_ms;
/* Time between two rounds of a feed (sighup, default 1000). */
extern int rp_feed_interval_ms;
/* Conflicts per hour above which health() warns. 0 = never (sighup, default 1000). */
extern int rp_conflict_warning;
/* Number of processes that copy tables during a join (sighup, default 2). */
extern int rp_join_workers;
/* Maximum number of parallel workers of apply, from 0 to RP_APPLY_WORKERS_LIMIT. */
extern int rp_apply_workers;
#define RP_APPLY_WORKERS_LIMIT 64
/* Maximum number of donors of a join, the sponsor included (sighup, default 2). */
extern int rp_join_donors;
/* Apply changes even if the table's owner has another name on the origin (sighup, default off). */
extern bool rp_allow_different_owners;
/* Directory for the change logs of new nodes (sighup, default empty: the data directory). */
extern char *rp_log_directory;
/* Which other members a synchronous commit waits for. See quorum.h (sighup, default "1"). */
extern char *rp_synchronous_nodes;
/* Time after which commits stop waiting for other nodes. 0 = never (sighup, default 0). */
extern int rp_synchronous_timeout_ms;
/*
 * Comma-separated names of members to which this node sends nothing, and whose requests it refuses
 * (sighup, default empty).
 */
extern char *rp_unreachable_peers;
/* Send local schema changes to the other nodes (superuser, default on). */
extern bool rp_replicate_ddl;
/* Replicate roles, and the owner and privileges of the database (superuser, default on). */
extern bool rp_replicate_roles;
/* Replicate the password of the first superuser (sighup, default off). */
extern bool rp_replicate_superuser_password;
/* Send the notifications of clients to the other nodes (any user, default on). */
extern bool rp_replicate_notify;
/* Apply the schema changes of other nodes (sighup, default on). */
extern bool rp_apply_ddl;
/* Allow writes on a node that was restored from an older backup (superuser, default off). */
extern bool rp_allow_lost_writes;
/* From which members this node gets changes, as a P2pTopology (sighup, default mesh). */
extern int rp_topology;
/* LZ4 level for this node's batches, from 0 (fastest) to 12 (sighup, default 0). */
extern int rp_compression_level;
/* Maximum kB of changes per second from other locations. 0 = no limit (sighup, default 0). */
extern int rp_remote_bandwidth_kb;
/* Maximum MB per second that one comparison of tables reads. 0 = no limit (sighup, default 0). */
extern int rp_verify_rate_mb;
/* Name of the place of this server, such as a data center (sighup, default empty: unknown). */
extern char *rp_location;
/* What starts the rejoin of a node, as an RpRejoinMode (sighup, default manual). */
extern int rp_rejoin_mode;
/* What to do if the change logs grow too large, as an RpLogLimitAction (sighup, default warn). */
extern int rp_log_limit_action;
/* Whether a node in a minority accepts writes, as an RpMinorityWrites (sighup, default allow). */
extern int rp_minority_writes;
/*
 * Time after which a session is terminated if it is idle in a transaction, and holds a lock that
 * apply needs. 0 = never (sighup, default 30000).
 */
extern int rp_blocker_timeout_ms;
/* Where the advisory locks of a session hold, as an RpAdvisoryLocks (any user, default group). */
extern int rp_advisory_locks;
/* How a schema change gets its turn, as an RpDdlLock (superuser, default majority). */
extern int rp_ddl_lock;
/* Maximum time that a schema change waits for those of other nodes (any user, default 10000). */
extern int rp_ddl_lock_timeout_ms;
/* Time after which other nodes get the replicas of an unreachable member (sighup, default 600). */
extern int rp_replace_after_s;
/* The points at which a process dies. Only in builds with RP_CRASH_POINTS; see crashpoint.h. */
extern char *rp_crash_point;
/* Use plain commit times as stamps, for a test. Only in builds with RP_CRASH_POINTS. */
extern bool rp_raw_stamps;
/* Skip the delays of membership/stability.c, for tests. Only in builds with RP_CRASH_POINTS. */
extern bool rp_undelayed_stability;
/* Skip guard/row_values.c, for tests. Only in builds with RP_CRASH_POINTS. */
extern bool rp_unchecked_values;
/* Use parallel workers for the smallest backlog. Only in builds with RP_CRASH_POINTS. */
extern bool rp_eager_workers;

/* The greatest allowed values of replp2p.join_workers and replp2p.join_donors. */
#define RP_JOIN_WORKERS_LIMIT 32
#define RP_JOIN_DONORS_LIMIT 4

/* Whether a node accepts writes while it has no contact with a majority of the members. */
typedef enum RpMinorityWrites
{
	RP_MINORITY_WRITES_ALLOW,
	RP_MINORITY_WRITES_REJECT
} RpMinorityWrites;

/*
 * What a node does if its change logs exceed replp2p.max_log_size because a member is down: only
 * warn, or evict the member.
 */
typedef enum RpLogLimitAction
{
	RP_LOG_LIMIT_WARN,
	RP_LOG_LIMIT_DROP_MEMBER
} RpLogLimitAction;

/* What starts the rejoin of a node after it has lost its state. */
typedef enum RpRejoinMode
{
	RP_REJOIN_MANUAL,   /* an administrator, who calls rejoin() */
	RP_REJOIN_FAILOVER, /* also the promotion of a standby */
	RP_REJOIN_AUTO      /* also the node itself, at most once a day */
} RpRejoinMode;

/* Where the advisory locks of a session hold. */
typedef enum RpAdvisoryLocks
{
	RP_ADVISORY_GROUP,
	RP_ADVISORY_LOCAL /* on its node only */
} RpAdvisoryLocks;

/* How a schema change gets its turn. */
typedef enum RpDdlLock
{
	RP_DDL_LOCK_MAJORITY, /* by votes */
	RP_DDL_LOCK_FORCE /* at once, at the risk of two nodes that change the schema concurrently */
} RpDdlLock;

/* Define all settings. Called by _PG_init. */
void rp_settings_define(void);
/* Return whether replp2p.unreachable_peers lists the member with this name. */
bool rp_peer_is_blocked(const char *name);

#endif /* RP_SETTINGS_H */
