/*
 * headroom.h
 *	  Keeps large replies from filling a line that vote requests need.
 */
#ifndef RP_LINK_HEADROOM_H
#define RP_LINK_HEADROOM_H

#include "postgres.h"

/* Call this before a backend sends `length` bytes to its peer, if the group has a leader. */
void rp_headroom_keep(pgsocket connection, size_t length);

#endif /* RP_LINK_HEADROOM_H */
