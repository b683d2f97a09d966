/*
 * search_path.c
 *	  Functions of users that rely on search_path, and the command that fixes them.
 *
 * Workers do not know the search_path of a client. They give each function the schemas that its
 * body needs (rights/body_path.c). That fails if several schemas or roles have an object of the
 * same name, or if the function computes the name. It then needs a search_path of its own:
 *
 *	  ALTER FUNCTION public.folded(text) SET search_path = public, pg_temp
 *
 * Called when a change or a join fails, by sql/preflight.c, and by schema/send/refusals.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_proc.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/varlena.h"

#include "query/catalog.h"
#include "query/pinned_name.h"
#include "query/search_path.h"
#include "query/tree_query.h"
#include "rights/body_path.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "support/attempt.h"
#include "support/pinned_settings.h"

bool
rp_error_lacks_name(int sqlerrcode)
{
	return sqlerrcode == ERRCODE_UNDEFINED_FUNCTION || sqlerrcode == ERRCODE_UNDEFINED_TABLE ||
		   sqlerrcode == ERRCODE_UNDEFINED_OBJECT || sqlerrcode == ERRCODE_UNDEFINED_SCHEMA;
}

/* Run a query that returns one text. Returns NULL if the text is empty. */
static char *
text_query(const char *sql, RpArg arg)
{
	char *result = rp_catalog_text(sql, &arg, 1);

	return result[0] != '\0' ? result : NULL;
}

/* Like rp_search_path_cure_table(), for the functions that are called in an SQL text. */
static char *
cure_text(const char *text)
{
	char *commands = text_query(
		"SELECT coalesce(string_agg(pg_catalog.format('ALTER FUNCTION %s"
		" SET search_path = %I, pg_temp;',"
		" p.oid::pg_catalog.regprocedure, n.nspname), ' ' ORDER BY p.oid), '')"
		" FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace"
		" JOIN pg_catalog.pg_language l ON l.oid = p.prolang"
		" WHERE l.lanname NOT IN ('internal', 'c') AND p.prosqlbody IS NULL"
		" AND p.prokind = 'f' AND n.nspname NOT IN ('pg_catalog', 'replp2p')"
		" AND pg_catalog.strpos($1, pg_catalog.format('%I.%I(', n.nspname, p.proname)) > 0"
		" AND NOT EXISTS (SELECT FROM pg_catalog.unnest(p.proconfig) s"
		" WHERE s ^@ 'search_path=')",
		rp_arg_text(text));

	return commands == NULL
			   ? NULL
			   : psprintf("Without a client, it is not clear which objects the names in a function "
						  "denote. "
						  "Give it a search_path that has all schemas that it needs: %s",
						  commands);
}

char *
rp_search_path_cure_table(Oid relid)
{
	char *text = text_query(
		"SELECT pg_catalog.concat("
		"(SELECT string_agg(pg_catalog.pg_get_indexdef(i.indexrelid), ' ')"
		" FROM pg_catalog.pg_index i WHERE i.indrelid = $1), ' ',"
		"(SELECT string_agg(pg_catalog.pg_get_expr(d.adbin, d.adrelid), ' ')"
		" FROM pg_catalog.pg_attrdef d WHERE d.adrelid = $1), ' ',"
		"(SELECT string_agg(pg_catalog.pg_get_constraintdef(o.oid), ' ')"
		" FROM pg_catalog.pg_constraint o JOIN pg_catalog.pg_attribute a ON a.atttypid = o.contypid"
		" WHERE a.attrelid = $1))",
		rp_arg_oid(relid));

	return text == NULL ? NULL : cure_text(text);
}

/* An attempt to compute the expressions of a table. */
typedef struct Evaluation
{
	Oid table;
	List *trees;
	bool lacks_name;
} Evaluation;

/* Return the expressions of a table's indexes and generated columns. */
static List *
expressions_read(Oid table)
{
	List *all = NIL;
	ListCell *cell;

	foreach(cell, (List *) stringToNode(text_query(
					  "SELECT concat('(', string_agg(expression, ' '), ')') FROM " RP_EXPRESSIONS
					  " e WHERE relid = $1",
					  rp_arg_oid(table))))
		all = IsA(lfirst(cell), List) ? list_concat(all, lfirst(cell)) : lappend(all, lfirst(cell));
	return all;
}

/* Callback of rp_attempt(): compute them for one row, as the role for the code of the table. */
static void
evaluate(void *arg)
{
	Evaluation *evaluation = arg;
	StringInfo query = makeStringInfo();
	RpOwner before;

	appendStringInfoString(query, "SELECT 0");
	for (int i = 1; i <= list_length(evaluation->trees); i++)
		appendStringInfo(query, ", $%d", i);
	appendStringInfo(query, " FROM ONLY %s LIMIT 1", rp_pinned_name(evaluation->table));
	rp_owner_begin(rp_table_role(evaluation->table, NULL), &before);
	PG_TRY();
	{
		SPI_connect();
		rp_tree_query_run(query->data, evaluation->trees);
		SPI_finish();
	}
	PG_CATCH();
	{
		evaluation->lacks_name = rp_error_lacks_name(geterrcode());
		PG_RE_THROW();
	}
	PG_END_TRY();
	rp_owner_end(&before);
}

/* Return whether the body of a function finds another one by its name in a worker. */
static bool
worker_finds(Oid caller, Oid function)
{
	const char *path = rp_body_path(caller);
	int level = NewGUCNestLevel();
	bool finds;

	rp_setting_override("search_path", path != NULL ? path : RP_PINNED_SEARCH_PATH);
	finds = FunctionIsVisible(function);
	AtEOXact_GUC(false, level);
	return finds;
}

/* Return whether the expressions of a table reach a function here that a worker would not find. */
static bool
calls_differ(Oid table)
{
	MemoryContext context = CurrentMemoryContext;
	RpArg arg = rp_arg_oid(table);
	RpCatalog catalog;
	List *pairs;

	rp_catalog_open(&catalog);
	pairs = rp_column_oids(
		rp_catalog_run("SELECT unnest(ARRAY[caller, function]) FROM replp2p._unqualified_calls($1)",
					   SPI_OK_SELECT, &arg, 1),
		context);
	rp_catalog_close(&catalog);
	for (int i = 0; i < list_length(pairs); i += 2)
	{
		Oid function = list_nth_oid(pairs, i + 1);

		if (FunctionIsVisible(function) && !worker_finds(list_nth_oid(pairs, i), function))
			return true;
	}
	return false;
}

char *
rp_search_path_try(Oid relid)
{
	Evaluation evaluation = {relid};
	char *cure = OidIsValid(rp_table_owner(relid)) ? rp_search_path_cure_table(relid) : NULL;

	if (cure == NULL || calls_differ(relid))
		return cure;
	if (rp_name_pin(relid) && (evaluation.trees = expressions_read(relid)) != NIL)
		(void) rp_attempt(evaluate, &evaluation);
	return evaluation.lacks_name ? cure : NULL;
}

/* Append a value of search_path as a list of string constants. The value can be any text. */
static void
path_append(StringInfo command, char *path)
{
	List *schemas;
	ListCell *cell;

	if (!SplitIdentifierString(path, ',', &schemas) || schemas == NIL)
		schemas = list_make1("");
	foreach(cell, schemas)
		appendStringInfo(command, "%s%s", foreach_current_index(cell) > 0 ? ", " : "",
						 quote_literal_cstr(lfirst(cell)));
}

/*
 * Only functions of superusers count. An ordinary role can add its own function to its extension,
 * and on a joining node that name can denote a function of a superuser.
 */
char *
rp_search_path_commands(void)
{
	RpArg args[] = {rp_arg_oid(ProcedureRelationId)};
	StringInfoData commands;
	RpCatalog catalog;
	uint64 n;

	initStringInfo(&commands);
	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT p.oid::regprocedure::text COLLATE \"C\", substr(s, 13)"
		" FROM pg_proc p JOIN pg_roles r ON r.oid = p.proowner, unnest(p.proconfig) s"
		" WHERE s ^@ 'search_path=' AND p.prokind = 'f' AND r.rolsuper"
		" AND EXISTS (SELECT FROM pg_depend d"
		"  WHERE d.classid = $1 AND d.objid = p.oid AND d.deptype = 'e')"
		" AND EXISTS (SELECT FROM pg_depend d WHERE d.refclassid = $1 AND d.refobjid = p.oid"
		"  AND d.classid IN ('pg_class'::regclass, 'pg_attrdef'::regclass,"
		"   'pg_constraint'::regclass))"
		" ORDER BY 1",
		SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		appendStringInfo(&commands, "\nALTER FUNCTION %s SET search_path TO ",
						 TextDatumGetCString(rp_column(i, 1)));
		path_append(&commands, TextDatumGetCString(rp_column(i, 2)));
		appendStringInfoChar(&commands, ';');
	}
	rp_catalog_close(&catalog);
	return commands.data;
}
