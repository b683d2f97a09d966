/*
 * mark.h
 *	  Keeps statements as their clients have written them, so that they can be sent to another node.
 */
#ifndef RP_HOME_MARK_H
#define RP_HOME_MARK_H

#include "postgres.h"

#include "nodes/plannodes.h"

/* Install the hooks. */
void		rp_mark_install(void);
/* Return the statement from which a plan was made, before rewriting; NULL: it is not known. */
const Query *rp_marked_query(const PlannedStmt *plan);
/* Return a number that only this statement has in this session. Its plans have the same one. */
int			rp_mark_number(const PlannedStmt *plan);
/* Return a plan for a statement without parameters (text.h), which this changes; NULL if rules make several statements of it. */
PlannedStmt *rp_query_plan(Query *query, const char *query_string);

#endif							/* RP_HOME_MARK_H */
