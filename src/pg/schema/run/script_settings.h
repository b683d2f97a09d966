/*
 * script_settings.h
 *	  Lets the script of an extension extend the search_path of clients, if a worker runs it.
 */
#ifndef RP_SCHEMA_RUN_SCRIPT_SETTINGS_H
#define RP_SCHEMA_RUN_SCRIPT_SETTINGS_H

#include "postgres.h"

#include "support/utility_call.h"

/* Note the search_path of the server. Call this when the postmaster loads the library. */
void rp_script_settings_install(void);
/* A step of the ProcessUtility hook. */
void rp_script_settings_utility(RpUtilityCall *call);

#endif /* RP_SCHEMA_RUN_SCRIPT_SETTINGS_H */
