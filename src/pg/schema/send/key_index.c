/*
 * key_index.c
 *	  The index by which other nodes find the rows of a table that has no primary key.
 *
 * Some schemas have a unique index in place of a primary key. The server writes the key of a
 * deleted row to the WAL only if the index is the table's replica identity. So the extension sets
 * the replica identity: for all tables when the database becomes the first node of a group, and
 * later after each command that creates or alters a table or an index. Joining nodes get the
 * setting with the schema.
 *
 * pg_dump can restore a unique index before the primary key. So if a table gets a primary key
 * later, and its replica identity is the index that this file chooses, the primary key becomes the
 * replica identity.
 *
 * A replica identity that a user sets is left alone.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/relation.h"
#include "catalog/index.h"
#include "catalog/pg_index.h"
#include "commands/trigger.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "query/catalog.h"
#include "query/pinned_name.h"
#include "query/sql_command.h"
#include "schema/command.h"
#include "schema/send/key_index.h"
#include "tables/excluded.h"
#include "tables/replica_identity.h"
#include "tables/replicated.h"

static Oid best_index(Relation rel, bool may_be_primary);
static bool is_suitable(Relation rel, Relation index);

/* Return the suitable index with the fewest columns, and the first one by name among equals. */
static Oid
best_index(Relation rel, bool may_be_primary)
{
	List *indexes = RelationGetIndexList(rel);
	Oid best = InvalidOid;
	int fewest = INDEX_MAX_KEYS + 1;
	ListCell *cell;

	foreach(cell, indexes)
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);
		int columns = index->rd_index->indnkeyatts;

		if (is_suitable(rel, index) && (may_be_primary || !index->rd_index->indisprimary) &&
			(columns < fewest ||
			 (columns == fewest && strcmp(RelationGetRelationName(index), get_rel_name(best)) < 0)))
		{
			best = RelationGetRelid(index);
			fewest = columns;
		}
		index_close(index, NoLock);
	}
	list_free(indexes);
	return best;
}

/*
 * An index is suitable if ALTER TABLE ... REPLICA IDENTITY accepts it, and none of its columns is
 * generated.
 */
static bool
is_suitable(Relation rel, Relation index)
{
	if (!index->rd_index->indisunique || !index->rd_index->indimmediate ||
		!index->rd_index->indisvalid || index->rd_index->indisexclusion ||
		/* without calling functions that belong to other roles */
		!heap_attisnull(index->rd_indextuple, Anum_pg_index_indexprs, NULL) ||
		!heap_attisnull(index->rd_indextuple, Anum_pg_index_indpred, NULL))
		return false;
	for (int i = 0; i < index->rd_index->indnkeyatts; i++)
	{
		AttrNumber column = index->rd_index->indkey.values[i];

		if (column <= 0 || !TupleDescAttr(RelationGetDescr(rel), column - 1)->attnotnull ||
			TupleDescAttr(RelationGetDescr(rel), column - 1)->attgenerated != '\0')
			return false;
	}
	return true;
}

Oid
rp_key_index_of(Oid relid)
{
	Relation rel = relation_open(relid, AccessShareLock);
	Oid index = rel->rd_rel->relkind == RELKIND_RELATION &&
						rel->rd_rel->relreplident != REPLICA_IDENTITY_NOTHING
					? best_index(rel, true)
					: InvalidOid;

	relation_close(rel, AccessShareLock);
	return index;
}

/*
 * Return the command that makes an index the replica identity of a table; InvalidOid: the primary
 * key.
 */
static char *
identity_command(Oid table, Oid index)
{
	return OidIsValid(index)
			   ? psprintf("ALTER TABLE %s REPLICA IDENTITY USING INDEX %s", rp_pinned_name(table),
						  quote_identifier(get_rel_name(index)))
			   : psprintf("ALTER TABLE %s REPLICA IDENTITY DEFAULT", rp_pinned_name(table));
}

static void
identity_set(Oid table, Oid index)
{
	rp_sql_command_run(identity_command(table, index));
	if (OidIsValid(index))
		ereport(NOTICE,
				errmsg("other nodes find the rows of table %s by index \"%s\"",
					   rp_relation_name(table), get_rel_name(index)),
				errdetail("It has no primary key, so this index is its replica identity now."));
	else
		ereport(NOTICE,
				errmsg("other nodes find the rows of table %s by its primary key from now on",
					   rp_relation_name(table)));
}

void
rp_key_indexes_set(void)
{
	MemoryContext context = CurrentMemoryContext;
	List *tables;
	ListCell *cell;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	tables = rp_column_oids(
		rp_catalog_run("SELECT relation::oid FROM replp2p.tables WHERE replicated AND"
					   " identity = 'none' ORDER BY relation::text",
					   SPI_OK_SELECT, NULL, 0),
		context);
	rp_catalog_close(&catalog);
	foreach(cell, tables)
	{
		Oid table = lfirst_oid(cell);
		Oid index = rp_key_index_of(table);

		if (OidIsValid(index))
			identity_set(table, index);
	}
}

/* Return whether the primary key can be the replica identity. A deferrable one cannot. */
static bool
primary_key_serves(Relation rel)
{
	Relation index =
		OidIsValid(rel->rd_pkindex) ? index_open(rel->rd_pkindex, AccessShareLock) : NULL;
	bool serves = index != NULL && is_suitable(rel, index);

	if (index != NULL)
		index_close(index, NoLock);
	return serves;
}

/*
 * Return whether the replica identity of a replicated table should be changed. *index: the index,
 * or InvalidOid for the primary key.
 */
static bool
wants_identity(Relation rel, bool gains_primary_key, Oid *index)
{
	if (rel->rd_rel->relkind != RELKIND_RELATION ||
		rel->rd_rel->relreplident == REPLICA_IDENTITY_NOTHING ||
		rp_never_replicated(RelationGetRelid(rel), rel->rd_rel) != NULL ||
		rp_table_is_excluded(RelationGetRelid(rel)))
		return false;
	if (rp_relation_key(rel) == NULL)
	{
		*index = best_index(rel, true);
		return OidIsValid(*index);
	}
	*index = InvalidOid;
	return gains_primary_key && rel->rd_rel->relreplident == REPLICA_IDENTITY_INDEX &&
		   primary_key_serves(rel) && rel->rd_replidindex == best_index(rel, false);
}

/* Adjust the replica identity of one table after a schema change. */
static void
table_follow(Oid table, bool gains_primary_key)
{
	Relation rel = try_relation_open(table, AccessShareLock);
	Oid index;
	bool is_free;

	if (rel == NULL)
		return;
	if (!wants_identity(rel, gains_primary_key, &index) ||
		!has_privs_of_role(GetUserId(), rel->rd_rel->relowner))
	{
		relation_close(rel, NoLock);
		return;
	}
	/* these are the conditions of ALTER TABLE, and its lock */
	is_free = rel->rd_refcnt == 1 && !AfterTriggerPendingOnRel(table) &&
			  ConditionalLockRelationOid(table, AccessExclusiveLock);
	relation_close(rel, NoLock);
	if (is_free)
		identity_set(table, index);
	else if (OidIsValid(index))
		ereport(WARNING,
				errmsg("UPDATE and DELETE are refused in table %s until it has a replica identity",
					   rp_relation_name(table)),
				errdetail("The table is in use, so this could not be set now."),
				errhint("%s", identity_command(table, index)));
}

/*
 * Return whether tables can have gained or lost a key by the command, and it sets no replica
 * identity itself.
 */
static bool
may_change_keys(Node *statement)
{
	ListCell *cell;

	if (!IsA(statement, AlterTableStmt))
		return IsA(statement, CreateStmt) || IsA(statement, IndexStmt);
	foreach(cell, ((AlterTableStmt *) statement)->cmds)
	{
		if (((AlterTableCmd *) lfirst(cell))->subtype == AT_ReplicaIdentity)
			return false;
	}
	return ((AlterTableStmt *) statement)->objtype == OBJECT_TABLE;
}

void
rp_key_indexes_follow(Node *statement, const List *relations)
{
	bool gains_primary_key = rp_command_adds_primary_key(statement);
	List *tables = NIL;
	ListCell *cell;

	if (!may_change_keys(statement))
		return;
	foreach(cell, relations)
	{
		Oid relation = lfirst_oid(cell);
		char kind = get_rel_relkind(relation);

		if (kind == RELKIND_INDEX)
			relation = IndexGetRelation(relation, true);
		if (kind == RELKIND_INDEX || kind == RELKIND_RELATION)
			tables = list_append_unique_oid(tables, relation);
	}
	foreach(cell, tables)
		table_follow(lfirst_oid(cell), gains_primary_key);
	list_free(tables);
}
