/*
 * restored.c
 *	  Puts the handlers, merges and placements of a restored dump into force.
 *
 * pg_dump writes them as rows of replp2p.restored_settings. They cannot take effect when these rows
 * are restored: the tables have no keys yet, the database may not be a node, and the group may have
 * too few members. So a row stays, and health() reports it, until the SQL function that a user
 * would call has succeeded. That function deletes the row, also if a user chooses something else.
 *
 * The restoring session sets the handler and the merges of a table in the transaction that adds its
 * key. The health worker tries all other rows. Only superusers can add rows, and a join deletes
 * them.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "node/local_node.h"
#include "node/workers/worker.h"
#include "placement/restored.h"
#include "query/catalog.h"
#include "support/attempt.h"
#include "support/monotonic.h"
#include "tables/placement_label.h"

/* The least time between two rounds of the health worker. An attempt can lock a table. */
#define RETRY_US (3 * USECS_PER_SEC)

static bool label_keep(const SecLabelStmt *label);
static void table_restore(const AlterTableStmt *alter);
static List *calls_find(Oid relation, MemoryContext memory);
static void call_try(char *call);

PG_FUNCTION_INFO_V1(rp_restored_bind);

/* SQL: the trigger that sets column relation. The name may denote another role's table later. */
Datum
rp_restored_bind(PG_FUNCTION_ARGS)
{
	const TriggerData *trigger = (TriggerData *) fcinfo->context;
	TupleDesc desc;
	int column;
	RpArg name;
	Datum relation;

	if (!CALLED_AS_TRIGGER(fcinfo) ||
		RelationGetRelid(trigger->tg_relation) != rp_catalog_table("restored_settings"))
		elog(ERROR, "this trigger is only for replp2p.restored_settings");
	desc = RelationGetDescr(trigger->tg_relation);
	column = SPI_fnumber(desc, "relation");
	name = rp_arg_text(SPI_getvalue(trigger->tg_trigtuple, desc, SPI_fnumber(desc, "table_name")));
	relation =
		ObjectIdGetDatum(atooid(rp_catalog_text("SELECT concat(to_regclass($1)::oid)", &name, 1)));
	return PointerGetDatum(heap_modify_tuple_by_cols(trigger->tg_trigtuple, desc, 1, &column,
													 &relation, &(bool) {relation == 0}));
}

/* Return whether a command can be part of a restore. */
static bool
may_restore(const RpUtilityCall *call)
{
	return call->context == PROCESS_UTILITY_TOPLEVEL && !rp_in_worker && superuser() &&
		   rp_node_current() != NULL;
}

void
rp_restored_label_utility(RpUtilityCall *call)
{
	if (!may_restore(call) || !label_keep(castNode(SecLabelStmt, call->planned->utilityStmt)))
		rp_utility_continue(call);
}

void
rp_restored_key_utility(RpUtilityCall *call)
{
	bool restores = may_restore(call);

	rp_utility_continue(call);
	if (restores)
		table_restore(castNode(AlterTableStmt, call->planned->utilityStmt));
}

void
rp_restored_upkeep(RpNode *node)
{
	static int64 next_us = 0;
	List *calls;
	ListCell *cell;

	if (rp_node_status(node) != RP_NODE_ACTIVE || rp_monotonic_us() < next_us)
		return;
	StartTransactionCommand();
	calls = calls_find(InvalidOid, TopMemoryContext);
	CommitTransactionCommand();
	foreach(cell, calls)
	{
		StartTransactionCommand();
		call_try(lfirst(cell));
		CommitTransactionCommand();
		next_us = rp_monotonic_us() + RETRY_US;
	}
	list_free_deep(calls);
}

bool
rp_restored_forget(Oid relation, const char *kind, const char *column)
{
	RpArg args[] = {rp_arg_oid(relation), rp_arg_text(kind), rp_arg_name(column)};

	return rp_catalog_has_row("restored_settings") &&
		   rp_catalog_execute("DELETE FROM replp2p.restored_settings"
							  " WHERE coalesce(relation, to_regclass(table_name)) = $1 AND "
							  "kind = $2 AND column_name = $3",
							  SPI_OK_DELETE, args, lengthof(args)) > 0;
}

/*
 * Store a placement in place of its label, which lists the holders in another group. Return false
 * unless the table has no key yet, as in a restore. provider.c then refuses the label.
 */
static bool
label_keep(const SecLabelStmt *label)
{
	RpPlacement placement;
	RpArg args[2];

	if (label->objtype != OBJECT_TABLE || label->provider == NULL ||
		strcmp(label->provider, RP_LABEL_PROVIDER) != 0 || label->label == NULL ||
		!rp_placement_read(label->label, &placement) || !rp_local_node_exists())
		return false;
	args[0] = rp_arg_oid(
		RangeVarGetRelid(makeRangeVarFromNameList((List *) label->object), AccessShareLock, false));
	args[1] = rp_arg_text(label->label);
	return rp_catalog_execute("INSERT INTO replp2p.restored_settings"
							  " SELECT $1::regclass, 'placement', '', $2, ''"
							  " WHERE NOT EXISTS (SELECT FROM pg_index WHERE indrelid = $1)",
							  SPI_OK_INSERT, args, lengthof(args)) > 0;
}

/* Set the handler and the merges of a table, if a command may have given it its key. */
static void
table_restore(const AlterTableStmt *alter)
{
	Oid relation = RangeVarGetRelid(alter->relation, NoLock, true);
	ListCell *cell;

	foreach(cell, OidIsValid(relation) ? calls_find(relation, CurrentMemoryContext) : NIL)
		call_try(lfirst(cell));
}

/*
 * Return the calls for all tables with a key; or those for the handler and the merges of one. A
 * partitioned table comes after its partitions, which have rows of their own.
 */
static List *
calls_find(Oid relation, MemoryContext memory)
{
	RpArg args[] = {rp_arg_oid(relation)};
	List *calls = NIL;
	RpCatalog catalog;
	uint64 n;

	if (!rp_catalog_has_row("restored_settings"))
		return NIL;
	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT DISTINCT replp2p._restoring_call(s) COLLATE \"C\""
		" FROM replp2p.restored_settings s JOIN pg_class c ON c.oid = relation"
		" WHERE ($1 = 0 OR (relation = $1 AND kind <> 'placement'))"
		" AND CASE relkind WHEN 'p' THEN NOT EXISTS (SELECT FROM replp2p.restored_settings l,"
		"  pg_partition_ancestors(l.relation) a WHERE a.relid = s.relation"
		"  AND l.relation <> s.relation AND l.kind = s.kind)"
		" ELSE EXISTS (SELECT FROM pg_index WHERE indrelid = relation"
		"  AND ((indisprimary AND NOT has_identity_index) OR indisreplident)) END ORDER BY 1",
		SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		MemoryContext old = MemoryContextSwitchTo(memory);

		calls = lappend(calls, TextDatumGetCString(rp_column(i, 1)));
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
	return calls;
}

/* Callback of rp_attempt_if(): run a call, unless another transaction has just replaced its row. */
static void
call_run(void *call)
{
	RpArg args[] = {rp_arg_text(call)};

	if (rp_catalog_execute("SELECT FROM replp2p.restored_settings s"
						   " WHERE replp2p._restoring_call(s) = $1 FOR UPDATE SKIP LOCKED",
						   SPI_OK_SELECT, args, lengthof(args)) > 0)
		(void) rp_catalog_execute(call, SPI_OK_SELECT, NULL, 0);
}

/* Run a call. If it fails, store the reason in its row. */
static void
call_try(char *call)
{
	ErrorData *error = rp_attempt_if(call_run, call, rp_is_no_cancellation);
	RpArg args[] = {rp_arg_text(call), rp_arg_text(error != NULL ? error->message : NULL)};

	if (error != NULL)
		(void) rp_catalog_execute(
			"UPDATE replp2p.restored_settings SET error_message = $2 WHERE ctid IN"
			" (SELECT ctid FROM replp2p.restored_settings s WHERE replp2p._restoring_call(s) = $1"
			" AND error_message IS DISTINCT FROM $2 FOR UPDATE SKIP LOCKED)",
			SPI_OK_UPDATE, args, lengthof(args));
}
