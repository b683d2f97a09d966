/*
 * raise_apply.h
 *	  Applies the setval() of another node.
 */
#ifndef RP_SCHEMA_RAISE_APPLY_H
#define RP_SCHEMA_RAISE_APPLY_H

#include "postgres.h"

#include "schema/line.h"
#include "server/compat_version.h"

/* Find and lock the sequence that a raise names. Returns InvalidOid if there is none. */
Oid rp_raise_sequence(const RpSchemaLine *line);

/*
 * Apply a raise. ERROR if the sequence is missing, or the caller may not set it here. Needs an
 * active snapshot.
 */
void rp_raise_apply(const RpSchemaLine *line);

/* Raise the ERROR for a raise whose name no longer denotes its sequence. */
pg_noreturn void rp_raise_refuse(const RpSchemaLine *line);

#endif /* RP_SCHEMA_RAISE_APPLY_H */
