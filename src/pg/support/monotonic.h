/*
 * monotonic.h
 *	  Monotonic time, which changes of the server's clock do not affect. Use it for intervals,
 *	  retries and deadlines, but not for stamps and times shown to users.
 */
#ifndef RP_MONOTONIC_H
#define RP_MONOTONIC_H

#include "postgres.h"

#include <time.h>

#include "portability/instr_time.h"

/* Return monotonic time in microseconds. */
static inline int64
rp_monotonic_us(void)
{
	instr_time now;

	INSTR_TIME_SET_CURRENT(now);
	return (int64) INSTR_TIME_GET_MICROSEC(now);
}

/* Convert microseconds into a timeout. Round up, so that the wait does not end early. */
static inline long
rp_timeout_ms(int64 us)
{
	return (long) ((us + 999) / 1000);
}

/* Return the processor time that this process has used, in microseconds. */
static inline int64
rp_processor_us(void)
{
	struct timespec used;

	(void) clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
	return used.tv_sec * INT64CONST(1000000) + used.tv_nsec / 1000;
}

#endif /* RP_MONOTONIC_H */
