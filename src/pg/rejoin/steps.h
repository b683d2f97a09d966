/*
 * steps.h
 *	  The steps of rejoin(), which a worker executes.
 */
#ifndef RP_REJOIN_STEPS_H
#define RP_REJOIN_STEPS_H

#include "postgres.h"

/*
 * Let the node of this database join its group again, as RpShared.rejoin says. ERROR if that fails.
 * is_alone: no user has called rejoin(), so refuse to do anything that could lose rows, or harm the
 * group.
 */
void rp_rejoin_run(Oid dboid, bool is_alone);
/*
 * Return whether there is an invite that was not used: the node is evicted, or has left, and must
 * still join again.
 */
bool rp_rejoin_is_begun(void);

#endif /* RP_REJOIN_STEPS_H */
