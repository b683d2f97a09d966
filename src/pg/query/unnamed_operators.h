/*
 * unnamed_operators.h
 *	  Finds the comparisons whose text does not name the schema of their operator.
 */
#ifndef RP_QUERY_UNNAMED_OPERATORS_H
#define RP_QUERY_UNNAMED_OPERATORS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* The comparisons of one clause, such as NULLIF. */
typedef struct RpClause
{
	const char *syntax; /* its name, for a message */
	List *operators;    /* OIDs; NIL if the node is no such clause */
	/* where the text is looked up with an empty search_path: that of the first operator of a row */
	Oid schema;
} RpClause;

/* Return the clause that one node of an analyzed expression or query is. */
RpClause rp_clause_of(Node *node);
/* Return whether parsing the text of a clause finds one of its operators again. */
bool rp_clause_finds(const RpClause *clause, Oid operator);

#endif /* RP_QUERY_UNNAMED_OPERATORS_H */
