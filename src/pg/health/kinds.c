/*
 * kinds.c
 *	  The kinds of findings: what health() says about each, and what to do.
 *
 * Members tell each other only codes, names and numbers (core/p2p_finding.h). So each node shows
 * the findings of all others in its own words. A hostile member can choose names and numbers, but
 * not what an administrator is told to run. Therefore
 *
 * - names are quoted, and terminal control characters are replaced;
 * - no hint says to evict another node, or to delete data, because of something that only one node
 *   says. Such a hint says to check the other nodes first.
 *
 * To add a kind: a code in core/p2p_finding.h, a line in this table, a call of rp_found() in one of
 * the files check_*.c, and a row in contrib/docs/monitoring.md. If a hint names a function
 * for which the program has a command, keep its row in cli/finding_hints.c in step.
 */
#include "postgres.h"

#include "lib/stringinfo.h"
#include "mb/pg_wchar.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "p2p_feed.h"

#include "compare/environment.h"
#include "health/kinds.h"
#include "membership/evict.h"
#include "node/status/protocol.h"
#include "server/compat_origins.h"
#include "support/duration.h"
#include "wal/wal_read.h"

#define UNKNOWN P2P_SEVERITY_UNKNOWN
#define WARN P2P_SEVERITY_WARNING
#define CRITICAL P2P_SEVERITY_CRITICAL

#define NO_LONGER "new changes no longer reach the other nodes: "
#define IF_GONE \
	" is gone for good, first make sure that the other members do not reach it either: see" \
	" replp2p.stat_members there. Then call "
#define GONE_HINT "If it" IF_GONE "replp2p.evict_node({'a'})."
#define ONE_GONE_HINT "If one of them" IF_GONE "replp2p.evict_node() for it."
#define START_HINT "Start node {a}, or repair the connection. "
#define MISSING_HINT \
	START_HINT "The other members continue, and keep the changes that it lacks. " GONE_HINT
#define OF_PARTNERS " (partners with this problem: {1})"
#define FEED_ROW_MB CppAsString2(P2P_FEED_MAX_ROW_MB)
#define LATE_HINT "See state and last_error in replp2p.stat_lag."

static const RpKind kinds[] = {
	[P2P_FOUND_STARTING] = {"ready", WARN, "the node is being started or removed",
							"Call this function again in a few seconds."},
	[P2P_FOUND_START_FAILS] =
		{"ready", CRITICAL, "the node cannot start, and nothing is replicated{more}",
		 "Remove the cause. The start is retried automatically. See the server log."},
	[P2P_FOUND_NOT_ACTIVE] = {"ready", WARN,
							  "the node is not active; its status is {plain a}{more}",
							  "See replp2p.stat_join, or call replp2p.wait_for_ready()."},
	[P2P_FOUND_JOIN_FAILS] = {"ready", CRITICAL, "joining has failed so far{more}",
							  "See replp2p.stat_join. The join is retried automatically."},
	[P2P_FOUND_EVICTED] =
		{"ready", CRITICAL,
		 "this node was evicted from its group, no longer replicates anything, and refuses writes",
		 RP_EVICTED_HINT},
	[P2P_FOUND_MAINTENANCE] =
		{"ready", WARN, "this node is in maintenance, so replp2p.is_ready() is false",
		 "To put it back into service, call replp2p.set_maintenance(false) there."},
	[P2P_FOUND_PROMOTED] =
		{"ready", CRITICAL,
		 "this server is a promoted standby, and does not take the place of its node{more}",
		 "If another server runs as this node, make this one its standby again, or run DROP "
		 "EXTENSION replp2p here. Otherwise call replp2p.rejoin(), with a new dsn if the node's "
		 "dsn does not lead here."},
	[P2P_FOUND_UNSENT] =
		{"conflicts", WARN,
		 "writes that were taken back when this node joined again, and that the group may never "
		 "have had: {1}",
		 "See replp2p.conflicts there, with conflict_type = 'replaced'. A lost_row can also be an "
		 "older version of its kept_row. Only if it is not, replp2p.revert_conflict() "
		 "writes it again, on all nodes. Then call replp2p.acknowledge_conflicts()."},
	[P2P_FOUND_LOST_ROWS] =
		{"conflicts", WARN,
		 "writes of table {plain a} that were lost to a DROP or TRUNCATE which had not seen them, "
		 "or to a new constraint: {1}",
		 "As a superuser, see lost_row in replp2p.conflicts there, where message is that name. To "
		 "get the "
		 "rows back, call replp2p.revert_conflict() for them in the order of id, on one node only, "
		 "or insert them where they belong now. To end this warning, call "
		 "replp2p.acknowledge_conflicts() on each node that has it."},
	[P2P_FOUND_LOST_INSERTS] =
		{"conflicts", WARN,
		 "confirmed inserts into table {plain a} that another row with the same key has replaced: "
		 "{1}",
		 "See lost_row in replp2p.conflicts there, where message is that name. Insert these rows "
		 "again with other keys, and take keys from a sequence. To end this warning, call "
		 "replp2p.acknowledge_conflicts() on each node that has it."},
	[P2P_FOUND_LOST_INSERTS_PRUNED] =
		{"conflicts", WARN, "the history keeps only the latest {1} of the replaced inserts",
		 "Raise replp2p.conflict_history_rows, or deal with them and call "
		 "replp2p.acknowledge_conflicts()."},
	[P2P_FOUND_DOUBLED_ROWS] =
		{"conflicts", WARN,
		 "updates of table {plain a} that have added a row, because it has no key and another node "
		 "has changed the same row: {1}",
		 "See remote_row in replp2p.conflicts there, where conflict_type is 'update_missing'. "
		 "Delete the rows that are too many. Then add a primary key, or call replp2p.stat_reset() "
		 "on each node that has this warning."},
	[P2P_FOUND_REJOINS] =
		{"ready", WARN,
		 "this node has lost its state, and joins its group again when that is safe{more}",
		 "It needs no call, because of replp2p.rejoin. "
		 "If this stays, health() on this node says why. To do it now, call replp2p.rejoin()."},

	[P2P_FOUND_NO_LAUNCHER] = {"workers", CRITICAL,
							   "the launcher is not running, so no worker is restarted",
							   "It restarts automatically. If it does not, see the server log."},
	[P2P_FOUND_NO_WORKER] =
		{"workers", CRITICAL, "the {plain a} worker is not running",
		 "It restarts automatically. If it does not, see the server log, and check whether "
		 "max_worker_processes is large enough."},
	[P2P_FOUND_GOSSIP_LATE] =
		{"workers", CRITICAL, "the gossip worker has done nothing for {time 1}",
		 "It may be stopped, or wait for a disk. Find its PID in pg_stat_activity, and see the "
		 "server log."},
	[P2P_FOUND_WORKER_FAILED] = {"worker_errors", WARN,
								 "the {plain a} worker failed at {since} ({1} restarts){more}",
								 "It has been restarted. If it fails again, see the server log."},

	[P2P_FOUND_SLOT_INVALID] =
		{"capture", CRITICAL,
		 NO_LONGER "the server has invalidated replication slot {a} because of {plain b}",
		 RP_REJOIN_HINT},
	[P2P_FOUND_SLOT_MISSING] = {"capture", CRITICAL, NO_LONGER "replication slot {a} is missing",
								RP_REJOIN_HINT},
	[P2P_FOUND_CAPTURE_STUCK] =
		{"capture", CRITICAL, NO_LONGER "the capture worker fails after each start{more}",
		 "If files were removed from pg_wal, copy them back from the archive. "
		 "If a change has an invalid value, correct its row with replp2p.allow_lost_writes. "
		 "If capture still fails: " RP_REJOIN_HINT},
	[P2P_FOUND_UNGUARDED_WRITES] =
		{"capture", CRITICAL,
		 "tables of the leader were written on this node while its server ran without "
		 "replp2p",
		 "The node takes these writes back automatically, and keeps their rows in "
		 "replp2p.conflicts. If replp2p.rejoin is manual, or if this stays, call "
		 "replp2p.rejoin() there."},
	[P2P_FOUND_SLOT_NOT_YET] =
		{"capture", WARN, "the replication slot does not exist yet",
		 "The server creates the slot when all transactions that are running now have ended. "
		 "Look for old ones in pg_stat_activity and pg_prepared_xacts."},
	[P2P_FOUND_CAPTURE_STARTS] =
		{"capture", UNKNOWN,
		 "whether new changes reach the other nodes is not known: the capture worker is still "
		 "starting{more}",
		 "After a start, it reads the WAL again from the oldest transaction that was open. If it "
		 "does not advance, see the server log."},
	[P2P_FOUND_WAL_KEPT] =
		{"capture", WARN, "capture is {1} MB of WAL behind{more}",
		 "The server keeps this WAL until it is captured. See replp2p.stat_capture."},
	[P2P_FOUND_CAPTURE_LATE] =
		{"capture", WARN,
		 "what was committed here does not reach the other nodes: a commit has been waiting for "
		 "the capture worker for {time 1}{more}",
		 "See replp2p.stat_capture. The worker may be stopped, or wait for a disk or a processor. "
		 "Nothing is lost while the server keeps its WAL."},
	[P2P_FOUND_LOG_DAMAGED] =
		{"own_log", CRITICAL, "the change log of this node is damaged on this disk",
		 "The server log names the file. Restore it from a backup of this data directory, and "
		 "restart the server. Members get the transactions from one another, if one of them has "
		 "them."},
	[P2P_FOUND_NO_LOG] =
		{"own_log", CRITICAL,
		 NO_LONGER "the change log of this node is missing, or does not fit the WAL{more}",
		 "If its folder is on a disk that is not mounted, mount it. "
		 "If the folder was moved or removed, stop the server, and restore it as it was. "
		 "If that is impossible: " RP_REJOIN_HINT},
	[P2P_FOUND_RESTORED] =
		{"own_log", CRITICAL,
		 "this node was restored from an older backup, and has lost transactions that "
		 "other nodes have; it refuses writes",
		 RP_REJOIN_HINT},
	[P2P_FOUND_NO_KEY] =
		{"own_log", CRITICAL,
		 "the key file of this node is missing or outdated, so nothing is replicated, and the node "
		 "refuses writes{more}",
		 "Restore this file from a backup of the same data directory, and then call "
		 "replp2p.confirm_node(). If there is none, and another server runs as this node, run DROP "
		 "EXTENSION replp2p here. Otherwise call replp2p.rejoin()."},
	[P2P_FOUND_IS_CLONE] =
		{"clones", CRITICAL,
		 "this node refuses writes, because it is a clone: another server runs as this node, and "
		 "the other nodes follow that one",
		 "Stop this clone, or run DROP EXTENSION replp2p in it. "
		 "If this server is the right one, stop the other one, and call replp2p.confirm_node() "
		 "here."},
	[P2P_FOUND_MAY_BE_CLONE] =
		{"clones", CRITICAL,
		 "this node refuses writes, because its files were copied or moved, its dsn leads to "
		 "another server, or a clone of it has run since",
		 "Make sure that no other server runs as this node. "
		 "If the files were copied after a clean shutdown, and the node has not run since, call "
		 "replp2p.confirm_node() here. Otherwise call replp2p.rejoin()."},
	[P2P_FOUND_RUNS_TWICE] =
		{"clones", WARN,
		 "node {a} is running twice: a clone of it was found{more}; its changes and "
		 "acknowledgements do not count",
		 "Stop that clone. If it is the right one, stop the other one, and call "
		 "replp2p.confirm_node() on it.",
		 true},
	[P2P_FOUND_TOLD_MORE] =
		{"own_log", UNKNOWN,
		 "node {a} says that it has transactions of this node up to {1}, this node itself only has "
		 "those up to {2}; whether this is true is not known yet{more}",
		 "This node checks that as soon as it can. Call replp2p.health() again."},

	[P2P_FOUND_NO_CONTACT] = {"members", WARN, "no contact with node {a} since {since}{more}",
							  MISSING_HINT, true},
	[P2P_FOUND_PASSWORD_REFUSED] =
		{"members", WARN,
		 "node {a} refuses the password for peers; the link works only until it is closed",
		 "Run \"replp2p rotate-password\". Or correct the password file of this server, or the "
		 "password of the role there."},
	[P2P_FOUND_NEVER_HEARD] = {"members", WARN,
							   "no contact with node {a} since this server was started{more}",
							   MISSING_HINT, true},
	[P2P_FOUND_HOLDER_UNREACHABLE] =
		{"placements", WARN, "the replicas on node {a} cannot be reached",
		 "Bring node {a} back. Otherwise another one gets them after replp2p.replace_after. See "
		 "replp2p.placements.",
		 true},
	[P2P_FOUND_MINORITY] =
		{"members", CRITICAL,
		 "this node refuses writes, because it has contact with only {1} of {2} members, itself "
		 "included",
		 "Start the other servers, or repair the connections. "
		 "Do not evict members that may be running: they would stop for good, and lose what they "
		 "have written since. replp2p.minority_writes = allow accepts writes in spite of this."},
	[P2P_FOUND_NO_LINK] =
		{"members", WARN,
		 "this node has not been able to connect to node {a} since {since}, although that node is "
		 "running{more}",
		 "Its changes arrive late, or not at all. If its address has changed, call "
		 "replp2p.set_node_dsn({'a'}, '...') on node {a}, with its new connection string. "
		 "Otherwise repair the connection.",
		 true},
	[P2P_FOUND_LINK_BREAKS] =
		{"members", WARN, "the link to node {a} keeps breaking: {1} times since {since}{more}",
		 "Changes continue where they were interrupted, but arrive late. Check the network, and "
		 "the timeouts of firewalls and proxies. See replp2p.stat_links.",
		 true},
	[P2P_FOUND_FAULT] =
		{"members", WARN, "node {a} does not follow the protocol{more}",
		 "See the server log of node {a}: its disk or its change logs may be damaged. "
		 "This node has refused what is wrong, and replicates everything else."},
	[P2P_FOUND_PEER_TOO_OLD] =
		{"versions", CRITICAL,
		 "no common protocol version: node {a} speaks {versions 1}, this node {versions 2}",
		 "Update replp2p on node {a}. The changes of both nodes are kept until then."},
	[P2P_FOUND_TOO_OLD] =
		{"versions", CRITICAL,
		 "no common protocol version: node {a} speaks {versions 1}, this node {versions 2}",
		 "Update replp2p on this node. The changes of both nodes are kept until then."},
	[P2P_FOUND_NOT_UPDATED] =
		{"versions", WARN,
		 "the extension in this database has release {plain a}, the loaded library has release "
		 "{plain b}",
		 "Run ALTER EXTENSION replp2p UPDATE in this database."},
	[P2P_FOUND_NOT_RESTARTED] =
		{"versions", WARN,
		 "the extension in this database has release {plain a}, the loaded library has release "
		 "{plain b}",
		 "Restart the server, so that it loads the installed library."},
	[P2P_FOUND_SETTING_LOW] = {"settings", CRITICAL,
							   "{plain a} is {1}, but the nodes of this server need {2}",
							   "Set {plain a} to {2} or more and restart the server."},
	[P2P_FOUND_FEW_CONNECTIONS] =
		{"settings", WARN,
		 "other members need {1} connections, and max_connections allows {2} for them and the "
		 "clients",
		 "Set max_connections to {1} more than the clients need, and at least to twice that number "
		 "plus the reserved connections. Then restart the server."},
	[P2P_FOUND_SLOT_LIMIT] =
		{"settings", WARN,
		 "{plain a} is {1} {plain b}: a node whose workers do not run meanwhile loses its slot",
		 "Set {plain a} to {2} and reload: a node that has lost its slot has to join its group "
		 "again."},
	[P2P_FOUND_FEW_ORIGINS] = {"replication_origins", WARN,
							   RP_ORIGINS_SETTING " is {1}, and the group has {2} members",
							   "Set " RP_ORIGINS_SETTING " to {2} or more and restart the server."},
	[P2P_FOUND_EVICTION_WAITS] =
		{"evictions", WARN, "eviction is waiting for confirmation{more}",
		 "Start those of these nodes that are down. The others confirm it automatically. "
		 "The change logs are kept until then. " ONE_GONE_HINT,
		 true},
	[P2P_FOUND_EVICTION_GOES_ON] =
		{"evictions", WARN, "an eviction is being completed{more}",
		 "This continues automatically. A node that is joining confirms it when it is ready.",
		 true},
	[P2P_FOUND_DROPPED] =
		{"evictions", WARN,
		 "node {a} was evicted automatically at {since}, because it was down, and the change logs "
		 "that were kept for it exceeded replp2p.max_log_size",
		 "Call replp2p.stat_reset() when you have read this. "
		 "Node {a} can come back with its rows: call replp2p.rejoin() there with an invite.",
		 true},
	[P2P_FOUND_EVICTION_APPLIES] =
		{"evictions", WARN, "the last changes of an evicted node are not yet applied",
		 "This continues automatically. If it does not, see replp2p.stat_lag.", true},
	[P2P_FOUND_SAME_NAME] =
		{"node_names", WARN, "two members are named {a}",
		 "Let one of them leave, and join again with another name. "
		 "Until then, functions and views use the node_id that replp2p.stat_members shows, in "
		 "place of the name.",
		 true},

	[P2P_FOUND_APPLY_PAUSED] = {"apply", WARN, "the changes of node {a} are paused",
								"Call replp2p.resume_apply() to continue."},
	[P2P_FOUND_NOTIFICATIONS_DROPPED] =
		{"apply", WARN, "notifications of other nodes were dropped within the last hour",
		 "The server log there says why. If the queue is full, end the transaction of the listener "
		 "that it names. Let the listeners read their tables again."},
	[P2P_FOUND_APPLY_FAILS] =
		{"apply", CRITICAL, "the changes of node {a} cannot be applied{more}",
		 "Remove the cause. The changes are retried automatically. See replp2p.failed_changes."},
	[P2P_FOUND_APPLY_FAILS_EVICTED] =
		{"apply", WARN, "a change of evicted node {a} cannot be applied{more}",
		 "Remove the cause that replp2p.failed_changes shows. "
		 "The change is retried automatically, and the eviction is complete only then."},
	[P2P_FOUND_APPLY_HELD] =
		{"apply", CRITICAL,
		 "the changes of node {a} are held: its stamps are up to {time 1} ahead of group "
		 "time{more}",
		 "Correct the clock of {a}. Its changes are applied when group time reaches their stamps. "
		 "To apply them now, call SELECT replp2p.accept_stamps({'a'})."},
	[P2P_FOUND_APPLY_BLOCKED] =
		{"apply", WARN, "the changes of node {a} have been held up for {time 1}{more}",
		 "The holder of the lock is not known yet. Call replp2p.health() again."},
	[P2P_FOUND_BLOCKED_BY_IDLE] =
		{"apply", WARN, "the changes of node {a} have been held up for {time 1}{more}",
		 "Its client has left a transaction open. To end the session: SELECT "
		 "pg_terminate_backend({2})"},
	[P2P_FOUND_BLOCKED_BY_ACTIVE] =
		{"apply", WARN, "the changes of node {a} have been held up for {time 1}{more}",
		 "Wait until it has finished, or end the session: SELECT pg_terminate_backend({2})"},
	[P2P_FOUND_BLOCKED_BY_PREPARED] =
		{"apply", WARN, "the changes of node {a} have been held up for {time 1}{more}",
		 "Find the transaction in pg_prepared_xacts, and end it by COMMIT PREPARED or ROLLBACK "
		 "PREPARED."},
	[P2P_FOUND_SLOW_CHANGE] =
		{"slow_changes", WARN,
		 "a change to table {plain b}, made by node {a}, has been running for {time 1}",
		 "All other changes wait meanwhile. Unless the row is huge, look at the functions that "
		 "defaults, generated columns, indexes, domains and triggers of the table call on this "
		 "node. If one hangs in spite of replp2p.change_timeout, end the apply worker by "
		 "pg_terminate_backend() until replp2p.failed_changes lists the change."},
	[P2P_FOUND_LAG] =
		{"lag", WARN,
		 "the changes of node {a} are late: lag {time 1}, transactions not applied yet: {2}",
		 LATE_HINT},
	[P2P_FOUND_WRITES_DELAYED] = {"flow_control", WARN,
								  "writes are slowed down for node {a}, which needs {time 1} to "
								  "catch up: a delayed transaction waits {time 2}",
								  "See replp2p.stat_flow on the node that is slowed down. Find out "
								  "why node {a} is slow, write less, or raise replp2p.max_lag."},
	[P2P_FOUND_OWN_CLOCK] =
		{"clock", CRITICAL,
		 "this node's own clock is wrong: it differs from group time by {time 1}",
		 "Correct the clock of this server. While it is ahead, the other members hold the changes "
		 "of this node."},
	[P2P_FOUND_CLOCK] = {"clock", WARN, "the clock of node {a} differs from group time by {time 1}",
						 "Correct that clock. A node whose clock is behind loses conflicts.", true},

	[P2P_FOUND_LOG_SIZE] =
		{"log_size", WARN, "the change logs use {1} MB of {2} MB{more}",
		 "See replp2p.stat_log, and what health() says about the node in its column held_by. "
		 "If the disk has enough space, raise replp2p.max_log_size."},
	[P2P_FOUND_LOG_SIZE_HELD] =
		{"log_size", WARN, "the change logs use {1} MB of {2} MB, kept for node {a}",
		 "If node {a} is down, start it, or repair the connection. " GONE_HINT
		 " If the disk has enough space, raise"
		 " replp2p.max_log_size."},
	[P2P_FOUND_DISK_FILLS] =
		{"log_size", WARN,
		 "the disk of the change logs will be full in {time 1} at the present rate, because node "
		 "{a} is down, and {2} MB are kept for it",
		 START_HINT GONE_HINT},
	[P2P_FOUND_TABLES] = {"tables", WARN,
						  "tables that are not replicated, or only in part: {1}{more}",
						  "See the column warning of replp2p.tables.", true},
	[P2P_FOUND_UNREPLICATED] =
		{"tables", WARN,
		 "changes that were not replicated, because the WAL lacks their old row, or their row is "
		 "invalid or too large: {1}",
		 "Version 0.2 has left them out, and the server's log names the tables. "
		 "The nodes may differ in the rows of these changes. "
		 "replp2p.stat_reset() sets the count to zero."},
	[P2P_FOUND_NO_LEADER] = {"leader", CRITICAL, "no leader is known, so writes are refused{more}",
							 "A majority of the voters must reach one another, and one of them "
							 "must be able to lead. Start the other members, repair the "
							 "connections, or remove what the other findings name."},
	[P2P_FOUND_OPEN_COMMITS] = {"leader", CRITICAL,
								"the node was the leader, and hides its tables until it knows "
								"whether its last commits count",
								"It learns that from a majority of the voters. Start the other "
								"members, or repair the connections."},
	[P2P_FOUND_VOID_COMMITS] =
		{"leader", CRITICAL,
		 "the node was the leader, and hides its tables, because the group "
		 "has not chosen its last commits{more}",
		 "It takes them back automatically, and votes meanwhile. See replp2p.stat_join there."},
	[P2P_FOUND_REWIND_STUCK] = {"leader", CRITICAL,
								"the node was the leader, and cannot take back the commits that "
								"the group has not chosen{more}",
								"Remove the cause that replp2p.health() names on that node."},
	[P2P_FOUND_FEW_VOTERS] =
		{"leader", WARN, "the number of voters is {1}, so the loss of one would stop all writes",
		 "Add a node that is no spoke, unless one is joining. A relay is enough.", true},
	[P2P_FOUND_CANNOT_LEAD] = {"leader", WARN, "the node could not take over as leader{more}",
							   "Remove the cause, which replp2p.health() names on that node."},
	[P2P_FOUND_SILENT_SERVER] = {"leader", CRITICAL, "its server does not answer new connections",
								 "Find out why its postmaster hangs, and restart that server."},
	[P2P_FOUND_NO_SUCCESSOR] =
		{"leader", WARN, "the node leads only until another one can take over{more}",
		 "See replp2p.health() and replp2p.leader_priority on the other nodes."},
	[P2P_FOUND_SUBSCRIBED_TO_GROUP] =
		{"subscriptions", WARN,
		 "subscription {a} cannot write, because its publisher is a member of the group",
		 "Drop the subscription. Until then, its slot keeps WAL on the publisher."},
	[P2P_FOUND_SUBSCRIBED_IN_CIRCLE] =
		{"subscriptions", CRITICAL,
		 "subscription {a} gets tables that its publisher gets from node {b}, so rows can multiply",
		 "Disable one of the two subscriptions, unless they have different rows."},
	[P2P_FOUND_SUBSCRIBED_TWICE] =
		{"subscriptions", WARN,
		 "subscription {a} gets tables that node {b} gets from the same publisher, so rows can "
		 "arrive twice",
		 "Subscribe on one node only, unless the subscriptions have different rows."},
	[P2P_FOUND_PUBLISHES_ALL] =
		{"subscriptions", WARN,
		 "a publication FOR ALL TABLES includes the tables of replp2p, which stops its subscribers",
		 "\"replp2p check\" on that node prints the commands that convert it."},
	[P2P_FOUND_CRON_JOBS] =
		{"tables", WARN, "the jobs of pg_cron are replicated, so each job can run on all nodes",
		 "Call replp2p.exclude_table() for cron.job and cron.job_run_details on each node. "
		 "Then unschedule each job on all nodes but one."},
	[P2P_FOUND_MERGE_LIMITED] =
		{"tables", WARN, "columns whose merge could violate a CHECK constraint: {1}{more}",
		 "Drop the constraint of the table or domain. Or set the merge to none with "
		 "replp2p.set_column_merge(), and correct the rows that violate it.",
		 true},
	[P2P_FOUND_KEY_TYPES] =
		{"tables", WARN,
		 "tables that can differ after a conflict, because of a type in their key: {1}{more}",
		 "Give them a primary key without types such as cube or tsquery. Then call "
		 "replp2p.verify().",
		 true},
	[P2P_FOUND_DUMP_SETTINGS] =
		{"tables", WARN,
		 "tables that do not have the handler, merge or placement from their dump yet: {1}{more}",
		 "This is retried automatically when a table has its key. See replp2p.restored_settings. "
		 "To do without a setting, delete its row there."},
	[P2P_FOUND_TRIGGER_FAILS] =
		{"triggers", WARN,
		 "trigger {a} on table {plain b} has failed for {1} rows of other nodes{more}",
		 "The rows are stored, but what the trigger did for them is undone. "
		 "Correct the trigger or its function on this node, and repeat its work if necessary. "
		 "Then call replp2p.stat_reset()."},
	[P2P_FOUND_SCHEMA_FAILS] =
		{"schema", WARN, "indexes and views of other nodes that could not be filled: {1}{more}",
		 "Remove the cause. They are retried automatically. See replp2p.schema_changes."},
	[P2P_FOUND_SLOW_COMMAND] =
		{"schema", WARN, "a schema change of another node has been running for {time 1}{more}",
		 "All other changes wait meanwhile. If it hangs, look at the functions that it calls. "
		 "To end it: SELECT pg_terminate_backend({2}). It is retried later, and "
		 "replp2p.failed_changes shows it until then."},
	[P2P_FOUND_LONG_COMMAND] = {"schema", WARN,
								"a schema change of node {a} has been running for {time 1}{more}",
								"A large index can take long: see pg_stat_progress_create_index. "
								"To end the command for good: SELECT replp2p.skip_failed({2})"},
	[P2P_FOUND_SCHEMA_LOCKED] =
		{"schema", WARN,
		 "no other node can change the schema: PID {2} of user {a} has changed it, and has been "
		 "idle in its transaction for {time 1}",
		 "Its client has left a transaction open. To end the session: SELECT "
		 "pg_terminate_backend({2})"},
	[P2P_FOUND_TABLES_CLOSED] =
		{"schema", WARN,
		 "tables that other nodes cannot write, because node {a} closed them {time 1} ago: "
		 "{2}{more}",
		 "They open when the transaction there has ended, and this node has applied it. If node "
		 "{a} is down, start its server. " GONE_HINT},
	[P2P_FOUND_TURN_LOST] = {"schema", WARN,
							 "no node can change the schema: node {a} has the turn, and cannot be "
							 "reached",
							 START_HINT GONE_HINT},
	[P2P_FOUND_COMMAND_SKIPPED] =
		{"schema", WARN, "this node cannot change the schema, because it has skipped a command",
		 "Call replp2p.verify() there. Make the objects that it lists as on the other nodes, with "
		 "replp2p.replicate_ddl set to \"off\", and call it again."},
	[P2P_FOUND_NOT_VALID] =
		{"schema", WARN,
		 "constraints that are not valid yet, because rows were written before they were set: "
		 "{1}{more}",
		 "Correct the rows that violate them, or give this node a replica of the tables that they "
		 "read. The constraints are then validated automatically.",
		 true},
	[P2P_FOUND_SEQUENCES_COLLIDE] =
		{"sequences", WARN,
		 "all nodes generate the same values: use the default limits, or another range of values "
		 "on each node{more}",
		 "See replp2p.sequences.", true},
	[P2P_FOUND_SEQUENCES_END] =
		{"sequences", WARN,
		 "the values will run out: change the sequence and its columns to bigint{more}",
		 "See replp2p.sequences."},
	[P2P_FOUND_COMMITS_WAIT] =
		{"synchronous", CRITICAL, "commits have been waiting for other nodes for {time 1}{more}",
		 "Start these nodes, or repair the connections. To wait for fewer nodes, change "
		 "replp2p.synchronous_nodes and reload. " ONE_GONE_HINT},
	[P2P_FOUND_COMMITS_UNSEEN] =
		{"synchronous", CRITICAL,
		 "commits wait, because replp2p is not connected to its own server as a standby{more}",
		 "It connects automatically. pg_hba.conf must let the role that has created the cluster "
		 "connect for replication over the server's own socket, and max_wal_senders must leave "
		 "room."},
	[P2P_FOUND_FEW_TO_AWAIT] =
		{"synchronous", CRITICAL,
		 "commits wait for {1} other nodes, but only {2} of them are members",
		 "Set replp2p.synchronous_nodes to a smaller number, or to the names of members, and "
		 "reload."},
	[P2P_FOUND_COMMITS_ALONE] =
		{"synchronous", WARN,
		 "commits do not wait for other nodes, because these have not answered within "
		 "replp2p.synchronous_timeout{more}",
		 "Start these nodes. Commits wait again when the nodes have caught up."},
	[P2P_FOUND_ARCHIVE_LATE] =
		{"archive", WARN, "the server has not archived the WAL file {a}",
		 "See in the server log whether archive_command fails. It can also be empty, hang, or be "
		 "too slow. Backups lack the latest changes, and pg_wal grows. Do not remove files from "
		 "it."},
	[P2P_FOUND_DRILL] =
		{"drill", WARN, "links are cut on purpose: replp2p.unreachable_peers is set{more}",
		 "When the drill is over, run ALTER SYSTEM RESET replp2p.unreachable_peers and SELECT "
		 "pg_reload_conf()."},

	[P2P_FOUND_DISPLACED] =
		{"displaced_rows", WARN, "rows that are kept out of their tables: {1}{more}",
		 "See replp2p.lost_work for their causes and the ways out, or replp2p.displaced for the "
		 "rows.",
		 true},
	[P2P_FOUND_LOST_WORK] =
		{"displaced_rows", WARN, "confirmed rows that a conflict keeps out of table {plain a}: {1}",
		 "See replp2p.lost_work. For each cause, it has the commands that restore the rows, move "
		 "them to another parent, or discard them.",
		 true},
	[P2P_FOUND_HIDDEN_BY_VALUE] =
		{"displaced_rows", CRITICAL,
		 "older rows that are hidden, because a row of table {plain a} has lost a unique value: "
		 "{1}{more}",
		 "To bring them back, give that row another value, on any node that accepts writes: "
		 "SELECT replp2p.restore_lost_work({2}, jsonb_build_object({'b'}, 'new value'));",
		 true},
	[P2P_FOUND_HIDDEN_BY_DELETE] =
		{"displaced_rows", CRITICAL,
		 "older rows that are hidden, because a row of table {plain a} was deleted: {1}{more}",
		 "To bring them back, restore that row on node {b}: SELECT replp2p.restore_lost_work({2});",
		 true},
	[P2P_FOUND_PARENTS_PRUNED] =
		{"displaced_rows", WARN, "the history keeps only the latest {1} of the deleted parents",
		 "The others cannot be restored from it. Raise replp2p.conflict_history_rows, or deal with "
		 "the rows in replp2p.lost_work."},
	[P2P_FOUND_ORPHANS] =
		{"orphans", WARN,
		 "foreign keys that are not enforced, because their tables have rows that reference "
		 "nothing: {1}{more}",
		 "These rows were written without the check, by a subscription or a feed, or before "
		 "release 0.3.0; or a table has no key. List them by replp2p.fk_violations(), and correct "
		 "them on one node. This finding then disappears automatically. For a table without a "
		 "key, call that function again on the node that has the finding.",
		 true},
	[P2P_FOUND_CONFLICTS] = {"conflicts", WARN,
							 "writes that have lost a conflict within the last hour: {1}",
							 "See replp2p.stat_conflicts: several nodes write the same rows. "
							 "replp2p.conflict_warning sets the limit, which is {2}.",
							 true},
	[P2P_FOUND_DIFFERENCES] =
		{"equality", WARN,
		 "replp2p.verify() has found keys whose rows are not the same on all nodes: {1}{more}",
		 "See replp2p.stat_verify, and call replp2p.verify() for these tables. "
		 "On the nodes with wrong rows, call replp2p.repair(), which needs a key; or refresh the "
		 "materialized view. If only a generated column differs, or whether a row is displaced, "
		 "first "
		 "give all nodes the same versions, and make the table's functions immutable. This finding "
		 "disappears when a later call of verify() on this node "
		 "finds them equal. Calls on other nodes do not count."},
	[P2P_FOUND_SCHEMA_DIFFERS] =
		{"schema", WARN,
		 "objects that are not the same as on node {a}: {1}, among them {plain b}{more}",
		 "replp2p.verify() lists them, and pg_dump --schema-only shows their definitions. "
		 "Correct them on the node that is wrong, in a session with SET replp2p.replicate_ddl = "
		 "off."},
	[P2P_FOUND_ENVIRONMENT] = {"versions", WARN,
							   "extensions, collations or settings that differ from node {a}: {1}, "
							   "among them {plain b}{more}",
							   RP_ENVIRONMENT_HINT},
	[P2P_FOUND_PROFILE] =
		{"settings", WARN,
		 "differences from node {a} that clients would notice after a change of the leader: {1}, "
		 "among them {plain b}{more}",
		 "Make the servers equal. For a role or a setting, run ALTER ROLE or ALTER DATABASE ... "
		 "SET on the leader, in the replicated database. Change anything else on each server."},
	[P2P_FOUND_UNVERIFIED] =
		{"equality", WARN,
		 "tables may differ, for example because rows were written during a schema change or "
		 "without replp2p, or a row without a key was missing, or a leader's change was skipped: "
		 "{1}{more}",
		 "Call replp2p.verify() for these tables on this node."},
	[P2P_FOUND_ASIDE] =
		{"tables", CRITICAL,
		 "tables that were set aside do not get the changes of other nodes: {1}{more}",
		 "Remove the cause why changes could not be applied. "
		 "Then call replp2p.sync_table() for each of them.",
		 true},
	[P2P_FOUND_SKIPPED] =
		{"skipped_changes", WARN,
		 "changes that replp2p.skip_failed() has skipped on this node: {1}",
		 "This node may differ from the others. The changes are in replp2p.conflicts. "
		 "When the rows are right, replp2p.stat_reset() sets the count to zero."},

	[P2P_FOUND_FEED_STOPPED] =
		{"feeds", CRITICAL, "the feed from partner {a} has stopped" OF_PARTNERS "{more}",
		 "This group may have the only copy of some received rows. First save them, and give them "
		 "back to the partner if they matter. Then call replp2p.refresh_feed({'a'}), which deletes "
		 "the received rows that the partner lacks.",
		 true},
	[P2P_FOUND_FEED_STOPPED_THERE] =
		{"feeds", CRITICAL, "the feed to partner {a} has stopped" OF_PARTNERS "{more}",
		 "The partner may have the only copy of some rows of this group. Get them back from there "
		 "if they matter. Then see replp2p.health() in that group, which can continue the feed."},
	[P2P_FOUND_FEED_NO_WORKER] =
		{"feeds", WARN, "the feed worker is not running, so partner {a} is not served" OF_PARTNERS,
		 "Check max_worker_processes, and see the server log."},
	[P2P_FOUND_FEED_FAILS] = {"feeds", WARN, "a feed with partner {a} fails" OF_PARTNERS "{more}",
							  "Remove the cause: see error_message in replp2p.feeds on that node, "
							  "and in the partner's group. The feed continues automatically."},
	[P2P_FOUND_FEED_LATE] =
		{"feeds", WARN, "a feed with partner {a} has had no round since {since}" OF_PARTNERS,
		 "Start the partner, or repair the connection. See replp2p.health() in its group. The feed "
		 "continues automatically."},
	[P2P_FOUND_FEED_NOT_SENT] =
		{"feeds", WARN, "table {b} is received, but partner {a} does not send it" OF_PARTNERS,
		 "Call replp2p.send_table() in the partner's group, where the table needs the same schema "
		 "and name. Or call replp2p.stop_table() here, which keeps the rows.",
		 true},
	[P2P_FOUND_FEED_COLUMNS] =
		{"feeds", WARN,
		 "partner {a} sends columns that this group lacks, such as {plain b}" OF_PARTNERS,
		 "See missing_columns in replp2p.feeds. Add them here, or leave them out by the argument "
		 "columns of replp2p.send_table() in the partner's group.",
		 true},
	[P2P_FOUND_FEED_ROWS_WAIT] =
		{"feeds", WARN,
		 "rows of partner {a} that have been waiting for long: {2}, such as in table "
		 "{b}" OF_PARTNERS,
		 "replp2p.waiting_rows has their keys and the reasons. They follow automatically when the "
		 "cause is removed.",
		 true},
	[P2P_FOUND_NO_FEED_NODE] =
		{"feeds", WARN, "the feed node {a} is unreachable, or is no member",
		 "Start it, or let it join again. Or choose another one with replp2p.set_feed_node(), "
		 "which begins when the former one has handed over, or is no member.",
		 true},
	[P2P_FOUND_FEED_CLEAR_TEXT] =
		{"feeds", WARN, "the rows of the feeds with partner {a} travel without TLS" OF_PARTNERS,
		 "Set ssl = on in the group that is connected to. Then call replp2p.add_partner() in the "
		 "group that connects, with sslmode=require in the dsn. To accept clear text, write "
		 "sslmode=disable instead; that group needs at least release 0.3.0."},
	[P2P_FOUND_FEED_NOT_RECEIVED] =
		{"feeds", WARN,
		 "partner {a} does not receive tables that are sent to it: {2}, such as {b}" OF_PARTNERS,
		 "Call replp2p.receive_table() in the partner's group, where the table needs the same "
		 "schema and name. Or call replp2p.stop_table() here. replp2p.feeds lists the tables."},
	[P2P_FOUND_FEED_LARGE_ROW] =
		{"feeds", WARN, "table {b} has a row that is too large for partner {a}" OF_PARTNERS,
		 "A row of a feed can have " FEED_ROW_MB " MB as text. replp2p.waiting_rows in the "
		 "partner's group has its key. Make the row smaller, or leave out the column by the "
		 "argument columns of replp2p.send_table()."},
	[P2P_FOUND_FEED_BROKEN] =
		{"feeds", WARN, "the feed of table {b} with partner {a} is broken" OF_PARTNERS "{more}",
		 "See error_message in replp2p.feeds. Correct the table, or define its feed again.", true},
	[P2P_FOUND_FEEDS_UNDEFINED] =
		{"feeds", WARN, "the definitions of feeds are missing, so these do not run",
		 "A dump without rows lacks them. Restore the rows of replp2p_feeds.definitions. Or call "
		 "replp2p.add_partner(), and then define the feeds again or call replp2p.drop_partner().",
		 true},
	[P2P_FOUND_LOCK_HELD_TWICE] =
		{"locks", WARN,
		 "the session with PID {1} has the advisory lock {b}, and so has PID {2} of node {a}",
		 "The nodes have granted it while they had no contact. If the two must not both run, end "
		 "one of them with pg_terminate_backend(). PID 0 is a prepared transaction."},

	[P2P_FOUND_NOT_CHECKED] = {"report", UNKNOWN, "check {plain a} failed{more}",
							   "Call replp2p.health() again. If this stays, see the server log."},
	[P2P_FOUND_OTHER] =
		{"report", WARN,
		 "check {plain a} has found a problem whose details are not sent to other nodes",
		 "Call replp2p.health() on the node that has found it."},
	[P2P_FOUND_NO_REPORT] =
		{"report", WARN, "the other nodes have got no findings of this node for {time 1}",
		 "The health worker may be stopped, or be missing because max_worker_processes is too "
		 "small. See the server log."},
	[P2P_FOUND_MORE] = {"report", WARN, "further findings: {1}", "Call replp2p.health() there."},
};

const RpKind *
rp_kind(uint16 code)
{
	return code < lengthof(kinds) && kinds[code].check != NULL ? &kinds[code] : NULL;
}

const char *
rp_severity_name(uint8 severity)
{
	switch (severity)
	{
		case P2P_SEVERITY_WARNING:
			return "WARNING";
		case P2P_SEVERITY_CRITICAL:
			return "CRITICAL";
		default:
			return "UNKNOWN";
	}
}

/* Replace terminal control characters. In invalid text, replace all that is not ASCII. */
static char *
name_clean(const char *name)
{
	bool valid = pg_verifymbstr(name, (int) strlen(name), true);
	char *clean = pstrdup(name);

	for (unsigned char *c = (unsigned char *) clean; *c != '\0'; c++)
	{
		bool is_control = *c < ' ' || *c == 0x7f || (!valid && *c >= 0x80);

		/* in UTF-8, the control characters U+0080 to U+009F are C2 80 to C2 9F */
		if (*c == 0xc2 && c[1] < 0xa0 && GetDatabaseEncoding() == PG_UTF8)
			c[0] = c[1] = '?';
		else if (is_control)
			*c = '?';
	}
	return clean;
}

char *
rp_name_quoted(const char *name)
{
	StringInfoData out;

	initStringInfo(&out);
	appendStringInfoChar(&out, '"');
	for (const char *c = name_clean(name); *c != '\0'; c++)
	{
		if (*c == '"')
			appendStringInfoChar(&out, '"');
		appendStringInfoChar(&out, *c);
	}
	appendStringInfoChar(&out, '"');
	return out.data;
}

/* Return a name without quotes if that cannot be misunderstood. */
static char *
name_plain(const char *name)
{
	static const char harmless[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.";

	return name[0] != '\0' && name[strspn(name, harmless)] == '\0' ? pstrdup(name)
																   : rp_name_quoted(name);
}

/* Return protocol versions that are sent as one number, oldest * 256 + newest. */
static char *
versions_text(int64 number)
{
	return rp_protocol_text(&(P2pVersions) {(uint8) (number >> 8), (uint8) number});
}

/* Return what stands for a field, or NULL if there is no such field. */
static const char *
field_text(const char *field, const P2pFinding *finding, const char *more)
{
	int last = field[0] == '\0' ? 0 : field[strlen(field) - 1];
	const char *name = finding->names[last == 'b'];
	int64 number = finding->numbers[last == '2'];

	if (strcmp(field, "a") == 0 || strcmp(field, "b") == 0)
		return rp_name_quoted(name);
	if (strcmp(field, "'a'") == 0 || strcmp(field, "'b'") == 0)
		return quote_literal_cstr(name_clean(finding->names[field[1] == 'b']));
	if (strcmp(field, "1") == 0 || strcmp(field, "2") == 0)
		return psprintf(INT64_FORMAT, number);
	if (strcmp(field, "since") == 0)
		return timestamptz_to_str(finding->since);
	if (strcmp(field, "more") == 0)
		return more == NULL ? "" : more;
	if (strncmp(field, "plain ", 6) == 0)
		return name_plain(name);
	if (strncmp(field, "time ", 5) == 0)
		return rp_duration_text(number);
	if (strncmp(field, "versions ", 9) == 0)
		return versions_text(number);
	return NULL;
}

char *
rp_kind_text(const char *text, const P2pFinding *finding, const char *more)
{
	StringInfoData out;

	initStringInfo(&out);
	while (*text != '\0')
	{
		const char *open = strchr(text, '{');
		const char *end = open == NULL ? NULL : strchr(open, '}');
		const char *value;

		if (end == NULL)
			break;
		value = field_text(pnstrdup(open + 1, end - open - 1), finding, more);
		if (value == NULL)
			elog(ERROR, "a text of health() has an unknown field: %s", open);
		appendBinaryStringInfo(&out, text, open - text);
		appendStringInfoString(&out, value);
		text = end + 1;
	}
	appendStringInfoString(&out, text);
	return out.data;
}
