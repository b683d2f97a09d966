/*
 * join_undo.h
 *	  Undoes what an unfinished join has done to the schema of this database.
 */
#ifndef RP_JOIN_UNDO_H
#define RP_JOIN_UNDO_H

#include "postgres.h"

#include "utils/snapshot.h"

/*
 * Record what this transaction has created or altered. before is a snapshot of this transaction
 * that sees none of that.
 */
void rp_join_undo_note(Snapshot before);
/*
 * Undo what rp_join_undo_note() has recorded, and delete the join's plan (join/plan/plan.c).
 * Return false if there was no plan. This waits for all processes that write for the join. Call in
 * a transaction, as a superuser.
 */
bool rp_join_plan_drop(void);
/*
 * Empty the tables that hold the plan of a join (join/plan/plan.c). Call after rp_catalog_open().
 */
void rp_join_rows_delete(void);

#endif /* RP_JOIN_UNDO_H */
