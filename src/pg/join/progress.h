/*
 * progress.h
 *	  Shows the progress of a join, and distinguishes persistent errors from transient ones.
 */
#ifndef RP_JOIN_PROGRESS_H
#define RP_JOIN_PROGRESS_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Set the phase of the join that the view stat_join shows. waits_for says what the join is waiting
 * for, or is NULL.
 */
void rp_join_phase_set(RpNode *node, const char *phase, const char *waits_for);

/* Return whether an error with this SQLSTATE usually persists until an operator acts. */
bool rp_join_error_lasts(int sqlstate);

/* Show that the errors of earlier attempts are overcome. */
void rp_join_errors_forget(RpNode *node);

#endif /* RP_JOIN_PROGRESS_H */
