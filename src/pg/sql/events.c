/*
 * events.c
 *	  The view events: what has happened in the group. log_event() adds a note to it.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/builtins.h"

#include "membership/setup.h"
#include "node/status/events.h"
#include "support/row_builder.h"

PG_FUNCTION_INFO_V1(rp_get_events);
PG_FUNCTION_INFO_V1(rp_log_event);

Datum
rp_get_events(PG_FUNCTION_ARGS)
{
	RpNode *node = rp_shared == NULL ? NULL : rp_node_find(MyDatabaseId);
	P2pEventLog *log = palloc(sizeof(P2pEventLog));
	RpRow row;

	rp_row_begin(&row, fcinfo);
	if (node == NULL)
		return (Datum) 0;
	rp_events_load(node);
	LWLockAcquire(&node->events->lock, LW_SHARED);
	memcpy(log, &node->events->log,
		   offsetof(P2pEventLog, entries) + node->events->log.n * sizeof(P2pEventEntry));
	LWLockRelease(&node->events->lock);
	for (const P2pEventEntry *entry = log->entries; entry < log->entries + log->n; entry++)
	{
		const P2pEvent *event = &entry->event;

		rp_row_int64(&row, (int64) entry->id);
		rp_row_time(&row, event->at);
		rp_row_text(&row, event->kind);
		rp_row_name(&row, event->node);
		rp_row_datum(&row, Int64GetDatum((int64) event->term), event->term == 0);
		rp_row_name(&row, event->reporter);
		rp_row_text(&row, event->message);
		rp_row_text(&row, psprintf("%016llx", (unsigned long long) event->key));
		rp_row_end(&row);
	}
	return (Datum) 0;
}

/* SQL: log_event(message text). It writes no row, so it works in each state of a node. */
Datum
rp_log_event(PG_FUNCTION_ARGS)
{
	const char *message = RP_ARG_TEXT(0, "message");

	rp_event_report_at_commit(rp_node_required(), (RpEvent) {RP_EVENT_NOTE}, "role \"%s\": %s",
							  GetUserNameFromId(GetUserId(), false), message);
	PG_RETURN_VOID();
}
