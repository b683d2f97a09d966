/*
 * copied_types.h
 *	  Types that a command names as column%TYPE.
 */
#ifndef RP_SCHEMA_COPIED_TYPES_H
#define RP_SCHEMA_COPIED_TYPES_H

#include "postgres.h"

#include "nodes/nodes.h"

/*
 * Return whether the signature of a function in the command takes a type from a temporary relation.
 * Call this before the command runs.
 */
bool rp_copies_temporary_type(Node *node);

#endif /* RP_SCHEMA_COPIED_TYPES_H */
