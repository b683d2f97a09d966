/*
 * misread.c
 *	  Refuses to send a schema whose dump would be read back as something else.
 *
 * A joining node runs the dump as a superuser, with an empty search_path. The server does not write
 * each stored expression faithfully:
 *
 *	  EXTRACT	  Older minor releases, such as 15.18, write its field without quotes. So the
 *				  field can end the statement, and add others.
 *	  operators	  Some syntax has no place for the schema of an operator. A value of citext
 *				  would then be compared as text, without an error.
 *
 * join/bindings.c finds the opposite: a call that only the restored expression has.
 *
 * Called by serve.c.
 */
#include "postgres.h"

#include "catalog/objectaddress.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_operator.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/regproc.h"

#include "support/catalog.h"
#include "support/depend.h"
#include "support/scratch.h"
#include "transfer/misread.h"

/* The expressions of permanent objects that match $1. With $2, members of extensions count, too. */
static const char expressions_sql[] =
	"WITH part (class, id, relation, schema, tree) AS ("
	"  SELECT tableoid, oid, ev_class, 0::oid, ev_action FROM pg_rewrite"
	"  UNION ALL SELECT tableoid, oid, ev_class, 0, ev_qual FROM pg_rewrite"
	"  UNION ALL SELECT tableoid, oid, adrelid, 0, adbin FROM pg_attrdef"
	"  UNION ALL SELECT tableoid, oid, conrelid, connamespace, conbin FROM pg_constraint"
	"  UNION ALL SELECT 'pg_class'::regclass, indexrelid, indrelid, 0, indexprs FROM pg_index"
	"  UNION ALL SELECT 'pg_class'::regclass, indexrelid, indrelid, 0, indpred FROM pg_index"
	"  UNION ALL SELECT 'pg_class'::regclass, partrelid, partrelid, 0, partexprs"
	"   FROM pg_partitioned_table"
	"  UNION ALL SELECT tableoid, oid, polrelid, 0, polqual FROM pg_policy"
	"  UNION ALL SELECT tableoid, oid, polrelid, 0, polwithcheck FROM pg_policy"
	"  UNION ALL SELECT tableoid, oid, tgrelid, 0, tgqual FROM pg_trigger"
	"  UNION ALL SELECT tableoid, oid, stxrelid, stxnamespace, stxexprs FROM pg_statistic_ext"
	"  UNION ALL SELECT tableoid, oid, 0, pronamespace, prosqlbody FROM pg_proc"
	"  UNION ALL SELECT tableoid, oid, 0, pronamespace, proargdefaults FROM pg_proc"
	"  UNION ALL SELECT tableoid, oid, 0, typnamespace, typdefaultbin FROM pg_type),"
	" dumped AS MATERIALIZED (SELECT class, id, tree FROM part"
	"  LEFT JOIN pg_class c ON c.oid = relation"
	"  JOIN pg_namespace n ON n.oid = coalesce(nullif(schema, 0), relnamespace)"
	"  WHERE id >= 16384 AND tree IS NOT NULL AND NOT nspname ^@ 'pg_temp_'"
	"  AND ($2 OR NOT EXISTS (SELECT FROM pg_depend WHERE deptype = 'e'"
	"   AND classid = coalesce(c.tableoid, class) AND objid = coalesce(c.oid, id))))"
	" SELECT class, id, tree FROM dumped WHERE tree::text ~ $1";

/* A check of each node in the expression of an object. */
typedef struct Search
{
	void (*check)(Node *node, const ObjectAddress *object);
	ObjectAddress object;
} Search;

static bool
node_scan(Node *node, void *arg)
{
	const Search *scan = arg;

	if (node == NULL)
		return false;
	if (IsA(node, Query))
		return query_tree_walker((Query *) node, node_scan, arg, 0);
	scan->check(node, &scan->object);
	return expression_tree_walker(node, node_scan, arg);
}

/* pattern: a regular expression for the stored text of the expressions that can fail the check. */
static void
expressions_scan(Search scan, const char *pattern, bool with_extensions)
{
	RpArg args[] = {rp_arg_text(pattern), rp_arg_bool(with_extensions)};
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(expressions_sql, SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		RpScratch scratch = rp_scratch_begin();

		ObjectAddressSet(scan.object, DatumGetObjectId(rp_column(i, 1)),
						 DatumGetObjectId(rp_column(i, 2)));
		(void) node_scan(stringToNode(TextDatumGetCString(rp_column(i, 3))), &scan);
		rp_scratch_end(scratch);
	}
	rp_catalog_close(&catalog);
}

static void
field_check(Node *node, const ObjectAddress *object)
{
	const FuncExpr *call = (const FuncExpr *) node;
	const char *field;

	if (!IsA(call, FuncExpr) || call->funcformat != COERCE_SQL_SYNTAX ||
		call->funcid >= FirstNormalObjectId || strcmp(get_func_name(call->funcid), "extract") != 0)
		return;
	field = TextDatumGetCString(linitial_node(Const, call->args)->constvalue);
	if (field[strspn(field, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_")] != '\0')
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot dump the schema, because %s has an invalid field in EXTRACT",
					   getObjectDescription(object, false)),
				errdetail("Such a field can add commands to a dump."),
				errhint("Correct the expression. The join then continues."));
}

void
rp_misread_fields_check(void)
{
	expressions_scan((Search) {field_check}, psprintf(":funcformat %d ", COERCE_SQL_SYNTAX), true);
}

/* Return the operators of the comparisons that the parser has made for one clause. */
static List *
comparisons_of(Node *node)
{
	List *operators = NIL;
	const ListCell *cell;

	if (node == NULL)
		return NIL;
	if (IsA(node, OpExpr))
		return list_make1_oid(((OpExpr *) node)->opno);
	if (IsA(node, CaseWhen))
		return comparisons_of((Node *) ((CaseWhen *) node)->expr);
	if (IsA(node, BoolExpr))
		return comparisons_of((Node *) ((BoolExpr *) node)->args);
	foreach(cell, IsA(node, List) ? (List *) node : NIL)
		operators = list_concat(operators, comparisons_of(lfirst(cell)));
	return operators;
}

/* ERROR unless a restore finds all operators. names_first: the syntax has the first one's schema.
 */
static void
schemas_check(const List *operators, bool names_first, const char *syntax,
			  const ObjectAddress *object)
{
	const ListCell *cell;

	foreach(cell, operators)
	{
		if (rp_object_schema(OperatorRelationId, lfirst_oid(cell)) !=
			(names_first ? rp_object_schema(OperatorRelationId, linitial_oid(operators))
						 : PG_CATALOG_NAMESPACE))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("cannot copy the schema, because %s uses operator %s in %s",
						   getObjectDescription(object, false), format_operator(lfirst_oid(cell)),
						   syntax),
					errdetail("pg_dump cannot name the schema of an operator there. The new node "
							  "would compare in another way."),
					errhint("Write that comparison with the operator itself, as in CASE WHEN a = b "
							"or JOIN ... ON a = b. The join then continues."));
	}
}

static void
operator_check(Node *node, const ObjectAddress *object)
{
	if (IsA(node, DistinctExpr))
		schemas_check(list_make1_oid(((OpExpr *) node)->opno), false, "IS DISTINCT FROM", object);
	else if (IsA(node, NullIfExpr))
		schemas_check(list_make1_oid(((OpExpr *) node)->opno), false, "NULLIF", object);
	else if (IsA(node, CaseExpr) && ((CaseExpr *) node)->arg != NULL)
		schemas_check(comparisons_of((Node *) ((CaseExpr *) node)->args), false, "CASE", object);
	else if (IsA(node, JoinExpr) && ((JoinExpr *) node)->usingClause != NIL)
		schemas_check(comparisons_of(((JoinExpr *) node)->quals), false, "USING", object);
	else if (IsA(node, RowCompareExpr))
		schemas_check(((RowCompareExpr *) node)->opnos, true, "ROW", object);
	else if (IsA(node, SubLink))
		schemas_check(comparisons_of(((SubLink *) node)->testexpr), true, "ROW", object);
}

/* The OID of an operator that is not built in has at least five digits. */
void
rp_misread_operators_check(void)
{
	expressions_scan((Search) {operator_check}, ":opno [0-9]{5}|:opnos ", false);
}
