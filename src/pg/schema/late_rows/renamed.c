/*
 * renamed.c
 *	  Updates our tables when a constraint, trigger or function is renamed.
 *
 * Our tables refer to users' tables by OID. They refer to constraints, triggers and functions by
 * name, because these get new OIDs when they are created again, for example by ALTER COLUMN ...
 * TYPE. Each name is looked up as it was before the command, and replaced if that object has a
 * different name now. So it does not matter which command has renamed it: a function also gets
 * another name when its schema does.
 *
 * Called by table_changes.c, on the node that changes the schema and on all others.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "utils/builtins.h"
#include "utils/snapmgr.h"

#include "conflict/handlers_follow.h"
#include "query/catalog.h"
#include "schema/late_rows/renamed.h"

/* Queries for the objects of a kind. Columns: oid, the table to which it belongs, name. */
#define CONSTRAINTS "SELECT oid, conrelid, conname::text FROM pg_catalog.pg_constraint"
#define TRIGGERS "SELECT oid, tgrelid, tgname::text FROM pg_catalog.pg_trigger"
#define HANDLER_FUNCTIONS \
	"SELECT p.oid, c.oid, pg_catalog.format('%I.%I', n.nspname, p.proname)" \
	" FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace" \
	" JOIN pg_catalog.pg_class c ON c.reltype = p.proargtypes[0] AND c.relkind IN ('r', 'p')" \
	" WHERE p.pronargs = 3 AND p.proargtypes[1] = c.reltype" \
	" AND p.proargtypes[2] = 'replp2p.conflict'::pg_catalog.regtype"

/* A column of one of our tables that has the names of such objects. */
typedef struct Reference
{
	const char *table;
	const char *column;
	const char *objects;
} Reference;

static const Reference references[] = {
	{"failed_triggers", "trigger_name", TRIGGERS},
	{"relaxed_constraints", "constraint_name", CONSTRAINTS},
	{"violated_keys", "constraint_name", CONSTRAINTS},
};

static void reference_follow(const Reference *reference, Snapshot before);
static List *renamed_find(const char *objects, const char *condition, Snapshot before);

List *
rp_renamed_follow(RpNode *node, Snapshot before)
{
	List *functions = renamed_find(HANDLER_FUNCTIONS, "true", before);
	ListCell *cell;

	foreach(cell, functions)
	{
		const RpRenamed *function = lfirst(cell);

		rp_handler_function_follow(node, function->relation, function->former_name, function->name);
	}
	for (size_t i = 0; i < lengthof(references); i++)
	{
		if (rp_catalog_has_row(references[i].table))
			reference_follow(&references[i], before);
	}
	return functions;
}

/*
 * Replace the names in one column. A row that has the new name already is that of a dropped object.
 */
static void
reference_follow(const Reference *reference, Snapshot before)
{
	const char *table = reference->table;
	const char *column = reference->column;
	char *is_named =
		psprintf("(relid, name) IN (SELECT relation, %s FROM replp2p.%s)", column, table);
	ListCell *cell;

	foreach(cell, renamed_find(reference->objects, is_named, before))
	{
		const RpRenamed *object = lfirst(cell);
		RpArg args[] = {rp_arg_oid(object->relation), rp_arg_name(object->name),
						rp_arg_name(object->former_name)};

		(void) rp_catalog_run(psprintf("DELETE FROM replp2p.%s WHERE relation = $1 AND %s = $2",
									   table, column),
							  SPI_OK_DELETE, args, 2);
		(void)
			rp_catalog_run(psprintf("UPDATE replp2p.%s SET %s = $2 WHERE relation = $1 AND %s = $3",
									table, column, column),
						   SPI_OK_UPDATE, args, lengthof(args));
	}
}

/*
 * Return the objects that met the condition before the command, and have another name now:
 * RpRenamed *.
 */
static List *
renamed_find(const char *objects, const char *condition, Snapshot before)
{
	char *from = psprintf("FROM (%s) o (object, relid, name)", objects);
	RpArg args[2] = {{OIDARRAYOID}, {TEXTARRAYOID}};
	List *found = NIL;
	uint64 n;

	if (rp_catalog_run_in(before,
						  psprintf("SELECT array_agg(object), array_agg(name) %s WHERE %s"
								   " HAVING count(*) > 0",
								   from, condition),
						  SPI_OK_SELECT, NULL, 0) == 0)
		return NIL;
	args[0].value = rp_column(0, 1);
	args[1].value = rp_column(0, 2);
	/* a new snapshot would also show what other sessions have renamed */
	CommandCounterIncrement();
	PushCopiedSnapshot(before);
	UpdateActiveSnapshotCommandId();
	n = rp_catalog_run_in(
		GetActiveSnapshot(),
		psprintf("SELECT relid, former, name %s JOIN unnest($1, $2) f (object, former)"
				 " USING (object) WHERE name <> former",
				 from),
		SPI_OK_SELECT, args, lengthof(args));
	PopActiveSnapshot();
	for (uint64 i = 0; i < n; i++)
	{
		RpRenamed *object = palloc_object(RpRenamed);

		object->relation = DatumGetObjectId(rp_column(i, 1));
		object->former_name = TextDatumGetCString(rp_column(i, 2));
		object->name = TextDatumGetCString(rp_column(i, 3));
		found = lappend(found, object);
	}
	return found;
}
