/*
 * renamed.c
 *	  Lets the rows of our tables follow a renamed constraint, trigger or function.
 *
 * Our tables have the tables of users by oid, but these objects by name, because they get other oids
 * when they are created again, for example by ALTER COLUMN ... TYPE. Each name is looked up as it was
 * before the command, and replaced if that object has another one now. So it does not matter which
 * command has done that: a function also gets another name when its schema does.
 *
 * Called by table_changes.c, on the node that changes the schema and on all others.
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "conflict/handlers_follow.h"
#include "schema/renamed.h"
#include "support/catalog.h"

/* Queries for the objects of a kind. Columns: oid, the table to which it belongs, name. */
#define CONSTRAINTS "SELECT oid, conrelid, conname::text FROM pg_catalog.pg_constraint"
#define TRIGGERS "SELECT oid, tgrelid, tgname::text FROM pg_catalog.pg_trigger"
#define HANDLER_FUNCTIONS \
	"SELECT p.oid, t.typrelid, pg_catalog.format('%I.%I', n.nspname, p.proname)" \
	" FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace" \
	" JOIN pg_catalog.pg_type t ON t.oid = p.proargtypes[0]" \
	" WHERE p.pronargs = 3 AND p.proargtypes[1] = t.oid" \
	" AND p.proargtypes[2] = 'replp2p.conflict'::pg_catalog.regtype"

/* A column of one of our tables that has the names of objects. */
typedef struct Reference
{
	const char *table;
	const char *column;
	const char *objects;
	/* what changes the name; NULL: an UPDATE */
	void		(*follow) (RpNode *node, Oid relid, const char *former_name, const char *name);
} Reference;

static const Reference references[] = {
	{"failed_triggers", "trigger_name", TRIGGERS},
	{"relaxed_constraints", "constraint_name", CONSTRAINTS},
	{"table_handlers", "function_name", HANDLER_FUNCTIONS, rp_handler_function_follow},
	{"violated_keys", "constraint_name", CONSTRAINTS},
};

static void reference_follow(RpNode *node, const Reference *reference, Snapshot before);
static void name_replace(const Reference *reference, Oid relid, const char *former_name,
						 const char *name);

void
rp_renamed_follow(RpNode *node, Snapshot before)
{
	for (size_t i = 0; i < lengthof(references); i++)
	{
		if (rp_catalog_has_row(references[i].table))
			reference_follow(node, &references[i], before);
	}
}

/* Replace the names in one column that the command has changed. */
static void
reference_follow(RpNode *node, const Reference *reference, Snapshot before)
{
	char	   *objects = psprintf("(%s) o (object, relid, name)", reference->objects);
	uint64		n = rp_catalog_run_in(before,
									  psprintf("SELECT DISTINCT o.* FROM replp2p.%s r JOIN %s"
											   " ON o.relid = r.relation AND o.name = r.%s::text",
											   reference->table, objects, reference->column),
									  SPI_OK_SELECT, NULL, 0);
	SPITupleTable *former = SPI_tuptable;

	for (uint64 i = 0; i < n; i++)
	{
		RpArg		args[2];
		Oid			relid;
		char	   *former_name;
		char	   *name;

		SPI_tuptable = former;
		relid = DatumGetObjectId(rp_column(i, 2));
		former_name = TextDatumGetCString(rp_column(i, 3));
		args[0] = rp_arg_oid(DatumGetObjectId(rp_column(i, 1)));
		args[1] = rp_arg_text(former_name);
		if (rp_catalog_run(psprintf("SELECT name FROM %s WHERE object = $1 AND name <> $2", objects),
						   SPI_OK_SELECT, args, lengthof(args)) == 0)
			continue;
		name = TextDatumGetCString(rp_column(0, 1));
		if (reference->follow != NULL)
			reference->follow(node, relid, former_name, name);
		else
			name_replace(reference, relid, former_name, name);
	}
}

/* A row that has the new name already is that of a dropped object, and gives way. */
static void
name_replace(const Reference *reference, Oid relid, const char *former_name, const char *name)
{
	RpArg		args[] = {rp_arg_oid(relid), rp_arg_name(name), rp_arg_name(former_name)};

	(void) rp_catalog_run(psprintf("DELETE FROM replp2p.%s WHERE relation = $1 AND %s = $2",
								   reference->table, reference->column), SPI_OK_DELETE, args, 2);
	(void) rp_catalog_run(psprintf("UPDATE replp2p.%s SET %s = $2 WHERE relation = $1 AND %s = $3",
								   reference->table, reference->column, reference->column),
						  SPI_OK_UPDATE, args, lengthof(args));
}
