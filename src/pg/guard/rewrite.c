/*
 * rewrite.c
 *	  Refuses commands that would lose the versions of a table's rows.
 *
 * Apply looks up the version of a row by the row's xmin (versions/xid_versions.h). An
 * ALTER TABLE that rewrites the table gives every row the xmin of its own transaction. If the
 * command is replicated, apply finds the versions in another way (schema/late_rows/rewrite.c).
 * Otherwise all versions would be lost, and the nodes would decide later conflicts differently. So
 * an event trigger refuses it. REPACK (CONCURRENTLY) has the same effect but fires no event
 * trigger, so a ProcessUtility hook refuses that.
 *
 * Commands that do no harm are allowed: VACUUM FULL and CLUSTER keep xmin, and a table without
 * pages has no rows. Workers and joins run with session_replication_role = replica, so the event
 * trigger does not fire for them.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "commands/event_trigger.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "tcop/utility.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "guard/rewrite.h"
#include "node/local_node.h"
#include "node/shmem.h"
#include "node/workers/worker.h"
#include "placement/shell.h"
#include "query/catalog.h"
#include "schema/send/publish.h"
#include "server/compat_statements.h"
#include "support/settings.h"
#include "tables/excluded.h"
#include "tables/tables.h"

PG_FUNCTION_INFO_V1(rp_refuse_rewrite);

static bool keeps_versions(Oid relid);

/* Event trigger on table_rewrite: refuse to rewrite a replicated table that has pages. */
Datum
rp_refuse_rewrite(PG_FUNCTION_ARGS)
{
	RpTableCommand command;
	bool is_sent;
	Oid relid;

	if (!CALLED_AS_EVENT_TRIGGER(fcinfo))
		ereport(ERROR, errcode(ERRCODE_E_R_I_E_EVENT_TRIGGER_PROTOCOL_VIOLATED),
				errmsg("replp2p.refuse_rewrite() must be called as an event trigger"));

	relid = DatumGetObjectId(OidFunctionCall0(F_PG_EVENT_TRIGGER_TABLE_REWRITE_OID));
	is_sent = rp_publish_current(&command) && IsA(command.statement, AlterTableStmt);
	if (!is_sent && keeps_versions(relid))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot rewrite table \"%s\" while it is replicated", get_rel_name(relid)),
				errdetail("A rewrite would lose the versions of its rows, with which all nodes "
						  "resolve conflicts in the same way."),
				errhint("Add a new column and fill it with UPDATE, or call "
						"replp2p.exclude_table() on all nodes first."));
	PG_RETURN_NULL();
}

void
rp_rewrite_guard_utility(RpUtilityCall *call)
{
	RangeVar *table = rp_recopied_table(call->planned->utilityStmt);
	Oid relid = table != NULL ? RangeVarGetRelid(table, NoLock, true) : InvalidOid;

	if (OidIsValid(relid) && keeps_versions(relid))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot repack table \"%s\" concurrently while it is replicated",
					   get_rel_name(relid)),
				errdetail("Its rows would lose their versions, with which all nodes resolve "
						  "conflicts in the same way."),
				errhint("Use REPACK without CONCURRENTLY, which keeps the versions of the rows."));
	rp_utility_continue(call);
}

/*
 * Does the table have rows whose versions decide conflicts? Not while the node joins: no change is
 * applied before that.
 */
static bool
keeps_versions(Oid relid)
{
	RpNode *node = rp_node_current();

	/* shared memory does not know the node before the launcher has run */
	return (node == NULL || !rp_status_copies(rp_node_status(node))) && rp_local_node_exists() &&
		   rp_table_is_replicated(relid) && (rp_table_has_pages(relid) || rp_is_shell(relid));
}
