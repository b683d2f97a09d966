/*
 * triggers.h
 *	  Fires the triggers of users for the rows that apply writes.
 *
 *	  rp_triggers_begin()		before a transaction of another node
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
 * Call when a transaction begins. *since_us is the time since which a trigger has blocked the
 * transaction (monotonic), or 0. triggers.c sets this time, and the caller resets it when the
 * transaction is applied.
 */
void rp_triggers_begin(int64 *since_us);
/* Return whether the table has a trigger that fires for rows of other nodes. */
bool rp_triggers_in(Relation rel);
/*
 * Note that a row was written to a table with triggers, to fire them later. old: its former TID,
 * NULL for an insert. new: its present TID, NULL for a delete. code_role: of the table's map.
 */
void rp_trigger_note(Relation rel, Oid code_role, ItemPointer old, ItemPointer new);
/*
 * Combine the delete of the row at this TID and the last insert into one update. Call for an update
 * that apply has carried out as a delete and an insert.
 */
void rp_triggers_join_halves(ItemPointer deleted);
/* A change is complete. Fire the triggers if enough rows were noted. */
void rp_triggers_continue(void);
/*
 * Fire the pending triggers now, because the rows are about to disappear, or the table is about to
 * change.
 */
void rp_triggers_fire(void);
/* Fire the pending triggers, and record which triggers have failed since the last call. */
void rp_triggers_end(void);
/* Forget everything, after an abort. */
void rp_triggers_abort(void);

#endif /* RP_ROWS_TRIGGERS_H */
