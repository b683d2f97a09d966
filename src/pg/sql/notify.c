/*
 * notify.c
 *	  NOTIFY, and send_notification(), which the planner calls in place of pg_notify().
 *
 * The server notifies the listeners of this node as usual. The session also keeps a list. Before
 * the commit, it inserts each entry into replp2p.sent_notifications, and deletes it at once. Other
 * nodes get the inserts with the transaction (apply/write/notifications.c). Nothing is written
 * earlier, because a notification is also allowed during a parallel query.
 *
 * No notification is refused. On a node that accepts no writes, it stays local.
 *
 * The callbacks are registered with the first notification. So they precede the checks of a commit
 * in hooks.c, and a leader treats the transaction like any other that has written.
 */
#include "postgres.h"

#include "access/heapam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "commands/async.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "replication/origin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "apply/write/notifications.h"
#include "guard/writes.h"
#include "node/subjects/fast_path.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rights/actor.h"
#include "server/compat_origins.h"
#include "server/compat_rights.h"
#include "sql/notify.h"
#include "support/notification_list.h"
#include "support/settings.h"
#include "tables/replicated.h"
#include "tables/silent_changes.h"

PG_FUNCTION_INFO_V1(rp_send_notification);

static RpNotificationList unsent; /* of the current transaction */

static void unsent_add(const char *channel, const char *payload);
static void xact_event(XactEvent event, void *arg);
static void subxact_event(SubXactEvent event, SubTransactionId self, SubTransactionId parent,
						  void *arg);
static void unsent_write(Oid relid);

/* SQL: send_notification(channel text, payload text): pg_notify() for all nodes. */
Datum
rp_send_notification(PG_FUNCTION_ARGS)
{
	const char *channel = PG_ARGISNULL(0) ? "" : text_to_cstring(PG_GETARG_TEXT_PP(0));
	const char *payload = PG_ARGISNULL(1) ? "" : text_to_cstring(PG_GETARG_TEXT_PP(1));

	if (!rp_function_is_executable(F_PG_NOTIFY, GetUserId()))
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_FUNCTION, "pg_notify");
	PreventCommandDuringRecovery("NOTIFY");
	if (!rp_notification_take(channel, payload))
	{
		Async_Notify(channel, payload);
		unsent_add(channel, payload);
	}
	PG_RETURN_VOID();
}

void
rp_notify_utility(RpUtilityCall *call)
{
	const NotifyStmt *notify = castNode(NotifyStmt, call->planned->utilityStmt);
	const char *payload = notify->payload != NULL ? notify->payload : "";

	if (rp_notification_take(notify->conditionname, payload))
		return;
	rp_utility_continue(call);
	unsent_add(notify->conditionname, payload);
}

/*
 * Remember a notification that the server has accepted, if it is one of a client. A trigger that
 * fires for the rows of a subscription also fires on the other nodes.
 */
static void
unsent_add(const char *channel, const char *payload)
{
	static bool is_registered = false;

	if (!rp_replicate_notify || rp_shared == NULL || rp_in_worker || rp_session_is_of_peer() ||
		replorigin_session_origin != InvalidRepOriginId || !OidIsValid(rp_schema_oid()) ||
		strcmp(channel, RP_SILENT_CHANGE_CHANNEL) == 0)
		return;
	if (!is_registered)
	{
		RegisterXactCallback(xact_event, NULL);
		RegisterSubXactCallback(subxact_event, NULL);
		is_registered = true;
	}
	rp_fast_path_leave();
	rp_notification_add(&unsent, channel, payload, 0);
}

static void
xact_event(XactEvent event, void *arg)
{
	if (rp_notification_first(&unsent) == NULL)
		return;
	if (event == XACT_EVENT_PRE_COMMIT && OidIsValid(rp_catalog_table(RP_SENT_NOTIFICATIONS)) &&
		rp_writes_reach_group())
		unsent_write(rp_catalog_table(RP_SENT_NOTIFICATIONS));
	rp_notifications_roll_back(&unsent, TopSubTransactionId);
}

static void
subxact_event(SubXactEvent event, SubTransactionId self, SubTransactionId parent, void *arg)
{
	if (event == SUBXACT_EVENT_ABORT_SUB)
		rp_notifications_roll_back(&unsent, self);
}

/* This uses no SQL, because the transaction may be read-only. */
static void
unsent_write(Oid relid)
{
	Relation table = table_open(relid, RowExclusiveLock);
	RpNotification *entry;

	/* from PostgreSQL 18 on, an assertion demands one for each table that has a TOAST table */
	PushActiveSnapshot(GetCatalogSnapshot(relid));
	while ((entry = rp_notification_first(&unsent)) != NULL)
	{
		Datum values[] = {CStringGetTextDatum(entry->channel), CStringGetTextDatum(entry->payload)};
		bool nulls[lengthof(values)] = {0};
		HeapTuple row = heap_form_tuple(RelationGetDescr(table), values, nulls);

		CHECK_FOR_INTERRUPTS();
		simple_heap_insert(table, row);
		CommandCounterIncrement();
		simple_heap_delete(table, &row->t_self);
		heap_freetuple(row);
		pfree(DatumGetPointer(values[0]));
		pfree(DatumGetPointer(values[1]));
		rp_notification_remove(&unsent, entry);
	}
	PopActiveSnapshot();
	table_close(table, NoLock);
}
