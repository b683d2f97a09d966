/*
 * steps.h
 *	  The steps of rejoin(), which a worker executes.
 */
#ifndef RP_REJOIN_STEPS_H
#define RP_REJOIN_STEPS_H

#include "postgres.h"

/*
 * Make the node of this database leave its group by force and join it again, with the arguments in
 * RpShared.rejoin. ERROR on failure. is_alone means that no user has called rejoin(). In that case,
 * refuse any step that could lose rows or harm the group.
 */
void rp_rejoin_run(Oid dboid, bool is_alone);
/*
 * Return whether an earlier rejoin of this database is unfinished, which is detected by its saved
 * invite. The node has then been evicted or has left, and must still join again.
 */
bool rp_rejoin_is_begun(void);

#endif /* RP_REJOIN_STEPS_H */
