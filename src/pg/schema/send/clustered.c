/*
 * clustered.c
 *	  The index by which a table was last ordered.
 *
 * CLUSTER t USING i writes the rows of a table in the order of an index, and marks the index for
 * the next time. The physical order of rows is local to each node, but this flag (indisclustered)
 * is part of the schema. So after the command, publish.c sends ALTER TABLE t CLUSTER ON i in the
 * name of the table's owner, or of the caller. That command does not run here: from PostgreSQL 17
 * on, CLUSTER needs fewer rights.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "catalog/catalog.h"
#include "catalog/index.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "query/catalog.h"
#include "query/privilege_level.h"
#include "schema/send/clustered.h"
#include "server/compat_rights.h"
#include "server/compat_statements.h"

bool
rp_clustered_by(Node *statement)
{
	const char *index = NULL;

	return rp_ordered_table(statement, &index) != NULL && index != NULL;
}

List *
rp_clustered_candidates(Node *statement)
{
	const char *name = NULL;
	Oid table = RangeVarGetRelid(rp_ordered_table(statement, &name), NoLock, true);
	Oid index = OidIsValid(table) ? get_relname_relid(name, get_rel_namespace(table)) : InvalidOid;
	List *candidates = NIL;
	ListCell *cell;

	/* without the index, the command will fail. Nobody can alter a system or TOAST table */
	if (!OidIsValid(index) || IsCatalogRelationOid(table) ||
		get_rel_persistence(table) == RELPERSISTENCE_TEMP ||
		IsToastNamespace(get_rel_namespace(table)))
		return NIL;
	/* for a partitioned table, CLUSTER marks the indexes of the partitions */
	foreach(cell, find_all_inheritors(index, NoLock, NULL))
	{
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_INDEX &&
			!get_index_isclustered(lfirst_oid(cell)))
			candidates = lappend_oid(candidates, lfirst_oid(cell));
	}
	return candidates;
}

char *
rp_clustered_command(Oid index)
{
	Oid table = IndexGetRelation(index, true);

	if (!OidIsValid(table) || !get_index_isclustered(index))
		return NULL;
	return psprintf("ALTER TABLE %s CLUSTER ON %s", rp_relation_name(table),
					quote_identifier(get_rel_name(index)));
}

bool
rp_role_can_alter(Oid role, Oid relation)
{
	return !rp_role_is_predefined(role) && has_privs_of_role(role, rp_table_owner(relation)) &&
		   rp_schema_is_usable(get_rel_namespace(relation), role);
}

Oid
rp_clustered_author(Oid index)
{
	Oid owner = rp_table_owner(index);

	if (rp_role_can_alter(owner, index))
		return owner;
	if (!rp_role_can_alter(GetUserId(), index))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("cannot replicate that index \"%s\" is the one for CLUSTER",
					   get_rel_name(index)),
				errhint("Let a superuser run this first: %s.", rp_clustered_command(index)));
	return GetUserId();
}
