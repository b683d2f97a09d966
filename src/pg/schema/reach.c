/*
 * reach.c
 *	  Which objects the rows of tables depend on.
 *
 * A command for a type, a schema or a sequence that no table uses cannot affect a row. If it fails
 * on another node, it is set aside there. The first command that lets a table use such an object
 * then waits for the failed command, because that node may have another object of the same name.
 *
 * Called by touched.c on the origin of a command, and by receive.c on the other nodes.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/index.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_type.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "schema/reach.h"
#include "support/depend.h"

static bool table_search(ObjectAddresses *visited, Oid class_id, Oid object_id);
static Oid constraint_domain(Oid constraint);
static List *names_collect(ObjectAddresses *visited, Oid class_id, Oid object_id, List *names);

bool
rp_reaches_table(const ObjectAddress *object)
{
	return table_search(new_object_addresses(), object->classId, object->objectId);
}

/* Search the objects that depend on one, depth first. */
static bool
table_search(ObjectAddresses *visited, Oid class_id, Oid object_id)
{
	char kind = class_id == RelationRelationId ? get_rel_relkind(object_id) : '\0';
	ListCell *cell;

	if (!OidIsValid(object_id) || !rp_object_visit(visited, class_id, object_id))
		return false;
	if (kind == RELKIND_RELATION || kind == RELKIND_PARTITIONED_TABLE)
		return true;
	if (kind == RELKIND_INDEX || kind == RELKIND_PARTITIONED_INDEX)
		return table_search(visited, RelationRelationId, IndexGetRelation(object_id, true));
	if (class_id == AttrDefaultRelationId)
		return table_search(visited, RelationRelationId,
							GetAttrDefaultColumnAddress(object_id).objectId);
	if (kind == RELKIND_COMPOSITE_TYPE)
		return table_search(visited, TypeRelationId, get_rel_type_id(object_id));
	if (class_id == ConstraintRelationId)
		return !OidIsValid(constraint_domain(object_id)) ||
			   table_search(visited, TypeRelationId, constraint_domain(object_id));
	foreach(cell, rp_dependents(class_id, object_id))
	{
		Form_pg_depend row = lfirst(cell);

		if (table_search(visited, row->classid, row->objid))
			return true;
	}
	return false;
}

/* Return the domain to which a constraint belongs, or InvalidOid. */
static Oid
constraint_domain(Oid constraint)
{
	HeapTuple tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(constraint));
	Oid domain = InvalidOid;

	if (HeapTupleIsValid(tuple))
	{
		domain = ((Form_pg_constraint) GETSTRUCT(tuple))->contypid;
		ReleaseSysCache(tuple);
	}
	return domain;
}

List *
rp_used_names(const List *objects)
{
	ObjectAddresses *visited = new_object_addresses();
	List *names = NIL;
	const ListCell *cell;

	foreach(cell, objects)
	{
		const ObjectAddress *object = lfirst(cell);
		/* the server reports a default by its column */
		Oid id = object->classId == AttrDefaultRelationId
					 ? GetAttrDefaultOid(object->objectId, (AttrNumber) object->objectSubId)
					 : object->objectId;

		names = names_collect(visited, object->classId, id, names);
	}
	return names;
}

/* Append the names of what an object uses, depth first. */
static List *
names_collect(ObjectAddresses *visited, Oid class_id, Oid object_id, List *names)
{
	ListCell *cell;

	if (object_id < FirstNormalObjectId || !rp_object_visit(visited, class_id, object_id))
		return names;
	/* the attributes of a composite type belong to its relation */
	if (class_id == TypeRelationId)
		names = names_collect(visited, RelationRelationId, get_typ_typrelid(object_id), names);
	foreach(cell, rp_dependencies(class_id, object_id))
	{
		Form_pg_depend row = lfirst(cell);
		ObjectAddress used = {row->refclassid, row->refobjid, 0};
		char *name = getObjectIdentity(&used, true);

		if (name != NULL)
			names = lappend(names, name);
		names = names_collect(visited, used.classId, used.objectId, names);
	}
	return names;
}
