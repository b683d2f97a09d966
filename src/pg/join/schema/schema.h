/*
 * schema.h
 *	  Executes the SQL in which pg_dump describes the sponsor's schema.
 */
#ifndef RP_JOIN_SCHEMA_SCHEMA_H
#define RP_JOIN_SCHEMA_SCHEMA_H

#include "postgres.h"

#include "nodes/nodes.h"
#include "nodes/pg_list.h"

#include "transfer/donor_session.h"

/* One statement of the script in which pg_dump describes the sponsor's schema. */
typedef struct RpJoinStatement
{
	const char *text;
	/* the indexed table, if the statement only creates an index; otherwise InvalidOid */
	Oid index_on;
	Node *tree; /* raw parse tree */
	/*
	 * variant of the parse tree that does not check existing rows, and runs instead of the text; or
	 * NULL
	 */
	Node *unchecked;
	const char *grantor; /* role that runs a GRANT or REVOKE; NULL means the object's owner */
} RpJoinStatement;

/*
 * Split a script from pg_dump into statements, and return them as a list of RpJoinStatement *.
 * Statements about objects of replp2p are omitted. Call this in a transaction.
 */
List *rp_join_statements(const char *script);

/*
 * Execute statements from rp_join_statements(). operators is the result of rp_join_operators(). For
 * the pre-data section, orders and rights are the sponsor's answers to P2P_COPY_COLUMN_ORDERS and
 * P2P_COPY_RIGHTS. Otherwise both are NULL. Call this between rp_join_write_begin() and
 * rp_join_write_commit().
 */
void rp_join_execute(const List *statements, const List *operators, const RpJoinRows *orders,
					 const RpJoinRows *rights);
/* Execute statements of our own in that way. */
void rp_join_run(const char *script);

/* Return whether this process is inside rp_join_execute(). */
bool rp_join_is_executing(void);

/* Build an index again, or all indexes of a materialized view, as their owner. In a write. */
void rp_join_reindex(Oid relation);

#endif /* RP_JOIN_SCHEMA_SCHEMA_H */
