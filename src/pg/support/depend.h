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

/* Return the rows that say what an object depends on: Form_pg_depend, in CurrentMemoryContext. */
List *rp_dependencies(Oid class_id, Oid object_id);
/* Like rp_dependencies(), but return the rows that say what depends on the object. */
List *rp_dependents(Oid class_id, Oid object_id);
/* Like rp_dependents(), but for a role, and in all databases: Form_pg_shdepend. */
List *rp_role_dependents(Oid role);
/* For a recursive search: add an object to visited. Return false if it was there already. */
bool rp_object_visit(ObjectAddresses *visited, Oid class_id, Oid object_id);

#endif /* RP_SUPPORT_DEPEND_H */
