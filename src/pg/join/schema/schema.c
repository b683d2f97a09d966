/*
 * schema.c
 *	  Executes the SQL in which pg_dump describes the sponsor's schema.
 *
 * The server's own parser splits a script into statements. Statements that concern objects of
 * replp2p are left out, because each node creates the extension itself, and grants privileges on
 * it. Tablespaces belong to a whole cluster, so a join does not copy them. For roles, see roles.c.
 *
 * Statements of the post-data section that only create an index are marked. copy.c executes them
 * before all others, each in its own transaction.
 *
 * Code of users. The join worker executes the statements as a superuser, because only a superuser
 * can create every kind of object. But no code of other users may run with these rights:
 *
 * - To build an index, the server itself switches to the owner. It does not change session_user, so
 *   the join does that.
 * - To check existing rows against a new constraint, the server does not switch. So CHECK
 *   constraints, foreign keys and conditions of domains are added without this check. The copied
 *   rows violate them only if they do so at the sponsor.
 * - Constants are not checked against the conditions of domains (domains.c).
 * - Functions that the server calls to simplify an expression run as their owners
 *   (rights/calls.c). The privileges that concern them are set before (privileges.c).
 * - ATTACH PARTITION evaluates expressions for each row, as the current user. So these functions
 *   can write to no table (guard/writes.c), and the partitions are still empty.
 * - The queries of materialized views do not run (views.c).
 */
#include "postgres.h"

#include <ctype.h>

#include "access/xact.h"
#include "catalog/dependency.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "executor/spi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "nodes/parsenodes.h"
#include "parser/parse_utilcmd.h"
#include "parser/parser.h"
#include "pgstat.h"
#include "storage/lmgr.h"
#include "tcop/dest.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/backend_status.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"

#include "join/progress.h"
#include "join/schema/acl.h"
#include "join/schema/column_order.h"
#include "join/schema/domains.h"
#include "join/schema/not_null_names.h"
#include "join/schema/operators.h"
#include "join/schema/privileges.h"
#include "join/schema/rights.h"
#include "join/schema/schema.h"
#include "join/write.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "query/search_path.h"
#include "query/spare_locks.h"
#include "query/sql_command.h"
#include "rights/calls.h"
#include "rights/command_role.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "support/pinned_settings.h"
#include "support/settings.h"

#define MAX_STATEMENT_SHOWN 200 /* bytes of a statement in an error message */

static bool is_executing = false; /* inside rp_join_execute() */

static Oid statement_index_on(Node *statement);
static Node *statement_unchecked(Node *statement);

/* Return whether a name in a parse tree is that of our schema, or of an object in it. */
static bool
name_is_ours(Node *object)
{
	List *name = NIL;

	if (IsA(object, RangeVar))
		return ((RangeVar *) object)->schemaname != NULL &&
			   strcmp(((RangeVar *) object)->schemaname, RP_SCHEMA) == 0;
	if (IsA(object, String))
		return strcmp(strVal(object), RP_SCHEMA) == 0;
	if (IsA(object, ObjectWithArgs))
		name = ((ObjectWithArgs *) object)->objname;
	else if (IsA(object, List))
		name = (List *) object;
	return list_length(name) > 1 && strcmp(strVal(linitial(name)), RP_SCHEMA) == 0;
}

/*
 * Return the options (DefElem) that ALTER TABLE ... ALTER COLUMN ... SET (...) sets. NIL for
 * another statement.
 */
static List *
column_options(Node *statement)
{
	AlterTableCmd *command;

	if (!IsA(statement, AlterTableStmt) || list_length(((AlterTableStmt *) statement)->cmds) != 1)
		return NIL;
	command = linitial_node(AlterTableCmd, ((AlterTableStmt *) statement)->cmds);
	return command->subtype == AT_SetOptions ? (List *) command->def : NIL;
}

static bool
option_is_internal(const DefElem *option)
{
	return strcmp(option->defname, "pg_attver") == 0;
}

/*
 * Remove internal options from a statement that sets options of a column. Returns NULL if no option
 * is left.
 *
 * Some minor versions of PostgreSQL store a version of each column among its options. Their own
 * pg_dump omits it. The pg_dump of an earlier minor version does not, and the server refuses it.
 */
static char *
options_clean(const char *script, const char *text, int location, const List *options)
{
	int end = location + (int) strlen(text);
	bool kept = false;
	StringInfoData clean;

	initStringInfo(&clean);
	appendBinaryStringInfo(&clean, text, linitial_node(DefElem, options)->location - location);
	for (int i = 0; i < list_length(options); i++)
	{
		const DefElem *option = list_nth_node(DefElem, options, i);
		int next =
			i + 1 < list_length(options) ? list_nth_node(DefElem, options, i + 1)->location : end;

		if (option_is_internal(option))
			continue;
		/* remove the comma or parenthesis and the blanks after the option */
		while (next > option->location && strchr(" \t\r\n,)", script[next - 1]) != NULL)
			next--;
		appendStringInfo(&clean, "%s%.*s", kept ? ", " : "", next - option->location,
						 script + option->location);
		kept = true;
	}
	appendStringInfoChar(&clean, ')');
	return kept ? clean.data : NULL;
}

/* Return the text of a statement without internal options. NULL if nothing is left of it. */
static char *
statement_text(const char *script, const RawStmt *raw)
{
	const char *start = script + raw->stmt_location;
	char *text = raw->stmt_len == 0 ? pstrdup(start) : pnstrdup(start, raw->stmt_len);
	List *options = column_options(raw->stmt);
	ListCell *cell;

	foreach(cell, options)
	{
		if (option_is_internal(lfirst_node(DefElem, cell)))
			return options_clean(script, text, raw->stmt_location, options);
	}
	return text;
}

/* Return whether a statement creates our extension, or changes privileges on an object of it. */
static bool
statement_is_local(Node *statement)
{
	GrantStmt *grant = (GrantStmt *) statement;

	if (IsA(statement, CreateExtensionStmt))
		return strcmp(((CreateExtensionStmt *) statement)->extname, RP_SCHEMA) == 0;
	if (!IsA(statement, GrantStmt) || grant->targtype != ACL_TARGET_OBJECT || grant->objects == NIL)
		return false;
	switch (grant->objtype)
	{
		case OBJECT_TABLE:
		case OBJECT_SEQUENCE:
		case OBJECT_FUNCTION:
		case OBJECT_PROCEDURE:
		case OBJECT_ROUTINE:
		case OBJECT_TYPE:
		case OBJECT_DOMAIN:
		case OBJECT_SCHEMA:
			return name_is_ours(linitial(grant->objects));
		default:
			return false;
	}
}

/*
 * pg_dump sets the session's user around a GRANT whose grantor is not the owner. A worker could not
 * reset the user. So only store the user in *grantor, and return whether the statement sets or
 * resets the session's user.
 */
static bool
grantor_follow(Node *statement, const char **grantor)
{
	const VariableSetStmt *set = (VariableSetStmt *) statement;

	if (!IsA(set, VariableSetStmt) || set->name == NULL ||
		strcmp(set->name, "session_authorization") != 0)
		return false;
	*grantor = set->args != NIL ? strVal(&linitial_node(A_Const, set->args)->val) : NULL;
	return true;
}

List *
rp_join_statements(const char *script)
{
	List *statements = NIL;
	const char *grantor = NULL;
	ListCell *cell;

	foreach(cell, raw_parser(script, RAW_PARSE_DEFAULT))
	{
		RawStmt *raw = lfirst_node(RawStmt, cell);
		char *text = statement_is_local(raw->stmt) ? NULL : statement_text(script, raw);
		RpJoinStatement *statement;

		CHECK_FOR_INTERRUPTS();
		if (grantor_follow(raw->stmt, &grantor) || text == NULL)
			continue;
		statement = palloc(sizeof(RpJoinStatement));
		statement->grantor = IsA(raw->stmt, GrantStmt) ? grantor : NULL;
		statement->text = text;
		statement->index_on = statement_index_on(raw->stmt);
		statement->unchecked = statement_unchecked(raw->stmt);
		statement->tree = raw->stmt;
		statements = lappend(statements, statement);
	}
	return statements;
}

/*
 * Return the constraint that a statement adds to a table. NULL if the statement does anything else.
 */
static Constraint *
statement_constraint(Node *statement)
{
	AlterTableCmd *command;

	if (!IsA(statement, AlterTableStmt) || list_length(((AlterTableStmt *) statement)->cmds) != 1)
		return NULL;
	command = linitial_node(AlterTableCmd, ((AlterTableStmt *) statement)->cmds);
	return command->subtype == AT_AddConstraint ? castNode(Constraint, command->def) : NULL;
}

/*
 * Return the parse tree to execute instead of a statement's text, so that the server does not check
 * existing rows. NULL if the text itself can be executed.
 */
static Node *
statement_unchecked(Node *statement)
{
	Constraint *constraint = IsA(statement, AlterDomainStmt) ? rp_join_condition_added(statement)
															 : statement_constraint(statement);

	if (constraint == NULL || constraint->skip_validation ||
		(constraint->contype != CONSTR_CHECK && constraint->contype != CONSTR_FOREIGN))
		return NULL;
	constraint->skip_validation = true;
	Assert(constraint->initially_valid || IsA(statement, AlterDomainStmt));
	return statement;
}

/* Return whether CREATE INDEX has an expression or a predicate. */
static bool
index_has_expressions(const IndexStmt *index)
{
	ListCell *cell;

	foreach(cell, list_concat_copy(index->indexParams, index->indexIncludingParams))
	{
		if (lfirst_node(IndexElem, cell)->expr != NULL)
			return true;
	}
	return index->whereClause != NULL;
}

/*
 * Return when the conditions of domains are in force during a statement. Each index has its own
 * transaction, so it saves much work to leave them alone for an index that has no constants.
 */
static RpConditions
statement_conditions(const RpJoinStatement *statement)
{
	const Constraint *constraint = statement_constraint(statement->tree);

	if (!OidIsValid(statement->index_on))
		return RP_CONDITIONS_OFF;
	if (constraint != NULL ? constraint->contype == CONSTR_EXCLUSION
						   : index_has_expressions((IndexStmt *) statement->tree))
		return RP_CONDITIONS_FOR_BUILD;
	return RP_CONDITIONS_ON;
}

/*
 * Give operators their aliases for a statement that can have an expression. Statements that can
 * create operators run without aliases, so that the next one looks the operators up again.
 */
static void
aliases_prepare(const RpJoinStatement *statement, const List *operators)
{
	RpConditions conditions = statement_conditions(statement);

	if (conditions == RP_CONDITIONS_ON || IsA(statement->tree, CreateExtensionStmt) ||
		IsA(statement->tree, DefineStmt))
		rp_join_aliases_remove();
	else
		rp_join_aliases_add(operators, conditions == RP_CONDITIONS_FOR_BUILD);
}

/*
 * Return the ordinary table on which a statement creates an index. InvalidOid if the statement does
 * anything else.
 */
static Oid
statement_index_on(Node *statement)
{
	const Constraint *constraint = statement_constraint(statement);
	RangeVar *name = NULL;
	Oid table;

	if (IsA(statement, IndexStmt))
		name = ((IndexStmt *) statement)->relation;
	else if (constraint != NULL &&
			 (constraint->contype == CONSTR_PRIMARY || constraint->contype == CONSTR_UNIQUE ||
			  constraint->contype == CONSTR_EXCLUSION))
		name = ((AlterTableStmt *) statement)->relation;
	if (name == NULL || name->schemaname == NULL)
		return InvalidOid;
	table = rp_table_of(name->schemaname, name->relname);
	return OidIsValid(table) && get_rel_relkind(table) == RELKIND_RELATION ? table : InvalidOid;
}

/* Skip the blanks and comments that pg_dump writes before a statement. */
static const char *
statement_begin(const char *text)
{
	for (;;)
	{
		if (isspace((unsigned char) *text))
			text++;
		else if (strncmp(text, "--", 2) == 0)
			text += strcspn(text, "\n");
		else
			return text;
	}
}

/* Return whether an error means that an object of the same name already exists here. */
static bool
is_there(int sqlstate)
{
	return sqlstate == ERRCODE_DUPLICATE_OBJECT || sqlstate == ERRCODE_DUPLICATE_FUNCTION ||
		   sqlstate == ERRCODE_DUPLICATE_TABLE || sqlstate == ERRCODE_DUPLICATE_SCHEMA;
}

/* Add to an error which statement has failed, and what to do about it. */
static void
error_explain(ErrorData *error, const RpJoinStatement *statement)
{
	const char *text = statement_begin(statement->text);
	int length;

	length = pg_mbcliplen(text, (int) strlen(text), MAX_STATEMENT_SHOWN);
	error->message = psprintf("could not create the sponsor's schema here: %s", error->message);
	error->detail =
		psprintf("%s%sThe statement is: %.*s%s", error->detail != NULL ? error->detail : "",
				 error->detail != NULL ? " " : "", length, text,
				 text[length] != '\0' ? " ..." : "");
	if (IsA(statement->tree, IndexStmt) && rp_error_lacks_name(error->sqlerrcode))
		error->hint =
			"A function that the index calls relies on search_path. On the sponsor, run SELECT hint"
			" FROM"
			" replp2p.preflight() WHERE check_name = 'search_path',"
			" and the command in its result; then call"
			" replp2p.wait_for_ready().";
	else if (is_there(error->sqlerrcode))
		error->hint =
			"Drop the object here, in a session with SET replp2p.replicate_ddl = off, if you do "
			"not need it; then call replp2p.wait_for_ready().";
	else if (error->sqlerrcode == ERRCODE_UNDEFINED_OBJECT)
		error->hint = "Tablespaces are not copied, and roles only if replp2p.replicate_roles and "
					  "replp2p.apply_ddl are on: create here what the schema needs, then call "
					  "replp2p.wait_for_ready().";
	else if (error->hint == NULL && rp_join_error_lasts(error->sqlerrcode))
		error->hint =
			"Install here what the statement needs, such as an extension or a later version of "
			"PostgreSQL, or change the object at the sponsor; then call replp2p.wait_for_ready().";
}

/* Execute a tree that differs from its text, such as that of a constraint without a check. */
static void
changed_run(const char *text, Node *tree)
{
	PlannedStmt *statement = makeNode(PlannedStmt);

	statement->commandType = CMD_UTILITY;
	statement->canSetTag = true;
	statement->utilityStmt = tree;
	statement->stmt_location = -1;
	ProcessUtility(statement, text, true, PROCESS_UTILITY_QUERY, NULL, NULL, None_Receiver, NULL);
	CommandCounterIncrement();
	if (IsA(tree, AlterDomainStmt))
		rp_join_condition_validate((AlterDomainStmt *) tree);
}

/* Execute a statement that builds an index of a relation. */
static void
build_run(const char *text, const RangeVar *relation)
{
	RpOwner before;

	rp_owner_begin_session(RangeVarGetRelid(relation, NoLock, false), &before);
	rp_sql_command_run(text);
	rp_owner_end(&before);
}

/* Callback of check_functions_in_node(). */
static bool
function_is_users(Oid function, void *context)
{
	(void) context;
	return OidIsValid(rp_function_ordinary_owner(function)) ||
		   (function >= FirstNormalObjectId && !rp_function_is_in_c(function));
}

/* Return whether an expression, or one in it, calls code of users. */
static bool
calls_users(Node *node, void *context)
{
	return node != NULL && (check_functions_in_node(node, function_is_users, context) ||
							expression_tree_walker(node, calls_users, context));
}

/*
 * Execute CREATE INDEX. This process itself must call functions of users, since parallel
 * workers can neither switch to their owners nor give them a search_path.
 */
static void
index_make(const RpJoinStatement *statement)
{
	int settings_level = NewGUCNestLevel();
	IndexStmt *index = copyObject((IndexStmt *) statement->tree);
	Oid table = RangeVarGetRelid(index->relation, ShareLock, false);
	bool calls;
	ListCell *cell;

	index = transformIndexStmt(table, index, statement->text);
	calls = calls_users(index->whereClause, NULL);
	foreach(cell, index->indexParams)
		calls |= calls_users(lfirst_node(IndexElem, cell)->expr, NULL);
	if (calls)
		(void) set_config_option("max_parallel_maintenance_workers", "0", PGC_USERSET,
								 PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
	build_run(statement->text, index->relation);
	AtEOXact_GUC(false, settings_level);
}

/* Execute any other statement. CREATE TABLE can need corrections. */
static void
other_run(const RpJoinStatement *statement, const RpJoinRows *orders)
{
	bool has_names = rp_join_not_null_name(statement->tree);

	if (orders != NULL && rp_join_create_ordered(statement->text, statement->tree, orders))
		return;
	if (has_names)
		changed_run(statement->text, statement->tree);
	else
		rp_sql_command_run(statement->text);
}

/* Execute a statement. An ERROR contains its text. */
static void
statement_run(const RpJoinStatement *statement, const RpJoinRows *orders)
{
	MemoryContext context = CurrentMemoryContext;

	pgstat_report_activity(STATE_RUNNING, statement_begin(statement->text));
	PG_TRY();
	{
		rp_join_conditions_set(statement_conditions(statement));
		if (statement->grantor != NULL)
			rp_join_grant_as((GrantStmt *) statement->tree,
							 get_role_oid(statement->grantor, false));
		else if (statement->unchecked != NULL)
			changed_run(statement->text, statement->unchecked);
		else if (IsA(statement->tree, IndexStmt))
			index_make(statement);
		else if (statement_constraint(statement->tree) != NULL)
			build_run(statement->text, ((AlterTableStmt *) statement->tree)->relation);
		else
			other_run(statement, orders);
	}
	PG_CATCH();
	{
		ErrorData *error;

		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
		error_explain(error, statement);
		ReThrowError(error);
	}
	PG_END_TRY();
}

/* Error context callback. */
static void
schema_error_place(void *arg)
{
	(void) arg;
	errcontext("copying the schema of the sponsor");
}

/* Return the position of the first statement that follows all extensions. */
static int
extensions_end(const List *statements)
{
	int end = 0;
	const ListCell *cell;

	foreach(cell, statements)
	{
		if (IsA(((RpJoinStatement *) lfirst(cell))->tree, CreateExtensionStmt))
			end = foreach_current_index(cell) + 1;
	}
	return end;
}

static void
statements_run(const List *statements, const List *operators, const RpJoinRows *orders,
			   const RpJoinRows *rights)
{
	int rights_at = rights != NULL ? extensions_end(statements) : -1;
	int calls = RP_SPARE_LOCKS_CALLS;
	RpPrivileges privileges;
	ListCell *cell;

	rp_join_privileges_begin(&privileges, statements);
	for (int i = 0; i < list_length(statements); i++)
	{
		foreach(cell, rp_join_privileges_next(&privileges, i))
		{
			const RpJoinStatement *statement = lfirst(cell);

			/* after the GRANTs for extensions, and before code of users can run */
			if (i == rights_at && !IsA(statement->tree, GrantStmt))
				rp_join_rights_take(rights);
			aliases_prepare(statement, operators);
			statement_run(statement, orders);
			rp_spare_locks_release(&calls);
		}
	}
}

void
rp_join_execute(const List *statements, const List *operators, const RpJoinRows *orders,
				const RpJoinRows *rights)
{
	ErrorContextCallback callback = {error_context_stack, schema_error_place, NULL};

	Assert(rp_join_is_writing());
	error_context_stack = &callback;
	if (SPI_connect() != SPI_OK_CONNECT)
		elog(ERROR, "could not connect to SPI");
	PG_TRY();
	{
		is_executing = true;
		statements_run(statements, operators, orders, rights);
		rp_join_aliases_remove();
		rp_join_conditions_set(RP_CONDITIONS_ON);
	}
	PG_FINALLY();
	{
		is_executing = false;
		rp_join_conditions_forget();
		rp_join_aliases_forget();
	}
	PG_END_TRY();
	pgstat_report_activity(STATE_IDLE, "");
	if (SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "could not finish SPI");
	error_context_stack = callback.previous;
}

void
rp_join_run(const char *script)
{
	rp_join_execute(rp_join_statements(script), NIL, NULL, NULL);
}

void
rp_join_reindex(Oid relation)
{
	bool is_index = get_rel_relkind(relation) == RELKIND_INDEX;
	RpOwner before;

	if (is_index)
		LockRelationOid(IndexGetRelation(relation, false), ShareLock);
	if (rp_build_is_exposed(relation))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("cannot build \"%s\" as a superuser", get_rel_name(relation)),
				errdetail("An index uses a domain or a default argument of an ordinary role."),
				errhint("At the sponsor, give the relation to an ordinary role."));
	rp_owner_begin_session(relation, &before);
	rp_setting_override("max_parallel_workers", "0"); /* they cannot run code of users */
	rp_sql_command_run(
		psprintf("REINDEX %s %s", is_index ? "INDEX" : "TABLE", rp_pinned_name(relation)));
	rp_owner_end(&before);
}

bool
rp_join_is_executing(void)
{
	return is_executing;
}
