/*
 * alone.h
 *	  Lets the sequences of a former node continue after the values of the whole group.
 */
#ifndef RP_SEQUENCES_ALONE_H
#define RP_SEQUENCES_ALONE_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Return where the divided sequences must continue. This needs the tables of the extension. */
List *rp_alone_plan(void);
/* Restore the users' definitions, and continue as planned. This does not need them. */
void rp_alone_continue(const List *plan);
/* Do both for a node that has left. One that joins again gets only the definitions. */
void rp_alone_after_leave(void);

#endif /* RP_SEQUENCES_ALONE_H */
