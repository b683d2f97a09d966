/*
 * usual_settings.h
 *	  Notices that code of a user has changed a setting that can affect a result.
 */
#ifndef RP_SUPPORT_USUAL_SETTINGS_H
#define RP_SUPPORT_USUAL_SETTINGS_H

#include "postgres.h"

/* Take the present values as the usual ones. Call this while no user has chosen any of them. */
void rp_usual_settings_take(void);

/* Return whether search_path differs from its usual value. False if none was taken. */
bool rp_search_path_is_unusual(void);

/* Return whether any other such setting differs from its usual value. False if none was taken. */
bool rp_settings_are_unusual(void);

#endif /* RP_SUPPORT_USUAL_SETTINGS_H */
