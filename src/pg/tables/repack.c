/*
 * repack.c
 *	  Recognizes the objects that pg_repack creates while it copies a table.
 *
 * guard/repack.c describes how a node works with pg_repack.
 */
#include "postgres.h"

#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_namespace.h"
#include "commands/extension.h"
#include "utils/lsyscache.h"

#include "query/catalog.h"
#include "tables/repack.h"

bool
rp_is_repack_schema(const char *name)
{
	Oid extension;

	if (name == NULL || strcmp(name, RP_REPACK_SCHEMA) != 0)
		return false;
	extension = get_extension_oid("pg_repack", true);
	return OidIsValid(extension) &&
		   getExtensionOfObject(NamespaceRelationId, get_namespace_oid(name, true)) == extension;
}

bool
rp_is_repack_trigger(const Trigger *trigger)
{
	char *schema;
	bool found;

	if (strcmp(trigger->tgname, RP_REPACK_TRIGGER) != 0)
		return false;
	schema = get_namespace_name(get_func_namespace(trigger->tgfoid));
	found = rp_is_repack_schema(schema);
	if (schema != NULL)
		pfree(schema); /* apply calls this for each row */
	return found;
}

int
rp_repack_trigger(Relation rel)
{
	for (int i = 0; rel->trigdesc != NULL && i < rel->trigdesc->numtriggers; i++)
	{
		if (rp_is_repack_trigger(&rel->trigdesc->triggers[i]))
			return i;
	}
	return -1;
}

void
rp_repack_absent_required(void)
{
	if (rp_is_repack_schema(RP_REPACK_SCHEMA) &&
		rp_catalog_execute(RP_REPACK_RELATIONS, SPI_OK_SELECT, NULL, 0) > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("cannot copy between nodes while pg_repack is running"),
				errhint("This is retried automatically. If pg_repack was killed, call "
						"repack.repack_drop('table'::regclass, 4) on its node."));
}

/* The type pk_N is the first object of a run. */
void
rp_repack_remains_drop(void)
{
	if (rp_is_repack_schema(RP_REPACK_SCHEMA))
		(void) rp_catalog_execute("SELECT repack.repack_drop(t.oid, 4) FROM pg_class t"
								  " JOIN pg_class k ON k.relname = 'pk_' || t.oid"
								  " WHERE k.relnamespace = 'repack'::regnamespace",
								  SPI_OK_SELECT, NULL, 0);
}
