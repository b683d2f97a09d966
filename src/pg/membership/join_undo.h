/*
 * join_undo.h
 *	  Drops what an unfinished join has created in this database.
 */
#ifndef RP_JOIN_UNDO_H
#define RP_JOIN_UNDO_H

#include "postgres.h"

/*
 * Drop all objects that a join has created so far, and its plan. Returns false if there is no plan.
 * Waits for all processes that write for the join. Call in a transaction, as a superuser.
 */
bool rp_join_plan_drop(void);
/* Delete the rows of the plan (join/plan.c). Needs an open catalog. */
void rp_join_rows_delete(void);

#endif /* RP_JOIN_UNDO_H */
