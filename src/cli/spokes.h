/*
 * spokes.h
 *	  Spokes: members that connect only to their hubs, and that this program cannot reach.
 */
#ifndef CLI_SPOKES_H
#define CLI_SPOKES_H

#include "session.h"

/* Return whether the node with own_dsn connects to the address of a member. */
bool member_is_direct(const char *own_dsn, const char *name, const char *dsn);
/* Return whether the database is a spoke. Any role may ask that. */
bool node_is_spoke(Session *node);
/* Return the names of the other members that are spokes, with commas between them; or NULL. */
const char *spokes_list(Session *node);
/* Exit unless a node with this dsn can join by `via`. The server checks again, but much later. */
void hubs_check(Session *via, const char *dsn);

#endif /* CLI_SPOKES_H */
