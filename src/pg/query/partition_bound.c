/*
 * partition_bound.c
 *	  The bounds of partitions: their columns, and the server's cache of them.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/partition.h"
#include "catalog/pg_index.h"
#include "catalog/pg_inherits.h"
#include "optimizer/optimizer.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "query/partition_bound.h"
#include "rights/owner.h"

#define WHOLE_ROW (0 - FirstLowInvalidHeapAttributeNumber)

Bitmapset *
rp_bound_columns(Relation rel)
{
	Bitmapset *columns = NULL;

	pull_varattnos((Node *) RelationGetPartitionQual(rel), 1, &columns);
	if (bms_is_member(WHOLE_ROW, columns))
		return bms_add_range(NULL, WHOLE_ROW + 1, WHOLE_ROW + RelationGetDescr(rel)->natts);
	return columns;
}

bool
rp_bound_has_column(Oid table, AttrNumber column)
{
	Relation rel;
	RpOwner before;
	bool has;

	if (!get_rel_relispartition(table))
		return false;
	rel = table_open(table, AccessShareLock);
	rp_owner_begin(rel->rd_rel->relowner, &before);
	has = bms_is_member(WHOLE_ROW + column, rp_bound_columns(rel));
	rp_owner_end(&before);
	table_close(rel, NoLock);
	return has;
}

bool
rp_partition_has_own_key(Oid table, Oid other)
{
	Relation rel = table_open(table, AccessShareLock);
	List *own = list_difference_oid(get_partition_ancestors(table), get_partition_ancestors(other));
	bool has = false;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(rel))
	{
		HeapTuple tuple = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(lfirst_oid(cell)));
		Form_pg_index index = tuple != NULL ? (Form_pg_index) GETSTRUCT(tuple) : NULL;

		has |= index != NULL && (index->indisunique || index->indisexclusion) &&
			   list_length(get_partition_ancestors(lfirst_oid(cell))) <= list_length(own);
	}
	table_close(rel, NoLock);
	return has;
}

/* The server invalidates a default partition whose bound has changed, but not its partitions. */
static void
default_invalidate(Oid parent)
{
	Oid rest = get_default_partition_oid(parent);
	ListCell *cell;

	foreach(cell, OidIsValid(rest) ? find_all_inheritors(rest, NoLock, NULL) : NIL)
	{
		HeapTuple class = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(lfirst_oid(cell)));

		if (class != NULL) /* it is not locked */
			CacheInvalidateRelcacheByTuple(class);
	}
}

void
rp_bounds_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (access == OAT_POST_ALTER && class_id == InheritsRelationId)
		default_invalidate(((const ObjectAccessPostAlter *) arg)->auxiliary_id);
	/* an index has no row type */
	else if (access == OAT_DROP && class_id == RelationRelationId && sub_id == 0 &&
			 get_rel_relispartition(object_id) && OidIsValid(get_rel_type_id(object_id)))
		default_invalidate(get_partition_parent(object_id, true));
}
