/*
 * builtin.h
 *	  Which expressions a node computes for another one. Both nodes check these rules.
 */
#ifndef RP_ROWS_BUILTIN_H
#define RP_ROWS_BUILTIN_H

#include "postgres.h"

#include "nodes/nodes.h"

/*
 * Return whether the server itself has all functions for the values of a type, and whether these
 * values mean the same on all nodes. Enums count.
 */
bool rp_type_is_builtin(Oid type);
/*
 * Return whether the top node of an expression is of a known kind, has a built-in type, and calls
 * only immutable functions of the server itself. A column may have a domain over a built-in type.
 */
bool rp_node_is_builtin(Node *node);

#endif /* RP_ROWS_BUILTIN_H */
