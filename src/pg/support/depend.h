/*
 * depend.h
 *	  Reads pg_depend and pg_shdepend, without a query.
 */
#ifndef RP_SUPPORT_DEPEND_H
#define RP_SUPPORT_DEPEND_H

#include "postgres.h"

#include "access/htup.h"
#include "catalog/dependency.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_shdepend.h"
#include "nodes/pg_list.h"
#include "utils/hsearch.h"

/*
 * Return the rows of pg_depend that say what an object depends on. The result is a list of
 * Form_pg_depend, in CurrentMemoryContext.
 */
List *rp_dependencies(Oid class_id, Oid object_id);
/* The same, but only those that this transaction has written since a command id, if it is valid. */
List *rp_dependencies_since(Oid class_id, Oid object_id, CommandId since);
/*
 * Return the rows of pg_depend that say what depends on an object. The result is a list of
 * Form_pg_depend, in CurrentMemoryContext.
 */
List *rp_dependents(Oid class_id, Oid object_id);
/*
 * Return the rows of pg_shdepend that say what depends on a role, in all databases. The result is a
 * list of Form_pg_shdepend, in CurrentMemoryContext.
 */
List *rp_role_dependents(Oid role);

/*
 * A search through objects, each of which is visited once. It needs no recursion, because any role
 * can build a chain that is deeper than the stack. Initialize it with zeros.
 */
typedef struct RpWalk
{
	HTAB *seen;    /* in the memory context of the first rp_walk_add() */
	List *waiting; /* ObjectAddress * */
} RpWalk;

/* Add an object to those that wait. Returns false if it was added before, or has no OID. */
bool rp_walk_add(RpWalk *walk, Oid class_id, Oid object_id);
/* Return whether an object was added. */
bool rp_walk_has(const RpWalk *walk, Oid class_id, Oid object_id);
/* Return an object that waits, or NULL. */
const ObjectAddress *rp_walk_next(RpWalk *walk);
/* Free the memory of a search. */
void rp_walk_end(RpWalk *walk);

/* Return an object's OID. The object access hook names a new default by its table and column. */
Oid rp_accessed_oid(const ObjectAddress *object);
/* Return a copy of an object's row, or NULL. In that hook, no cache has the new row yet. */
HeapTuple rp_accessed_row(Oid class_id, Oid object_id);
/* Return the schema of an object, or InvalidOid if it has none or is gone. Takes no lock. */
Oid rp_object_schema(Oid class_id, Oid object_id);
/* The same, for its owner. */
Oid rp_object_owner(Oid class_id, Oid object_id);
/* The same, for its unqualified name, or NULL. */
const char *rp_object_name(Oid class_id, Oid object_id);
/* Return whether a role has the rights of the owner of an object, or of one that it depends on. */
bool rp_depends_on_role(const ObjectAddress *object, Oid role);

#endif /* RP_SUPPORT_DEPEND_H */
