/*
 * module_settings.c
 *	  Commands of other nodes that store a value for a setting of a module.
 *
 * An ordinary role can store a setting such as plpgsql.extra_warnings only in a process that has
 * loaded the module. The client's session had, but the apply worker may not have. Likewise, its
 * RESET ALL keeps the settings of modules that are not loaded. So for that, the client loads them,
 * too.
 *
 * Called by run.c and publish.c.
 */
#include "postgres.h"

#include "fmgr.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/formatting.h"
#include "utils/varlena.h"

#include "schema/module_settings.h"
#include "schema/stored_settings.h"
#include "support/catalog.h"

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

/* Return the names of the settings that are stored for a role, as char *. */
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
rp_module_settings_load_stored(const Node *statement, Oid author)
{
	const AlterRoleSetStmt *alter = (const AlterRoleSetStmt *) statement;
	Oid role;
	ListCell *cell;

	if (!IsA(alter, AlterRoleSetStmt) || alter->setstmt->kind != VAR_RESET_ALL ||
		alter->role == NULL || superuser_arg(author))
		return;
	role = alter->role->roletype == ROLESPEC_CSTRING ? get_rolespec_oid(alter->role, true) : author;
	if (role != author && !has_createrole_privilege(author))
		return; /* the server refuses the command */
	foreach(cell, stored_names(role))
		module_load(lfirst(cell));
}

void
rp_module_settings_load(Node *statement, Oid author)
{
	ListCell *cell;

	foreach(cell, superuser_arg(author) ? NIL : rp_stored_settings(statement))
		module_load(lfirst_node(VariableSetStmt, cell)->name);
	rp_module_settings_load_stored(statement, author);
}
