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
 * - To build an index or to refresh a materialized view, the server itself switches to the owner.
 * - To check existing rows against a new constraint, the server does not switch. So CHECK
 *   constraints and foreign keys are added without this check. The copied rows violate them only if
 *   they do so at the sponsor.
 * - A constraint of a domain is added with the rights of the domain's owner, unless it is NOT
 *   VALID.
 * - Functions that the server calls while it reads a definition run as their owners
 *   (support/function_owner.c). They may need rights on schemas, which pg_dump grants last. So the
 *   rights on schemas are also granted first.
 *
 * An owner may have lost a privilege that its materialized view needs. Then the view remains empty.
 */
#include "postgres.h"

#include <ctype.h>

#include "access/htup_details.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "nodes/parsenodes.h"
#include "parser/parse_type.h"
#include "parser/parse_utilcmd.h"
#include "parser/parser.h"
#include "pgstat.h"
#include "tcop/dest.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/backend_status.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "join/column_order.h"
#include "join/progress.h"
#include "join/schema.h"
#include "join/write.h"
#include "placement/shell.h"
#include "rows/search_path.h"
#include "schema/pending.h"
#include "support/attempt.h"
#include "support/catalog.h"
#include "support/function_owner.h"
#include "support/monotonic.h"
#include "support/owner.h"
#include "support/settings.h"
#include "transfer/slow_code.h"

#define MAX_STATEMENT_SHOWN 200 /* bytes of a statement in an error message */

static Oid statement_index_on(Node *statement);
static Node *statement_unchecked(Node *statement);
static Oid statement_domain_owner(Node *statement);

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

/* Return whether a cast, which has no schema, is from or to a temporary type. */
static bool
cast_is_temporary(const List *types)
{
	ListCell *cell;

	foreach(cell, types)
	{
		const List *names = lfirst_node(TypeName, cell)->names;

		if (list_length(names) > 1 &&
			strncmp(strVal(linitial(names)), "pg_temp", strlen("pg_temp")) == 0)
			return true;
	}
	return false;
}

/*
 * Return whether a statement creates our extension, changes privileges on an object of it, or is
 * about an object that ends with a session of the sponsor.
 */
static bool
statement_is_local(Node *statement)
{
	GrantStmt *grant = (GrantStmt *) statement;

	if (IsA(statement, CreateExtensionStmt))
		return strcmp(((CreateExtensionStmt *) statement)->extname, RP_SCHEMA) == 0;
	if (IsA(statement, CreateCastStmt))
		return cast_is_temporary(list_make2(((CreateCastStmt *) statement)->sourcetype,
											((CreateCastStmt *) statement)->targettype));
	if (IsA(statement, CommentStmt) && ((CommentStmt *) statement)->objtype == OBJECT_CAST)
		return cast_is_temporary(castNode(List, ((CommentStmt *) statement)->object));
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

/* Return whether a statement grants rights on a schema, in the name of its owner. */
static bool
is_schema_grant(const List *statements, int i)
{
	const GrantStmt *grant = (GrantStmt *) ((RpJoinStatement *) list_nth(statements, i))->tree;

	/* SET SESSION AUTHORIZATION comes before a grant in another name */
	return IsA(grant, GrantStmt) && grant->is_grant && grant->targtype == ACL_TARGET_OBJECT &&
		   grant->objtype == OBJECT_SCHEMA &&
		   (i == 0 ||
			!IsA(((RpJoinStatement *) list_nth(statements, i - 1))->tree, VariableSetStmt));
}

/* Return the statements, with the grants on schemas repeated right after the last CREATE SCHEMA. */
static List *
schemas_grant_early(const List *statements)
{
	List *early = NIL;
	int created = 0;

	for (int i = 0; i < list_length(statements); i++)
	{
		if (IsA(((RpJoinStatement *) list_nth(statements, i))->tree, CreateSchemaStmt))
			created = i + 1;
	}
	for (int i = 0; i < created; i++)
		early = lappend(early, list_nth(statements, i));
	for (int i = created; i < list_length(statements); i++)
	{
		if (is_schema_grant(statements, i))
			early = lappend(early, list_nth(statements, i));
	}
	for (int i = created; i < list_length(statements); i++)
		early = lappend(early, list_nth(statements, i));
	return early;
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
	return schemas_grant_early(statements);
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
	Constraint *constraint = statement_constraint(statement);

	if (constraint == NULL || constraint->skip_validation ||
		(constraint->contype != CONSTR_CHECK && constraint->contype != CONSTR_FOREIGN))
		return NULL;
	constraint->skip_validation = true;
	Assert(constraint->initially_valid);
	return statement;
}

/*
 * Return the owner of the domain whose values a statement checks, because it adds a constraint; or
 * InvalidOid.
 */
static Oid
statement_domain_owner(Node *statement)
{
	const AlterDomainStmt *alter = (AlterDomainStmt *) statement;
	HeapTuple tuple;
	Oid owner;

	if (!IsA(statement, AlterDomainStmt) || alter->subtype != 'C' ||
		castNode(Constraint, alter->def)->skip_validation)
		return InvalidOid;
	tuple = typenameType(NULL, makeTypeNameFromNameList(alter->typeName), NULL);
	owner = ((Form_pg_type) GETSTRUCT(tuple))->typowner;
	ReleaseSysCache(tuple);
	return owner;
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

/*
 * Execute the tree of a utility statement: as a superuser, or as this role if that is not
 * InvalidOid. Hooks do not see what such a role executes, because ordinary users cannot change the
 * schema meanwhile (guard.c).
 */
static void
utility_run(const char *text, Node *tree, Oid role)
{
	PlannedStmt *statement = makeNode(PlannedStmt);
	RpOwner before;

	statement->commandType = CMD_UTILITY;
	statement->canSetTag = true;
	statement->utilityStmt = tree;
	statement->stmt_location = -1;
	if (OidIsValid(role))
	{
		rp_role_begin(role, true, &before);
		standard_ProcessUtility(statement, text, true, PROCESS_UTILITY_QUERY, NULL, NULL,
								None_Receiver, NULL);
		rp_owner_end(&before);
	}
	else
		ProcessUtility(statement, text, true, PROCESS_UTILITY_QUERY, NULL, NULL, None_Receiver,
					   NULL);
	CommandCounterIncrement();
}

/* Execute the text of a statement. */
static void
text_run(const char *text)
{
	int rc = SPI_execute(text, false, 0);

	if (rc < 0)
		elog(ERROR, "unexpected result %s of \"%s\"", SPI_result_code_string(rc), text);
	SPI_freetuptable(SPI_tuptable);
}

/* Callback of check_functions_in_node(). */
static bool
function_is_users(Oid function, void *context)
{
	(void) context;
	return OidIsValid(rp_function_ordinary_owner(function));
}

/* Return whether an expression, or one in it, calls a function of an ordinary user. */
static bool
calls_users(Node *node, void *context)
{
	return node != NULL && (check_functions_in_node(node, function_is_users, context) ||
							expression_tree_walker(node, calls_users, context));
}

/*
 * Execute CREATE INDEX. This process itself must call functions of ordinary users, since it cannot
 * limit the time that they take in parallel workers (transfer/slow_code.c).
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
	text_run(statement->text);
	AtEOXact_GUC(false, settings_level);
}

static void
view_refresh(void *text)
{
	rp_time_limit_command(RP_COMMAND_MUST_END,
						  rp_change_timeout_ms > 0 ? rp_time_limit_retry_ms() : 0);
	text_run(text);
	rp_time_limit_command(RP_COMMAND_IS_FREE, 0);
}

/*
 * Fill a materialized view. If that takes too long, the view is filled after the join, and so are
 * later views that depend on it. A view can also need tables of which this node has no replica; the
 * node can read those only as a member.
 */
static void
view_fill(const RpJoinStatement *statement)
{
	static bool some_are_left = false;
	const RangeVar *view = ((RefreshMatViewStmt *) statement->tree)->relation;
	int64 began_us = rp_monotonic_us();

	some_are_left |= rp_placements_exist();
	if (!some_are_left && rp_attempt_any(view_refresh, unconstify(char *, statement->text)) == NULL)
		return;
	some_are_left |= rp_change_timeout_ms > 0 &&
					 rp_monotonic_us() - began_us >= rp_time_limit_retry_ms() * INT64CONST(1000);
	if (some_are_left)
	{
		rp_function_effects_refuse(false);
		rp_pending_fill_view(RangeVarGetRelid(view, NoLock, false));
	}
	else
		ereport(WARNING, errmsg("could not refresh materialized view \"%s\"", view->relname),
				errdetail("Its query fails with the rights of its owner, as it would at the "
						  "sponsor."),
				errhint("Run REFRESH MATERIALIZED VIEW to see the error. The join continues."));
}

/* Execute a statement. An ERROR contains its text. */
static void
statement_run(const RpJoinStatement *statement, const RpJoinRows *orders)
{
	MemoryContext context = CurrentMemoryContext;

	rp_slow_code_place(statement->index_on);
	pgstat_report_activity(STATE_RUNNING, statement_begin(statement->text));
	PG_TRY();
	{
		Oid domain_owner = statement_domain_owner(statement->tree);

		/* pg_dump calls functions only in SELECT, and the scripts of extensions are trusted */
		rp_function_effects_refuse(!IsA(statement->tree, SelectStmt) &&
								   !IsA(statement->tree, CreateExtensionStmt));
		if (statement->grantor != NULL)
			utility_run(statement->text, statement->tree, get_role_oid(statement->grantor, false));
		else if (statement->unchecked != NULL)
			utility_run(statement->text, statement->unchecked, InvalidOid);
		else if (OidIsValid(domain_owner))
			utility_run(statement->text, statement->tree, domain_owner);
		else if (IsA(statement->tree, IndexStmt))
			index_make(statement);
		else if (IsA(statement->tree, RefreshMatViewStmt))
			view_fill(statement);
		else if (orders == NULL ||
				 !rp_join_create_ordered(statement->text, statement->tree, orders))
			text_run(statement->text);
		rp_function_effects_refuse(false);
	}
	PG_CATCH();
	{
		ErrorData *error;

		rp_function_effects_refuse(false);
		MemoryContextSwitchTo(context);
		error = CopyErrorData();
		FlushErrorState();
		if (rp_slow_code_explain(error))
			error->elevel = ERROR;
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

void
rp_join_execute(const List *statements, const RpJoinRows *orders)
{
	ErrorContextCallback callback = {error_context_stack, schema_error_place, NULL};
	ListCell *cell;

	Assert(rp_join_is_writing());
	error_context_stack = &callback;
	if (SPI_connect() != SPI_OK_CONNECT)
		elog(ERROR, "could not connect to SPI");
	foreach(cell, statements)
		statement_run(lfirst(cell), orders);
	pgstat_report_activity(STATE_IDLE, "");
	if (SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "could not finish SPI");
	error_context_stack = callback.previous;
}
