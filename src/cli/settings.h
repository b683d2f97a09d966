/*
 * settings.h
 *	  The settings that the server of a node needs.
 */
#ifndef CLI_SETTINGS_H
#define CLI_SETTINGS_H

#include "session.h"

/* Store the missing settings. Returns false after it has asked for a restart. */
bool settings_prepare(Session *node, bool for_leader);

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

#endif /* CLI_SETTINGS_H */
