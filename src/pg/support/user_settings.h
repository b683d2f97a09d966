/*
 * user_settings.h
 *	  Lists custom settings: those that users define, such as app.tenant, and those of extensions.
 */
#ifndef RP_SUPPORT_USER_SETTINGS_H
#define RP_SUPPORT_USER_SETTINGS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Return the names of this session's custom settings, such as app.tenant. This includes the user
 * settings of other extensions if they are set for the database, role or session. The result is a
 * list of const char *, valid until the end of the transaction.
 */
List *rp_user_settings(void);
/* Return whether this session has given one of them a value, which is still in effect. */
bool rp_user_settings_are_changed(void);

/*
 * Return whether a setting of another node names a locale that this server lacks, or a text search
 * configuration that the current role cannot use. The caller then keeps the present value. Few
 * commands depend on these settings, and any role can choose them, so they must not make a command
 * fail.
 */
bool rp_setting_is_unusable(const char *name, const char *value);
/* Return whether a setting has this value now. To set timezone_abbreviations again reads a file. */
bool rp_setting_has_value(const char *name, const char *value);

#endif /* RP_SUPPORT_USER_SETTINGS_H */
