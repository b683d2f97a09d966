/*
 * triggers.c
 *	  Fires the triggers of users for the rows that apply writes.
 *
 * As in the server's own logical replication, a trigger fires only if it is ENABLE ALWAYS or ENABLE
 * REPLICA. It must also be AFTER ... FOR EACH ROW. A BEFORE trigger could change the row, and nodes
 * would differ. There are no statements here for which a trigger FOR EACH STATEMENT could fire.
 * preflight() lists both kinds.
 *
 * The row does not depend on what a trigger does. If one fails, its work is rolled back, the row
 * stays, and health() names the trigger (replp2p.failed_triggers). For that, each trigger would
 * need a subtransaction for each row. But a transaction with millions of them is a burden for the
 * whole server. So the triggers of up to BATCH rows first run in one subtransaction, as if one
 * statement had written the rows. They are run one by one only if one of them fails.
 *
 * If a client holds a conflicting lock, or the server lacks a resource, the whole transaction is
 * rolled back and applied again.
 *
 * A trigger runs as the owner of the table, in a restricted context (rights/owner.h). It can write
 * only to tables that are not replicated (guard/writes.c): rows that it wrote to replicated tables
 * would count as written by the origin, which does not have them. If a trigger takes longer than
 * replp2p.change_timeout, it is cancelled, and counts as failed.
 *
 * Deferrable triggers fire at once. The server would fire deferred ones in the commit, as a
 * superuser.
 *
 * The trigger of pg_repack is different, because a row that it misses is lost (guard/repack.c). It
 * fires for each write, in their order. If it fails, the transaction fails.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "catalog/pg_trigger.h"
#include "commands/trigger.h"
#include "executor/executor.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/triggers.h"
#include "support/error_text.h"
#include "support/replica_trigger.h"
#include "support/settings.h"
#include "tables/feed_label.h"
#include "tables/repack.h"

/* Triggers fire when this many rows are waiting, or at the end of the transaction. */
#define BATCH 1000
/* A change that removes a row which it has written itself does so within this many steps. */
#define STEPS 8

/* A row that was written, and whose triggers have not fired yet. */
typedef struct Event
{
	Oid relid;
	Oid code_role;       /* of the table: rights/table_role.h */
	ItemPointerData old; /* invalid: it was inserted */
	ItemPointerData new; /* invalid: it was deleted */
} Event;

/* A trigger that has failed in this transaction. */
typedef struct Failure
{
	Oid relid;
	NameData trigger;
	int64 times;
	ErrorData *error; /* the last one */
} Failure;

static List *events = NIL;   /* Event *; this and failures are in TopTransactionContext */
static List *repacked = NIL; /* Event *, for the trigger of pg_repack; there, too */
static int change_start = 0; /* index of the first event of the current change */
static List *failures = NIL; /* Failure * */
static volatile bool is_firing = false;

static bool is_replicated(const Trigger *trigger);
static Event *event_make(Relation rel, Oid code_role, ItemPointer old, ItemPointer new);
static void repacked_fire(void);
static bool events_fire_together(const List *rows);
static void event_fire(const Event *event, bool alone);
static bool is_due(Relation rel, const Trigger *trigger, const Event *event);
static bool column_changed(Relation rel, const Trigger *trigger, const Event *event);
static void trigger_fire(Relation rel, int number, const Trigger *trigger, const Event *event);
static ErrorData *error_take(void);
static void trigger_call(Relation rel, int number, const Event *event);
static bool is_of_the_trigger(int sqlerrcode);
static void failure_note(Relation rel, const Trigger *trigger, ErrorData *error);
static void failure_record(const Failure *failure);

bool
rp_triggers_in(Relation rel)
{
	for (int i = 0; rel->trigdesc != NULL && i < rel->trigdesc->numtriggers; i++)
	{
		if (is_replicated(&rel->trigdesc->triggers[i]))
			return true;
	}
	return false;
}

/*
 * Return whether a trigger fires for rows of other nodes. Those of foreign keys and of deferrable
 * constraints are internal: the origin has checked foreign keys, and deferred.c checks the others.
 * That of a received table only refuses the writes of clients.
 */
static bool
is_replicated(const Trigger *trigger)
{
	return rp_trigger_fires_on_replica(trigger) && !trigger->tgisinternal &&
		   TRIGGER_FOR_ROW(trigger->tgtype) && TRIGGER_FOR_AFTER(trigger->tgtype) &&
		   !TRIGGER_FOR_TRUNCATE(trigger->tgtype) && !rp_is_repack_trigger(trigger) &&
		   strcmp(trigger->tgname, RP_RECEIVED_TRIGGER) != 0;
}

static Event *
event_make(Relation rel, Oid code_role, ItemPointer old, ItemPointer new)
{
	Event *event = palloc0_object(Event);

	event->relid = RelationGetRelid(rel);
	event->code_role = code_role;
	if (old != NULL)
		event->old = *old;
	if (new != NULL)
		event->new = *new;
	return event;
}

void
rp_trigger_note_repacked(Relation rel, Oid code_role, ItemPointer old, ItemPointer new)
{
	MemoryContext context = MemoryContextSwitchTo(TopTransactionContext);

	repacked = lappend(repacked, event_make(rel, code_role, old, new));
	MemoryContextSwitchTo(context);
}

void
rp_trigger_note(Relation rel, Oid code_role, ItemPointer old, ItemPointer new)
{
	MemoryContext context = MemoryContextSwitchTo(TopTransactionContext);
	Event *event = event_make(rel, code_role, old, new);

	/* A row that is written and removed by the same change counts as never written. */
	for (int i = Max(change_start, list_length(events) - STEPS);
		 old != NULL && i < list_length(events); i++)
	{
		Event *earlier = list_nth(events, i);

		if (earlier->relid != event->relid || !ItemPointerIsValid(&earlier->new) ||
			!ItemPointerEquals(&earlier->new, old))
			continue;
		event->old = earlier->old;
		events = list_delete_nth_cell(events, i);
		break;
	}
	if (ItemPointerIsValid(&event->old) || ItemPointerIsValid(&event->new))
		events = lappend(events, event);
	MemoryContextSwitchTo(context);
}

void
rp_triggers_join_halves(ItemPointer deleted)
{
	Event *inserted = events == NIL ? NULL : llast(events);

	if (inserted == NULL || ItemPointerIsValid(&inserted->old) || !ItemPointerIsValid(deleted))
		return;
	for (int i = change_start; i < list_length(events); i++)
	{
		Event *event = list_nth(events, i);

		if (event->relid != inserted->relid || !ItemPointerIsValid(&event->old) ||
			ItemPointerIsValid(&event->new) || !ItemPointerEquals(&event->old, deleted))
			continue;
		inserted->old = event->old;
		events = list_delete_nth_cell(events, i);
		return;
	}
}

void
rp_triggers_continue(void)
{
	if (list_length(events) >= BATCH || list_length(repacked) >= BATCH)
		rp_triggers_fire();
	change_start = list_length(events);
}

/* Fire the triggers of users for all queued rows. */
static void
events_fire(void)
{
	List *rows = events;
	ListCell *cell;

	events = NIL;
	change_start = 0;
	CommandCounterIncrement();
	if (list_length(rows) == 1 || !events_fire_together(rows))
	{
		foreach(cell, rows)
			event_fire(lfirst(cell), true);
	}
	list_free_deep(rows);
}

void
rp_triggers_fire(void)
{
	is_firing = true;
	if (repacked != NIL)
		repacked_fire();
	if (events != NIL)
		events_fire();
	is_firing = false;
}

bool
rp_triggers_are_firing(void)
{
	return is_firing;
}

void
rp_triggers_end(void)
{
	ListCell *cell;

	rp_triggers_fire();
	foreach(cell, failures)
		failure_record(lfirst(cell));
	failures = NIL;
}

void
rp_triggers_abort(void)
{
	is_firing = false;
	events = NIL; /* their memory is gone */
	repacked = NIL;
	change_start = 0;
	failures = NIL;
}

/* Fire the trigger of pg_repack for all queued rows. */
static void
repacked_fire(void)
{
	MemoryContext memory = AllocSetContextCreate(CurrentMemoryContext, "replp2p repacked rows",
												 ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory);
	ListCell *cell;

	CommandCounterIncrement();
	foreach(cell, repacked)
	{
		const Event *event = lfirst(cell);
		Relation rel = table_open(event->relid, NoLock);
		RpOwner before;

		rp_owner_begin(event->code_role, &before);
		trigger_call(rel, rp_repack_trigger(rel), event);
		rp_owner_end(&before);
		table_close(rel, NoLock);
	}
	MemoryContextSwitchTo(old);
	MemoryContextDelete(memory);
	list_free_deep(repacked);
	repacked = NIL;
}

/*
 * Fire the triggers for all rows in one subtransaction. If one fails, roll back their work, and
 * return false.
 */
static bool
events_fire_together(const List *rows)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;
	volatile bool done = true;
	ListCell *cell;

	BeginInternalSubTransaction(NULL);
	PG_TRY();
	{
		foreach(cell, rows)
			event_fire(lfirst(cell), false);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		(void) error_take();
		done = false;
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
	return done;
}

/*
 * Return the role as which a trigger fires. Other roles can own a part of its arguments or
 * condition.
 */
static Oid
trigger_role(Relation rel, const Trigger *trigger, const Event *event)
{
	return trigger->tgisclone || trigger->tgqual != NULL ? event->code_role : rel->rd_rel->relowner;
}

/*
 * Fire the triggers for one row, in the order of their names. alone: if one fails, only its own
 * work is rolled back.
 */
static void
event_fire(const Event *event, bool alone)
{
	Relation rel = table_open(event->relid, NoLock);
	TriggerDesc *triggers = CopyTriggerDesc(rel->trigdesc); /* a trigger can change its table */
	RpOwner before;

	for (int i = 0; triggers != NULL && i < triggers->numtriggers; i++)
	{
		if (!is_due(rel, &triggers->triggers[i], event))
			continue;
		rp_owner_begin(trigger_role(rel, &triggers->triggers[i], event), &before);
		if (alone)
			trigger_fire(rel, i, &triggers->triggers[i], event);
		else
			trigger_call(rel, i, event);
		rp_owner_end(&before);
	}
	FreeTriggerDesc(triggers);
	table_close(rel, NoLock);
}

static bool
is_due(Relation rel, const Trigger *trigger, const Event *event)
{
	if (!is_replicated(trigger))
		return false;
	if (!ItemPointerIsValid(&event->old))
		return TRIGGER_FOR_INSERT(trigger->tgtype);
	if (!ItemPointerIsValid(&event->new))
		return TRIGGER_FOR_DELETE(trigger->tgtype);
	return TRIGGER_FOR_UPDATE(trigger->tgtype) &&
		   (trigger->tgnattr == 0 || column_changed(rel, trigger, event));
}

/*
 * Return whether a column of UPDATE OF has another value now. At the origin, the trigger fires if
 * the statement sets the column; but which columns it has set is not known here.
 */
static bool
column_changed(Relation rel, const Trigger *trigger, const Event *event)
{
	TupleTableSlot *slots[] = {table_slot_create(rel, NULL), table_slot_create(rel, NULL)};
	ItemPointerData places[] = {event->old, event->new};
	bool changed = false;

	for (int i = 0; i < 2; i++)
	{
		if (!table_tuple_fetch_row_version(rel, &places[i], SnapshotAny, slots[i]))
			elog(ERROR, "could not read a row that was just written");
		slot_getallattrs(slots[i]);
	}
	for (int i = 0; i < trigger->tgnattr && !changed; i++)
	{
		int a = trigger->tgattr[i] - 1;
		Form_pg_attribute att = TupleDescAttr(RelationGetDescr(rel), a);

		changed = slots[0]->tts_isnull[a] != slots[1]->tts_isnull[a] ||
				  (!slots[0]->tts_isnull[a] &&
				   !datum_image_eq(slots[0]->tts_values[a], slots[1]->tts_values[a], att->attbyval,
								   att->attlen));
	}
	for (int i = 0; i < 2; i++)
		ExecDropSingleTupleTableSlot(slots[i]);
	return changed;
}

/* Fire a trigger for one row. If it fails, roll back its work and note the failure. */
static void
trigger_fire(Relation rel, int number, const Trigger *trigger, const Event *event)
{
	MemoryContext context = CurrentMemoryContext;
	ResourceOwner owner = CurrentResourceOwner;

	BeginInternalSubTransaction(NULL);
	PG_TRY();
	{
		trigger_call(rel, number, event);
		ReleaseCurrentSubTransaction();
	}
	PG_CATCH();
	{
		failure_note(rel, trigger, error_take());
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	CurrentResourceOwner = owner;
}

/*
 * Roll back the subtransaction in which a trigger has failed, and return the error, in
 * TopTransactionContext. An error that does not concern the trigger is thrown again.
 */
static ErrorData *
error_take(void)
{
	bool overdue = rp_time_limit_stop();
	ErrorData *error;

	if (!overdue && !is_of_the_trigger(geterrcode()))
		PG_RE_THROW();
	MemoryContextSwitchTo(TopTransactionContext);
	error = CopyErrorData();
	FlushErrorState();
	RollbackAndReleaseCurrentSubTransaction();
	if (!overdue)
		return error;
	MemoryContextSwitchTo(TopTransactionContext);
	error->message = psprintf("it took longer than %d ms and was canceled (replp2p.change_timeout)",
							  rp_change_timeout_ms);
	return error;
}

/*
 * Have the server call one trigger. All that it allocates belongs to the subtransaction. The
 * columns of UPDATE OF are checked already.
 */
static void
trigger_call(Relation rel, int number, const Event *event)
{
	EState *estate = CreateExecutorState();
	ResultRelInfo *result = makeNode(ResultRelInfo);
	TupleTableSlot *new = table_slot_create(rel, &estate->es_tupleTable);
	ItemPointerData old_place = event->old;
	ItemPointerData new_place = event->new;
	int outer = rp_time_limit_begin(rp_change_timeout_ms);

	PushActiveSnapshot(GetLatestSnapshot());
	InitResultRelInfo(result, rel, 0, NULL, 0);
	estate->es_opened_result_relations = list_make1(result);
	for (int i = 0; i < result->ri_TrigDesc->numtriggers; i++)
	{
		Trigger *trigger = &result->ri_TrigDesc->triggers[i];

		if (i != number)
			trigger->tgenabled = TRIGGER_DISABLED;
		trigger->tgdeferrable = false;
		trigger->tginitdeferred = false;
		trigger->tgnattr = 0;
	}
	if (ItemPointerIsValid(&new_place) &&
		!table_tuple_fetch_row_version(rel, &new_place, SnapshotAny, new))
		elog(ERROR, "could not read a row that was just written");

	AfterTriggerBeginQuery();
	if (!ItemPointerIsValid(&old_place))
		ExecARInsertTriggers(estate, result, new, NIL, NULL);
	else if (!ItemPointerIsValid(&new_place))
		ExecARDeleteTriggers(estate, result, &old_place, NULL, NULL, false);
	else
		ExecARUpdateTriggers(estate, result, NULL, NULL, &old_place, NULL, new, NIL, NULL, false);
	AfterTriggerEndQuery(estate);
	ExecResetTupleTable(estate->es_tupleTable, false);
	FreeExecutorState(estate);
	PopActiveSnapshot();
	rp_time_limit_end(outer);
}

/*
 * Return whether an error concerns the trigger alone. Other errors would also prevent the row from
 * being stored, or disappear when the transaction is applied again.
 */
static bool
is_of_the_trigger(int sqlerrcode)
{
	int category = ERRCODE_TO_CATEGORY(sqlerrcode);

	return sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE &&
		   category != ERRCODE_TO_CATEGORY(ERRCODE_TRANSACTION_ROLLBACK) &&
		   category != ERRCODE_TO_CATEGORY(ERRCODE_INSUFFICIENT_RESOURCES) &&
		   category != ERRCODE_TO_CATEGORY(ERRCODE_OPERATOR_INTERVENTION);
}

/* Note that a trigger has failed. */
static void
failure_note(Relation rel, const Trigger *trigger, ErrorData *error)
{
	MemoryContext old;
	Failure *failure = NULL;
	ListCell *cell;

	foreach(cell, failures)
	{
		Failure *other = lfirst(cell);

		if (other->relid == RelationGetRelid(rel) &&
			strcmp(NameStr(other->trigger), trigger->tgname) == 0)
			failure = other;
	}
	if (failure == NULL)
	{
		old = MemoryContextSwitchTo(TopTransactionContext);
		failure = palloc0_object(Failure);
		failure->relid = RelationGetRelid(rel);
		namestrcpy(&failure->trigger, trigger->tgname);
		failures = lappend(failures, failure);
		MemoryContextSwitchTo(old);
	}
	failure->times++;
	if (failure->error != NULL)
		FreeErrorData(failure->error);
	failure->error = error;
}

/* Record the failures of a trigger for health(). The server's log gets the first one. */
static void
failure_record(const Failure *failure)
{
	const ErrorData *error = failure->error;
	RpArg args[] = {rp_arg_oid(failure->relid), rp_arg_name(NameStr(failure->trigger)),
					rp_arg_int8(failure->times), rp_arg_text(error->message),
					rp_arg_bool(rp_error_quotes_rows(error->sqlerrcode))};
	RpCatalog catalog;
	bool is_first;

	rp_catalog_open(&catalog);
	rp_catalog_run(
		"INSERT INTO replp2p.failed_triggers AS f"
		" (relation, trigger_name, failures, error_message, error_quotes_rows)"
		" VALUES ($1, $2, $3, $4, $5)"
		" ON CONFLICT (relation, trigger_name) DO UPDATE SET failures = f.failures + $3,"
		" last_failure = excluded.last_failure, error_message = $4, error_quotes_rows = $5"
		" RETURNING failures = $3",
		SPI_OK_INSERT_RETURNING, args, lengthof(args));
	is_first = DatumGetBool(rp_column(0, 1));
	rp_catalog_close(&catalog);
	if (is_first)
		ereport(WARNING, errcode(error->sqlerrcode),
				errmsg("trigger \"%s\" on table \"%s\" has failed for a row of another node: %s",
					   NameStr(failure->trigger), get_rel_name(failure->relid), error->message),
				error->context ? errdetail_internal("%s", error->context) : 0,
				errhint("The row is stored, and what the trigger did is undone. "
						"See replp2p.health()."));
}
