/*
 * using.c
 *	  The expression with which ALTER COLUMN ... TYPE ... USING converts a column.
 *
 * A row that was written before the command can arrive after it, and must get the value that the
 * command would have given it (values/conversion.c). So each node writes the expression down, with
 * parameters in place of the columns. The server does not keep its own analysis, so this file
 * repeats it, as the role of the command and with its settings.
 *
 * The result must depend only on the row, and on the settings and the time of the command, which
 * are recorded. Otherwise the table is reloaded.
 *
 * Called by retype.c and alteration.c.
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
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/regproc.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

#include "query/unnamed_operators.h"
#include "rights/owner.h"
#include "schema/exec_context.h"
#include "schema/late_rows/stable.h"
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
static bool reads_unsent(Node *raw, void *arg);
static const RpColumn *referenced_column(const Analysis *analysis, const ColumnRef *reference);
static Node *parameter_make(ParseState *parser, ColumnRef *reference);
static List *collations_name(const RpColumn *column, List *inputs);
static bool names_local_object(Node *node, void *unused);
static bool loses_operator(Node *node, void *unused);

RpUsing *
rp_using_read(const RpTableCommand *command, const RpColumns *before, const RpColumn *column)
{
	Node *expression = raw_expression(command->statement, column->name);
	Analysis analysis = {before, column};
	ParseState *parser;
	Relation rel;
	RpOwner role;
	bool is_mutable;
	int level;

	if (expression == NULL || is_cast_of(expression, column->name))
		return NULL;
	analysis.using = palloc0_object(RpUsing);
	analysis.using->author = command->role;
	if (reads_unsent(expression, &analysis))
		return analysis.using;
	parser = make_parsestate(NULL);
	parser->p_pre_columnref_hook = parameter_make;
	parser->p_ref_hook_state = &analysis;
	/* functions of the expression can run here, and cannot alter a table that is open */
	rel = relation_open(column->relation, AccessShareLock);
	level = rp_exec_context_resume(command->role, command->settings, &role);
	expression = transformExpr(parser, copyObject(expression), EXPR_KIND_ALTER_COL_TRANSFORM);
	assign_expr_collations(parser, expression);
	/* after planning, which adds the default arguments of functions */
	is_mutable =
		rp_expression_is_local((Node *) expression_planner((Expr *) copyObject(expression)));
	rp_exec_context_end(level, &role);
	relation_close(rel, NoLock);
	/* the key of an old row is sent without the other columns */
	if (is_mutable || names_local_object(expression, NULL) || loses_operator(expression, NULL) ||
		(column->key > 0 && analysis.using->inputs != NIL))
		return analysis.using;
	analysis.using->is_repeatable = true;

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
	rp_setting_override("standard_conforming_strings", "on");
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

/* Walker of the raw expression: find a system column, a generated column or the whole row. */
static bool
reads_unsent(Node *raw, void *arg)
{
	Analysis *analysis = arg;

	if (raw == NULL)
		return false;
	if (!IsA(raw, ColumnRef))
		return raw_expression_tree_walker(raw, reads_unsent, arg);
	return referenced_column(analysis, (ColumnRef *) raw) == NULL;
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

/* Callback of check_functions_in_node(). */
static bool
is_temporary(Oid function, void *unused)
{
	return isAnyTempNamespace(get_func_namespace(function));
}

/* Return whether a type is temporary, or its values are numbers of objects, as with regclass. */
static bool
type_is_local(Oid id)
{
	HeapTuple row = SearchSysCacheCopy1(TYPEOID, ObjectIdGetDatum(id));
	Form_pg_type type = (Form_pg_type) GETSTRUCT(row);

	return isAnyTempNamespace(type->typnamespace) ||
		   (id < FirstNormalObjectId && strncmp(NameStr(type->typname), "reg", strlen("reg")) == 0);
}

/* Walker: search for functions and types that mean something else on other nodes. */
static bool
names_local_object(Node *node, void *unused)
{
	if (node == NULL)
		return false;
	/* to_tsvector('english', ...) does not look at the number of its configuration */
	if (IsA(node, FuncExpr) && ((FuncExpr *) node)->funcid == F_TO_TSVECTOR_REGCONFIG_TEXT &&
		IsA(linitial(((FuncExpr *) node)->args), Const))
		return names_local_object(lsecond(((FuncExpr *) node)->args), NULL);
	return check_functions_in_node(node, is_temporary, NULL) ||
		   (!IsA(node, List) && !IsA(node, CaseWhen) && type_is_local(exprType(node))) ||
		   expression_tree_walker(node, names_local_object, NULL);
}

/* Walker: search for a comparison whose text would find another operator. */
static bool
loses_operator(Node *node, void *unused)
{
	RpClause clause;
	const ListCell *cell;

	if (node == NULL)
		return false;
	clause = rp_clause_of(node);
	foreach(cell, clause.operators)
	{
		if (!rp_clause_finds(&clause, lfirst_oid(cell)))
			return true;
	}
	return expression_tree_walker(node, loses_operator, NULL);
}
