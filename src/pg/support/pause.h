/*
 * pause.h
 *	  A pause that ends when something happens.
 */
#ifndef RP_SUPPORT_PAUSE_H
#define RP_SUPPORT_PAUSE_H

#include "postgres.h"

#include "miscadmin.h"
#include "storage/latch.h"
#include "utils/wait_event.h"

/* Wait for ms, or until this process is woken. ERROR if it is interrupted. */
static inline void
rp_pause(long ms)
{
	(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, ms,
					 PG_WAIT_EXTENSION);
	ResetLatch(MyLatch);
	CHECK_FOR_INTERRUPTS();
}

#endif /* RP_SUPPORT_PAUSE_H */
