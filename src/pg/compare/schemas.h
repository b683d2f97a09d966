/*
 * schemas.h
 *	  Compares the schema with that of another member, even while schema changes are running.
 */
#ifndef RP_COMPARE_SCHEMAS_H
#define RP_COMPARE_SCHEMAS_H

#include "postgres.h"

#include "compare/differences.h"
#include "compare/schema_objects.h"

/* A schema object that differs between this node and another member. */
typedef struct RpSchemaDifference
{
	const char *name;
	uint64 here;  /* hash of the local definition; 0 if this node lacks the object */
	uint64 there; /* hash of the member's definition; 0 if the member lacks the object */
} RpSchemaDifference;

/* The state of comparing the schema with one member, kept between calls of rp_schema_compare(). */
typedef struct RpSchemaComparison
{
	RpNode *node;
	MemoryContext memory;  /* holds the data of all fields below */
	MemoryContext round;   /* holds the data of `there` */
	uint64 digest;         /* hash of the whole local schema */
	P2pVector since;       /* this node's applied vector when the schema first had this digest */
	RpSchemaObjects there; /* the member's objects; there.major is 0 until it has listed them */
	List *differences;     /* the RpSchemaDifference entries that the last round found */
} RpSchemaComparison;

/* The result of rp_schema_compare(). */
typedef enum RpSchemaVerdict
{
	RP_SCHEMA_EQUAL,
	RP_SCHEMA_DIFFERS,   /* see RpSchemaComparison.differences */
	RP_SCHEMA_UNDECIDED, /* one of the nodes has to catch up: call again later */
	RP_SCHEMA_NO_ANSWER  /* the member did not answer; RpOther.call.error says why */
} RpSchemaVerdict;

/* Create the state for rp_schema_compare(), in a new child of CurrentMemoryContext. */
RpSchemaComparison *rp_schema_comparison_begin(RpNode *node);
/*
 * Compare the local schema with that of the member `other`. This never waits for apply. It returns
 * RP_SCHEMA_UNDECIDED instead, and the caller calls again later with the same `comparison` and
 * member. Call this in a transaction. It can raise the errors of rp_schema_objects(), and the
 * comparison can continue after them.
 */
RpSchemaVerdict rp_schema_compare(RpSchemaComparison *comparison, const RpIdentity *me,
								  RpOther *other);
/*
 * Ask all of `others` (RpOther) at once, and return those that have the same schema right now. The
 * rest need rp_schema_compare(). Their sessions stay open.
 */
List *rp_schema_equal_members(RpNode *node, const RpIdentity *me, const List *others);

#endif /* RP_COMPARE_SCHEMAS_H */
