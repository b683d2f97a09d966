/*
 * mark_timer.h
 *	  Decides when the marks of sequences are checked.
 */
#ifndef RP_SEQUENCES_MARK_TIMER_H
#define RP_SEQUENCES_MARK_TIMER_H

#include "postgres.h"

#include "node/shmem.h"

/* What the caller keeps between two calls. It begins with zeros. */
typedef struct RpMarkTimer
{
	int64 due_us; /* monotonic: the sequences are not checked before this time */
	bool has_number;
	uint32 number; /* the sequence number of this node */
} RpMarkTimer;

/*
 * Renew the marks of sequences if that is due. Return the monotonic time of the next call. The
 * pause is at least `rest` times the processor time of this call. Call outside of a transaction.
 */
int64 rp_mark_timer_run(RpMarkTimer *timer, RpNode *node, int rest);

#endif /* RP_SEQUENCES_MARK_TIMER_H */
