/*
 * triggers.h
 *	  Fires the triggers of users for the rows that apply writes.
 *
 *	  rp_trigger_note()			where a row is written (row.c)
 *	  rp_triggers_continue()	after each change
 *	  rp_triggers_end()			at the end of each transaction that writes rows
 */
#ifndef RP_ROWS_TRIGGERS_H
#define RP_ROWS_TRIGGERS_H

#include "postgres.h"

#include "storage/itemptr.h"
#include "utils/relcache.h"

/*
 * Return whether rel has a trigger that fires for the rows that apply writes. Those are AFTER ...
 * FOR EACH ROW triggers that are ENABLE ALWAYS or ENABLE REPLICA.
 */
bool rp_triggers_in(Relation rel);
/*
 * Queue a row that was written to rel, so that its triggers fire later. old is the row's former
 * TID, or NULL for an insert. new is its present TID, or NULL for a delete. code_role is the
 * table's RpRelationMap.role.
 */
void rp_trigger_note(Relation rel, Oid code_role, ItemPointer old, ItemPointer new);
/* Like rp_trigger_note(), but for the trigger of pg_repack. */
void rp_trigger_note_repacked(Relation rel, Oid code_role, ItemPointer old, ItemPointer new);
/*
 * Make triggers see one update where apply has carried out an update as a delete and an insert.
 * This combines the queued delete of the row at the TID `deleted` with the insert that was queued
 * last.
 */
void rp_triggers_join_halves(ItemPointer deleted);
/* Fire the queued triggers if enough rows have been queued. Call after each change. */
void rp_triggers_continue(void);
/*
 * Fire the triggers for all queued rows now. Call this before the rows disappear, or before their
 * table is altered.
 */
void rp_triggers_fire(void);
/* Return whether rp_triggers_fire() runs, or has failed. A signal handler may call this. */
bool rp_triggers_are_firing(void);
/*
 * Fire the triggers for all queued rows, and record in replp2p.failed_triggers which triggers have
 * failed since the last call. Call at the end of each transaction that writes rows.
 */
void rp_triggers_end(void);
/* Discard the queued rows and the noted trigger failures. Call after an abort. */
void rp_triggers_abort(void);

#endif /* RP_ROWS_TRIGGERS_H */
