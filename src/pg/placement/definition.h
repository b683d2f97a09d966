/*
 * definition.h
 *	  Finds out whether the other nodes know a table as it is here.
 */
#ifndef RP_PLACEMENT_DEFINITION_H
#define RP_PLACEMENT_DEFINITION_H

#include "postgres.h"

/*
 * Return whether this transaction has changed the name, schema, owner or columns of a table. The
 * other nodes do not know that before the commit.
 */
bool rp_definition_is_new(Oid relation);

#endif /* RP_PLACEMENT_DEFINITION_H */
