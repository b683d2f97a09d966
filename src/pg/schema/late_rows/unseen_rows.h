/*
 * unseen_rows.h
 *	  Validates a new constraint for the displaced rows of its table.
 */
#ifndef RP_SCHEMA_LATE_ROWS_UNSEEN_ROWS_H
#define RP_SCHEMA_LATE_ROWS_UNSEEN_ROWS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* The tables with displaced rows that a command constrains; lists of OIDs. */
typedef struct RpUnseenRows
{
	List *by_check; /* by a CHECK, or by a domain */
	List *by_value; /* by NOT NULL, or by a partition bound */
} RpUnseenRows;

/* Find these tables, under the settings of the command. `narrowed`: see proofs.h. */
RpUnseenRows rp_unseen_rows_find(const Node *statement, const List *narrowed);
/* On the origin: discard the displaced rows that violate a constraint, or raise an ERROR. */
void rp_unseen_rows_resolve(const Node *statement, const RpUnseenRows *unseen);
/* On the origin: ERROR if a command has converted a displaced row into one that is not allowed. */
void rp_unseen_rows_check_converted(const Node *statement, const List *tables);
/* In apply: ERROR if a displaced row of these tables may violate a CHECK. */
void rp_unseen_rows_check_conditions(const Node *statement, const List *tables);
/* In apply: ERROR if a displaced row of these tables violates NOT NULL or a partition bound. */
void rp_unseen_rows_check(const List *tables);

#endif /* RP_SCHEMA_LATE_ROWS_UNSEEN_ROWS_H */
