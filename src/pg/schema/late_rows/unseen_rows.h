/*
 * unseen_rows.h
 *	  Refuses to validate a constraint while displaced rows could violate it.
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
/* ERROR unless the list is empty. */
void rp_unseen_rows_refuse(const List *tables);
/* In apply: ERROR if a displaced row of these tables violates NOT NULL or a partition bound. */
void rp_unseen_rows_check(const List *tables);

#endif /* RP_SCHEMA_LATE_ROWS_UNSEEN_ROWS_H */
