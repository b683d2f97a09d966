/*
 * run.c
 *	  Runs a command that another node has sent, as the role that ran it there.
 *
 * Nobody gains a privilege. The command runs as the role of the same name, with the privileges that
 * this server's administrator has given that role. Code that the command calls cannot switch back
 * to the superuser that owns the process (rights/command_role.h). A role that is a superuser here,
 * but not on the origin, is refused: anybody who may create roles on the origin could have chosen
 * that name.
 *
 * Scripts of extensions may leave state in the session, since some use temporary tables. They are
 * trusted because this server's administrator has installed them. But a script can fire triggers of
 * the role, so whatever these defer to the commit is finished earlier (rp_role_finish()).
 *
 * What a member sends is not trusted beyond that. Only the settings listed here are accepted, and
 * those that users invent, such as app.tenant: a default or a condition can depend on them. The
 * text must be one command of a kind that is replicated (receive.c).
 *
 * The command sees the now() of the transaction that ran it first, so a default such as now() gives
 * existing rows the same value everywhere.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/parallel.h"
#include "access/relation.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/namespace.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_index.h"
#include "catalog/pg_type.h"
#include "commands/tablecmds.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "parser/parse_utilcmd.h"
#include "storage/bufmgr.h"
#include "storage/proc.h"
#include "tcop/dest.h"
#include "tcop/tcopprot.h"
#include "tcop/utility.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "node/blockers.h"
#include "query/catalog.h"
#include "query/old_holders.h"
#include "query/published.h"
#include "rights/actor.h"
#include "rights/command_role.h"
#include "rights/owner.h"
#include "schema/command.h"
#include "schema/role_setting.h"
#include "schema/roles.h"
#include "schema/run.h"
#include "schema/stored_settings.h"
#include "server/compat_indexes.h"
#include "server/compat_version.h"
#include "server/now.h"
#include "support/pinned_settings.h"
#include "support/settings.h"
#include "support/user_settings.h"

/*
 * How long a command waits for a table lock. Then its transaction is rolled back, and retried
 * later.
 */
#define LOCK_TIMEOUT_MS 1000

/* Size of a table, in pages, from which a separate process builds a plain index: 32 MB. */
#define LARGE_TABLE 4096

/* Settings that change what the text of a command means. */
static const char *const meaning[] = {
	"search_path",
	RP_MEANING_SETTINGS,
	"default_table_access_method",
	"default_toast_compression",
	"createrole_self_grant", /* since PostgreSQL 16 */
};

/* Settings that change the results of functions, in a materialized view or a condition. */
static const char *const evaluation[] = {"default_text_search_config", "lc_numeric", "lc_time"};

static bool
evaluates(Node *statement)
{
	return rp_command_computes(statement) || IsA(statement, RefreshMatViewStmt) ||
		   (IsA(statement, CreateTableAsStmt) && rp_command_table_as(statement) == NULL);
}

static void
setting_add(ArrayBuildState *array, const char *name)
{
	const char *value = GetConfigOption(name, true, false);

	if (value == NULL)
		return;
	(void) accumArrayResult(array, CStringGetTextDatum(name), false, TEXTOID, CurrentMemoryContext);
	(void) accumArrayResult(array, CStringGetTextDatum(value), false, TEXTOID,
							CurrentMemoryContext);
}

Datum
rp_circumstances_settings(Node *statement)
{
	ArrayBuildState *array = initArrayResult(TEXTOID, CurrentMemoryContext, false);
	int level = NewGUCNestLevel();
	ListCell *cell;

	/* backslash_quote only makes the parser refuse texts */
	rp_setting_lend("backslash_quote", "on");
	for (size_t i = 0; i < lengthof(meaning); i++)
		setting_add(array, meaning[i]);
	AtEOXact_GUC(false, level);
	if (evaluates(statement))
	{
		for (size_t i = 0; i < lengthof(evaluation); i++)
			setting_add(array, evaluation[i]);
	}
	foreach(cell, rp_command_computes(statement) ? rp_user_settings() : NIL)
		setting_add(array, lfirst(cell));
	return makeArrayResult(array, CurrentMemoryContext);
}

Oid
rp_circumstances_role(const RpCircumstances *circumstances)
{
	Oid role = get_role_oid(circumstances->role, true);

	if (!OidIsValid(role))
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
				errmsg("role \"%s\" does not exist here", circumstances->role),
				errdetail("A schema change runs as the role that ran it on its own node."),
				errhint("Create the role on this node, with replp2p.replicate_roles set to "
						"\"off\". The schema change is then applied automatically."));
	/* the server's own roles exist everywhere, and nobody uses one as a personal role */
	if (rp_role_is_predefined(role))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("schema changes of predefined role \"%s\" are not accepted",
					   circumstances->role),
				errhint("Run the command as another role. On this node, run it yourself, or call "
						"replp2p.skip_failed()."));
	if (rp_role_power(role) > circumstances->power)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("schema changes of role \"%s\" are not accepted", circumstances->role),
				errdetail("The role is a superuser here, or can become one, but not on the node "
						  "that ran the command."),
				errhint("Check the command, and run it on this node. "
						"Replication then continues automatically."));
	return role;
}

typedef struct Setting
{
	const char *name; /* "" if the name or the value was null */
	const char *value;
} Setting;

/* Return the settings that a command carries, as a list of Setting *. */
static List *
settings_of(const RpCircumstances *circumstances)
{
	List *settings = NIL;
	Datum *texts;
	bool *nulls;
	int n;

	deconstruct_array(DatumGetArrayTypeP(circumstances->settings), TEXTOID, -1, false, TYPALIGN_INT,
					  &texts, &nulls, &n);
	for (int i = 0; i + 1 < n; i += 2)
	{
		Setting *setting = palloc_object(Setting);

		*setting = nulls[i] || nulls[i + 1] ? (Setting) {"", ""}
											: (Setting) {TextDatumGetCString(texts[i]),
														 TextDatumGetCString(texts[i + 1])};
		settings = lappend(settings, setting);
	}
	return settings;
}

static bool
is_for_evaluation(const char *name)
{
	for (size_t i = 0; i < lengthof(evaluation); i++)
	{
		if (strcmp(evaluation[i], name) == 0)
			return true;
	}
	return false;
}

/* Return the settings that tell two commands with one text apart: String *. */
static List *
distinctive_settings(const RpCircumstances *circumstances)
{
	List *texts = NIL;
	ListCell *cell;

	foreach(cell, settings_of(circumstances))
	{
		const Setting *setting = lfirst(cell);

		/* initdb chooses these for each server */
		if (!is_for_evaluation(setting->name))
			texts = lappend(texts, makeString(psprintf("%s=%s", setting->name, setting->value)));
	}
	return texts;
}

bool
rp_circumstances_are_same(const RpCircumstances *a, const RpCircumstances *b)
{
	return strcmp(a->role, b->role) == 0 &&
		   (datum_image_eq(a->settings, b->settings, false, -1) ||
			equal(distinctive_settings(a), distinctive_settings(b)));
}

/* Return whether the meaning of any command can depend on this setting. */
static bool
is_meaning(const char *name)
{
	for (size_t i = 0; i < lengthof(meaning); i++)
	{
		if (strcmp(meaning[i], name) == 0)
			return true;
	}
	return is_for_evaluation(name);
}

/*
 * Return whether users can invent this setting, such as app.tenant. Only their own functions read
 * it.
 */
static bool
is_of_users(const char *name)
{
	return GetConfigOption(name, true, false) == NULL ||
		   (GetConfigOptionFlags(name, true) & GUC_CUSTOM_PLACEHOLDER) != 0;
}

void
rp_circumstances_set(const RpCircumstances *circumstances, Node *statement, bool for_session)
{
	GucAction action = for_session ? GUC_ACTION_SET : GUC_ACTION_SAVE;
	ListCell *cell;

	foreach(cell, settings_of(circumstances))
	{
		const char *name = ((const Setting *) lfirst(cell))->name;
		const char *value = ((const Setting *) lfirst(cell))->value;

		if (!is_meaning(name) && statement == NULL)
			continue;
		/* a library of this server may have defined it */
		if (strchr(name, '.') != NULL && !is_of_users(name))
			continue;
		if (strchr(name, '.') == NULL && !is_meaning(name))
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("a schema change names setting \"%s\", which it may not change", name),
					errhint("Update replp2p on this node. " RP_SENDER_HINT));
		/* an older server lacks it, and what it would do */
		if (is_meaning(name) && GetConfigOption(name, true, false) == NULL)
			continue;
		if (rp_setting_is_unusable(name, value))
			continue;
		/* the server would read its file again */
		if (strcmp(name, "timezone_abbreviations") == 0 &&
			strcmp(GetConfigOption(name, false, false), value) == 0)
			continue;
		/*
		 * Any caller of a SECURITY DEFINER function can have chosen the value. A library that
		 * defines the setting later checks the rights of the role that is named here.
		 */
		(void) set_config_option_ext(name, value, PGC_USERSET, PGC_S_SESSION, RP_NO_ROLE, action,
									 true, 0, false);
	}
	(void) set_config_option("check_function_bodies", "off", PGC_USERSET, PGC_S_SESSION, action,
							 true, 0, false);
}

RawStmt *
rp_circumstances_parse(const RpCircumstances *circumstances, const char *command)
{
	int level = NewGUCNestLevel();
	RawStmt *raw;
	ListCell *cell;

	foreach(cell, settings_of(circumstances))
	{
		const Setting *setting = lfirst(cell);

		if (strcmp(setting->name, "standard_conforming_strings") == 0 ||
			strcmp(setting->name, "backslash_quote") == 0)
			rp_setting_lend(setting->name, setting->value);
	}
	if (RP_WARNS_OF_ESCAPES)
		rp_setting_lend("escape_string_warning", "off"); /* each warning would scan the text */
	raw = rp_command_parse(command);
	AtEOXact_GUC(false, level);
	return raw;
}

void
rp_circumstances_check_text(Datum settings, const char *text, const Node *statement)
{
	RpCircumstances circumstances = {.settings = settings};
	int level = NewGUCNestLevel();
	const Node *parsed;

	/* the client was already warned */
	rp_setting_lend("client_min_messages", "error");
	parsed = rp_circumstances_parse(&circumstances, text)->stmt;
	AtEOXact_GUC(false, level);
	/* the query of a materialized view is analyzed already */
	if (IsA(statement, CreateTableAsStmt) ? !IsA(parsed, CreateTableAsStmt)
										  : !equal(parsed, statement))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a command that other nodes would read differently"),
				errhint("Send the command alone, with standard_conforming_strings set to "
						"\"on\"."));
}

/*
 * Enter an index into the catalog without building it. Commands that follow see it, and can rename
 * a column of it, for example. Until it is built, nobody uses it or inserts into it.
 */
static Oid
index_enter(const char *text, IndexStmt *statement)
{
	Oid table = RangeVarGetRelidExtended(statement->relation, ShareLock, 0,
										 RangeVarCallbackOwnsRelation, NULL);
	IndexStmt *index = transformIndexStmt(table, copyObject(statement), text);
	Relation catalog;
	HeapTuple tuple;
	Oid id;

	index->concurrent = false;
	id = rp_index_define_empty(table, index).objectId;
	if (!OidIsValid(id))
		return id; /* IF NOT EXISTS, and the index exists */
	CommandCounterIncrement();
	catalog = table_open(IndexRelationId, RowExclusiveLock);
	tuple = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(id));
	((Form_pg_index) GETSTRUCT(tuple))->indisvalid = false;
	((Form_pg_index) GETSTRUCT(tuple))->indisready = false;
	CatalogTupleUpdate(catalog, &tuple->t_self, tuple);
	table_close(catalog, RowExclusiveLock);
	CacheInvalidateRelcacheByRelid(table);
	return id;
}

/*
 * Return whether a separate process builds an index later. It does if the origin built the index
 * concurrently, if the build takes long, or if the index runs functions of a role that is not a
 * superuser. No row depends on an index that is not unique. A unique one of an unlogged table is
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

/* Return the name of the index that a part of ALTER TABLE or ALTER INDEX makes use of, or NULL. */
static const char *
used_index(const AlterTableStmt *statement, const AlterTableCmd *part)
{
	switch (part->subtype)
	{
		case AT_AttachPartition:
			return statement->objtype == OBJECT_INDEX ? ((PartitionCmd *) part->def)->name->relname
													  : NULL;
		case AT_AddConstraint:
			return castNode(Constraint, part->def)->indexname;
		case AT_ReplicaIdentity:
			return ((ReplicaIdentityStmt *) part->def)->name;
		default:
			return NULL;
	}
}

/*
 * ERROR if the command uses an index that is not built yet. Without this, the command would take
 * the lock of the table from the process that builds it, again and again. And the index of a
 * partitioned table would never become valid.
 */
static void
used_indexes_check(const AlterTableStmt *statement)
{
	Oid relation = RangeVarGetRelid(statement->relation, NoLock, true);
	ListCell *cell;

	foreach(cell, statement->cmds)
	{
		const char *name = used_index(statement, lfirst(cell));
		Oid index =
			name != NULL ? get_relname_relid(name, get_rel_namespace(relation)) : InvalidOid;
		const char *cause;

		/* a partitioned index is never built; it is invalid until all partitions have theirs */
		if (get_rel_relkind(index) != RELKIND_INDEX || get_index_isvalid(index))
			continue;
		cause = rp_blockers_builds_wanted();
		ereport(ERROR, errcode(ERRCODE_INVALID_OBJECT_DEFINITION),
				errmsg("index \"%s\" is not built yet%s", name, cause),
				errhint("The command runs automatically when it is. "
						"pg_stat_progress_create_index shows the progress."));
	}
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
statement_process(const char *text, RawStmt *raw)
{
	List *queries = pg_analyze_and_rewrite_fixedparams(raw, text, NULL, 0, NULL);
	Query *query = linitial_node(Query, queries);
	PlannedStmt *planned = makeNode(PlannedStmt);
	IntoClause *view;
	Node *settings;

	Assert(query->commandType == CMD_UTILITY);
	if (rp_role_setting_run(query->utilityStmt))
		return InvalidOid;
	if (IsA(query->utilityStmt, CreateFunctionStmt))
		query->utilityStmt = copyObject(query->utilityStmt); /* the command may run again */
	settings = rp_role_setting_split(query->utilityStmt);
	if (IsA(query->utilityStmt, AlterTableStmt))
		used_indexes_check((AlterTableStmt *) query->utilityStmt);
	if (IsA(query->utilityStmt, IndexStmt))
	{
		if (is_built_later((IndexStmt *) query->utilityStmt))
			return index_enter(text, (IndexStmt *) query->utilityStmt);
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

Oid
rp_command_run(const char *text, RawStmt *raw, const RpCircumstances *circumstances)
{
	TimestampTz transaction = GetCurrentTransactionStartTimestamp();
	TimestampTz statement = GetCurrentStatementStartTimestamp();
	Oid role = rp_circumstances_role(circumstances);
	bool is_script = rp_command_runs_script(raw->stmt);
	Oid to_build = InvalidOid;
	int settings_level;
	RpOwner before;

	Assert(IsTransactionState());
	Assert(rp_command_running == NULL);
	rp_stored_settings_load(raw->stmt, role);
	rp_role_begin(role, !is_script, &before);
	/* stays when statements on our own tables interrupt the command */
	settings_level = NewGUCNestLevel();
	rp_circumstances_set(circumstances, raw->stmt, false);
	(void) set_config_option("lock_timeout",
							 psprintf("%d", rp_old_holders_timeout_ms(LOCK_TIMEOUT_MS)),
							 PGC_USERSET, PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
	CommandCounterIncrement();
	PushActiveSnapshot(GetTransactionSnapshot());
	PG_TRY();
	{
		rp_now_set(circumstances->began_at, circumstances->began_at);
		rp_command_running = raw->stmt;
		rp_roles_guard(raw->stmt);
		to_build = statement_process(text, raw);
		rp_roles_follow(raw->stmt);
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

/* Switch to a role and to the settings of a command. Returns the level of these settings. */
static int
circumstances_enter(Oid role, const RpCircumstances *circumstances, Node *statement,
					RpOwner *before)
{
	int level;

	rp_role_begin(role, true, before);
	level = NewGUCNestLevel();
	rp_circumstances_set(circumstances, statement, false);
	return level;
}

int
rp_circumstances_begin(const RpCircumstances *circumstances, Node *statement, RpOwner *before)
{
	return circumstances_enter(rp_circumstances_role(circumstances), circumstances, statement,
							   before);
}

int
rp_circumstances_resume(Oid role, Datum settings, RpOwner *before)
{
	return circumstances_enter(role, &(RpCircumstances) {.settings = settings}, NULL, before);
}

void
rp_circumstances_end(int level, const RpOwner *before)
{
	AtEOXact_GUC(false, level);
	rp_owner_end(before);
}

Oid
rp_command_table(Node *statement, const RpCircumstances *circumstances, LOCKMODE lock)
{
	RpOwner before;
	int level = rp_circumstances_begin(circumstances, statement, &before);
	Oid table = RangeVarGetRelidExtended(linitial(rp_command_relations(statement)), lock,
										 RVR_NOWAIT, RangeVarCallbackOwnsRelation, NULL);

	rp_circumstances_end(level, &before);
	return table;
}
