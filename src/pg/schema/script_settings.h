/*
 * script_settings.h
 *	  Gives the script of an extension the default search_path of clients, if a worker runs it.
 */
#ifndef RP_SCHEMA_SCRIPT_SETTINGS_H
#define RP_SCHEMA_SCRIPT_SETTINGS_H

#include "postgres.h"

#include "support/utility_call.h"

/* Note the search_path of the server. Call this when the postmaster loads the library. */
void rp_script_settings_install(void);
/*
 * A step of the ProcessUtility hook. ERROR if a script in a worker changes the search_path that is
 * stored for the database, and an ordinary role owns the database.
 */
void rp_script_settings_utility(RpUtilityCall *call);

#endif /* RP_SCHEMA_SCRIPT_SETTINGS_H */
