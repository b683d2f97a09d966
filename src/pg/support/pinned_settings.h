/*
 * pinned_settings.h
 *	  Fixed values for the settings that change what a value or a name means.
 */
#ifndef RP_SUPPORT_PINNED_SETTINGS_H
#define RP_SUPPORT_PINNED_SETTINGS_H

#include "postgres.h"

#define RP_PINNED_SEARCH_PATH "pg_catalog, pg_temp"

/* Whether this process has called rp_settings_pin(). */
extern bool rp_settings_are_pinned;

/*
 * Set search_path, DateStyle, client_encoding and the other settings that affect values and their
 * text to fixed values, for the life of this process. Each worker calls this once. rp_owner_begin()
 * then need not set them.
 */
void rp_settings_pin(void);
/*
 * Set the fixed settings of rp_settings_pin() temporarily, on a new GUC nesting level. Returns the
 * level. Pass it to AtEOXact_GUC() to restore the settings.
 */
int rp_settings_pin_level(void);
/* Set the fixed settings, except for client_encoding, until the current level ends. */
void rp_pinned_settings_set(void);

/*
 * Change a setting until the current GUC nesting level (NewGUCNestLevel) ends. This uses the rights
 * of the current user, and raises an ERROR if the setting cannot be changed.
 */
void rp_setting_override(const char *name, const char *value);

#endif /* RP_SUPPORT_PINNED_SETTINGS_H */
