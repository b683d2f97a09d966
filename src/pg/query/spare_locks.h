/*
 * spare_locks.h
 *	  Releases the locks that a long transaction of a worker does not need until its end.
 */
#ifndef RP_QUERY_SPARE_LOCKS_H
#define RP_QUERY_SPARE_LOCKS_H

#include "postgres.h"

/*
 * Call this between two statements, when no relation is open and no subtransaction is running.
 * `calls` counts down to the next call that does the work. Begin with RP_SPARE_LOCKS_CALLS.
 */
void rp_spare_locks_release(int *calls);
#define RP_SPARE_LOCKS_CALLS 16

/* Return whether this server has a standby, or archives its WAL. Then more locks are kept. */
bool rp_server_has_standby(void);

#endif /* RP_QUERY_SPARE_LOCKS_H */
