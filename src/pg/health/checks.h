/*
 * checks.h
 *	  The checks of a running node.
 */
#ifndef RP_HEALTH_CHECKS_H
#define RP_HEALTH_CHECKS_H

#include "postgres.h"

#include "health/found.h"

/* One check of health(). */
typedef struct RpCheck
{
	const char *name; /* check_name in health() */
	void (*run)(RpHealthRun *run);
	const char *fine; /* detail that health() shows if the check finds nothing */
	/* the check concerns other members, so an evicted node skips it */
	bool of_members;
} RpCheck;

/*
 * All checks, in the order in which health() shows them. An entry with a NULL name ends the array.
 */
extern const RpCheck rp_checks[];

/*
 * Look up a check by name, and return the static copy of the name in rp_checks. Returns NULL if
 * there is no such check.
 */
const char *rp_check_name_find(const char *name);

/*
 * Run one check, which adds its findings to `run`. An error in the check becomes a finding, too.
 * Call this in a transaction with a snapshot.
 */
void rp_check_run(RpHealthRun *run, const RpCheck *check);

/* check_node.c: the node and its processes */

/* Check that the node is active. */
void rp_check_ready(RpHealthRun *run);

/* Check that the launcher and all workers are running, and that gossip does its work. */
void rp_check_workers(RpHealthRun *run);

/* Report the workers that have failed within the last hour. */
void rp_check_worker_errors(RpHealthRun *run);

/* Check that there are enough replication origins for all members. */
void rp_check_origins(RpHealthRun *run);

/* Check whether the change logs are near their limit, and which member prevents trimming. */
void rp_check_log_size(RpHealthRun *run);

/* Say what is kept until all members have applied it, and for whom. This is never a finding. */
void rp_check_kept(RpHealthRun *run);

/* Report the oldest WAL file that has waited too long to be archived. */
void rp_check_archive(RpHealthRun *run);

/* Report that replp2p.unreachable_peers blocks links on purpose. */
void rp_check_drill(RpHealthRun *run);

/* Check that the health worker checks this node, so that the other nodes get its findings. */
void rp_check_report(RpHealthRun *run);

/*
 * Report that the node is still starting, or fails to start. No other check can run until gossip
 * has loaded the catalog.
 */
void rp_check_start(RpHealthRun *run);

/* check_capture.c: whether what is written here reaches the other nodes */

/* Check that the replication slot is usable, and that capture keeps up with the WAL. */
void rp_check_capture(RpHealthRun *run);

/*
 * Check that this node's own change log is intact, and that no member has more of its transactions
 * than the node itself.
 */
void rp_check_own_log(RpHealthRun *run);

/* Add a finding if the node has lost its key file. Returns whether the file is lost. */
bool rp_find_no_key(RpHealthRun *run);

/*
 * Add a finding if the node has lost its own change log, and return whether a finding was added. If
 * the replication slot is lost too, this function adds none, because rp_check_capture() reports
 * that.
 */
bool rp_find_no_log(RpHealthRun *run);

/* check_clones.c: clones of nodes */

/* Check whether this server is or may be a clone, and which members have a running clone. */
void rp_check_clones(RpHealthRun *run);

/*
 * Return whether this server is a clone: the members follow another server that is running as this
 * node.
 */
bool rp_is_clone(RpNode *node);

/* check_settings.c: the server's settings */

/* Check that the server's settings suit its nodes. */
void rp_check_settings(RpHealthRun *run);

/*
 * Add a finding for each setting that lets the server invalidate the node's replication slot. A
 * node that has lost its slot cannot continue.
 */
void rp_find_slot_limits(RpFindings *out);

/*
 * Add a finding if other members need too many connections. Otherwise say how many members fit.
 * `joined` is the number of members of a group that this database is about to join.
 */
void rp_find_connections(RpFindings *out, int joined);

/* check_synchronous.c: commits that wait for other members */

/* Check that synchronous commits work, and that no commit waits long for other members. */
void rp_check_synchronous(RpHealthRun *run);

/* check_redundancy.c: what the group survives */

/* Say how many more nodes may fail. This is never a finding. */
void rp_check_redundancy(RpHealthRun *run);

/* check_placements.c: tables with replicas on some nodes */

/* Check that the holders of placed tables can be reached. */
void rp_check_placements(RpHealthRun *run);

/* check_feeds.c: tables that flow to or from other groups */

/* Report the feeds that have stopped, fail or are late, and the rows and columns that they lack. */
void rp_check_feeds(RpHealthRun *run);

/* check_members.c: the other members */

/* Report the members that are unreachable, or do not follow the protocol. */
void rp_check_members(RpHealthRun *run);

/* Check that all members, and the SQL objects in this database, work with the loaded library. */
void rp_check_versions(RpHealthRun *run);

/* Report the evictions that are still in progress. */
void rp_check_evictions(RpHealthRun *run);

/* Report members that have the same name. */
void rp_check_node_names(RpHealthRun *run);

/* Report the member for which flow control limits the writes of this node. */
void rp_check_flow(RpHealthRun *run);

/* Check that the clocks of this node and the other members agree. */
void rp_check_clock(RpHealthRun *run);

/* check_apply.c: whether what others write reaches this node */

/* Report the origins whose changes are paused, held or failing. */
void rp_check_apply(RpHealthRun *run);

/* Check whether code of a table's owner is delaying apply now. */
void rp_check_slow_changes(RpHealthRun *run);

/* Report the origins whose changes are not applied in time. */
void rp_check_lag(RpHealthRun *run);

/* check_tables.c: definitions of tables, and data that needs an operator's decision */

/* Report the tables that are not replicated completely. */
void rp_check_tables(RpHealthRun *run);

/* Report the advisory locks that have holders on two nodes. */
void rp_check_locks(RpHealthRun *run);

/* Report the triggers that have failed for rows of other nodes since stat_reset(). */
void rp_check_triggers(RpHealthRun *run);

/* Report schema changes that have failed or take long, and constraints that old rows violate. */
void rp_check_schema(RpHealthRun *run);

/* Report the foreign keys that are known to be violated. */
void rp_check_orphans(RpHealthRun *run);

/* Report the sequences that can cause conflicts, or will run out of values. */
void rp_check_sequences(RpHealthRun *run);

/* Report displaced rows, if they are lost work. */
void rp_check_displaced(RpHealthRun *run);

/* Check whether there are more conflicts than replp2p.conflict_warning allows. */
void rp_check_conflicts(RpHealthRun *run);

/* Report that changes were skipped, so that this node may differ from the others. */
void rp_check_skipped(RpHealthRun *run);

/* Report that rows may differ between the nodes, or that verify() has found differences. */
void rp_check_equality(RpHealthRun *run);

#endif /* RP_HEALTH_CHECKS_H */
