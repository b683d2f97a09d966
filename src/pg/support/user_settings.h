/*
 * user_settings.h
 *	  The settings that users have invented, such as app.tenant, and those of extensions.
 */
#ifndef RP_SUPPORT_USER_SETTINGS_H
#define RP_SUPPORT_USER_SETTINGS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Return the names of those that this session has: const char *, valid until the end of the
 * transaction.
 */
List *rp_user_settings(void);

#endif /* RP_SUPPORT_USER_SETTINGS_H */
