/*
 * temporary.c
 *	  Which objects end with the session.
 *
 * When a session ends, the server drops its temporary schema's contents, and all that depends on
 * them. That is more than temporary tables: statistics on such a table, or a function with an
 * argument of its type, are in an ordinary schema. So this file follows pg_depend, as the server
 * does then. It needs to know no kind of object and no command.
 *
 * Every role can create a temporary view of a table, or a column of its type. That prevents commands of
 * other nodes, so such a session is ended like one that keeps a lock (node/blockers.c).
 *
 * Called by touched.c and receive.c.
 */
#include "postgres.h"

#include <signal.h>

#include "catalog/namespace.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_class.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "storage/proc.h"
#include "utils/lsyscache.h"

#include "schema/temporary.h"
#include "support/depend.h"

static RpTemporary search(Oid class_id, Oid object_id, ObjectAddresses *visited);

RpTemporary
rp_temporary(const ObjectAddress *object)
{
	ObjectAddresses *visited;
	RpTemporary found;
	Oid			id = object->objectId;
	Oid			schema;
	Oid			toast;

	GetTempNamespaceState(&schema, &toast);
	if (!OidIsValid(schema))
		return RP_NOT_TEMPORARY;
	/* the object access hook names a new default by its table and column */
	if (object->classId == AttrDefaultRelationId && object->objectSubId > 0)
		id = GetAttrDefaultOid(object->objectId, (AttrNumber) object->objectSubId);
	visited = new_object_addresses();
	found = search(object->classId, id, visited);
	free_object_addresses(visited);
	return found;
}

/* Return whether the row says that an object is in a schema, or is a part of another object. */
static bool
is_belonging(const FormData_pg_depend *row)
{
	return row->deptype != DEPENDENCY_NORMAL || row->refclassid == NamespaceRelationId;
}

/* Search depth first. An object that is in visited has been counted. */
static RpTemporary
search(Oid class_id, Oid object_id, ObjectAddresses *visited)
{
	RpTemporary found = RP_NOT_TEMPORARY;
	List	   *rows = NIL;
	ListCell   *cell;

	if (class_id == NamespaceRelationId)
		return isAnyTempNamespace(object_id) ? RP_IS_TEMPORARY : RP_NOT_TEMPORARY;
	if (!rp_object_visit(visited, class_id, object_id))
		return RP_NOT_TEMPORARY;
	/* what it belongs to comes first */
	foreach(cell, rp_dependencies(class_id, object_id))
		rows = is_belonging(lfirst(cell)) ? lcons(lfirst(cell), rows) : lappend(rows, lfirst(cell));
	foreach(cell, rows)
	{
		Form_pg_depend row = lfirst(cell);
		RpTemporary other = search(row->refclassid, row->refobjid, visited);

		found = Max(found, is_belonging(row) ? other : Min(other, RP_USES_TEMPORARY));
	}
	return found;
}

/* Add the temporary schemas of the objects that depend on one, also through others. */
static List *
users_find(ObjectAddresses *visited, Oid class_id, Oid object_id, List *schemas)
{
	ListCell   *cell;

	if (!OidIsValid(object_id) || !rp_object_visit(visited, class_id, object_id))
		return schemas;
	if (class_id == RelationRelationId)
		schemas = users_find(visited, TypeRelationId, get_rel_type_id(object_id), schemas);
	foreach(cell, rp_dependencies(class_id, object_id))
	{
		Form_pg_depend row = lfirst(cell);

		if (row->refclassid == NamespaceRelationId && isAnyTempNamespace(row->refobjid))
			schemas = list_append_unique_oid(schemas, row->refobjid);
		/* a rule or a default has no schema, but its relation has; it can also name those of other sessions */
		else if (is_belonging(row) && row->refclassid == RelationRelationId &&
				 get_rel_persistence(row->refobjid) == RELPERSISTENCE_TEMP)
			schemas = list_append_unique_oid(schemas, get_rel_namespace(row->refobjid));
	}
	foreach(cell, rp_dependents(class_id, object_id))
	{
		Form_pg_depend row = lfirst(cell);

		schemas = users_find(visited, row->classid, row->objid, schemas);
	}
	return schemas;
}

void
rp_temporary_users_end(const List *objects)
{
	ObjectAddresses *visited = new_object_addresses();
	List	   *schemas = NIL;
	ListCell   *cell;

	foreach(cell, objects)
		schemas = users_find(visited, ((ObjectAddress *) lfirst(cell))->classId, ((ObjectAddress *) lfirst(cell))->objectId, schemas);
	for (uint32 i = 0; i < ProcGlobal->allProcCount; i++)
	{
		const volatile PGPROC *proc = &ProcGlobal->allProcs[i];
		pid_t		pid = proc->pid;

		if (pid == 0 || pid == MyProcPid || proc->databaseId != MyDatabaseId ||
			!list_member_oid(schemas, proc->tempNamespaceId))
			continue;
		ereport(WARNING,
				(errmsg("terminating process %d, because its temporary objects hold up a schema change of another node", (int) pid),
				 errhint("replp2p.blocker_timeout sets after which time this happens.")));
		(void) kill(pid, SIGTERM);
	}
}
