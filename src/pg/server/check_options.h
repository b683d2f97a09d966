/*
 * check_options.h
 *	  Shows a function each row just before a statement stores it.
 */
#ifndef RP_SERVER_CHECK_OPTIONS_H
#define RP_SERVER_CHECK_OPTIONS_H

#include "postgres.h"

#include "nodes/execnodes.h"

typedef void (*RpRowVisitor)(void *arg, TupleTableSlot *row);

/* Return whether rp_check_options_add() was called for this table of a statement. */
bool rp_check_options_exist(const ResultRelInfo *table);
/* Let two functions see the new rows of a table. They run after the checks of row security. */
void rp_check_options_add(EState *estate, ResultRelInfo *table, RpRowVisitor before_insert,
						  RpRowVisitor before_update, void *arg);
/* Let a further function see the new rows of updates. It may call rp_check_options_old_row(). */
void rp_check_options_add_update(EState *estate, ResultRelInfo *table, RpRowVisitor before_update,
								 void *arg);
/* Return the row that an update is about to replace, or NULL if that is not known. */
TupleTableSlot *rp_check_options_old_row(const ResultRelInfo *table);

#endif /* RP_SERVER_CHECK_OPTIONS_H */
