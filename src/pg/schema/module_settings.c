/*
 * module_settings.c
 *	  Commands of other nodes that store a value for a setting of a module.
 *
 * An ordinary role can store a setting such as plpgsql.extra_warnings only in a process that has
 * loaded the module. The client's session had, but the apply worker may not have.
 *
 * Called by run.c.
 */
#include "postgres.h"

#include "fmgr.h"
#include "nodes/parsenodes.h"
#include "utils/builtins.h"
#include "utils/formatting.h"

#include "schema/module_settings.h"
#include "schema/stored_settings.h"
#include "support/catalog.h"

/* Load the library that has the prefix of a setting as its name, if a function here uses it. */
static void
module_load(const VariableSetStmt *setting)
{
	const char *dot = setting->name != NULL ? strchr(setting->name, '.') : NULL;
	char *library = dot != NULL
						? psprintf("$libdir/%s", asc_tolower(setting->name, dot - setting->name))
						: NULL;
	RpArg args[] = {rp_arg_text(library)};

	/* only a superuser can create a function with a library */
	if (library != NULL && rp_catalog_execute("SELECT FROM pg_proc WHERE probin = $1 LIMIT 1",
											  SPI_OK_SELECT, args, lengthof(args)) > 0)
		(void) load_external_function(library, "Pg_magic_func", false, NULL);
}

void
rp_module_settings_load(Node *statement)
{
	ListCell *cell;

	foreach(cell, rp_stored_settings(statement))
		module_load(lfirst(cell));
}
