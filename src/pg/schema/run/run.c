/*
 * run.c
 *	  Runs a command that another node has sent, as the role that ran it there.
 *
 * Suppose that alice has run ALTER TABLE orders ADD COLUMN seen timestamptz DEFAULT now() on node
 * A, at 12:00 and with search_path = shop. Node B runs the same text at 12:05, in the execution
 * context that the entry describes (exec_context.c): as B's role alice, with search_path = shop,
 * and with a now() of 12:00. So the existing rows get the same value on both nodes. Afterwards, B
 * checks that "orders" has meant shop.orders here, too (bindings.c).
 *
 * Code that the command calls cannot switch back to the superuser that owns the process
 * (rights/command_role.h). Scripts of extensions may leave state in the session, since some use
 * temporary tables. They are trusted because this server's administrator has installed them. But a
 * script can fire triggers of the role, so whatever these triggers defer to the commit is finished
 * earlier (rp_role_finish()).
 */
#include "postgres.h"

#include "access/relation.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "storage/proc.h"
#include "tcop/dest.h"
#include "tcop/tcopprot.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "membership/adopted_roles.h"
#include "query/catalog.h"
#include "query/old_blockers.h"
#include "rights/command_role.h"
#include "rights/owner.h"
#include "schema/abandoned.h"
#include "schema/bindings.h"
#include "schema/command.h"
#include "schema/definitions.h"
#include "schema/roles/database_settings.h"
#include "schema/roles/dropped_roles.h"
#include "schema/roles/identities.h"
#include "schema/roles/named_roles.h"
#include "schema/roles/role_setting.h"
#include "schema/roles/roles.h"
#include "schema/run/build.h"
#include "schema/run/failure_cause.h"
#include "schema/run/needed.h"
#include "schema/run/reloaded.h"
#include "schema/run/run.h"
#include "schema/stored_settings.h"
#include "server/compat_version.h"
#include "server/now.h"
#include "support/attempt.h"

/*
 * How long a command waits for a table lock. Then its transaction is rolled back, and retried
 * later.
 */
#define LOCK_TIMEOUT_MS 1000

/* Size of a table, in pages, from which a separate process builds a plain index: 32 MB. */
#define LARGE_TABLE 4096

/*
 * Return whether a separate process builds an index later. That is so if the origin built the index
 * concurrently, if the build takes long, or if the index runs functions of a role that is not a
 * superuser. No row depends on an index that is not unique. A unique index of an unlogged table is
 * built at once, so that its duplicates are reported before a constraint needs it.
 */
static bool
is_built_later(const IndexStmt *statement)
{
	bool has_code = statement->whereClause != NULL;
	Relation table;
	bool large;
	ListCell *cell;

	if (statement->concurrent)
		return !statement->unique ||
			   get_rel_persistence(RangeVarGetRelid(statement->relation, AccessShareLock, false)) !=
				   RELPERSISTENCE_UNLOGGED;
	if (statement->unique || statement->excludeOpNames != NIL)
		return false;
	table = relation_openrv(statement->relation, AccessShareLock);
	large = table->rd_rel->relkind == RELKIND_RELATION &&
			RelationGetNumberOfBlocks(table) > LARGE_TABLE;
	foreach(cell, statement->indexParams)
		has_code |= ((IndexElem *) lfirst(cell))->expr != NULL;
	has_code &= table->rd_rel->relkind == RELKIND_RELATION && !superuser();
	relation_close(table, AccessShareLock);
	return large || has_code;
}

/* Return the name of the materialized view that the statement creates and fills, or NULL. */
static IntoClause *
filled_view(Node *statement)
{
	CreateTableAsStmt *create =
		IsA(statement, CreateTableAsStmt) ? (CreateTableAsStmt *) statement : NULL;

	return create != NULL && create->objtype == OBJECT_MATVIEW && !create->into->skipData
			   ? create->into
			   : NULL;
}

/*
 * Analyze a command, and pass it to the server like one that a client sends. Return the index or
 * materialized view that remains to be filled: a query can take long, and apply has other things to
 * do.
 */
static Oid
statement_process(const char *text, RawStmt *raw, bool builds_at_once)
{
	List *queries = pg_analyze_and_rewrite_fixedparams(raw, text, NULL, 0, NULL);
	Query *query = linitial_node(Query, queries);
	PlannedStmt *planned = makeNode(PlannedStmt);
	IntoClause *view;
	Node *settings;

	Assert(query->commandType == CMD_UTILITY);
	if (rp_database_setting_run(query->utilityStmt) || rp_role_setting_run(query->utilityStmt))
		return InvalidOid;
	if (IsA(query->utilityStmt, DropRoleStmt))
		query->utilityStmt = (Node *) rp_dropped_roles_disable((DropRoleStmt *) query->utilityStmt);
	if (IsA(query->utilityStmt, CreateFunctionStmt))
		query->utilityStmt = copyObject(query->utilityStmt); /* the command may run again */
	if (IsA(query->utilityStmt, AlterTableStmt))
		query->utilityStmt =
			(Node *) rp_abandoned_detach_resume((AlterTableStmt *) query->utilityStmt);
	settings = rp_role_setting_split(query->utilityStmt);
	if (IsA(query->utilityStmt, IndexStmt))
	{
		if (!builds_at_once && is_built_later((IndexStmt *) query->utilityStmt))
			return rp_index_create_unbuilt(text, (IndexStmt *) query->utilityStmt);
		/* CONCURRENTLY cannot run inside the transaction of apply */
		((IndexStmt *) query->utilityStmt)->concurrent = false;
	}
	view = filled_view(query->utilityStmt);
	if (view != NULL)
		view->skipData = true;
	planned->commandType = CMD_UTILITY;
	planned->canSetTag = true;
	planned->utilityStmt = query->utilityStmt;
	planned->stmt_location = query->stmt_location;
	planned->stmt_len = query->stmt_len;
	ProcessUtility(planned, text, false, PROCESS_UTILITY_QUERY, NULL, NULL, None_Receiver, NULL);
	if (settings != NULL)
	{
		CommandCounterIncrement();
		(void) rp_role_setting_run(settings);
	}
	return view != NULL ? RangeVarGetRelid(view->rel, NoLock, true) : InvalidOid;
}

const Node *rp_command_running = NULL;

/* Run a command. Returns the index or materialized view that remains to be filled, if any. */
static Oid
command_run(const RpSchemaEntry *entry)
{
	const RpExecContext *context = &entry->context;
	const RawStmt *raw = entry->raw;
	TimestampTz transaction = GetCurrentTransactionStartTimestamp();
	TimestampTz statement = GetCurrentStatementStartTimestamp();
	Oid role = rp_exec_context_role(context);
	bool is_script = rp_command_runs_script(raw->stmt);
	bool builds_at_once = rp_needed_at_once(entry);
	Oid to_build = InvalidOid;
	int settings_level;
	RpOwner before;

	Assert(IsTransactionState());
	Assert(rp_command_running == NULL);
	rp_stored_settings_load(raw->stmt, role);
	rp_role_begin(role, !is_script, &before);
	/* a level of its own, which stays when statements on our own tables interrupt the command */
	settings_level = NewGUCNestLevel();
	rp_exec_context_set(context, raw->stmt, false);
	(void) set_config_option("lock_timeout",
							 psprintf("%d", rp_old_blockers_timeout_ms(LOCK_TIMEOUT_MS)),
							 PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
	CommandCounterIncrement();
	PushActiveSnapshot(GetTransactionSnapshot());
	PG_TRY();
	{
		rp_now_set(context->began_at, context->began_at);
		rp_command_running = raw->stmt;
		/* an index that a failed command has left here could have a name that this one needs */
		rp_abandoned_drop(InvalidOid);
		rp_dropped_role_free_name(rp_command_new_role_name(raw->stmt));
		rp_roles_guard(raw->stmt);
		to_build = statement_process(entry->command, rp_reloaded_prepare(entry), builds_at_once);
		rp_roles_follow(raw->stmt);
		if (IsA(raw->stmt, AlterTableStmt))
			rp_abandoned_checks_drop();
		if (is_script)
			rp_role_finish();
	}
	PG_FINALLY();
	{
		rp_now_set(transaction, statement);
		rp_command_running = NULL;
	}
	PG_END_TRY();
	PopActiveSnapshot();
	CommandCounterIncrement();
	AtEOXact_GUC(false, settings_level);
	rp_owner_end(&before);
	return to_build;
}

/*
 * Remove the roles that this server lacks from a command such as REVOKE ... FROM alice. The origin
 * does not send a role that only loses something, and a missing role has nothing to lose.
 */
static void
missing_roles_remove(Node *statement)
{
	List **roles = rp_command_losing_roles(statement);
	ListCell *cell;

	foreach(cell, roles != NULL ? *roles : NIL)
	{
		const RoleSpec *role = lfirst_node(RoleSpec, cell);

		if (role->roletype == ROLESPEC_CSTRING && !OidIsValid(get_role_oid(role->rolename, true)))
			*roles = foreach_delete_current(*roles, cell);
	}
}

/*
 * CREATE OR REPLACE does not change the owner of a function or view. ERROR if the owner here
 * differs from the owner on the origin: the object would run with the wrong role's rights, and that
 * role could change it again.
 */
static void
owner_check(const RpSchemaEntry *entry, const RpTouched *touched)
{
	Oid owner = entry->owner[0] != '\0' ? rp_touched_owner(touched) : InvalidOid;

	if (OidIsValid(owner) && strcmp(GetUserNameFromId(owner, false), entry->owner) != 0)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("what the command replaces belongs to role \"%s\" here, and to \"%s\" on "
					   "the other node",
					   GetUserNameFromId(owner, false), entry->owner),
				errhint("Give the object to the same role with ALTER ... "
						"OWNER TO; or set replp2p.replicate_ddl to \"off\", and drop it on this "
						"node only. The command is then run automatically."));
}

/* Run the command, and record the objects that it touches. */
static void
command_watch(RpSchemaEntry *entry, RpTouched *touched)
{
	RpOwner before;
	int level;

	/* the names depend on search_path, and "$user" in search_path depends on the role */
	level = rp_exec_context_begin(&entry->context, NULL, &before);
	rp_touched_begin(touched, entry->raw->stmt);
	rp_exec_context_end(level, &before);
	(void) rp_touched_watch(touched);
	entry->to_build = command_run(entry);
}

void
rp_schema_entry_run(RpSchemaEntry *entry, RpTouched *touched)
{
	RpTouched *watched;
	CommandId first;

	missing_roles_remove(entry->raw->stmt);
	first = GetCurrentCommandId(false);
	watched = rp_touched_watch(NULL);
	PG_TRY();
	{
		command_watch(entry, touched);
	}
	PG_CATCH();
	{
		(void) rp_touched_watch(watched);
		rp_failure_cause_note(entry);
		PG_RE_THROW();
	}
	PG_END_TRY();
	(void) rp_touched_watch(watched);
	owner_check(entry, touched);
	rp_bindings_check(entry->bindings, entry->command, touched, first);
	rp_generation_mark(entry);
}

bool
rp_schema_entry_has_result(const RpSchemaEntry *entry)
{
	const char *name = rp_command_new_role_name(entry->raw->stmt);
	Oid role = name != NULL ? get_role_oid(name, true) : InvalidOid;

	if (!rp_schema_entry_brings_role(entry))
		return rp_definitions_are_here(entry->definitions);
	/*
	 * The entry creates a role for a later command. It is enough that the role is adopted, because
	 * the next entries define it. As in a join, this server need not accept each of its settings.
	 */
	return (OidIsValid(role) && rp_role_is_adopted(role)) ||
		   IsA(entry->raw->stmt, AlterRoleSetStmt);
}

void
rp_schema_entry_ensure_done(RpSchemaEntry *entry, void (*run)(void *arg), void *arg)
{
	Oid to_build = entry->to_build;

	/* run the command even if its result seems to be here: it may do more than definitions show */
	if (!rp_schema_entry_has_result(entry))
		run(arg);
	else if (!rp_attempt(run, arg))
	{
		/* the attempt was rolled back, and has left nothing to build */
		entry->to_build = to_build;
		rp_generation_mark(entry);
	}
}
