/*
 * leftovers.h
 *	  Removes what the code of one role has left in the session, before another role can use it.
 */
#ifndef RP_RIGHTS_LEFTOVERS_H
#define RP_RIGHTS_LEFTOVERS_H

#include "postgres.h"

/* Close all cursors and large objects. Call this after the code of a role. */
void rp_leftovers_close(void);
/*
 * Before a function of dblink, close the connections that the code of another role has opened.
 * `caller` owns the innermost running function of an ordinary role, or is InvalidOid.
 */
void rp_leftovers_call(Oid function, Oid caller);
/* Give the session to a role. After another one, reset plans, connections and random numbers. */
void rp_leftovers_hand_over(Oid role);

#endif /* RP_RIGHTS_LEFTOVERS_H */
