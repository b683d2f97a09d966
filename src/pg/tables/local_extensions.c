/*
 * local_extensions.c
 *	  Other extensions whose own tables describe one node, and so are excluded.
 *
 * These extensions create tables from C, which only one node has (schema/send/undeclared.c). They
 * list them in tables of their own, such as _timescaledb_catalog.chunk. On another node, such a row
 * would name a table that is not there.
 *
 * A table is excluded when the script of its extension creates it, or else by create_group(). A
 * node that joins takes the exclusions of its sponsor. cli/queries/check.sql has the same advice.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_extension.h"
#include "commands/extension.h"
#include "utils/lsyscache.h"

#include "support/depend.h"
#include "tables/excluded.h"
#include "tables/local_extensions.h"

static const RpLocalExtension extensions[] = {
	{"timescaledb",
	 "hypertables of extension timescaledb are not replicated, and get no new chunks unless they "
	 "are excluded",
	 "Call replp2p.exclude_table() for each hypertable. It then works on its node."},
	{"pg_ivm",
	 "views of extension pg_ivm miss the changes of other nodes, and become wrong without an error",
	 "Use materialized views instead. Or call replp2p.exclude_table() for each view, and "
	 "refresh_immv() before you read it."},
};

bool
rp_extension_is_local(Oid extension)
{
	const char *name = OidIsValid(extension) ? get_extension_name(extension) : NULL;

	for (size_t i = 0; name != NULL && i < lengthof(extensions); i++)
	{
		if (strcmp(name, extensions[i].name) == 0)
			return true;
	}
	return false;
}

List *
rp_local_extensions(void)
{
	List *installed = NIL;

	for (size_t i = 0; i < lengthof(extensions); i++)
	{
		if (OidIsValid(get_extension_oid(extensions[i].name, true)))
			installed = lappend(installed, unconstify(RpLocalExtension *, &extensions[i]));
	}
	return installed;
}

static void
members_exclude(Oid extension)
{
	ListCell *cell;

	foreach(cell, rp_dependents(ExtensionRelationId, extension))
	{
		Form_pg_depend member = lfirst(cell);

		if (member->deptype == DEPENDENCY_EXTENSION && member->classid == RelationRelationId &&
			get_rel_relkind(member->objid) == RELKIND_RELATION)
			rp_exclusion_add(member->objid);
	}
}

void
rp_local_extensions_exclude(void)
{
	ListCell *cell;

	foreach(cell, rp_local_extensions())
	{
		const RpLocalExtension *extension = lfirst(cell);

		members_exclude(get_extension_oid(extension->name, false));
		ereport(WARNING, errmsg("%s", extension->problem), errhint("%s", extension->hint));
	}
}
