/*
 * group_settings.h
 *	  Remembers which settings the command config has changed for a group.
 */
#ifndef CLI_GROUP_SETTINGS_H
#define CLI_GROUP_SETTINGS_H

#include "session.h"

/* The columns of group_settings_read(). */
enum
{
	GROUP_SETTING_NAME,
	GROUP_SETTING_VALUE, /* NULL: it was reset */
	GROUP_SETTING_KEY    /* of the group */
};

/* Return the key under which servers remember the settings of a member's group. */
const char *group_key(Session *member);
/* Return a row for each setting that was changed for the group of a member. */
const PGresult *group_settings_read(Session *member);
/* Return whether a server remembers a setting. Its name is in lower case. */
bool group_setting_is_noted(Session *server, const char *key, const char *name);
/* Let a server remember a setting. */
void group_setting_note(Session *server, const char *key, const char *name);
/* Let a server forget the settings of all groups. Their values stay. */
void group_settings_forget(Session *server);

#endif /* CLI_GROUP_SETTINGS_H */
