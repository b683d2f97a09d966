/*
 * depend.h
 *	  Reads pg_depend and pg_shdepend, without a query.
 */
#ifndef RP_SUPPORT_DEPEND_H
#define RP_SUPPORT_DEPEND_H

#include "postgres.h"

#include "catalog/dependency.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_shdepend.h"
#include "nodes/pg_list.h"

/*
 * Return the rows of pg_depend that say what an object depends on. The result is a list of
 * Form_pg_depend, in CurrentMemoryContext.
 */
List *rp_dependencies(Oid class_id, Oid object_id);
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
 * Add an object to the set `visited` of a recursive search. Returns false if the object was already
 * in the set.
 */
bool rp_object_visit(ObjectAddresses *visited, Oid class_id, Oid object_id);

#endif /* RP_SUPPORT_DEPEND_H */
