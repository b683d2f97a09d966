/*
 * stored_settings.c
 *	  Settings that a command stores for a role, a database or a function.
 *
 * SET ... FROM CURRENT stores a value of the client's session. Other nodes get that value apart
 * from the settings with which the command runs (run.c), and put it into the parse tree. So a
 * stored value never takes effect in a worker, and no setting of a worker is stored.
 *
 * Called by publish.c for commands of this node, and by run/adapt.c and join/schema/roles.c for
 * commands of other nodes.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/formatting.h"
#include "utils/guc.h"
#include "utils/varlena.h"

#include "query/catalog.h"
#include "query/published.h"
#include "schema/command.h"
#include "schema/stored_settings.h"
#include "support/texts.h"

List *
rp_stored_settings(Node *statement)
{
	List *options = IsA(statement, CreateFunctionStmt) ? ((CreateFunctionStmt *) statement)->options
					: IsA(statement, AlterFunctionStmt) ? ((AlterFunctionStmt *) statement)->actions
														: NIL;
	List *settings = NIL;
	ListCell *cell;

	if (IsA(statement, AlterRoleSetStmt))
		return list_make1(((AlterRoleSetStmt *) statement)->setstmt);
	if (IsA(statement, AlterDatabaseSetStmt))
		return list_make1(((AlterDatabaseSetStmt *) statement)->setstmt);
	foreach(cell, options)
	{
		DefElem *option = lfirst(cell);

		if (strcmp(option->defname, "set") == 0)
			settings = lappend(settings, option->arg);
	}
	return settings;
}

Datum
rp_stored_values(Node *statement)
{
	List *values = NIL;
	ListCell *cell;

	foreach(cell, rp_stored_settings(statement))
	{
		if (lfirst_node(VariableSetStmt, cell)->kind == VAR_SET_CURRENT)
			values = lappend(values, ExtractSetVariableArgs(lfirst(cell)));
	}
	return rp_texts_array(values);
}

void
rp_stored_value_keep_whole(VariableSetStmt *setting)
{
	const A_Const *whole = setting->kind == VAR_SET_VALUE ? linitial(setting->args) : NULL;

	if (whole != NULL && IsA(whole, A_Const) && IsA(&whole->val, String))
		rp_stored_value_put(setting, whole->val.sval.sval);
}

void
rp_stored_values_put(Node *statement, Datum values)
{
	Datum *texts;
	int n;
	int used = 0;
	ListCell *cell;

	deconstruct_array(DatumGetArrayTypeP(values), TEXTOID, -1, false, TYPALIGN_INT, &texts, NULL,
					  &n);
	foreach(cell, rp_stored_settings(statement))
	{
		VariableSetStmt *setting = lfirst(cell);

		if (setting->kind != VAR_SET_CURRENT)
			continue;
		if (used == n)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("a schema change lacks the value of setting \"%s\"", setting->name),
					errhint(RP_SENDER_HINT));
		rp_stored_value_put(setting, TextDatumGetCString(texts[used++]));
	}
}

void
rp_stored_value_put(VariableSetStmt *setting, const char *value)
{
	A_Const *constant = makeNode(A_Const);

	/* the server would quote a string as one name of a list, but it copies the text of a Float */
	constant->val.fval = *makeFloat(pstrdup(value));
	constant->location = -1;
	setting->kind = VAR_SET_VALUE;
	setting->args = list_make1(constant);
}

/* ERROR if the name of a text search configuration is valid only in this database or session. */
static void
configuration_check(const char *value)
{
	List *names;

	if (SplitIdentifierString(pstrdup(value), '.', &names) &&
		(list_length(names) > 2 ||
		 (list_length(names) == 2 && strncmp(linitial(names), "pg_t", strlen("pg_t")) == 0)))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate text search configuration \"%s\" as a stored value",
					   value),
				errhint("Name no database, and no temporary or TOAST schema."));
}

void
rp_stored_settings_check(Node *statement)
{
	/* the server accepts a value of these only if it fits the current transaction or session */
	static const char *const bound[] = {"transaction_isolation", "transaction_read_only",
										"transaction_deferrable", "session_authorization"};
	ListCell *cell;

	foreach(cell, rp_stored_settings(statement))
	{
		VariableSetStmt *setting = lfirst(cell);

		if (setting->kind != VAR_SET_VALUE && setting->kind != VAR_SET_CURRENT)
			continue;
		if (pg_strcasecmp(setting->name, "default_text_search_config") == 0)
			configuration_check(ExtractSetVariableArgs(setting));
		for (size_t i = 0; i < lengthof(bound); i++)
		{
			if (pg_strcasecmp(setting->name, bound[i]) == 0)
				ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
						errmsg("cannot replicate a stored value of setting \"%s\"", bound[i]),
						errdetail("The setting belongs to a single transaction or session."),
						errhint("Store the corresponding setting default_transaction_..., or "
								"\"role\"."));
		}
	}
}

/* Load the library that has the prefix of a setting as its name, if a function here uses it. */
static void
module_load(const char *name)
{
	const char *dot = name != NULL ? strchr(name, '.') : NULL;
	char *library = dot != NULL ? psprintf("$libdir/%s", asc_tolower(name, dot - name)) : NULL;
	RpArg args[] = {rp_arg_text(library)};

	/* only a superuser can create a function with a library */
	if (library != NULL && rp_catalog_execute("SELECT FROM pg_proc WHERE probin = $1 LIMIT 1",
											  SPI_OK_SELECT, args, lengthof(args)) > 0)
		(void) load_external_function(library, "Pg_magic_func", false, NULL);
}

/* Return the names of the settings that are stored for a role, or for none, as char *. */
static List *
stored_names(Oid role)
{
	RpArg arg = rp_arg_oid(role);
	List *names;

	(void) SplitGUCList(
		rp_catalog_text("SELECT coalesce(string_agg(split_part(s, '=', 1), ','), '')"
						" FROM pg_db_role_setting, unnest(setconfig) s WHERE setrole = $1",
						&arg, 1),
		',', &names);
	return names;
}

void
rp_reset_settings_load(const Node *statement, Oid author)
{
	const AlterRoleSetStmt *alter = (const AlterRoleSetStmt *) statement;
	bool has_role = IsA(alter, AlterRoleSetStmt) && alter->role != NULL;
	const VariableSetStmt *setting =
		has_role ? alter->setstmt : rp_command_database_setting(statement);
	Oid role = InvalidOid;
	ListCell *cell;

	if (setting == NULL || setting->kind != VAR_RESET_ALL || superuser_arg(author))
		return;
	if (has_role)
		role = alter->role->roletype == ROLESPEC_CSTRING ? get_rolespec_oid(alter->role, true)
														 : author;
	if (has_role && role != author && !has_createrole_privilege(author))
		return; /* the server refuses the command */
	foreach(cell, stored_names(role))
		module_load(lfirst(cell));
}

void
rp_stored_settings_load(Node *statement, Oid author)
{
	ListCell *cell;

	foreach(cell, superuser_arg(author) ? NIL : rp_stored_settings(statement))
		module_load(lfirst_node(VariableSetStmt, cell)->name);
	rp_reset_settings_load(statement, author);
}
