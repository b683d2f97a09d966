/*
 * names.c
 *	  Keeps a role from changing the names by which nodes know another role's rows.
 *
 * Between nodes, a table is known by its name, a value of an enum by its label, and an attribute by
 * its position. A role that swaps two of these during a request would get other rows than it has
 * asked for. So these commands need the rights of the owners of the tables concerned:
 *
 *	  ALTER SCHEMA ... RENAME		   the tables in the schema
 *	  RENAME VALUE, DROP ATTRIBUTE	   the placed tables that contain the type
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"

#include "guard/names.h"
#include "query/catalog.h"
#include "schema/send/publish.h"
#include "support/depend.h"
#include "tables/placement_label.h"

static void
owner_required(Oid table, const char *what)
{
	if (!has_privs_of_role(GetUserId(), rp_table_owner(table)))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("must be owner of table %s to %s", rp_relation_name(table), what),
				errdetail("The nodes of a replp2p group know tables and values by their names."),
				errhint("Run the command as a member of the roles that own the tables, or as a "
						"superuser."));
}

static void
schema_check(Oid schema)
{
	ListCell *cell;

	foreach(cell, rp_dependents(NamespaceRelationId, schema))
	{
		Form_pg_depend row = lfirst(cell);

		if (row->classid == RelationRelationId && get_rel_relkind(row->objid) == RELKIND_RELATION)
			owner_required(row->objid, "rename its schema");
	}
}

static void
type_check(Oid type)
{
	RpWalk walk = {0};
	const ObjectAddress *object;
	ListCell *cell;

	(void) rp_walk_add(&walk, TypeRelationId, type);
	while ((object = rp_walk_next(&walk)) != NULL)
	{
		foreach(cell, rp_dependents(TypeRelationId, object->objectId))
		{
			Form_pg_depend row = lfirst(cell);
			bool is_relation = row->classid == RelationRelationId;

			if (is_relation && rp_table_is_placed(row->objid))
				owner_required(row->objid, "change a type that it contains");
			if (is_relation || row->classid == TypeRelationId)
				(void) rp_walk_add(&walk, TypeRelationId,
								   is_relation ? get_rel_type_id(row->objid) : row->objid);
		}
	}
	rp_walk_end(&walk);
}

void
rp_names_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	RpTableCommand command;

	if ((access != OAT_POST_ALTER && access != OAT_DROP) || !rp_publish_current(&command) ||
		superuser())
		return;
	if (class_id == NamespaceRelationId && IsA(command.statement, RenameStmt))
		schema_check(object_id);
	else if (class_id == TypeRelationId && IsA(command.statement, AlterEnumStmt) &&
			 ((const AlterEnumStmt *) command.statement)->oldVal != NULL)
		type_check(object_id);
	else if (class_id == RelationRelationId && access == OAT_DROP && sub_id > 0)
		type_check(get_rel_type_id(object_id));
}
