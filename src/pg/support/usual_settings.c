/*
 * usual_settings.c
 *	  Notices that code of a user has changed a setting that can affect a result.
 *
 * These are all settings that a user may change, and that the server files under "Client Connection
 * Defaults" or "Version and Platform Compatibility". Timeouts and the properties of the transaction
 * are left out, because our own code changes them.
 *
 * Called by actor.c and compiled.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "utils/guc_tables.h"
#include "utils/memutils.h"

#include "server/compat_settings.h"
#include "support/usual_settings.h"

/* A setting, and its usual value. */
typedef struct Usual
{
	const struct config_generic *setting;
	const char *text;
	int number;
} Usual;

static MemoryContext memory = NULL;
static List *usuals = NIL; /* Usual * */
static const char *usual_search_path = NULL;

static bool
can_affect_results(const struct config_generic *setting)
{
	return setting->context == PGC_USERSET && setting->vartype != PGC_REAL &&
		   (setting->flags & (GUC_UNIT_TIME | GUC_NO_RESET_ALL)) == 0 &&
		   (setting->group == CLIENT_CONN_STATEMENT || setting->group == CLIENT_CONN_LOCALE ||
			setting->group == COMPAT_OPTIONS_PREVIOUS || setting->group == RP_COMPAT_OPTIONS_OTHER);
}

/* Return the present value of a setting. The text is not copied. */
static Usual
value_of(const struct config_generic *setting)
{
	Usual value = {setting, ""};
	const void *variable = rp_setting_variable(setting);

	if (setting->vartype == PGC_BOOL)
		value.number = *(const bool *) variable;
	else if (setting->vartype != PGC_STRING)
		value.number = *(const int *) variable;
	else if (*(char *const *) variable != NULL)
		value.text = *(char *const *) variable;
	return value;
}

void
rp_usual_settings_take(void)
{
	static List *settings = NIL; /* struct config_generic *, in TopMemoryContext */
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
	ListCell *cell;

	if (memory == NULL)
	{
		int n;
		struct config_generic **all = rp_settings_list(&n);

		for (int i = 0; i < n; i++)
		{
			if (can_affect_results(all[i]) && strcmp(all[i]->name, "search_path") != 0)
				settings = lappend(settings, all[i]);
		}
		memory = AllocSetContextCreate(TopMemoryContext, "replp2p settings", ALLOCSET_SMALL_SIZES);
	}
	usuals = NIL;
	usual_search_path = NULL;
	MemoryContextReset(memory);
	MemoryContextSwitchTo(memory);
	foreach(cell, settings)
	{
		Usual *usual = palloc_object(Usual);

		*usual = value_of(lfirst(cell));
		usual->text = pstrdup(usual->text);
		usuals = lappend(usuals, usual);
	}
	usual_search_path = pstrdup(namespace_search_path);
	MemoryContextSwitchTo(old);
}

bool
rp_search_path_is_unusual(void)
{
	return usual_search_path != NULL && strcmp(namespace_search_path, usual_search_path) != 0;
}

bool
rp_settings_are_unusual(void)
{
	ListCell *cell;

	foreach(cell, usuals)
	{
		const Usual *usual = lfirst(cell);
		Usual now = value_of(usual->setting);

		if (now.number != usual->number ||
			(usual->setting->vartype == PGC_STRING && strcmp(now.text, usual->text) != 0))
			return true;
	}
	return false;
}
