/*
 * notifications.c
 *	  Delivers the notifications of other nodes to the listeners of this one.
 *
 * The apply worker keeps them in memory until their rows have committed. Then it runs one further
 * transaction for each transaction of the origin. The commit of the rows cannot deliver them:
 *
 *	  - The server would fold equal notifications of the transactions of a commit group.
 *	  - A full queue would make that commit fail.
 *	  - A commit with notifications takes a lock that all such commits of the server need. A client
 *		holds it while it waits for other nodes. So two nodes could each wait for the other's apply.
 *
 * For the last reason, apply waits only briefly for that lock, and goes on with rows in between.
 *
 * Notifications of triggers and commands that run in apply take the same way, and are not sent. So
 * one counts only once if it has also come from the origin.
 *
 * Notifications are dropped if the queue is full, if they need more than maintenance_work_mem, and
 * if the worker ends before their delivery. The log and health() report that.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_database.h"
#include "commands/async.h"
#include "common/pg_prng.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "apply/write/notifications.h"
#include "apply/choose/ready.h"
#include "node/progress/apply_status.h"
#include "node/workers/worker.h"
#include "query/published.h"
#include "server/callbacks.h"
#include "support/monotonic.h"
#include "support/notification_list.h"
#include "tables/silent_changes.h"
#include "wal/barrier.h"

/* As in PostgreSQL's async.c. */
#define PAYLOAD_SIZE (BLCKSZ - NAMEDATALEN - 128)
/* The wait for the lock doubles after each failure, so that apply also passes a long queue. */
#define FIRST_TIMEOUT_MS 20
#define LAST_TIMEOUT_MS 2000
#define REPORT_INTERVAL_MS 10000

/* Columns of replp2p.sent_notifications. */
enum
{
	COLUMN_CHANNEL = 1,
	COLUMN_PAYLOAD
};

static RpNotificationList waiting;
static uint64 unit = 0; /* counts the transactions of origins, and local ones */
static int timeout_ms = FIRST_TIMEOUT_MS;
static int64 due_us = 0;

/* why: a sentence without its full stop */
static void
drop_report(const char *why)
{
	RpNode *node = rp_this_node();
	TimestampTz now = GetCurrentTimestamp();

	if (!TimestampDifferenceExceeds(node->applying->notifications_dropped, now, REPORT_INTERVAL_MS))
		return;
	node->applying->notifications_dropped = now;
	ereport(WARNING, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
			errmsg("dropped notifications of other nodes: %s", why),
			errdetail("The rows of their transactions are applied."),
			errhint("See replp2p.health()."));
}

static void
xact_event(XactEvent event, void *arg)
{
	if (event == XACT_EVENT_ABORT)
		rp_notifications_roll_back(&waiting, TopSubTransactionId);
	if (event == XACT_EVENT_COMMIT)
	{
		rp_notifications_keep(&waiting);
		unit++;
	}
}

static void
subxact_event(SubXactEvent event, SubTransactionId self, SubTransactionId parent, void *arg)
{
	if (event == SUBXACT_EVENT_ABORT_SUB)
		rp_notifications_roll_back(&waiting, self);
}

static void
worker_exits(int code, Datum arg)
{
	const RpNotification *first = rp_notification_first(&waiting);

	if (first != NULL && first->made_in == InvalidSubTransactionId)
		drop_report("the apply worker is ending");
}

static void
callbacks_require(void)
{
	static bool registered = false;

	if (registered)
		return;
	registered = true;
	RegisterXactCallback(xact_event, NULL);
	RegisterSubXactCallback(subxact_event, NULL);
	rp_before_exit(worker_exits, (Datum) 0);
}

void
rp_notifications_separate(void)
{
	unit++;
}

bool
rp_notification_take(const char *channel, const char *payload)
{
	if (!rp_worker_is(RP_WORKER_APPLY) || channel[0] == '\0' || strlen(channel) >= NAMEDATALEN ||
		strlen(payload) >= PAYLOAD_SIZE)
		return false;
	callbacks_require();
	if (waiting.bytes / 1024 >= (Size) maintenance_work_mem)
		drop_report("they need more than maintenance_work_mem");
	else
		rp_notification_add(&waiting, channel, payload, unit);
	return true;
}

void
rp_notification_receive(TupleTableSlot *row)
{
	const char *channel = TextDatumGetCString(rp_published_column(row, COLUMN_CHANNEL));
	const char *payload = TextDatumGetCString(rp_published_column(row, COLUMN_PAYLOAD));

	/* a relay never has the rows that they announce */
	if (rp_node_is_relay(rp_this_node()))
		return;
	if (strcmp(channel, RP_SILENT_CHANGE_CHANNEL) == 0)
		rp_silent_change_receive(payload);
	else if (!rp_notification_take(channel, payload))
		drop_report("this server does not accept their length");
}

bool
rp_notifications_are_due(void)
{
	if (rp_notification_first(&waiting) == NULL)
		return false;
	if (rp_monotonic_us() >= due_us)
		return true;
	rp_apply_wake_by(due_us);
	return false;
}

/* Forget the notifications of the oldest unit. */
static void
unit_remove(void)
{
	RpNotification *entry = rp_notification_first(&waiting);
	uint64 oldest = entry != NULL ? entry->unit : 0;

	while ((entry = rp_notification_first(&waiting)) != NULL && entry->unit == oldest)
		rp_notification_remove(&waiting, entry);
}

/* Deliver the oldest unit in a transaction of its own. */
static void
unit_deliver(void)
{
	uint64 oldest = rp_notification_first(&waiting)->unit;
	dlist_iter iter;

	StartTransactionCommand();
	dlist_foreach(iter, &waiting.entries)
	{
		const RpNotification *entry = dlist_container(RpNotification, link, iter.cur);

		if (entry->unit != oldest)
			break;
		Async_Notify(entry->channel, entry->payload);
	}
	CommitTransactionCommand();
	unit_remove();
}

/*
 * Take the lock of PreCommit_Notify() once for all units. Otherwise apply would queue behind the
 * clients for each of them. An abort releases the lock, too.
 */
static void
units_deliver(void)
{
	StartTransactionCommand();
	LockSharedObjectForSession(DatabaseRelationId, InvalidOid, 0, AccessExclusiveLock);
	CommitTransactionCommand();
	while (rp_notification_first(&waiting) != NULL)
		unit_deliver();
	UnlockSharedObjectForSession(DatabaseRelationId, InvalidOid, 0, AccessExclusiveLock);
}

/* After an ERROR: drop the oldest unit if the queue is full. Otherwise retry later. */
static void
delivery_failed(MemoryContext memory)
{
	int code = geterrcode();
	uint64 pause_ms;

	if (code != ERRCODE_PROGRAM_LIMIT_EXCEEDED && code != ERRCODE_LOCK_NOT_AVAILABLE &&
		code != ERRCODE_QUERY_CANCELED && code != ERRCODE_T_R_DEADLOCK_DETECTED)
		PG_RE_THROW();
	MemoryContextSwitchTo(memory);
	FlushErrorState();
	AbortOutOfAnyTransaction();
	if (code == ERRCODE_PROGRAM_LIMIT_EXCEEDED)
	{
		drop_report("the NOTIFY queue is full");
		unit_remove();
		return;
	}
	/* at random, so that two nodes that wait for each other do not retry together */
	pause_ms = pg_prng_uint64_range(&pg_global_prng_state, timeout_ms, 3 * (uint64) timeout_ms);
	due_us = rp_monotonic_us() + (int64) pause_ms * 1000;
	timeout_ms = Min(2 * timeout_ms, LAST_TIMEOUT_MS);
}

void
rp_notifications_deliver(void)
{
	MemoryContext memory = CurrentMemoryContext;

	Assert(!IsTransactionOrTransactionBlock());
	rp_waits_limit(timeout_ms, 0);
	PG_TRY();
	{
		units_deliver();
		timeout_ms = FIRST_TIMEOUT_MS;
	}
	PG_CATCH();
	{
		delivery_failed(memory);
	}
	PG_END_TRY();
	rp_waits_limit(0, 0);
	MemoryContextSwitchTo(memory);
}
