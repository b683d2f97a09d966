/*
 * settings.c
 *	  Definition of the settings replp2p.*: names, units, limits and defaults. The defaults suit a
 *	  laptop and a small production server.
 *
 * replp2p.max_databases determines the size of shared memory. So it is defined only in a server
 * that preloads the library. Elsewhere its name remains an unknown placeholder. All other settings
 * can be changed without a restart.
 */
#include "postgres.h"

#include <limits.h>

#include "miscadmin.h"
#include "utils/guc.h"

#include "p2p_message.h"
#include "p2p_topology.h"

#include "support/quorum.h"
#include "support/settings.h"

int rp_max_databases = 4;
int rp_max_clock_skew_s = 600;
int rp_gossip_interval_ms = 1000;
int rp_poll_timeout_ms = 2000;
int rp_batch_max_kb = 1024;
int rp_batch_delay_ms = 10;
int rp_max_log_size_mb = 4096;
int rp_keep_logs_s = 2 * 86400;
int rp_conflict_history_days = 30;
int rp_conflict_history_rows = 100000;
int rp_connect_timeout_s = 5;
int rp_dead_after_s = 10;
int rp_max_lag_ms = -1;
int rp_leader_lease_ms = 3000;
int rp_leader_priority = 1;
int rp_change_timeout_ms = 10000;
int rp_feed_interval_ms = 1000;
int rp_conflict_warning = 1000;
int rp_apply_workers = 24;
int rp_join_workers = 2;
int rp_join_donors = 2;
bool rp_allow_different_owners = false;
char *rp_unreachable_peers = NULL;
char *rp_synchronous_nodes = NULL;
int rp_synchronous_timeout_ms = 0;
char *rp_log_directory = NULL;
bool rp_replicate_ddl = true;
bool rp_replicate_roles = true;
bool rp_replicate_superuser_password = false;
bool rp_replicate_notify = true;
static int role_adoption = 0;   /* stored for a role: membership/adopted_roles.c */
static int role_generation = 0; /* stored for a role: schema/roles/identities.c */
bool rp_apply_ddl = true;
bool rp_allow_lost_writes = false;
int rp_topology = P2P_TOPOLOGY_MESH;
int rp_compression_level = 0;
int rp_remote_bandwidth_kb = 0;
int rp_verify_rate_mb = 0;
char *rp_location = NULL;
int rp_minority_writes = RP_MINORITY_WRITES_ALLOW;
int rp_log_limit_action = RP_LOG_LIMIT_WARN;
int rp_rejoin_mode = RP_REJOIN_FAILOVER;
int rp_blocker_timeout_ms = 30000;
int rp_advisory_locks = RP_ADVISORY_GROUP;
int rp_ddl_lock = RP_DDL_LOCK_MAJORITY;
int rp_ddl_lock_timeout_ms = 10000;
int rp_replace_after_s = 600;
char *rp_crash_point = NULL;
bool rp_raw_stamps = false;
bool rp_undelayed_stability = false;
bool rp_unchecked_values = false;
bool rp_eager_workers = false;

#define RP_MAX_DATABASES_LIMIT 256

typedef struct IntSetting
{
	const char *name;
	const char *description;
	int *variable;
	int minimum;
	int maximum;
	int unit; /* GUC_UNIT_* or 0 */
} IntSetting;

/* Reloadable integer settings. The default is the initial value of the variable. */
static const IntSetting int_settings[] = {
	{"replp2p.max_clock_skew",
	 "Maximum time that the stamp of a transaction may be ahead of group time. Later ones "
	 "are held.",
	 &rp_max_clock_skew_s, 1, INT_MAX / 1000, GUC_UNIT_S},
	{"replp2p.gossip_interval", "Time between two exchanges of state with peers.",
	 &rp_gossip_interval_ms, 10, 600000, GUC_UNIT_MS},
	{"replp2p.poll_timeout", "Maximum time that a request for new batches waits at a peer.",
	 &rp_poll_timeout_ms, 10, 600000, GUC_UNIT_MS},
	{"replp2p.compression_level",
	 "How much this node compresses its changes. Higher levels take more processor time.",
	 &rp_compression_level, 0, 12, 0},
	{"replp2p.remote_bandwidth",
	 "Maximum size of the changes that this node gets from members at other locations in one "
	 "second. 0 disables the limit.",
	 &rp_remote_bandwidth_kb, 0, INT_MAX, GUC_UNIT_KB},
	{"replp2p.verify_rate",
	 "Maximum size of the tables that are read in one second when nodes are compared. 0 disables "
	 "the limit.",
	 &rp_verify_rate_mb, 0, INT_MAX, GUC_UNIT_MB},
	{"replp2p.batch_max_size", "Size at which a batch is complete.", &rp_batch_max_kb, 1,
	 RP_MAX_BATCH_KB, GUC_UNIT_KB},
	{"replp2p.batch_delay",
	 "Maximum time to hold a batch open to collect more transactions. No effect below 500 "
	 "transactions per second.",
	 &rp_batch_delay_ms, 0, 10000, GUC_UNIT_MS},
	{"replp2p.max_log_size",
	 "Size of a database's change logs above which health() reports a problem.",
	 &rp_max_log_size_mb, 16, INT_MAX, GUC_UNIT_MB},
	{"replp2p.keep_logs", "Time for which change logs are kept that no member needs any more.",
	 &rp_keep_logs_s, 0, INT_MAX, GUC_UNIT_S},
	{"replp2p.conflict_history_days",
	 "Number of days after which conflicts are removed from the history.",
	 &rp_conflict_history_days, 0, 36500, 0},
	{"replp2p.conflict_history_rows",
	 "Maximum number of conflicts in the history. The oldest are removed first.",
	 &rp_conflict_history_rows, 0, INT_MAX, 0},
	{"replp2p.connect_timeout", "Maximum time without progress while connecting to a peer.",
	 &rp_connect_timeout_s, 1, 3600, GUC_UNIT_S},
	{"replp2p.dead_after", "Time without contact after which a member counts as unreachable.",
	 &rp_dead_after_s, 1, 86400, GUC_UNIT_S},
	{"replp2p.max_lag",
	 "Lag of other members that this node maintains at most, by delaying its writers. 0 disables "
	 "this. -1 means 10 seconds on a leader, and 0 elsewhere.",
	 &rp_max_lag_ms, -1, 86400000, GUC_UNIT_MS},
	{"replp2p.leader_lease",
	 "Time without contact after which the others replace this node as leader.",
	 &rp_leader_lease_ms, 500, 600000, GUC_UNIT_MS},
	{"replp2p.leader_priority",
	 "Of the nodes that are up to date, the one with the highest priority leads. 0 never leads.",
	 &rp_leader_priority, 0, INT_MAX, 0},
	{"replp2p.change_timeout",
	 "Maximum time that code of a table's owner may take when one change is applied. 0 disables "
	 "the limit.",
	 &rp_change_timeout_ms, 0, INT_MAX, GUC_UNIT_MS},
	{"replp2p.feed_interval",
	 "Time between two rounds with a partner to which this group connects.", &rp_feed_interval_ms,
	 10, 3600 * 1000, GUC_UNIT_MS},
	{"replp2p.blocker_timeout",
	 "Time after which a session that blocks changes of other nodes is terminated, if it is idle "
	 "in a transaction. 0 disables this.",
	 &rp_blocker_timeout_ms, 0, INT_MAX, GUC_UNIT_MS},
	{"replp2p.synchronous_timeout",
	 "Time after which commits no longer wait for other nodes that do not acknowledge them. 0 lets "
	 "them wait forever.",
	 &rp_synchronous_timeout_ms, 0, INT_MAX, GUC_UNIT_MS},
	{"replp2p.conflict_warning",
	 "Number of conflicts within an hour above which health() warns. 0 disables the warning.",
	 &rp_conflict_warning, 0, INT_MAX, 0},
	{"replp2p.apply_workers",
	 "Maximum number of processes that help the apply worker while it is behind.",
	 &rp_apply_workers, 0, RP_APPLY_WORKERS_LIMIT, 0},
	{"replp2p.join_workers",
	 "Number of processes that copy tables at the same time while this node joins.",
	 &rp_join_workers, 1, RP_JOIN_WORKERS_LIMIT, 0},
	{"replp2p.join_donors",
	 "Maximum number of members from which tables are copied at the same time while this "
	 "node joins.",
	 &rp_join_donors, 1, RP_JOIN_DONORS_LIMIT, 0},
};

/* Only the stored text counts: membership/adopted_roles.c. */
static const struct config_enum_entry adoption_values[] = {
	{"off", 0, false},  {"on", 1, false}, {"group", 2, false}, {"dropped", 3, false},
	{"false", 0, true}, {"no", 0, true},  {"0", 0, true},      {"true", 1, true},
	{"yes", 1, true},   {"1", 1, true},   {NULL, 0, false}};

static const struct config_enum_entry topology_values[] = {{"mesh", P2P_TOPOLOGY_MESH, false},
														   {"ring", P2P_TOPOLOGY_RING, false},
														   {"hub", P2P_TOPOLOGY_HUB, false},
														   {NULL, 0, false}};

static const struct config_enum_entry log_limit_values[] = {{"warn", RP_LOG_LIMIT_WARN, false},
															{"drop_member",
															 RP_LOG_LIMIT_DROP_MEMBER, false},
															{NULL, 0, false}};

static const struct config_enum_entry rejoin_values[] = {{"manual", RP_REJOIN_MANUAL, false},
														 {"failover", RP_REJOIN_FAILOVER, false},
														 {"auto", RP_REJOIN_AUTO, false},
														 {NULL, 0, false}};

static const struct config_enum_entry minority_writes_values[] = {
	{"allow", RP_MINORITY_WRITES_ALLOW, false},
	{"reject", RP_MINORITY_WRITES_REJECT, false},
	{NULL, 0, false}};

static const struct config_enum_entry advisory_locks_values[] = {
	{"group", RP_ADVISORY_GROUP, false},
	{"local", RP_ADVISORY_LOCAL, false},
	{NULL, 0, false},
};

static const struct config_enum_entry ddl_lock_values[] = {
	{"majority", RP_DDL_LOCK_MAJORITY, false},
	{"force", RP_DDL_LOCK_FORCE, false},
	{NULL, 0, false},
};

static bool
ddl_lock_check(int *value, void **extra, GucSource source)
{
	if (*value != RP_DDL_LOCK_FORCE || source == PGC_S_CLIENT || source == PGC_S_SESSION)
		return true;
	GUC_check_errhint("Force a turn only in one session, by SET.");
	return false;
}

static void
settings_define_int(const IntSetting *setting)
{
	DefineCustomIntVariable(setting->name, setting->description, NULL, setting->variable,
							*setting->variable, setting->minimum, setting->maximum, PGC_SIGHUP,
							setting->unit, NULL, NULL, NULL);
}

static bool
location_check(char **value, void **extra, GucSource source)
{
	(void) extra;
	(void) source;
	if (strlen(*value) < P2P_LOCATION_SIZE)
		return true;
	GUC_check_errdetail("It must be shorter than %d bytes.", P2P_LOCATION_SIZE);
	return false;
}

static bool
synchronous_nodes_check(char **value, void **extra, GucSource source)
{
	RpQuorum quorum;
	const char *fault = rp_quorum_parse(*value, &quorum);

	(void) extra;
	(void) source;
	if (fault != NULL)
		GUC_check_errdetail("%s", fault);
	return fault == NULL;
}

static bool
log_directory_check(char **value, void **extra, GucSource source)
{
	(void) extra;
	(void) source;
	if (**value == '\0' || is_absolute_path(*value))
		return true;
	GUC_check_errdetail("It must be an absolute path.");
	return false;
}

/* Define the settings for the contact with other members. */
static void
group_settings_define(void)
{
	DefineCustomStringVariable("replp2p.unreachable_peers",
							   "Names of members with which this node does not communicate, for "
							   "drills.",
							   "This is a comma-separated list. The node sends nothing to these "
							   "members, and refuses their requests.",
							   &rp_unreachable_peers, "", PGC_SIGHUP, GUC_LIST_INPUT, NULL, NULL,
							   NULL);
	DefineCustomStringVariable(
		"replp2p.synchronous_nodes",
		"Which other nodes a synchronous commit waits for: a number, majority, all, or a "
		"list of names.",
		"Commits wait only if synchronous_standby_names contains replp2p.", &rp_synchronous_nodes,
		"1", PGC_SIGHUP, 0, synchronous_nodes_check, NULL, NULL);
	DefineCustomBoolVariable("replp2p.replicate_notify",
							 "Sends notifications to the listeners of the other nodes.", NULL,
							 &rp_replicate_notify, true, PGC_USERSET, 0, NULL, NULL, NULL);
	DefineCustomEnumVariable("replp2p.topology",
							 "From which members this node gets the changes of other nodes.",
							 "Set the same value on all nodes.", &rp_topology, P2P_TOPOLOGY_MESH,
							 topology_values, PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomStringVariable("replp2p.location",
							   "Name of the place where this server is, such as a data center.",
							   "Between two locations, each change is sent only once.",
							   &rp_location, "", PGC_SIGHUP, 0, location_check, NULL, NULL);
	DefineCustomEnumVariable(
		"replp2p.minority_writes",
		"Whether this node accepts writes while it has no contact with a majority of "
		"the members.",
		"With reject, at most one part of a group that is split accepts writes.",
		&rp_minority_writes, RP_MINORITY_WRITES_ALLOW, minority_writes_values, PGC_SIGHUP, 0, NULL,
		NULL, NULL);
}

/* Define the settings for change logs, and for nodes that are lost. */
static void
recovery_settings_define(void)
{
	DefineCustomStringVariable("replp2p.log_directory",
							   "Directory for the change logs of nodes that are made from now on.",
							   "The default is the data directory.", &rp_log_directory, "",
							   PGC_SIGHUP, GUC_SUPERUSER_ONLY, log_directory_check, NULL, NULL);
	DefineCustomBoolVariable(
		"replp2p.allow_lost_writes",
		"Allows writes on a node that was restored from an older backup.",
		"No other node gets them, and they are lost when the node joins again.",
		&rp_allow_lost_writes, false, PGC_SUSET, 0, NULL, NULL, NULL);
	DefineCustomEnumVariable(
		"replp2p.log_limit_action",
		"What this node does if a member is down, and the change logs exceed "
		"replp2p.max_log_size because of it.",
		"With drop_member, it evicts the member, which can join again with its rows.",
		&rp_log_limit_action, RP_LOG_LIMIT_WARN, log_limit_values, PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomEnumVariable(
		"replp2p.rejoin",
		"Whether this node joins its group again without being told to, after it has lost its "
		"state.",
		"With failover, only a promoted standby does, and a former leader rewinds.",
		&rp_rejoin_mode, RP_REJOIN_FAILOVER, rejoin_values, PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomIntVariable(
		"replp2p.replace_after",
		"Time after which other nodes get the replicas of a member that cannot be reached.", NULL,
		&rp_replace_after_s, rp_replace_after_s, 1, 31536000, PGC_SIGHUP, GUC_UNIT_S, NULL, NULL,
		NULL);
}

/* Define the settings for schema changes and roles. */
static void
schema_settings_define(void)
{
	DefineCustomBoolVariable("replp2p.allow_different_owners",
							 "Applies changes to a table whose owner has another name on the node "
							 "that wrote them.",
							 "Set this only if the same roles have different names on the nodes of "
							 "the group.",
							 &rp_allow_different_owners, false, PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("replp2p.replicate_ddl",
							 "Sends schema changes that are made on this node to the other nodes.",
							 NULL, &rp_replicate_ddl, true, PGC_SUSET, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("replp2p.replicate_roles",
							 "Replicates roles, and the owner and the privileges of the database.",
							 "If this is off, a node neither sends nor applies such commands.",
							 &rp_replicate_roles, true, PGC_SUSET, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("replp2p.replicate_superuser_password",
							 "Replicates the password of the superuser that initdb has created.",
							 "It must have the same value on all nodes.",
							 &rp_replicate_superuser_password, false, PGC_SIGHUP, 0, NULL, NULL,
							 NULL);
	DefineCustomEnumVariable("replp2p.adopted", "Marks a role as one that other nodes may alter.",
							 "It counts only if it is set by ALTER ROLE ... IN DATABASE ... SET.",
							 &role_adoption, 0, adoption_values, PGC_SUSET, 0, NULL, NULL, NULL);
	DefineCustomIntVariable("replp2p.generation",
							"Tells a role from former roles of the group that had its name.",
							"The extension sets it by ALTER ROLE ... IN DATABASE ... SET.",
							&role_generation, 0, 0, INT_MAX, PGC_SUSET, 0, NULL, NULL, NULL);
	DefineCustomBoolVariable("replp2p.apply_ddl",
							 "Whether this node applies the schema changes of other nodes.",
							 "They run as the role that has made them, also if it is a superuser.",
							 &rp_apply_ddl, true, PGC_SIGHUP, 0, NULL, NULL, NULL);
	DefineCustomEnumVariable(
		"replp2p.advisory_locks",
		"Whether an advisory lock holds for the whole group, or only on this node.", NULL,
		&rp_advisory_locks, RP_ADVISORY_GROUP, advisory_locks_values, PGC_USERSET, 0, NULL, NULL,
		NULL);
	DefineCustomEnumVariable("replp2p.ddl_lock",
							 "Whether a schema change needs the votes of a majority.",
							 "With force it needs none. If another node changes the schema "
							 "meanwhile, replication stops.",
							 &rp_ddl_lock, RP_DDL_LOCK_MAJORITY, ddl_lock_values, PGC_SUSET, 0,
							 ddl_lock_check, NULL, NULL);
	DefineCustomIntVariable("replp2p.ddl_lock_timeout",
							"Maximum time that a schema change waits for those of other nodes.",
							NULL, &rp_ddl_lock_timeout_ms, rp_ddl_lock_timeout_ms, 0, 3600000,
							PGC_USERSET, GUC_UNIT_MS, NULL, NULL, NULL);
}

/* Define all settings. Called once in each process. */
void
rp_settings_define(void)
{
	for (size_t i = 0; i < lengthof(int_settings); i++)
		settings_define_int(&int_settings[i]);

	group_settings_define();
	recovery_settings_define();
	schema_settings_define();
#ifdef RP_CRASH_POINTS
	DefineCustomStringVariable("replp2p.crash_point",
							   "Place in the code where the next process dies, for tests.", NULL,
							   &rp_crash_point, "", PGC_SIGHUP, GUC_NOT_IN_SAMPLE, NULL, NULL,
							   NULL);
	DefineCustomBoolVariable("replp2p.raw_stamps",
							 "Uses commit times as stamps, for a test that shows lost writes.",
							 NULL, &rp_raw_stamps, false, PGC_SIGHUP, GUC_NOT_IN_SAMPLE, NULL, NULL,
							 NULL);
	DefineCustomBoolVariable("replp2p.undelayed_stability",
							 "Lets one of two concurrent versions stay stable alone, for tests.",
							 NULL, &rp_undelayed_stability, false, PGC_SIGHUP, GUC_NOT_IN_SAMPLE,
							 NULL, NULL, NULL);
	DefineCustomBoolVariable("replp2p.unchecked_values",
							 "Lets clients store values that other nodes cannot read, for tests.",
							 NULL, &rp_unchecked_values, false, PGC_SIGHUP, GUC_NOT_IN_SAMPLE, NULL,
							 NULL, NULL);
	DefineCustomBoolVariable("replp2p.eager_workers",
							 "Uses parallel workers also where they gain nothing, for tests.", NULL,
							 &rp_eager_workers, false, PGC_SIGHUP, GUC_NOT_IN_SAMPLE, NULL, NULL,
							 NULL);
#endif
	if (!process_shared_preload_libraries_in_progress)
		return;
	DefineCustomIntVariable("replp2p.max_databases",
							"Maximum number of databases of this cluster that can be nodes at "
							"the same time.",
							NULL, &rp_max_databases, rp_max_databases, 1, RP_MAX_DATABASES_LIMIT,
							PGC_POSTMASTER, 0, NULL, NULL, NULL);
	MarkGUCPrefixReserved(RP_SCHEMA);
}

/* Return whether replp2p.unreachable_peers contains name. Blanks around the commas are ignored. */
bool
rp_peer_is_blocked(const char *name)
{
	return rp_unreachable_peers != NULL && rp_list_has(rp_unreachable_peers, name);
}
