/*
 * builtin.h
 *	  Which expressions a node computes for another one. Both nodes check these rules.
 */
#ifndef RP_PLACEMENT_BUILTIN_H
#define RP_PLACEMENT_BUILTIN_H

#include "postgres.h"

#include "nodes/nodes.h"

/*
 * Return whether all functions for the values of type are built into PostgreSQL, and the values
 * mean the same on all nodes. Enums count as built in; OID types do not.
 */
bool rp_type_is_builtin(Oid type);
/*
 * Return whether a holder may evaluate the top node of an expression for another member. The
 * expression node must be of a known kind, have a built-in type, and call only immutable built-in
 * functions. A column may have a domain over a built-in type. Child nodes are not checked.
 */
bool rp_node_is_builtin(Node *node);

#endif /* RP_PLACEMENT_BUILTIN_H */
