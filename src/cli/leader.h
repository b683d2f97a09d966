/*
 * leader.h
 *	  What uninstall needs of the command leader.
 */
#ifndef CLI_LEADER_H
#define CLI_LEADER_H

#include "session.h"

/* Take back the settings for a leader, as far as no node of the server needs them. */
void server_release(Session *server);

#endif /* CLI_LEADER_H */
