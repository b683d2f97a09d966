/*
 * verify_schema.h
 *	  The part of verify() that compares the schema.
 */
#ifndef RP_COMPARE_VERIFY_SCHEMA_H
#define RP_COMPARE_VERIFY_SCHEMA_H

#include "postgres.h"

#include "compare/differences.h"
#include "support/row_builder.h"

/*
 * Compare the local schema with that of each of `members` (a list of RpOther). For each object that
 * differs, add one row per node to `out`, the result of verify(). Returns the number of objects
 * that differ. Each member's call.error is set to the reason why it could not be compared, or to
 * NULL.
 */
uint64 rp_verify_schema(RpNode *node, const RpIdentity *me, const List *members, RpRow *out);

#endif /* RP_COMPARE_VERIFY_SCHEMA_H */
