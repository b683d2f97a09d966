/*
 * setting_records.c
 *	  Changes the definitions of the server's own settings, in this process.
 *
 * Relies on: the structs in PostgreSQL's guc_tables.h. set_config_option() and ShowGUCOption() in
 * PostgreSQL's guc.c read the context, the address of the variable and the hooks from them at each
 * call.
 *
 * If a server differs: code of a user can end a worker or become another role in it
 * (node/workers/worker.c, rights/session_user.c). Clients choose a node that refuses writes
 * (guard/read_only_report.c).
 *
 * Test: "setting_records" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "server/compat_settings.h"
#include "server/setting_records.h"

/* Return the part of a definition that depends on its type: bool, int or string. */
#if PG_VERSION_NUM >= 190000
#define TYPED(type, setting) (&(setting)->_##type)
#else
#define TYPED(type, setting) ((struct config_##type *) (setting))
StaticAssertDecl(offsetof(struct config_bool, gen) == 0 && offsetof(struct config_int, gen) == 0 &&
					 offsetof(struct config_string, gen) == 0,
				 "each definition of a setting begins with the generic part");
#endif

struct config_generic *
rp_setting_find(const char *name)
{
	int n;
	struct config_generic **all = rp_settings_list(&n);

	for (int i = 0; i < n; i++)
	{
		if (strcmp(all[i]->name, name) == 0)
			return all[i];
	}
	return NULL;
}

void
rp_setting_detach(const char *name)
{
	static bool flag;
	static int number;
	struct config_generic *setting = rp_setting_find(name);

	if (setting == NULL)
		return;
	if (setting->vartype == PGC_BOOL)
		TYPED(bool, setting)->variable = &flag;
	else if (setting->vartype == PGC_STRING)
		TYPED(string, setting)->assign_hook = NULL;
	else
	{
		Assert(setting->vartype == PGC_INT);
		TYPED(int, setting)->variable = &number;
		TYPED(int, setting)->assign_hook = NULL;
	}
}

void
rp_setting_freeze(const char *name)
{
	rp_setting_find(name)->context = PGC_INTERNAL;
}

void
rp_setting_show_with(const char *name, GucShowHook show)
{
	struct config_generic *setting = rp_setting_find(name);

	Assert(setting->vartype == PGC_BOOL);
	TYPED(bool, setting)->show_hook = show;
}
