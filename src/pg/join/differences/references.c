/*
 * references.c
 *	  Checks the foreign keys of single rows that were written without triggers.
 *
 * A published transaction must not refer to a row of a withheld one (resend.c). This calls the
 * server's own trigger functions, as ALTER TABLE does to validate a foreign key. Each key is
 * checked like NO ACTION, because the published rows include what its action has done.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tableam.h"
#include "catalog/pg_trigger.h"
#include "commands/trigger.h"
#include "utils/fmgrprotos.h"
#include "utils/snapmgr.h"

#include "join/differences/references.h"
#include "rights/owner.h"

bool
rp_has_references(Relation rel)
{
	for (int i = 0; rel->trigdesc != NULL && i < rel->trigdesc->numtriggers; i++)
	{
		if (RI_FKey_trigger_type(rel->trigdesc->triggers[i].tgfoid) != RI_TRIGGER_NONE)
			return true;
	}
	return false;
}

static void
trigger_call(Relation rel, Trigger *trigger, TupleTableSlot *row, bool is_old)
{
	LOCAL_FCINFO(call, 0);
	TriggerData data = {.type = T_TriggerData,
						.tg_event = TRIGGER_EVENT_ROW |
									(is_old ? TRIGGER_EVENT_DELETE : TRIGGER_EVENT_INSERT),
						.tg_relation = rel,
						.tg_trigtuple = ExecFetchSlotHeapTuple(row, false, NULL),
						.tg_trigger = trigger,
						.tg_trigslot = row};
	RpOwner before;

	InitFunctionCallInfoData(*call, NULL, 0, InvalidOid, (Node *) &data, NULL);
	rp_owner_begin(rel->rd_rel->relowner, &before);
	(void) (is_old ? RI_FKey_noaction_del(call) : RI_FKey_check_ins(call));
	rp_owner_end(&before);
}

void
rp_references_check(Oid relid, ItemPointer tid, bool is_old)
{
	Relation rel = table_open(relid, NoLock);
	TriggerDesc *triggers = CopyTriggerDesc(rel->trigdesc);
	TupleTableSlot *row = table_slot_create(rel, NULL);

	if (!table_tuple_fetch_row_version(rel, tid, SnapshotAny, row))
		elog(ERROR, "could not fetch a row that this transaction has written");
	for (int i = 0; i < triggers->numtriggers; i++)
	{
		Trigger *trigger = &triggers->triggers[i];

		if (trigger->tgisinternal && RI_FKey_trigger_type(trigger->tgfoid) != RI_TRIGGER_NONE &&
			(is_old ? TRIGGER_FOR_DELETE(trigger->tgtype) : TRIGGER_FOR_INSERT(trigger->tgtype)))
			trigger_call(rel, trigger, row, is_old);
	}
	ExecDropSingleTupleTableSlot(row);
	FreeTriggerDesc(triggers);
	table_close(rel, NoLock);
}
