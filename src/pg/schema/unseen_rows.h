/*
 * unseen_rows.h
 *	  Refuses to validate a constraint while displaced rows could violate it.
 */
#ifndef RP_SCHEMA_UNSEEN_ROWS_H
#define RP_SCHEMA_UNSEEN_ROWS_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Return a table with displaced rows for which a command validates a constraint, or InvalidOid. */
Oid rp_unseen_rows_table(const Node *statement);
/* ERROR if that has returned a table. */
void rp_unseen_rows_refuse(Oid table);

#endif /* RP_SCHEMA_UNSEEN_ROWS_H */
