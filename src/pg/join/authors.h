/*
 * authors.h
 *	  Whose code the server may run for a statement of the copied schema.
 */
#ifndef RP_JOIN_AUTHORS_H
#define RP_JOIN_AUTHORS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Return the role for rp_definition_begin() during one of a list of RpJoinStatement *. Returns
 * InvalidOid if the statement simplifies no expression.
 */
Oid rp_join_author(const List *statements, int position);

#endif /* RP_JOIN_AUTHORS_H */
