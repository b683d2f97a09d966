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

typedef struct RpSchemaObject
{
	char *name;      /* its type and identity: "index public.orders_pkey" */
	char *table;     /* the qualified name of the relation to which it belongs, or "" */
	uint64 hash;     /* of its definition; RP_NOT_COMPARED: its whole table is left out */
	uint64 portable; /* hash of the parts that are equal in all major versions; 0: none */
} RpSchemaObject;

#define RP_NOT_COMPARED 0

typedef struct RpSchemaObjects
{
	List *objects;    /* RpSchemaObject, sorted by name */
	uint64 digest;    /* hash of all objects */
	uint32 major;     /* version of the server */
	P2pVector vector; /* contains all that was applied when they were read */
} RpSchemaObjects;

/*
 * Read the schema, in CurrentMemoryContext. Return false if it is about to change, because commands
 * of other nodes are under way, or if capture is behind. ERROR if a table stays locked for longer
 * than lock_timeout, and possibly if an object is dropped meanwhile.
 */
bool rp_schema_objects(RpNode *node, RpSchemaObjects *schema);
/* Answer a request for P2P_COMPARE_SCHEMA. */
void rp_serve_schema(RpNode *node, const P2pCompare *compare, StringInfo reply);

#endif /* RP_COMPARE_SCHEMA_OBJECTS_H */
