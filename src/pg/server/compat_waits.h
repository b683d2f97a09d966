/*
 * compat_waits.h
 *	  Differences between server versions: wait events, and sets of events to wait for.
 */
#ifndef RP_SERVER_COMPAT_WAITS_H
#define RP_SERVER_COMPAT_WAITS_H

#include "postgres.h"

#include "storage/latch.h"
#include "utils/wait_event.h"
#if PG_VERSION_NUM >= 180000
#include "storage/waiteventset.h"
#endif

/*
 * Register and return a wait event with this name. Before PostgreSQL 17, return the one event that
 * all extensions share.
 */
#if PG_VERSION_NUM >= 170000
#define rp_wait_event_new(name) WaitEventExtensionNew(name)
#else
#define rp_wait_event_new(name) ((void) (name), PG_WAIT_EXTENSION)
#endif

/*
 * Create a WaitEventSet. The caller frees it. Up to PostgreSQL 16 it is allocated in context, later
 * in TopMemoryContext.
 */
static inline WaitEventSet *
rp_wait_event_set_create(MemoryContext context, int nevents)
{
#if PG_VERSION_NUM >= 170000
	(void) context;
	return CreateWaitEventSet(NULL, nevents);
#else
	return CreateWaitEventSet(context, nevents);
#endif
}

#endif /* RP_SERVER_COMPAT_WAITS_H */
