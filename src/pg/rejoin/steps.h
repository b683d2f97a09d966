/*
 * steps.h
 *	  The steps of rejoin(), which a worker executes.
 */
#ifndef RP_REJOIN_STEPS_H
#define RP_REJOIN_STEPS_H

#include "postgres.h"

#include "rejoin/rejoin.h"

/*
 * Make the node of this database leave its group by force, and join or create it again. ERROR on
 * failure. The caller has reserved the job.
 */
void rp_rejoin_run(const RpRejoinRequest *request);

/*
 * Return whether an earlier rejoin of this database is unfinished, which is detected by its saved
 * invite. The node has then been evicted or has left, and must still join again.
 */
bool rp_rejoin_is_begun(void);

/* Connect a worker of this name to its database, and switch to memory for rp_rejoin_run(). */
void rp_rejoin_worker_open(Datum dboid, const char *name);

#endif /* RP_REJOIN_STEPS_H */
