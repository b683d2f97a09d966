/*
 * backoff.h
 *	  Exponential backoff: the delay before the next attempt doubles with each failure.
 */
#ifndef RP_SUPPORT_BACKOFF_H
#define RP_SUPPORT_BACKOFF_H

#include "postgres.h"

#include "support/monotonic.h"

/* When a failed operation may be retried. A zeroed struct means that nothing has failed. */
typedef struct RpBackoff
{
	int delay_ms; /* the last delay */
	int64 due_us; /* no attempt before this monotonic time */
} RpBackoff;

/* Delay the next attempt by delay_ms. */
static inline void
rp_backoff_set(RpBackoff *backoff, int delay_ms)
{
	backoff->delay_ms = delay_ms;
	backoff->due_us = rp_monotonic_us() + delay_ms * INT64CONST(1000);
}

/*
 * Delay the next attempt after a failure. The delay is first_ms after the first failure, and
 * doubles with each further failure, up to last_ms.
 */
static inline void
rp_backoff_fail(RpBackoff *backoff, int first_ms, int last_ms)
{
	Assert(first_ms > 0);
	rp_backoff_set(backoff, backoff->delay_ms == 0
								? first_ms
								: (int) Min(backoff->delay_ms * INT64CONST(2), last_ms));
}

/* Delay the next attempt by the last delay, but by at least least_ms. */
static inline void
rp_backoff_extend(RpBackoff *backoff, int least_ms)
{
	rp_backoff_set(backoff, Max(backoff->delay_ms, least_ms));
}

/* Forget all failures, so that the next attempt is due at once. Call this after a success. */
static inline void
rp_backoff_reset(RpBackoff *backoff)
{
	*backoff = (RpBackoff) {0};
}

/* Return whether the next attempt may be made now. */
static inline bool
rp_backoff_is_due(const RpBackoff *backoff)
{
	return backoff->due_us == 0 || backoff->due_us <= rp_monotonic_us();
}

#endif /* RP_SUPPORT_BACKOFF_H */
