/*
 * p2p_event.h
 *	  The event log of a group: a bounded set of events, which all members exchange.
 *
 * Events travel in GOSSIP, and not in the change logs. So they also arrive while apply is stopped,
 * and they are never void.
 */
#ifndef P2P_EVENT_H
#define P2P_EVENT_H

#include "p2p_buf.h"

#define P2P_MAX_EVENTS 1000
/* The most events in one message. */
#define P2P_EVENTS_AT_ONCE 32

#define P2P_EVENT_KIND_SIZE 24
#define P2P_EVENT_NAME_SIZE 64
#define P2P_EVENT_MESSAGE_SIZE 320

/* The texts are zero-terminated, and may contain any other bytes. */
typedef struct P2pEvent
{
	uint64_t key;  /* the same for all reports of one event */
	int64_t at;    /* group time, in microseconds since 2000 */
	uint64_t term; /* of an election; else 0 */
	char kind[P2P_EVENT_KIND_SIZE];
	char node[P2P_EVENT_NAME_SIZE]; /* the node that it is about */
	char reporter[P2P_EVENT_NAME_SIZE];
	char message[P2P_EVENT_MESSAGE_SIZE];
} P2pEvent;

/* An event in the event log of one node. Both numbers are values of P2pEventLog.serial. */
typedef struct P2pEventEntry
{
	uint64_t id;     /* when the first report arrived */
	uint64_t serial; /* when this report arrived */
	P2pEvent event;
} P2pEventEntry;

/* The latest P2P_MAX_EVENTS events that a node knows. All zeros is the empty event log. */
typedef struct P2pEventLog
{
	uint64_t serial; /* counts the changes */
	uint64_t digest; /* equal for equal sets of events */
	uint32_t n;
	P2pEventEntry entries[P2P_MAX_EVENTS]; /* by ascending serial */
} P2pEventLog;

/* What p2p_events_add() has done. */
typedef enum P2pEventFate
{
	P2P_EVENT_IGNORED, /* an earlier report is known, or the event is too old */
	P2P_EVENT_REPLACED,
	P2P_EVENT_NEW
} P2pEventFate;

/* A peer has had the entries of an event log with low < serial <= high. */
typedef struct P2pEventRange
{
	uint64_t low;
	uint64_t high;
} P2pEventRange;

/* The greatest encoded sizes in bytes. A text has a varint length in place of its zero byte. */
#define P2P_EVENT_MAX_SIZE \
	(24 + P2P_EVENT_KIND_SIZE + 2 * P2P_EVENT_NAME_SIZE + P2P_EVENT_MESSAGE_SIZE + 1)
#define P2P_EVENTS_BLOCK_SIZE (P2P_EVENTS_AT_ONCE * P2P_EVENT_MAX_SIZE)
#define P2P_EVENT_FILE_MAX_SIZE (8 + 4 + 8 + 4 + P2P_MAX_EVENTS * (8 + P2P_EVENT_MAX_SIZE))

/*
 * Add a report of an event. Of several reports with one key, the earliest stays. A full event log
 * drops its oldest event. So the result does not depend on the order of the calls.
 */
P2pEventFate p2p_events_add(P2pEventLog *log, const P2pEvent *event);

/*
 * Write up to P2P_EVENTS_AT_ONCE events that a peer has not had, and return the range that it has
 * after them. The entries after the range come first, and then those before it, the latest first.
 */
P2pEventRange p2p_events_send(const P2pEventLog *log, P2pEventRange had, P2pWriter *w);
/*
 * Take note that a peer has these entries, and an event log with this digest. Return whether there
 * is more to send.
 */
bool p2p_events_confirm(const P2pEventLog *log, P2pEventRange *had, uint64_t digest);

/* Read one event that p2p_events_send() has written. Sets r->bad if it is malformed. */
void p2p_get_event(P2pReader *r, P2pEvent *event);

/* Write an event log as the content of a file. */
void p2p_put_event_file(P2pWriter *w, const P2pEventLog *log);
/* Read such a file. Returns P2P_CORRUPT if it is damaged, and then *log is empty. */
P2pStatus p2p_get_event_file(P2pReader *r, P2pEventLog *log);

#endif /* P2P_EVENT_H */
