/*
 * setting_records.h
 *	  Changes the definitions of the server's own settings, in this process.
 */
#ifndef RP_SERVER_SETTING_RECORDS_H
#define RP_SERVER_SETTING_RECORDS_H

#include "postgres.h"

#include "utils/guc.h"
#include "utils/guc_tables.h"

/* Return the definition of a setting, or NULL if this server has none of this name. */
struct config_generic *rp_setting_find(const char *name);

/*
 * Let later changes of a setting have no effect, if it exists. A boolean or integer setting then
 * stores its values in a dummy variable. A string setting loses its assign hook.
 */
void rp_setting_detach(const char *name);
/* Let each later attempt to change a setting fail. */
void rp_setting_freeze(const char *name);
/* Let a function say what SHOW returns for a boolean setting, and what clients are told. */
void rp_setting_show_with(const char *name, GucShowHook show);

#endif /* RP_SERVER_SETTING_RECORDS_H */
