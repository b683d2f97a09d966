/*
 * unseen_rows.h
 *	  Refuses to validate a constraint while displaced rows could violate it.
 */
#ifndef RP_SCHEMA_UNSEEN_ROWS_H
#define RP_SCHEMA_UNSEEN_ROWS_H

#include "postgres.h"

#include "nodes/nodes.h"

/* ERROR if a command has checked the rows of a table that has displaced rows. Call after it. */
void rp_unseen_rows_refuse(const Node *statement);

#endif /* RP_SCHEMA_UNSEEN_ROWS_H */
