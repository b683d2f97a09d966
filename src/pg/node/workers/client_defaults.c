/*
 * client_defaults.c
 *	  The settings that the configuration of the server gives to a new client.
 *
 * Only the launcher knows them. Other workers and the sessions of peers override many, and the
 * files show neither the command line, nor what is loaded.
 */
#include "postgres.h"

#include "node/shmem.h"
#include "node/workers/client_defaults.h"
#include "server/compat_settings.h"

/* Return whether a setting can change the result of a statement, or is one like app.tenant. */
static bool
is_noticed(const struct config_generic *setting)
{
	if ((setting->flags & GUC_CUSTOM_PLACEHOLDER) != 0)
		return true;
	return setting->context >= PGC_SUSET &&
		   (setting->flags & (GUC_NO_RESET_ALL | GUC_UNIT_MEMORY)) == 0 &&
		   strncmp(setting->name, "vacuum_", strlen("vacuum_")) != 0 &&
		   (setting->group == CLIENT_CONN_STATEMENT || setting->group == CLIENT_CONN_LOCALE ||
			setting->group == COMPAT_OPTIONS_PREVIOUS || setting->group == RP_COMPAT_OPTIONS_OTHER);
}

void
rp_client_defaults_publish(void)
{
	int n;
	struct config_generic **all = rp_settings_list(&n);
	char pairs[RP_CLIENT_DEFAULTS_SIZE] = {0};
	size_t used = 0;

	for (int i = 0; i < n; i++)
	{
		const char *name = all[i]->name;
		const char *value = all[i]->source >= PGC_S_ENV_VAR && is_noticed(all[i])
								? GetConfigOption(name, false, false)
								: NULL;

		if (value != NULL && used + strlen(name) + strlen(value) + 2 < sizeof(pairs))
			used += sprintf(pairs + used, "%s=%s", name, value) + 1;
	}
	LWLockAcquire(&rp_shared->lock, LW_EXCLUSIVE);
	memcpy(rp_shared->client_defaults, pairs, sizeof(pairs));
	LWLockRelease(&rp_shared->lock);
}

List *
rp_client_defaults(void)
{
	char *pair = palloc(RP_CLIENT_DEFAULTS_SIZE);
	List *pairs = NIL;

	LWLockAcquire(&rp_shared->lock, LW_SHARED);
	memcpy(pair, rp_shared->client_defaults, RP_CLIENT_DEFAULTS_SIZE);
	LWLockRelease(&rp_shared->lock);
	for (; *pair != '\0'; pair += strlen(pair) + 1)
		pairs = lappend(pairs, pair);
	return pairs;
}
