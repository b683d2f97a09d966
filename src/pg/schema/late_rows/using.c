/*
 * using.c
 *	  The expression with which ALTER COLUMN ... TYPE ... USING converts a column.
 *
 * A row that was written before the command can arrive after it, and must get the value that the
 * command would have given it (values/conversion.c). So each node writes the expression down, with
 * parameters in place of the columns. The server does not keep its own analysis, so this file
 * repeats it, as the role of the command and with its settings.
 *
 * The result must depend on the row alone. The server's own casts may depend on settings such as
 * TimeZone, because those settings are recorded.
 *
 * Called by table_changes.c and rewrite.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/relation.h"
#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "parser/parse_collate.h"
#include "parser/parse_expr.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/regproc.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

#include "query/unnamed_operators.h"
#include "rights/owner.h"
#include "schema/circumstances.h"
#include "schema/late_rows/using.h"
#include "support/pinned_settings.h"
#include "values/conversion.h"
#include "values/expression_code.h"
#include "values/expression_types.h"

/* The state of the parser's hook. */
typedef struct Analysis
{
	const RpColumns *before;
	const RpColumn *column;
	RpUsing *using;
} Analysis;

static Node *raw_expression(const Node *statement, const char *column);
static bool is_cast_of(const Node *expression, const char *column);
static bool references_check(Node *raw, void *arg);
static const RpColumn *referenced_column(const Analysis *analysis, const ColumnRef *reference);
static Node *parameter_make(ParseState *parser, ColumnRef *reference);
static List *collations_name(const RpColumn *column, List *inputs);
static bool is_mutable(Node *node, void *arg);
static bool objects_check(Node *node, void *arg);
static bool loses_operator(Node *node, void *using);

RpUsing *
rp_using_read(const RpTableCommand *command, const RpColumns *before, const RpColumn *column)
{
	Node *expression = raw_expression(command->statement, column->name);
	Analysis analysis = {before, column};
	ParseState *parser;
	Relation rel;
	RpOwner role;
	int level;

	if (expression == NULL || is_cast_of(expression, column->name))
		return NULL;
	analysis.using = palloc0_object(RpUsing);
	analysis.using->author = command->role;
	if (references_check(expression, &analysis))
		return analysis.using;
	parser = make_parsestate(NULL);
	parser->p_pre_columnref_hook = parameter_make;
	parser->p_ref_hook_state = &analysis;
	/* functions of the expression can run here, and cannot alter a table that is open */
	rel = relation_open(column->relation, AccessShareLock);
	level = rp_circumstances_resume(command->role, command->settings, &role);
	expression = transformExpr(parser, copyObject(expression), EXPR_KIND_ALTER_COL_TRANSFORM);
	assign_expr_collations(parser, expression);
	/* after planning, which adds the default arguments of functions */
	if (is_mutable((Node *) expression_planner((Expr *) copyObject(expression)), NULL))
		analysis.using->obstacle = "USING calls a function that is not immutable.";
	rp_circumstances_end(level, &role);
	relation_close(rel, NoLock);
	(void) objects_check(expression, analysis.using);
	(void) loses_operator(expression, analysis.using);
	if (column->key > 0 && analysis.using->inputs != NIL)
		analysis.using->obstacle = "USING computes a column of the key from other columns.";

	/*
	 * the cast to the new type follows anyway, and that type often gets the name of the old one
	 * next
	 */
	if (IsA(expression, CoerceViaIO) && type_is_enum(exprType(expression)))
		expression = (Node *) ((CoerceViaIO *) expression)->arg;
	analysis.using->type = exprType(expression);
	analysis.using->code = rp_expression_code(expression);
	analysis.using->types = rp_expression_types(expression);
	level = rp_settings_pin_level();
	rp_setting_lend("standard_conforming_strings", "on");
	analysis.using->text = deparse_expression(expression, NIL, false, false);
	analysis.using->collations = collations_name(column, analysis.using->inputs);
	AtEOXact_GUC(false, level);
	return analysis.using;
}

static Node *
raw_expression(const Node *statement, const char *column)
{
	ListCell *cell;

	if (!IsA(statement, AlterTableStmt))
		return NULL;
	foreach(cell, ((const AlterTableStmt *) statement)->cmds)
	{
		const AlterTableCmd *part = lfirst(cell);

		if (part->subtype == AT_AlterColumnType && strcmp(part->name, column) == 0)
			return castNode(ColumnDef, part->def)->raw_default;
	}
	return NULL;
}

static bool
is_cast_of(const Node *expression, const char *column)
{
	const List *fields;

	while (IsA(expression, TypeCast))
		expression = ((const TypeCast *) expression)->arg;
	fields = IsA(expression, ColumnRef) ? ((const ColumnRef *) expression)->fields : NIL;
	return list_length(fields) == 1 && IsA(linitial(fields), String) &&
		   strcmp(strVal(linitial(fields)), column) == 0;
}

/* Walker of the raw expression: set the obstacle, and stop, at a name that is no stored column. */
static bool
references_check(Node *raw, void *arg)
{
	Analysis *analysis = arg;

	if (raw == NULL)
		return false;
	if (!IsA(raw, ColumnRef))
		return raw_expression_tree_walker(raw, references_check, arg);
	if (referenced_column(analysis, (ColumnRef *) raw) == NULL)
		analysis->using->obstacle =
			"USING reads a system column, a generated column or the whole row.";
	return analysis->using->obstacle != NULL;
}

/* Return the column of a name, if other nodes send its values; else NULL. */
static const RpColumn *
referenced_column(const Analysis *analysis, const ColumnRef *reference)
{
	Node *name = llast(reference->fields);

	for (uint64 i = 0; i < analysis->before->n && IsA(name, String); i++)
	{
		const RpColumn *column = &analysis->before->columns[i];

		if (strcmp(column->name, strVal(name)) == 0)
			return column->computed ? NULL : column;
	}
	return NULL;
}

/* Hook of the parser: return the parameter that stands for a column. */
static Node *
parameter_make(ParseState *parser, ColumnRef *reference)
{
	Analysis *analysis = parser->p_ref_hook_state;
	const RpColumn *column = referenced_column(analysis, reference);
	Param *parameter = makeNode(Param);

	parameter->paramkind = PARAM_EXTERN;
	parameter->paramid = 1;
	if (column != analysis->column)
	{
		analysis->using->inputs = lappend(analysis->using->inputs, unconstify(RpColumn *, column));
		parameter->paramid += list_length(analysis->using->inputs);
	}
	parameter->paramtype = column->type.id;
	parameter->paramtypmod = column->type.typmod;
	parameter->paramcollid = column->collation;
	parameter->location = -1;
	return (Node *) parameter;
}

/* Return the collations of the parameters. Neither their types nor the text show them. */
static List *
collations_name(const RpColumn *column, List *inputs)
{
	List *names = NIL;
	const ListCell *cell;

	foreach(cell, lcons(unconstify(RpColumn *, column), list_copy(inputs)))
	{
		Oid collation = ((const RpColumn *) lfirst(cell))->collation;

		names = lappend(names, OidIsValid(collation) ? generate_collation_name(collation) : "");
	}
	return names;
}

/* Callback of check_functions_in_node(). arg points to the volatility that is allowed at most. */
static bool
function_is_mutable(Oid function, void *arg)
{
	char volatility = func_volatile(function);

	return volatility != PROVOLATILE_IMMUTABLE &&
		   (volatility != *(char *) arg || function >= FirstNormalObjectId);
}

/*
 * Walker: return whether an expression depends on more than its parameters and the settings of
 * casts.
 */
static bool
is_mutable(Node *node, void *arg)
{
	char allowed = PROVOLATILE_IMMUTABLE;

	if (node == NULL)
		return false;
	if (IsA(node, CoerceViaIO) ||
		(IsA(node, FuncExpr) && (((FuncExpr *) node)->funcformat == COERCE_EXPLICIT_CAST ||
								 ((FuncExpr *) node)->funcformat == COERCE_IMPLICIT_CAST)))
		allowed = PROVOLATILE_STABLE;
	return IsA(node, SQLValueFunction) ||
		   check_functions_in_node(node, function_is_mutable, &allowed) ||
		   expression_tree_walker(node, is_mutable, arg);
}

/*
 * ERROR if an object of USING is in a temporary schema: not even the command could run elsewhere.
 */
static void
temporary_refuse(Oid schema)
{
	if (isAnyTempNamespace(schema))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate USING with a temporary function or type"),
				errhint("Create it in an ordinary schema, and drop it when all nodes have run the "
						"command."));
}

/* Callback of check_functions_in_node(). */
static bool
function_check(Oid function, void *arg)
{
	temporary_refuse(get_func_namespace(function));
	return false;
}

/*
 * Return whether the values of a type are numbers of objects, which differ on each node: regclass
 * etc.
 */
static bool
names_objects(Form_pg_type type)
{
	return type->oid < FirstNormalObjectId &&
		   strncmp(NameStr(type->typname), "reg", strlen("reg")) == 0;
}

/* Walker: search for functions and types that mean something else on other nodes. */
static bool
objects_check(Node *node, void *arg)
{
	RpUsing *using = arg;
	HeapTuple type;

	if (node == NULL)
		return false;
	(void) check_functions_in_node(node, function_check, NULL);
	if (!IsA(node, List) && !IsA(node, CaseWhen) &&
		(type = SearchSysCache1(TYPEOID, ObjectIdGetDatum(exprType(node)))) != NULL)
	{
		temporary_refuse(((Form_pg_type) GETSTRUCT(type))->typnamespace);
		if (names_objects((Form_pg_type) GETSTRUCT(type)))
			using->obstacle = "USING looks up an object, whose number differs on each node.";
		ReleaseSysCache(type);
	}
	return expression_tree_walker(node, objects_check, arg);
}

/* Walker: set the obstacle, and stop, at a comparison whose text would find another operator. */
static bool
loses_operator(Node *node, void *using)
{
	RpClause clause;
	const ListCell *cell;

	if (node == NULL)
		return false;
	clause = rp_clause_of(node);
	foreach(cell, clause.operators)
	{
		if (rp_clause_finds(&clause, lfirst_oid(cell)))
			continue;
		((RpUsing *) using)->obstacle =
			psprintf("USING has operator %s in %s. Only a form such as CASE WHEN a = b can be "
					 "repeated with it.",
					 format_operator(lfirst_oid(cell)), clause.syntax);
		return true;
	}
	return expression_tree_walker(node, loses_operator, using);
}
