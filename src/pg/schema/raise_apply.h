/*
 * raise_apply.h
 *	  Applies the setval() of another node.
 */
#ifndef RP_SCHEMA_RAISE_APPLY_H
#define RP_SCHEMA_RAISE_APPLY_H

#include "postgres.h"

#include "schema/line.h"

/*
 * Apply a raise of another node. Raises an ERROR if the sequence has another owner here, unless the
 * caller may set it, too. Needs an active snapshot.
 */
void rp_raise_apply(const RpSchemaLine *line);

#endif /* RP_SCHEMA_RAISE_APPLY_H */
