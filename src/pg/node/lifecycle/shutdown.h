/*
 * shutdown.h
 *	  Keeps replication running until a server that shuts down has handed over its last commits.
 */
#ifndef RP_NODE_LIFECYCLE_SHUTDOWN_H
#define RP_NODE_LIFECYCLE_SHUTDOWN_H

#include "postgres.h"

#include "node/shmem.h"

/* The part that one process of the server has in a shutdown. Only that process writes it. */
typedef struct RpShutdownEntry
{
	volatile pid_t pid; /* 0 = the process has no part */
	volatile Oid dboid;
	volatile bool is_peer;     /* it is the session of another node, and no client */
	volatile bool is_deferred; /* it has put off the postmaster's SIGTERM */
	/* Until this monotonic time, its peer counts as fetching this node's own transactions. */
	pg_atomic_uint64 fetches_until_us;
} RpShutdownEntry;

/* Return whether the launcher has noticed that the server shuts down. Takes no lock. */
static inline bool
rp_shutdown_has_begun(void)
{
	return ((volatile RpShared *) rp_shared)->is_shutting_down;
}

/* Record that this session serves another node. A smart shutdown ends it after the handover. */
void rp_shutdown_enter_peer(void);
/* Let this process continue in a fast shutdown, until the handover has ended. */
void rp_shutdown_defer(void);
/*
 * Record that the peer of this session fetches this node's own transactions, and that its next
 * request is due by the monotonic time until_us. 0 means that it does not fetch them.
 */
void rp_shutdown_note_fetch(int64 until_us);

/* The launcher calls this once, when it is connected. From then on it leads each shutdown. */
void rp_shutdown_watch_begin(void);
/*
 * Take the launcher's next step, and return the monotonic time of the one after it. Exits the
 * process when the postmaster has asked for that, and the handover has ended.
 */
int64 rp_shutdown_watch(void);
/* End the processes that wait for the launcher. It calls this after it has cleared its pid. */
void rp_shutdown_release(void);
/* Return whether postmaster.pid says that the server shuts down. */
bool rp_postmaster_is_stopping(void);

#endif /* RP_NODE_LIFECYCLE_SHUTDOWN_H */
