/*
 * misread.c
 *	  Finds the expressions whose dump would be read back as something else.
 *
 * A joining node runs the dump as a superuser, with an empty search_path. The server does not write
 * each stored expression faithfully:
 *
 *	  EXTRACT	  Older minor releases, such as 15.18, write its field without quotes. So the
 *				  field can end the statement, and add others. Such a schema is refused.
 *	  operators	  Some syntax has no place for the schema of an operator. A value of citext
 *				  would then be compared as text, without an error. The joining node gets a
 *				  list of these comparisons, and restores them (join/schema/operators.c).
 *
 * Called by serve.c, and by join/schema/operators.c.
 */
#include "postgres.h"

#include "catalog/objectaddress.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/regproc.h"

#include "query/catalog.h"
#include "query/unnamed_operators.h"
#include "support/depend.h"
#include "support/scratch.h"
#include "transfer/misread.h"

/* A visit of each node in the expression of an object. */
typedef struct Search
{
	void (*visit)(Node *node, const struct Search *scan);
	RpComparisons *found;  /* for comparisons_add() */
	MemoryContext context; /* of `found` */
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
	scan->visit(node, scan);
	return expression_tree_walker(node, node_scan, arg);
}

/* pattern: a regular expression for the stored text of the expressions that need a visit. */
static void
expressions_scan(Search scan, const char *pattern, bool with_extensions)
{
	RpArg args[] = {rp_arg_text(pattern), rp_arg_bool(with_extensions)};
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT * FROM replp2p._dumped_expressions($1, $2)", SPI_OK_SELECT, args,
					   lengthof(args));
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
field_check(Node *node, const Search *scan)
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
					   getObjectDescription(&scan->object, false)),
				errdetail("Such a field can add commands to a dump."),
				errhint("Correct the expression. The join then continues."));
}

void
rp_misread_fields_check(void)
{
	expressions_scan((Search) {field_check}, psprintf(":funcformat %d ", COERCE_SQL_SYNTAX), true);
}

/* Return whether a type is like citext: only a superuser can create it, and it is not built in. */
static bool
type_is_added(Oid type)
{
	return type >= FirstNormalObjectId && get_typtype(type) == TYPTYPE_BASE && !type_is_array(type);
}

/*
 * Return whether the joining node may treat an operator as a built-in one while it reads the dump.
 * No built-in operator accepts an added type without a cast, and the dump shows the casts of each
 * plain comparison. So this operator cannot take over one of those.
 */
static bool
operator_is_restorable(Oid opno)
{
	Oid left;
	Oid right;

	op_input_types(opno, &left, &right);
	return (type_is_added(left) || type_is_added(right)) &&
		   superuser_arg(rp_object_owner(OperatorRelationId, opno)) &&
		   superuser_arg(rp_object_owner(ProcedureRelationId, get_opcode(opno)));
}

static void
operators_check(Node *node, const Search *scan)
{
	RpClause clause = rp_clause_of(node);
	const ListCell *cell;

	foreach(cell, clause.operators)
	{
		if (rp_clause_finds(&clause, lfirst_oid(cell)) ||
			(clause.schema == PG_CATALOG_NAMESPACE && operator_is_restorable(lfirst_oid(cell))))
			continue;
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot copy the schema, because %s uses operator %s in %s",
					   getObjectDescription(&scan->object, false),
					   format_operator(lfirst_oid(cell)), clause.syntax),
				errdetail("pg_dump cannot name the schema of an operator there. The new node "
						  "would compare in another way."),
				errhint(RP_COMPARISON_HINT));
	}
}

/* The OID of an operator that is not built in has at least five digits. */
void
rp_misread_operators_check(void)
{
	expressions_scan((Search) {operators_check}, ":opno [0-9]{5}|:opnos ", false);
}

static void
comparisons_add(Node *node, const Search *scan)
{
	RpClause clause = rp_clause_of(node);
	const ListCell *cell;

	foreach(cell, clause.operators)
	{
		Oid opno = lfirst_oid(cell);
		const char *type = getObjectTypeDescription(&scan->object, false);
		const char *identity = getObjectIdentity(&scan->object, false);
		const char *name = rp_clause_finds(&clause, opno) ? "" : format_operator_qualified(opno);
		MemoryContext old = MemoryContextSwitchTo(scan->context);

		scan->found->objects = lappend(scan->found->objects, psprintf("%s %s", type, identity));
		scan->found->operators = lappend(scan->found->operators, pstrdup(name));
		MemoryContextSwitchTo(old);
	}
}

RpComparisons
rp_misread_comparisons(void)
{
	RpComparisons found = {NIL, NIL};

	expressions_scan((Search) {comparisons_add, &found, CurrentMemoryContext}, ":opnos? ", false);
	return found;
}
