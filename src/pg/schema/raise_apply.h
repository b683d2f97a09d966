/*
 * raise_apply.h
 *	  Applies the setval() of another node.
 */
#ifndef RP_SCHEMA_RAISE_APPLY_H
#define RP_SCHEMA_RAISE_APPLY_H

#include "postgres.h"

#include "schema/line.h"

/* Apply a raise. ERROR if its caller may not set the sequence here. Needs an active snapshot. */
void rp_raise_apply(const RpSchemaLine *line);

#endif /* RP_SCHEMA_RAISE_APPLY_H */
