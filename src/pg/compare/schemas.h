/*
 * schemas.h
 *	  Compares the schema with that of another member, while both change it.
 */
#ifndef RP_COMPARE_SCHEMAS_H
#define RP_COMPARE_SCHEMAS_H

#include "postgres.h"

#include "compare/differences.h"
#include "compare/schema_objects.h"

/* An object that is not the same on both nodes. */
typedef struct RpSchemaDifference
{
	const char *name;
	uint64 here; /* hashes of its definition; 0: the node does not have it */
	uint64 there;
} RpSchemaDifference;

typedef struct RpSchemaComparison
{
	RpNode *node;
	MemoryContext memory;  /* holds the data of all fields below */
	MemoryContext round;   /* holds the data of `there` */
	uint64 digest;         /* of the schema here */
	P2pVector since;       /* what was applied here when it first had this digest */
	RpSchemaObjects there; /* major 0: the member has not listed its objects */
	List *differences;     /* RpSchemaDifference, of the last round */
} RpSchemaComparison;

typedef enum RpSchemaVerdict
{
	RP_SCHEMA_EQUAL,
	RP_SCHEMA_DIFFERS,   /* see differences */
	RP_SCHEMA_UNDECIDED, /* one of the nodes has to catch up: call again later */
	RP_SCHEMA_NO_ANSWER  /* see other->error */
} RpSchemaVerdict;

/* Begin a comparison. Its memory is a child of CurrentMemoryContext. */
RpSchemaComparison *rp_schema_comparison_begin(RpNode *node);
/*
 * Continue as far as possible without waiting for apply. Call in a transaction, always for the same
 * member. Can raise the errors of rp_schema_objects(); the comparison can continue after them.
 */
RpSchemaVerdict rp_schema_compare(RpSchemaComparison *comparison, const RpIdentity *me,
								  RpOther *other);

#endif /* RP_COMPARE_SCHEMAS_H */
