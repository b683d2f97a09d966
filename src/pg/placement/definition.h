/*
 * definition.h
 *	  Detects uncommitted changes to the definition of a table.
 */
#ifndef RP_PLACEMENT_DEFINITION_H
#define RP_PLACEMENT_DEFINITION_H

#include "postgres.h"

/*
 * Return whether this transaction has changed the name, schema, owner or columns of a table. The
 * other nodes learn of such a change only after the commit.
 */
bool rp_definition_is_new(Oid relation);

#endif /* RP_PLACEMENT_DEFINITION_H */
