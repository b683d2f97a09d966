/*
 * lock_statements.h
 *	  Closes the tables of LOCK TABLE and TRUNCATE.
 */
#ifndef RP_SCHEMA_SEND_LOCK_STATEMENTS_H
#define RP_SCHEMA_SEND_LOCK_STATEMENTS_H

#include "postgres.h"

#include "nodes/nodes.h"

/*
 * Call this before the server runs such a statement. is_top_level: no function has issued it.
 * Raises the errors of rp_group_lock_take().
 */
void rp_lock_statement_close(const Node *statement, bool is_top_level);

#endif /* RP_SCHEMA_SEND_LOCK_STATEMENTS_H */
