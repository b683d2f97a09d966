/*
 * objects.h
 *	  Reads the objects of this database's schema from the catalogs, with their facts or hashes.
 */
#ifndef RP_SCHEMA_FACTS_OBJECTS_H
#define RP_SCHEMA_FACTS_OBJECTS_H

#include "postgres.h"

#include "catalog/objectaddress.h"
#include "nodes/pg_list.h"

#include "link/answer.h"

/* One object of the database's schema, such as a table or an index. */
typedef struct RpSchemaObject
{
	char *name;            /* its type and identity: "index public.orders_pkey" */
	char *table;           /* the qualified name of the relation to which it belongs, or "" */
	uint64 hash;           /* hash of its definition, or RP_NOT_COMPARED */
	uint64 portable;       /* hash of the parts that are equal in all major versions; 0: none */
	List *facts;           /* char *, sorted: see catalog_row.h */
	ObjectAddress address; /* of a local object */
	Oid relation;          /* the local relation that `table` names */
} RpSchemaObject;

/* The value of RpSchemaObject.hash if the object's whole table is left out of the comparison. */
#define RP_NOT_COMPARED 0

/*
 * Return the present objects with their hashes, sorted by name. left_out has OIDs of tables. This
 * sends keepalives on `answer`, unless that is NULL. A concurrent DROP can cause an ERROR.
 *
 * with_names: NOT NULL constraints are objects, too, and all other constraints are portable.
 */
List *rp_objects_hashed(List *left_out, bool with_names, RpCopyAnswer *answer);
/*
 * Return the objects that the active snapshot shows, with their facts instead. The first object
 * has an empty name, and its facts are the names of this server's catalog columns.
 */
List *rp_objects_described(RpCopyAnswer *answer);

#endif /* RP_SCHEMA_FACTS_OBJECTS_H */
