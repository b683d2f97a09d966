/*
 * schema_objects.h
 *	  The objects of this database's schema with their hashes, to compare it with that of a member.
 */
#ifndef RP_COMPARE_SCHEMA_OBJECTS_H
#define RP_COMPARE_SCHEMA_OBJECTS_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "nodes/pg_list.h"

#include "p2p_compare.h"

#include "node/shmem.h"
#include "schema/facts/objects.h"

/* The objects of one node's schema. */
typedef struct RpSchemaObjects
{
	List *objects;    /* RpSchemaObject, sorted by name */
	uint64 digest;    /* hash of all objects */
	uint32 major;     /* major version of PostgreSQL on the node */
	bool has_names;   /* see P2P_PROTOCOL_CONSTRAINT_NAMES */
	P2pVector vector; /* covers all transactions that were applied when the objects were read */
} RpSchemaObjects;

/*
 * List and hash all objects of this database's schema into *schema, in CurrentMemoryContext.
 * Returns false if schema changes of other nodes are under way, or if capture is behind. ERROR if a
 * table stays locked for longer than lock_timeout. A concurrent DROP can also cause an ERROR.
 */
bool rp_schema_objects(RpNode *node, RpSchemaObjects *schema);
/*
 * Answer another member's request P2P_COMPARE_SCHEMA. The answer lists the local objects if the two
 * schemas differ.
 */
void rp_serve_schema(RpNode *node, const P2pCompare *compare, StringInfo reply);

#endif /* RP_COMPARE_SCHEMA_OBJECTS_H */
