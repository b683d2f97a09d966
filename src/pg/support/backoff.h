/*
 * backoff.h
 *	  Exponential backoff: the delay before the next attempt doubles with each failure.
 */
#ifndef RP_SUPPORT_BACKOFF_H
#define RP_SUPPORT_BACKOFF_H

#include "postgres.h"

#include "support/monotonic.h"

/* All zero: nothing has failed. */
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

/* An attempt has failed. Wait for first_ms the first time, then twice as long, up to last_ms. */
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

/* An attempt has succeeded. */
static inline void
rp_backoff_reset(RpBackoff *backoff)
{
	*backoff = (RpBackoff) {0};
}

static inline bool
rp_backoff_is_due(const RpBackoff *backoff)
{
	return backoff->due_us == 0 || backoff->due_us <= rp_monotonic_us();
}

#endif /* RP_SUPPORT_BACKOFF_H */
