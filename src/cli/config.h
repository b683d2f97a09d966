/*
 * config.h
 *	  Gives a node that joins the settings that the command config has changed.
 */
#ifndef CLI_CONFIG_H
#define CLI_CONFIG_H

#include "session.h"

/*
 * Give a node the settings from group_settings_read(), which may be NULL. Returns whether all are
 * in effect. Until the node is_active, it gets no synchronous standby, which would block its
 * commits.
 */
bool config_adopt(Session *node, const PGresult *settings, bool is_active);

#endif /* CLI_CONFIG_H */
