/*
 * events.c
 *	  Reports events to the event log in shared memory, and keeps that log in a file.
 *
 *	  replp2p/<database oid>/events, in the format of core/p2p_event.c
 *
 * The event log is no table, because events happen outside of transactions, and when the node
 * cannot commit. A crash can lose the events that gossip has neither saved nor sent. A node that
 * has lost the file gets the event log from the other members.
 *
 * The event log must never stop replication. So a failure to read or write the file is only logged.
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/pg_prng.h"
#include "storage/fd.h"
#include "utils/memutils.h"

#include "node/progress/contacts.h"
#include "node/status/events.h"
#include "node/workers/worker.h"
#include "support/backoff.h"
#include "support/small_file.h"

#include "p2p_crypto.h"

#define EVENTS_FILE "events"
#define RETRY_FIRST_MS 1000
#define RETRY_LAST_MS 60000

/* Scripts of users compare these names, so they never change. */
static const char *const kind_names[] = {
	[RP_EVENT_CREATED] = "created",
	[RP_EVENT_ADMITTED] = "admitted",
	[RP_EVENT_JOINED] = "joined",
	[RP_EVENT_RETURNED] = "returned",
	[RP_EVENT_LEFT] = "left",
	[RP_EVENT_EVICTED] = "evicted",
	[RP_EVENT_ROLE] = "role changed",
	[RP_EVENT_SHUTDOWN] = "shutdown",
	[RP_EVENT_STARTED] = "started",
	[RP_EVENT_LOST] = "lost",
	[RP_EVENT_BACK] = "back",
	[RP_EVENT_MAINTENANCE] = "maintenance",
	[RP_EVENT_ELECTED] = "elected",
	[RP_EVENT_STEPPED_DOWN] = "stepped down",
	[RP_EVENT_VOID_COMMITS] = "void commits",
	[RP_EVENT_REWOUND] = "rewound",
	[RP_EVENT_LEADER_OFF] = "leader off",
	[RP_EVENT_APPLY_STOPPED] = "apply stopped",
	[RP_EVENT_APPLY_PAUSED] = "apply paused",
	[RP_EVENT_APPLY_RESUMED] = "apply resumed",
	[RP_EVENT_CHANGE_SKIPPED] = "change skipped",
	[RP_EVENT_TURN_FORCED] = "turn forced",
	[RP_EVENT_CRITICAL] = "critical",
	[RP_EVENT_RESOLVED] = "resolved",
	[RP_EVENT_NOTE] = "note",
	[RP_EVENT_FEED] = "feed",
};

/* An event that waits for the commit of the current transaction. */
typedef struct Pending
{
	RpNode *node;
	SubTransactionId made_in;
	P2pEvent event;
} Pending;

static List *pending = NIL; /* in TopTransactionContext */

static void event_make(RpNode *node, RpEvent event, P2pEvent *made);
static void own_event_add(RpNode *node, P2pEvent *event);
static void event_add(RpNode *node, P2pEvent *event);
static void pending_xact_event(XactEvent event, void *arg);
static void pending_subxact_event(SubXactEvent event, SubTransactionId mine,
								  SubTransactionId parent, void *arg);

void
rp_event_report(RpNode *node, RpEvent event, const char *format, ...)
{
	P2pEvent made;
	va_list args;

	event_make(node, event, &made);
	va_start(args, format);
	vsnprintf(made.message, sizeof(made.message), format, args);
	va_end(args);
	own_event_add(node, &made);
}

void
rp_event_report_at_commit(RpNode *node, RpEvent event, const char *format, ...)
{
	static bool is_installed = false;
	MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);
	Pending *entry = palloc(sizeof(Pending));
	va_list args;

	if (!is_installed)
	{
		RegisterXactCallback(pending_xact_event, NULL);
		RegisterSubXactCallback(pending_subxact_event, NULL);
		is_installed = true;
	}
	entry->node = node;
	entry->made_in = GetCurrentSubTransactionId();
	event_make(node, event, &entry->event);
	va_start(args, format);
	vsnprintf(entry->event.message, sizeof(entry->event.message), format, args);
	va_end(args);
	pending = lappend(pending, entry);
	MemoryContextSwitchTo(old);
}

static void
pending_xact_event(XactEvent event, void *arg)
{
	List *events = pending;
	ListCell *cell;

	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
		pending = NIL;
	if (event != XACT_EVENT_COMMIT)
		return;
	foreach(cell, events)
		own_event_add(((Pending *) lfirst(cell))->node, &((Pending *) lfirst(cell))->event);
}

/* The subtransactions within one have greater ids. */
static void
pending_subxact_event(SubXactEvent event, SubTransactionId mine, SubTransactionId parent, void *arg)
{
	while (event == SUBXACT_EVENT_ABORT_SUB && pending != NIL &&
		   ((Pending *) llast(pending))->made_in >= mine)
		pending = list_delete_last(pending);
}

uint64
rp_event_key(RpEventKind kind, const P2pOrigin *member, uint64 number)
{
	uint8 bytes[P2P_ID_SIZE + 4 + 8];
	uint8 hash[P2P_HASH_SIZE];
	P2pWriter w;
	P2pReader r;

	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_origin(&w, member);
	p2p_put_u64(&w, number);
	p2p_hash(kind_names[kind], strlen(kind_names[kind]), bytes, w.length, hash);
	p2p_reader_init(&r, hash, sizeof(hash));
	return p2p_get_u64(&r);
}

/*
 * Fill in all but the message. The time is not that of the commit: other nodes can report the same
 * event before a commit returns, and the report of its origin should be the earliest.
 */
static void
event_make(RpNode *node, RpEvent event, P2pEvent *made)
{
	*made = (P2pEvent) {event.key, GetCurrentTimestamp() + rp_group_offset_us(node), event.term};
	strlcpy(made->kind, kind_names[event.kind], sizeof(made->kind));
	LWLockAcquire(&node->lock, LW_SHARED);
	strlcpy(made->reporter, node->members[RP_SELF].name, sizeof(made->reporter));
	LWLockRelease(&node->lock);
	strlcpy(made->node, event.node != NULL ? event.node : made->reporter, sizeof(made->node));
}

static void
own_event_add(RpNode *node, P2pEvent *event)
{
	if (event->key == 0)
		event->key = pg_prng_uint64(&pg_global_prng_state);
	event_add(node, event);
	LWLockAcquire(&node->events->lock, LW_EXCLUSIVE);
	node->events->reported = node->events->log.serial;
	LWLockRelease(&node->events->lock);
	rp_worker_wake(node, RP_WORKER_GOSSIP);
}

/* Keep only printable ASCII, which is one line, and valid in the encoding of every node. */
static void
text_restrict(char *text)
{
	for (; *text != '\0'; text++)
	{
		if (*text < 0x20 || *text >= 0x7f)
			*text = '?';
	}
}

static void
event_add(RpNode *node, P2pEvent *event)
{
	P2pEventFate fate;

	text_restrict(event->kind);
	text_restrict(event->node);
	text_restrict(event->reporter);
	text_restrict(event->message);
	LWLockAcquire(&node->events->lock, LW_EXCLUSIVE);
	fate = p2p_events_add(&node->events->log, event);
	LWLockRelease(&node->events->lock);
	if (fate == P2P_EVENT_NEW)
		ereport(LOG_SERVER_ONLY,
				errmsg("replp2p event \"%s\" at %s: %s", event->kind, timestamptz_to_str(event->at),
					   event->message),
				errhidestmt(true), errhidecontext(true));
}

bool
rp_events_hear(RpNode *node, const P2pBlock *events)
{
	P2pReader r;

	p2p_reader_init(&r, events->bytes, events->length);
	while (p2p_reader_left(&r) > 0)
	{
		P2pEvent event;

		p2p_get_event(&r, &event);
		if (r.bad)
			return false;
		if (IS_VALID_TIMESTAMP(event.at))
			event_add(node, &event);
	}
	if (events->length > 0)
		rp_worker_wake(node, RP_WORKER_GOSSIP);
	return true;
}

/* Log the error that was caught, and forget it. */
static void
failure_log(MemoryContext memory, const char *what)
{
	ErrorData *error;

	MemoryContextSwitchTo(memory);
	error = CopyErrorData();
	FlushErrorState();
	ereport(LOG, errmsg("could not %s the history of events: %s", what, error->message));
	FreeErrorData(error);
}

/* Read the file into an empty log. */
static void
file_read(Oid dboid, P2pEventLog *log)
{
	uint8 *bytes = palloc(P2P_EVENT_FILE_MAX_SIZE);
	int length = rp_file_read(dboid, EVENTS_FILE, bytes, P2P_EVENT_FILE_MAX_SIZE);
	P2pReader r;

	p2p_reader_init(&r, bytes, Min(Max(length, 0), P2P_EVENT_FILE_MAX_SIZE));
	if (length >= 0 && p2p_get_event_file(&r, log) != P2P_OK)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("file \"%s\" is damaged", rp_file_path(dboid, EVENTS_FILE)));
	pfree(bytes);
}

void
rp_events_load(RpNode *node)
{
	RpEvents *shared = node->events;
	MemoryContext memory = CurrentMemoryContext;
	P2pEventLog *log;

	if (((volatile RpEvents *) shared)->is_loaded)
		return;
	log = palloc0(sizeof(P2pEventLog));
	PG_TRY();
	{
		file_read(node->dboid, log);
	}
	PG_CATCH();
	{
		failure_log(memory, "read");
	}
	PG_END_TRY();

	LWLockAcquire(&shared->lock, LW_EXCLUSIVE);
	if (!shared->is_loaded)
	{
		for (uint32 i = 0; i < shared->log.n; i++)
			(void) p2p_events_add(log, &shared->log.entries[i].event);
		shared->log = *log;
		shared->is_loaded = true;
	}
	LWLockRelease(&shared->lock);
	pfree(log);
}

void
rp_events_save(RpNode *node)
{
	static uint64 saved_serial = 0;
	static RpBackoff retry;
	MemoryContext memory = CurrentMemoryContext;
	uint64 serial;
	P2pWriter w;

	Assert(!IsTransactionOrTransactionBlock());
	rp_events_load(node);
	/* without the lock; a process that changes the serial wakes this one */
	if (((volatile RpEvents *) node->events)->log.serial == saved_serial ||
		!rp_backoff_is_due(&retry))
		return;
	p2p_writer_init(&w, palloc(P2P_EVENT_FILE_MAX_SIZE), P2P_EVENT_FILE_MAX_SIZE);
	LWLockAcquire(&node->events->lock, LW_SHARED);
	serial = node->events->log.serial;
	p2p_put_event_file(&w, &node->events->log);
	LWLockRelease(&node->events->lock);
	Assert(!w.overflow);
	PG_TRY();
	{
		rp_file_write(node->dboid, EVENTS_FILE, w.data, w.length);
		saved_serial = serial;
		rp_backoff_reset(&retry);
	}
	PG_CATCH();
	{
		AtEOXact_Files(false);
		failure_log(memory, "save");
		rp_backoff_fail(&retry, RETRY_FIRST_MS, RETRY_LAST_MS);
	}
	PG_END_TRY();
	pfree(w.data);
}
