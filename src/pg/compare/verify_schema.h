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
 * Compare the schema with those of these members (RpOther). Add a row to the result of verify() for
 * each node and each object that differs, and return the number of these objects. If a member could
 * not be compared, its `error` says why; otherwise `error` is NULL.
 */
uint64 rp_verify_schema(RpNode *node, const RpIdentity *me, const List *members, RpRow *out);

#endif /* RP_COMPARE_VERIFY_SCHEMA_H */
