/*
 * pinned_name.c
 *	  The name of a relation, for a statement that we build from its OID.
 *
 * The server looks the name up again, and the statement often runs as the relation's owner. A lock
 * on the relation does not keep the owner of its schema from giving that name to a view of her own,
 * because ALTER SCHEMA takes no lock. So this file adds a lock on the name of a schema.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_namespace.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "query/catalog.h"
#include "query/pinned_name.h"

/* The part of a schema that is locked. The server locks only part 0. */
#define NAME_PART 1

bool
rp_name_pin(Oid relation)
{
	Oid schema;

	LockRelationOid(relation, AccessShareLock);
	schema = get_rel_namespace(relation);
	if (OidIsValid(schema))
		LockDatabaseObject(NamespaceRelationId, schema, NAME_PART, AccessShareLock);
	return OidIsValid(schema);
}

char *
rp_pinned_name(Oid relation)
{
	if (!rp_name_pin(relation))
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("the relation with OID %u has just been dropped", relation),
				errhint("Try again."));
	return rp_relation_name(relation);
}

Oid
rp_name_qualify(RangeVar *name)
{
	Oid relation = RangeVarGetRelid(name, NoLock, false);
	Oid schema = get_rel_namespace(relation);

	LockDatabaseObject(NamespaceRelationId, schema, NAME_PART, AccessShareLock);
	name->schemaname = get_namespace_name_or_temp(schema);
	if (name->schemaname == NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("relation \"%s\" does not exist", name->relname));
	return relation;
}

void
rp_targets_qualify_utility(RpUtilityCall *call)
{
	if (OidIsValid(rp_schema_oid()))
	{
		Node *statement;
		ListCell *cell;

		call->planned = copyObject(call->planned);
		statement = call->planned->utilityStmt;
		foreach(cell, IsA(statement, CopyStmt) ? list_make1(((CopyStmt *) statement)->relation)
											   : castNode(TruncateStmt, statement)->relations)
			(void) rp_name_qualify(lfirst(cell));
	}
	rp_utility_continue(call);
}

/* The server also calls the hook if a role without privileges names the present owner. */
void
rp_pinned_names_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (class_id != NamespaceRelationId || (access != OAT_DROP && access != OAT_POST_ALTER) ||
		!OidIsValid(rp_schema_oid()))
		return;
	if (access == OAT_DROP || has_privs_of_role(GetUserId(), rp_namespace_owner(object_id)))
		LockDatabaseObject(NamespaceRelationId, object_id, NAME_PART, AccessExclusiveLock);
}

bool
rp_lock_is_pin(const LOCKTAG *tag)
{
	return tag->locktag_type == LOCKTAG_OBJECT && tag->locktag_field2 == NamespaceRelationId &&
		   tag->locktag_field4 == NAME_PART;
}
