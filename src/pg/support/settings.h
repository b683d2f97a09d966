/*
 * settings.h
 *	  The settings replp2p.*, and the name of the extension's schema.
 *
 * Each comment says when a change takes effect (postmaster: restart, sighup: reload), and the
 * default.
 */
#ifndef RP_SETTINGS_H
#define RP_SETTINGS_H

#include "postgres.h"

#define RP_SCHEMA "replp2p"

extern int rp_max_databases;      /* postmaster; default 4 */
extern int rp_max_clock_skew_s;   /* sighup; seconds, default 600 */
extern int rp_gossip_interval_ms; /* sighup; default 1000 */
extern int rp_poll_timeout_ms;    /* sighup; longest wait of a pull, default 2000 */
extern int rp_batch_max_kb;       /* sighup; soft limit of a batch, default 1024 kB */
extern int rp_batch_delay_ms;     /* sighup; longest wait for more transactions, default 10 */
extern int rp_max_log_size_mb;    /* sighup; warning above this, default 4096 MB */
extern int rp_keep_logs_s; /* sighup; for restored nodes, default 2 days; 0 = do not keep them */
extern int rp_conflict_history_days; /* sighup; default 30 */
extern int rp_conflict_history_rows; /* sighup; default 100000 */
extern int rp_connect_timeout_s;     /* sighup; default 5 */
extern int rp_dead_after_s; /* sighup; unreachable after this long without contact, default 10 */
/* sighup; time limit for owners' code per change, 0 = no limit, default 10000 */
extern int rp_change_timeout_ms;
/* sighup; set a table aside after a change has failed this long, 0 = never, default 0 */
extern int rp_set_aside_after_s;
extern int rp_conflict_warning;        /* sighup; conflicts per hour, 0 = never, default 1000 */
extern int rp_join_workers;            /* sighup; processes that copy during a join, default 2 */
extern int rp_join_donors;             /* sighup; donors of a join, with its sponsor, default 2 */
extern bool rp_allow_different_owners; /* sighup; default off */
extern char *rp_log_directory;         /* sighup; for new nodes; empty: the data directory */
extern char *rp_synchronous_nodes;     /* sighup; see quorum.h; default 1 */
extern int rp_synchronous_timeout_ms;  /* sighup; 0 = none, default 0 */
extern char *rp_unreachable_peers;     /* sighup; names, comma-separated; cuts links both ways */
extern bool rp_replicate_ddl;          /* superuser; default on */
extern bool rp_replicate_roles;        /* superuser; default on */
extern bool rp_apply_ddl;              /* sighup; default on */
extern bool rp_allow_lost_writes;      /* suset; default off */
extern int rp_topology;                /* sighup; P2pTopology, default mesh */
extern int rp_compression_level;
extern int rp_remote_bandwidth_kb; /* sighup; kB per second; 0: no limit */
/* sighup; MB per second for each comparison, 0 = no limit, default 0 */
extern int rp_verify_rate_mb;
extern char *rp_location;          /* sighup; where this server is; empty: not known */
extern int rp_rejoin_mode;         /* sighup; RpRejoinMode, default manual */
extern int rp_log_limit_action;    /* sighup; RpLogLimitAction, default warn */
extern int rp_minority_writes;     /* sighup; RpMinorityWrites, default allow */
extern int rp_blocker_timeout_ms;  /* sighup; default 30000 */
extern int rp_ddl_lock;            /* suset; RpDdlLock, default reachable */
extern int rp_ddl_lock_timeout_ms; /* userset; default 10000 */
extern int rp_replace_after_s;     /* sighup; default 600 */
extern char *rp_crash_point;       /* only with RP_CRASH_POINTS: see crashpoint.h */
extern bool rp_raw_stamps;         /* only with RP_CRASH_POINTS: stamps = commit times */

#define RP_JOIN_WORKERS_LIMIT 32
#define RP_JOIN_DONORS_LIMIT 4

/* Whether a node accepts writes while it has no contact with a majority of the members. */
typedef enum RpMinorityWrites
{
	RP_MINORITY_WRITES_ALLOW,
	RP_MINORITY_WRITES_REJECT
} RpMinorityWrites;

typedef enum RpLogLimitAction
{
	RP_LOG_LIMIT_WARN,
	RP_LOG_LIMIT_DROP_MEMBER
} RpLogLimitAction;

/* What starts the rejoin of a node after it has lost its state. */
typedef enum RpRejoinMode
{
	RP_REJOIN_MANUAL, /* an administrator, who calls rejoin() */
	RP_REJOIN_AUTO    /* the node itself, if no row can be lost */
} RpRejoinMode;

/* Which members must grant the schema lock before a schema change. */
typedef enum RpDdlLock
{
	RP_DDL_LOCK_OFF,       /* none */
	RP_DDL_LOCK_REACHABLE, /* all members that this node can reach */
	RP_DDL_LOCK_ALL        /* all members: fails if one is unreachable */
} RpDdlLock;

/* Define all settings. Called by _PG_init. */
void rp_settings_define(void);
/* Return whether replp2p.unreachable_peers cuts the link to the member of this name. */
bool rp_peer_is_cut(const char *name);

#endif /* RP_SETTINGS_H */
