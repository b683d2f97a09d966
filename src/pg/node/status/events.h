/*
 * events.h
 *	  What has happened in the group: the event log behind the view `events`.
 *
 * Any process reports an event to shared memory. The gossip worker saves the event log, and sends
 * it to the other members (gossip/events.c).
 */
#ifndef RP_NODE_STATUS_EVENTS_H
#define RP_NODE_STATUS_EVENTS_H

#include "postgres.h"

#include "node/shmem.h"

#include "p2p_event.h"

/* The event log of a node, in shared memory. */
typedef struct RpEvents
{
	LWLock lock;
	bool is_loaded; /* `log` includes the events in the file */
	/* Values of log.serial, which are also read without the lock. */
	volatile uint64 reported;  /* after this node's last own report */
	volatile uint64 delivered; /* a peer has had the new entries up to here; writer: gossip */
	P2pEventLog log;
} RpEvents;

/* The kinds of events. events.c has their names, and the manual says what each means. */
typedef enum RpEventKind
{
	RP_EVENT_CREATED,
	RP_EVENT_ADMITTED,
	RP_EVENT_JOINED,
	RP_EVENT_RETURNED,
	RP_EVENT_LEFT,
	RP_EVENT_EVICTED,
	RP_EVENT_ROLE,
	RP_EVENT_SHUTDOWN,
	RP_EVENT_STARTED,
	RP_EVENT_LOST,
	RP_EVENT_BACK,
	RP_EVENT_MAINTENANCE,
	RP_EVENT_ELECTED,
	RP_EVENT_STEPPED_DOWN,
	RP_EVENT_VOID_COMMITS,
	RP_EVENT_REWOUND,
	RP_EVENT_LEADER_OFF,
	RP_EVENT_APPLY_STOPPED,
	RP_EVENT_APPLY_PAUSED,
	RP_EVENT_APPLY_RESUMED,
	RP_EVENT_CHANGE_SKIPPED,
	RP_EVENT_TURN_FORCED,
	RP_EVENT_CRITICAL,
	RP_EVENT_RESOLVED,
	RP_EVENT_NOTE,
	RP_EVENT_FEED
} RpEventKind;

/* An event without its message. Unused fields are zero. */
typedef struct RpEvent
{
	RpEventKind kind;
	const char *node; /* that it is about; NULL = this node */
	uint64 term;
	uint64 key; /* from rp_event_key(), if several nodes can report this event */
} RpEvent;

/*
 * Report an event that has happened now, and write it to the server's log. The message is in lower
 * case, and must not quote a row, because pg_monitor reads it on all nodes. The caller holds no
 * LWLock except RpLeadership.vote_lock. Raises no error.
 */
void rp_event_report(RpNode *node, RpEvent event, const char *format, ...)
	pg_attribute_printf(3, 4);
/* Likewise, but when the current transaction commits, and not after a rollback. */
void rp_event_report_at_commit(RpNode *node, RpEvent event, const char *format, ...)
	pg_attribute_printf(3, 4);

/* Return a key that each node computes for the event of this kind, member and number. */
uint64 rp_event_key(RpEventKind kind, const P2pOrigin *member, uint64 number);

/* Add the events that a peer has sent. Returns false if they are malformed. */
bool rp_events_hear(RpNode *node, const P2pBlock *events);

/*
 * Add the saved event log to shared memory, unless that was done. Call this before reading
 * RpEvents.log. A file that cannot be read is logged, and counts as empty.
 */
void rp_events_load(RpNode *node);
/*
 * Save the event log if it has changed. Only the gossip worker calls this, outside of transactions.
 * A failure is only logged, and a later call tries again.
 */
void rp_events_save(RpNode *node);

#endif /* RP_NODE_STATUS_EVENTS_H */
