/*
 * leftovers.h
 *	  Removes what the code of one role has left in the session, before another role can use it.
 */
#ifndef RP_SUPPORT_LEFTOVERS_H
#define RP_SUPPORT_LEFTOVERS_H

#include "postgres.h"

/* Close all cursors and large objects. Call this after the code of a role. */
void rp_leftovers_close(void);

/* Note that a function is about to be called. It may open a connection. */
void rp_leftovers_call(Oid function);

/* Give the session to a role. If it had another one, reset plans, connections and random numbers.
 */
void rp_leftovers_hand_over(Oid role);
/* Let the next rp_leftovers_hand_over() reset the session, whatever its role is. */
void rp_leftovers_disown(void);

#endif /* RP_SUPPORT_LEFTOVERS_H */
