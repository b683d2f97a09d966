/*
 * alone.h
 *	  Lets the sequences of a former node continue after the values of the whole group.
 */
#ifndef RP_SEQUENCES_ALONE_H
#define RP_SEQUENCES_ALONE_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Return the value with which each divided sequence must continue, for rp_alone_continue(). This
 * needs the tables of the extension.
 */
List *rp_alone_positions_find(void);
/*
 * Restore the users' definitions, and set the sequences to `positions`. This also works after the
 * extension is dropped.
 */
void rp_alone_continue(const List *positions);
/* Do both for a node that has left. One that joins again gets only the definitions. */
void rp_alone_after_leave(void);

#endif /* RP_SEQUENCES_ALONE_H */
