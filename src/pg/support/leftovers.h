/*
 * leftovers.h
 *	  Closes what the code of one role has left open, so that the next role cannot use it.
 */
#ifndef RP_SUPPORT_LEFTOVERS_H
#define RP_SUPPORT_LEFTOVERS_H

#include "postgres.h"

/* Close all cursors and large objects. Call this after the code of a role. */
void rp_leftovers_close(void);

/* Note that a function is about to be called. It may open a connection. */
void rp_leftovers_call(Oid function);
/* Close all connections of dblink. They outlast an abort, so call this before the code of a role.
 */
void rp_leftovers_disconnect(void);

#endif /* RP_SUPPORT_LEFTOVERS_H */
