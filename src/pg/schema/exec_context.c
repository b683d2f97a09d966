/*
 * exec_context.c
 *	  The execution context of a command: the role and the settings that it had on its origin.
 *
 * Nobody gains a privilege. Other nodes run the command as the role of the same name, with the
 * privileges that their administrators have given that role. A role that is a superuser there, but
 * not on the origin, is refused: anybody who may create roles on the origin could have chosen that
 * name.
 *
 * Only the settings listed here are accepted, and those that users invent, such as app.tenant: a
 * default or a condition can depend on them.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_type.h"
#include "commands/tablecmds.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/guc.h"

#include "query/published.h"
#include "rights/actor.h"
#include "rights/command_role.h"
#include "schema/command.h"
#include "schema/exec_context.h"
#include "server/compat_version.h"
#include "support/pinned_settings.h"
#include "support/settings.h"
#include "support/user_settings.h"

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
	return rp_command_computes(statement) || rp_command_converts(statement, NULL) ||
		   IsA(statement, RefreshMatViewStmt) ||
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
rp_exec_context_settings(Node *statement)
{
	ArrayBuildState *array = initArrayResult(TEXTOID, CurrentMemoryContext, false);
	int level = NewGUCNestLevel();
	ListCell *cell;

	/* backslash_quote only makes the parser refuse texts */
	rp_setting_override("backslash_quote", "on");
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
rp_exec_context_role(const RpExecContext *context)
{
	Oid role = context->role[0] != '\0' ? get_role_oid(context->role, true) : BOOTSTRAP_SUPERUSERID;

	if (!OidIsValid(role))
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
				errmsg("role \"%s\" does not exist here", context->role),
				errdetail("A schema change runs as the role that ran it on its own node."),
				errhint("Create the role on this node, with replp2p.replicate_roles set to "
						"\"off\". The schema change is then applied automatically."));
	/* the server's own roles exist everywhere, and nobody uses one as a personal role */
	if (rp_role_is_predefined(role))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("schema changes of predefined role \"%s\" are not accepted", context->role),
				errhint("Run the command as another role. On this node, run it yourself, or call "
						"replp2p.skip_failed()."));
	if (rp_privilege_level(role) > context->privilege_level)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("schema changes of role \"%s\" are not accepted", context->role),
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
settings_of(const RpExecContext *context)
{
	List *settings = NIL;
	Datum *texts;
	bool *nulls;
	int n;

	deconstruct_array(DatumGetArrayTypeP(context->settings), TEXTOID, -1, false, TYPALIGN_INT,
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
rp_exec_context_set(const RpExecContext *context, Node *statement, bool for_session)
{
	GucAction action = for_session ? GUC_ACTION_SET : GUC_ACTION_SAVE;
	ListCell *cell;

	foreach(cell, settings_of(context))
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
		if (strcmp(name, "timezone_abbreviations") == 0 && rp_setting_has_value(name, value))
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
rp_exec_context_parse(const RpExecContext *context, const char *command)
{
	int level = NewGUCNestLevel();
	RawStmt *raw;
	ListCell *cell;

	foreach(cell, settings_of(context))
	{
		const Setting *setting = lfirst(cell);

		if (strcmp(setting->name, "standard_conforming_strings") == 0 ||
			strcmp(setting->name, "backslash_quote") == 0)
			rp_setting_override(setting->name, setting->value);
	}
	if (RP_WARNS_OF_ESCAPES)
		rp_setting_override("escape_string_warning", "off"); /* each warning would scan the text */
	raw = rp_command_parse(command);
	AtEOXact_GUC(false, level);
	return raw;
}

void
rp_exec_context_check_text(Datum settings, const char *text, const Node *statement)
{
	RpExecContext context = {.settings = settings};
	int level = NewGUCNestLevel();
	const Node *parsed;

	/* the client was already warned */
	rp_setting_override("client_min_messages", "error");
	parsed = rp_exec_context_parse(&context, text)->stmt;
	AtEOXact_GUC(false, level);
	/* the query of a materialized view is analyzed already */
	if (IsA(statement, CreateTableAsStmt) ? !IsA(parsed, CreateTableAsStmt)
										  : !equal(parsed, statement))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate a command that other nodes would read differently"),
				errhint("Send the command alone, with standard_conforming_strings set to "
						"\"on\"."));
}

/* Switch to a role and to the settings of a command. Returns the level of these settings. */
static int
context_enter(Oid role, const RpExecContext *context, Node *statement, RpOwner *before)
{
	int level;

	rp_role_begin(role, true, before);
	level = NewGUCNestLevel();
	rp_exec_context_set(context, statement, false);
	return level;
}

int
rp_exec_context_begin(const RpExecContext *context, Node *statement, RpOwner *before)
{
	return context_enter(rp_exec_context_role(context), context, statement, before);
}

int
rp_exec_context_resume(Oid role, Datum settings, RpOwner *before)
{
	return context_enter(role, &(RpExecContext) {.settings = settings}, NULL, before);
}

void
rp_exec_context_end(int level, const RpOwner *before)
{
	AtEOXact_GUC(false, level);
	rp_owner_end(before);
}

Oid
rp_command_table(Node *statement, const RpExecContext *context, LOCKMODE lock)
{
	RpOwner before;
	int level = rp_exec_context_begin(context, statement, &before);
	Oid table = RangeVarGetRelidExtended(linitial(rp_command_relations(statement)), lock,
										 RVR_NOWAIT, RangeVarCallbackOwnsRelation, NULL);

	rp_exec_context_end(level, &before);
	return table;
}

Oid
rp_command_relation(RangeVar *name, const RpExecContext *context)
{
	AlterTableStmt *alter = makeNode(AlterTableStmt);

	alter->relation = name;
	return rp_command_table((Node *) alter, context, AccessExclusiveLock);
}
