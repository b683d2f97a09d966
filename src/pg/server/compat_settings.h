/*
 * compat_settings.h
 *	  Differences between server versions: settings.
 */
#ifndef RP_SERVER_COMPAT_SETTINGS_H
#define RP_SERVER_COMPAT_SETTINGS_H

#include "postgres.h"

#include "utils/guc.h"
#include "utils/guc_tables.h"

/* Return the server's array of all settings (GUCs), and set *n to their number. */
static inline struct config_generic **
rp_settings_list(int *n)
{
#if PG_VERSION_NUM >= 160000
	return get_guc_variables(n);
#else
	*n = GetNumConfigOptions();
	return get_guc_variables();
#endif
}

/* The group of settings "Other Platforms and Clients". */
#define RP_COMPAT_OPTIONS_OTHER (COMPAT_OPTIONS_PREVIOUS + 1)

/* Return the address of the variable of a setting whose type is not real. */
static inline const void *
rp_setting_variable(const struct config_generic *setting)
{
#if PG_VERSION_NUM >= 190000
#define RP_VARIABLE(type) ((const void *) setting->_##type.variable)
#else
#define RP_VARIABLE(type) ((const void *) ((const struct config_##type *) setting)->variable)
#endif
	return setting->vartype == PGC_BOOL   ? RP_VARIABLE(bool)
		   : setting->vartype == PGC_INT  ? RP_VARIABLE(int)
		   : setting->vartype == PGC_ENUM ? RP_VARIABLE(enum)
										  : RP_VARIABLE(string);
#undef RP_VARIABLE
}

/*
 * Expands to additional entries for the array of settings that workers override
 * (node/workers/worker.c). These settings do not exist in all versions.
 */
#if PG_VERSION_NUM >= 170000
#define RP_PINNED_BY_VERSION {"transaction_timeout", "0"},
#else
#define RP_PINNED_BY_VERSION
#endif

/* Disable transaction_timeout for a session that is starting, as an option of its client would. */
static inline void
rp_transaction_timeout_disable(void)
{
#if PG_VERSION_NUM >= 170000
	SetConfigOption("transaction_timeout", "0", PGC_USERSET, PGC_S_CLIENT);
#endif
}

#endif /* RP_SERVER_COMPAT_SETTINGS_H */
