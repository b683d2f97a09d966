/*
 * checks.h
 *	  The checks of a running node.
 */
#ifndef RP_HEALTH_CHECKS_H
#define RP_HEALTH_CHECKS_H

#include "postgres.h"

#include "health/found.h"

typedef struct RpCheck
{
	const char *name; /* check_name in health() */
	void (*run)(RpCheckup *checkup);
	const char *fine; /* detail when it finds nothing */
	/* the check concerns other members, so an evicted node skips it */
	bool of_members;
} RpCheck;

/* All checks, in the order in which health() shows them; the last one has no name. */
extern const RpCheck rp_checks[];

/* Return the name as stored in rp_checks, or NULL if there is no such check. */
const char *rp_check_name(const char *name);

/*
 * Run a check. An error in the check becomes a finding. Must be called in a transaction with a
 * snapshot.
 */
void rp_check_run(RpCheckup *checkup, const RpCheck *check);

/* check_node.c: the node and its processes */
void rp_check_ready(RpCheckup *checkup);
void rp_check_workers(RpCheckup *checkup);
void rp_check_worker_errors(RpCheckup *checkup);
void rp_check_origins(RpCheckup *checkup);
void rp_check_log_size(RpCheckup *checkup);
void rp_check_drill(RpCheckup *checkup);
void rp_check_report(RpCheckup *checkup);
/* Report why nothing else can be checked yet: gossip has not loaded the catalog. */
void rp_check_start(RpCheckup *checkup);

/* check_capture.c: whether what is written here reaches the other nodes */
void rp_check_capture(RpCheckup *checkup);
void rp_check_own_log(RpCheckup *checkup);
/* Report that the node has lost its key file. Return whether it has. */
bool rp_find_no_key(RpCheckup *checkup);
/*
 * Report that the node has lost its change log, and return whether it was reported. If the slot is
 * lost too, only rp_check_capture() reports.
 */
bool rp_find_no_log(RpCheckup *checkup);

/* check_clones.c: clones of nodes */
void rp_check_clones(RpCheckup *checkup);
/*
 * Return whether this server is a clone: the members follow another server that is running as this
 * node.
 */
bool rp_is_clone(RpNode *node);

/* check_settings.c: the server's settings */
void rp_check_settings(RpCheckup *checkup);
/* Can the server invalidate the node's slot? A node that has lost its slot cannot continue. */
void rp_find_slot_limits(RpFindings *out);

/* check_synchronous.c: commits that wait for other members */
void rp_check_synchronous(RpCheckup *checkup);

/* check_placements.c: tables with replicas on some nodes */
void rp_check_placements(RpCheckup *checkup);

/* check_members.c: the other members */
void rp_check_members(RpCheckup *checkup);
void rp_check_versions(RpCheckup *checkup);
void rp_check_evictions(RpCheckup *checkup);
void rp_check_node_names(RpCheckup *checkup);
void rp_check_clock(RpCheckup *checkup);

/* check_apply.c: whether what others write reaches this node */
void rp_check_apply(RpCheckup *checkup);
void rp_check_slow_changes(RpCheckup *checkup);
void rp_check_lag(RpCheckup *checkup);

/* check_tables.c: definitions of tables, and data that needs an operator's decision */
void rp_check_tables(RpCheckup *checkup);
void rp_check_triggers(RpCheckup *checkup);
void rp_check_schema(RpCheckup *checkup);
void rp_check_orphans(RpCheckup *checkup);
void rp_check_sequences(RpCheckup *checkup);
void rp_check_displaced(RpCheckup *checkup);
void rp_check_conflicts(RpCheckup *checkup);
void rp_check_skipped(RpCheckup *checkup);
void rp_check_equality(RpCheckup *checkup);

#endif /* RP_HEALTH_CHECKS_H */
