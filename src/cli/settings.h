/*
 * settings.h
 *	  The settings that the server of a node needs.
 */
#ifndef CLI_SETTINGS_H
#define CLI_SETTINGS_H

#include "session.h"

/* Return the value that ALTER SYSTEM has stored for a name in lower case, or NULL. */
const char *setting_stored(Session *node, const char *name);
/* Run ALTER SYSTEM for a name that no library defines. value_sql can be DEFAULT. */
void custom_setting_store(Session *node, const char *name, const char *value_sql);
/* Store the settings that a new node lacks. If they need a restart, ask for it, and exit. */
void settings_require(Session *node, Session *via, const char *dsn);
/* Take back all settings of a server on which no database has the extension. */
void settings_remove(Session *server);

/* Give a running node the workers for a leader. Returns false after it has asked for a restart. */
bool workers_add(Session *node);
/* Undo workers_add(), also that of an earlier run, unless the user has changed the setting. */
void workers_remove(Session *node);

/* Return whether a node could lead, but its synchronous_standby_names lacks replp2p. */
bool standby_is_missing(Session *node);
/* Return whether standby_add() can work. Otherwise, print what the user must change. */
bool standby_is_possible(Session *node);
/* Set synchronous_standby_names. Returns false after it has printed an error, and undone that. */
bool standby_add(Session *node);
/* Undo standby_add(), like workers_remove(). Returns whether it has changed the setting. */
bool standby_remove(Session *node);
/* Return whether synchronous_standby_names has replp2p now. */
bool standby_is_named(Session *node);
/* Return whether the user, and not the program, has put replp2p into that setting. */
bool standby_is_of_user(Session *node);

#endif /* CLI_SETTINGS_H */
