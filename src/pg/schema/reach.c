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

static bool is_table_or_add(RpWalk *walk, Oid class_id, Oid object_id);
static Oid constraint_domain(Oid constraint);

bool
rp_reaches_table(const ObjectAddress *object)
{
	RpWalk walk = {0};
	bool found = false;

	(void) rp_walk_add(&walk, object->classId, object->objectId);
	while (!found && (object = rp_walk_next(&walk)) != NULL)
		found = is_table_or_add(&walk, object->classId, object->objectId);
	rp_walk_end(&walk);
	return found;
}

/* Return whether an object is a table, or one of its constraints. If not, add the objects that use
 * it. */
static bool
is_table_or_add(RpWalk *walk, Oid class_id, Oid object_id)
{
	char kind = class_id == RelationRelationId ? get_rel_relkind(object_id) : '\0';
	ListCell *cell;

	if (kind == RELKIND_RELATION || kind == RELKIND_PARTITIONED_TABLE ||
		(class_id == ConstraintRelationId && !OidIsValid(constraint_domain(object_id))))
		return true;
	if (kind == RELKIND_INDEX || kind == RELKIND_PARTITIONED_INDEX)
		(void) rp_walk_add(walk, RelationRelationId, IndexGetRelation(object_id, true));
	else if (class_id == AttrDefaultRelationId)
		(void) rp_walk_add(walk, RelationRelationId,
						   GetAttrDefaultColumnAddress(object_id).objectId);
	else if (kind == RELKIND_COMPOSITE_TYPE)
		(void) rp_walk_add(walk, TypeRelationId, get_rel_type_id(object_id));
	else if (class_id == ConstraintRelationId)
		(void) rp_walk_add(walk, TypeRelationId, constraint_domain(object_id));
	else
	{
		foreach(cell, rp_dependents(class_id, object_id))
			(void) rp_walk_add(walk, ((Form_pg_depend) lfirst(cell))->classid,
							   ((Form_pg_depend) lfirst(cell))->objid);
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

/* Add what an object uses, and append its names. */
static List *
uses_add(RpWalk *walk, const ObjectAddress *object, List *names)
{
	ListCell *cell;

	/* the attributes of a composite type belong to its relation */
	if (object->classId == TypeRelationId)
		(void) rp_walk_add(walk, RelationRelationId, get_typ_typrelid(object->objectId));
	foreach(cell, rp_dependencies(object->classId, object->objectId))
	{
		Form_pg_depend row = lfirst(cell);
		ObjectAddress used = {row->refclassid, row->refobjid, 0};
		char *name = getObjectIdentity(&used, true);

		if (name != NULL)
			names = lappend(names, name);
		(void) rp_walk_add(walk, used.classId, used.objectId);
	}
	return names;
}

List *
rp_used_names(const List *objects)
{
	RpWalk walk = {0};
	List *names = NIL;
	const ObjectAddress *object;
	const ListCell *cell;

	foreach(cell, objects)
	{
		object = lfirst(cell);
		/* the server reports a default by its column */
		(void) rp_walk_add(&walk, object->classId,
						   object->classId == AttrDefaultRelationId
							   ? GetAttrDefaultOid(object->objectId,
												   (AttrNumber) object->objectSubId)
							   : object->objectId);
	}
	while ((object = rp_walk_next(&walk)) != NULL)
	{
		if (object->objectId >= FirstNormalObjectId)
			names = uses_add(&walk, object, names);
	}
	rp_walk_end(&walk);
	return names;
}
