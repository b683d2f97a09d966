/*
 * user_settings.c
 *	  Lists custom settings: those that users define, such as app.tenant, and those of extensions.
 */
#include "postgres.h"

#include <locale.h>

#include "catalog/namespace.h"
#include "catalog/pg_namespace.h"
#include "miscadmin.h"
#include "utils/guc_tables.h"
#include "utils/syscache.h"
#include "utils/varlena.h"

#include "server/compat_rights.h"
#include "server/compat_settings.h"
#include "support/user_settings.h"

/*
 * Return whether a setting is a placeholder, or another extension's user setting that is set for
 * the database, role or session.
 */
static bool
is_of_users(const struct config_generic *setting)
{
	return (setting->flags & GUC_CUSTOM_PLACEHOLDER) != 0 ||
		   (setting->group == CUSTOM_OPTIONS && setting->context == PGC_USERSET &&
			setting->source >= PGC_S_DATABASE &&
			strncmp(setting->name, "replp2p.", strlen("replp2p.")) != 0);
}

List *
rp_user_settings(void)
{
	int n;
	struct config_generic **all = rp_settings_list(&n);
	List *names = NIL;

	for (int i = 0; i < n; i++)
	{
		if (is_of_users(all[i]))
			names = lappend(names, unconstify(char *, all[i]->name));
	}
	return names;
}

bool
rp_user_settings_are_changed(void)
{
	int n;
	struct config_generic **all = rp_settings_list(&n);

	for (int i = 0; i < n; i++)
	{
		if (all[i]->source == PGC_S_SESSION && is_of_users(all[i]))
			return true;
	}
	return false;
}

/* Like the check of default_text_search_config, but without an ERROR and without search_path. */
static bool
configuration_is_usable(const char *value)
{
	List *names;
	Oid schema;

	if (!SplitIdentifierString(pstrdup(value), '.', &names) || names == NIL ||
		list_length(names) > 2)
		return false;
	schema =
		list_length(names) == 1 ? PG_CATALOG_NAMESPACE : get_namespace_oid(linitial(names), true);
	return OidIsValid(schema) && !isAnyTempNamespace(schema) &&
		   rp_schema_is_usable(schema, GetUserId()) &&
		   SearchSysCacheExists2(TSCONFIGNAMENSP, CStringGetDatum(llast(names)),
								 ObjectIdGetDatum(schema));
}

bool
rp_setting_is_unusable(const char *name, const char *value)
{
	locale_t locale;

	if (strcmp(name, "default_text_search_config") == 0)
		return !configuration_is_usable(value);
	if (strncmp(name, "lc_", strlen("lc_")) != 0)
		return false;
	/* the header of the server's check_locale() needs those of ICU */
	if ((locale = newlocale(LC_MONETARY_MASK | LC_NUMERIC_MASK | LC_TIME_MASK, value,
							(locale_t) 0)) == (locale_t) 0)
		return true;
	freelocale(locale);
	return false;
}

bool
rp_setting_has_value(const char *name, const char *value)
{
	const char *present = GetConfigOption(name, true, false);

	return present != NULL && strcmp(present, value) == 0;
}
