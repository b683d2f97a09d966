/*
 * traces.h
 *	  Removes replp2p from a database that needs its group no more, and from its server.
 */
#ifndef CLI_TRACES_H
#define CLI_TRACES_H

#include "session.h"

/* Exit if the extension cannot be dropped. Otherwise warn of what would end with it. */
void traces_check(Session *database);
/* Remember how far the sequences of a member have come. */
void positions_note(Session *member);
/* Drop the extension if it exists, skip these positions, and clean up the server. */
void traces_remove(Session *database);

#endif /* CLI_TRACES_H */
