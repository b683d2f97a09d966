/*
 * schema.h
 *	  Executes the SQL in which pg_dump describes the sponsor's schema.
 */
#ifndef RP_JOIN_SCHEMA_H
#define RP_JOIN_SCHEMA_H

#include "postgres.h"

#include "nodes/nodes.h"
#include "nodes/pg_list.h"

#include "transfer/donor_session.h"

typedef struct RpJoinStatement
{
	const char *text;
	Oid index_on;        /* the table, if the statement only creates an index; or InvalidOid */
	Node *tree;          /* raw parse tree */
	Node *unchecked;     /* parse tree to execute instead of the text, or NULL */
	const char *grantor; /* of a GRANT or REVOKE; NULL: the owner */
} RpJoinStatement;

/*
 * Parse a script. Returns its statements (RpJoinStatement), except those that concern objects of
 * replp2p. Call in a transaction.
 */
List *rp_join_statements(const char *script);
/*
 * Execute statements from rp_join_statements(). orders is the sponsor's list
 * P2P_COPY_COLUMN_ORDERS, or NULL if the statements create no tables.
 */
void rp_join_execute(const List *statements, const RpJoinRows *orders);

#endif /* RP_JOIN_SCHEMA_H */
