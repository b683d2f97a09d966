/*
 * reprint.c
 *	  Decides whether the SQL that two servers have printed for an object says the same.
 *
 * Each major version prints queries and expressions in its own way, but reads what older ones have
 * printed. So this server parses both texts. In each raw parse tree, it analyzes the queries and
 * expressions against the local catalogs, and replaces them by what it prints for them. The two
 * trees must then be equal.
 *
 * Nothing is planned or executed. The analysis of a constant could still evaluate the condition of
 * a domain, which domains.c prevents.
 *
 * Called by same_schema.c.
 */
#include "postgres.h"

#include "catalog/pg_constraint.h"
#include "catalog/pg_proc.h"
#include "executor/functions.h"
#include "nodes/makefuncs.h"
#include "parser/analyze.h"
#include "parser/parse_utilcmd.h"
#include "parser/parser.h"
#include "utils/guc.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

#include "join/differences/reprint.h"
#include "join/schema/domains.h"
#include "query/pinned_name.h"
#include "schema/facts/catalog_row.h"
#include "schema/facts/expression_text.h"
#include "support/attempt.h"
#include "support/pinned_settings.h"

typedef struct Reprint
{
	const RpSchemaObject *object;
	const char *facts[2];
	const char *source; /* the statement that is being analyzed */
	bool agree;
} Reprint;

static void facts_compare(void *arg);
static Node *fact_reprint(Reprint *reprint, const char *fact);
static Node *statement_reprint(const Reprint *reprint, Node *statement);

bool
rp_reprints_agree(const RpSchemaObject *object, const char *ours, const char *theirs)
{
	Reprint reprint = {object, {ours, theirs}};

	rp_join_conditions_set(RP_CONDITIONS_OFF);
	(void) rp_attempt_catch_lasting(facts_compare, &reprint);
	return reprint.agree;
}

/* Callback of rp_attempt_catch_lasting(). */
static void
facts_compare(void *arg)
{
	Reprint *reprint = arg;
	Node *ours;

	(void) rp_settings_pin_level();
	ours = fact_reprint(reprint, reprint->facts[0]);
	reprint->agree = equal(ours, fact_reprint(reprint, reprint->facts[1]));
	/* roll back, which releases the locks and restores the settings */
	ereport(ERROR, errcode(ERRCODE_DATA_EXCEPTION), errmsg_internal("the comparison has ended"));
}

static Node *
statement_parse(const char *text)
{
	const List *statements = raw_parser(text, RAW_PARSE_DEFAULT);

	if (list_length(statements) != 1)
		ereport(ERROR, errcode(ERRCODE_SYNTAX_ERROR),
				errmsg_internal("a definition is not one statement"));
	return linitial_node(RawStmt, statements)->stmt;
}

/* Return the FROM clause for the expressions of an object. */
static const char *
from_clause(const Reprint *reprint, bool has_old_and_new)
{
	const char *table;

	if (!OidIsValid(reprint->object->relation))
		return "";
	table = rp_pinned_name(reprint->object->relation);
	return has_old_and_new ? psprintf(" FROM %s old, %s new", table, table)
						   : psprintf(" FROM %s", table);
}

/* Complete the value of a fact to a statement, and return its tree. */
static Node *
fact_reprint(Reprint *reprint, const char *fact)
{
	const char *sql = rp_fact_sign(fact) + 1;

	if (strncmp(fact, RP_FACT_DEFINITION, strlen(RP_FACT_DEFINITION)) != 0)
		sql = psprintf("SELECT %s%s", sql, from_clause(reprint, false));
	else if (reprint->object->address.classId == ProcedureRelationId)
		sql = psprintf("CREATE FUNCTION f() %s", sql);
	else if (reprint->object->address.classId == ConstraintRelationId)
		sql = psprintf("ALTER TABLE t ADD %s", sql);
	reprint->source = sql;
	return statement_reprint(reprint, statement_parse(sql));
}

static Node *
query_print(Query *query)
{
	return (Node *) makeString(rp_expression_reduce(pg_get_querydef(query, false)));
}

/* Hook of the parser: make the arguments of a function known. */
static void
arguments_declare(ParseState *state, void *address)
{
	const ObjectAddress *object = address;
	HeapTuple function = object->classId == ProcedureRelationId
							 ? SearchSysCacheCopy1(PROCOID, ObjectIdGetDatum(object->objectId))
							 : NULL;

	if (function != NULL)
		sql_fn_parser_setup(state, prepare_sql_fn_parse_info(function, NULL, InvalidOid));
}

static Node *
query_reprint(const Reprint *reprint, Node *query)
{
	ObjectAddress address = reprint->object->address;
	RawStmt *raw = makeNode(RawStmt);

	raw->stmt = query;
	return query_print(
		parse_analyze_withcb(raw, reprint->source, arguments_declare, &address, NULL));
}

/* Replace an expression, unless it is NULL. */
static void
expression_reprint(const Reprint *reprint, Node **expression, bool has_old_and_new)
{
	Node *select;

	if (*expression == NULL)
		return;
	select = statement_parse(psprintf("SELECT NULL%s", from_clause(reprint, has_old_and_new)));
	linitial_node(ResTarget, ((SelectStmt *) select)->targetList)->val = *expression;
	*expression = query_reprint(reprint, select);
}

/* transformRuleStmt() takes an exclusive lock, which the query of a view does not need. */
static void
rule_reprint(const Reprint *reprint, RuleStmt *rule)
{
	Node *condition;
	ListCell *cell;

	if (rule->event != CMD_SELECT)
		transformRuleStmt(copyObject(rule), reprint->source, &rule->actions, &condition);
	foreach(cell, rule->actions)
		lfirst(cell) = rule->event != CMD_SELECT ? query_print(lfirst(cell))
												 : query_reprint(reprint, lfirst(cell));
	expression_reprint(reprint, &rule->whereClause, true);
}

/* Replace the queries and expressions in a statement, or in a part of one. Return the result. */
static Node *
statement_reprint(const Reprint *reprint, Node *statement)
{
	ListCell *cell;

	switch (statement != NULL ? nodeTag(statement) : T_Invalid)
	{
		case T_SelectStmt:
		case T_InsertStmt:
		case T_UpdateStmt:
		case T_DeleteStmt:
		case T_MergeStmt:
		case T_ReturnStmt:
			return query_reprint(reprint, statement);
		case T_CreateFunctionStmt:
			return statement_reprint(reprint, ((CreateFunctionStmt *) statement)->sql_body);
		case T_AlterTableStmt:
			return statement_reprint(
				reprint, linitial_node(AlterTableCmd, ((AlterTableStmt *) statement)->cmds)->def);
		case T_List:
			foreach(cell, (List *) statement)
				lfirst(cell) = statement_reprint(reprint, lfirst(cell));
			break;
		case T_RuleStmt:
			rule_reprint(reprint, (RuleStmt *) statement);
			break;
		case T_CreateTrigStmt:
			expression_reprint(reprint, &((CreateTrigStmt *) statement)->whenClause, true);
			break;
		case T_Constraint:
			/* for a domain, the raw trees must be equal */
			if (OidIsValid(reprint->object->relation))
				expression_reprint(reprint, &((Constraint *) statement)->raw_expr, false);
			break;
		case T_IndexStmt:
			foreach(cell, ((IndexStmt *) statement)->indexParams)
				expression_reprint(reprint, &lfirst_node(IndexElem, cell)->expr, false);
			expression_reprint(reprint, &((IndexStmt *) statement)->whereClause, false);
			break;
		default:
			break;
	}
	return statement;
}
