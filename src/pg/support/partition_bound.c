/*
 * partition_bound.c
 *	  The columns that decide whether a row belongs to a partition.
 */
#include "postgres.h"

#include "access/table.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"
#include "utils/partcache.h"
#include "utils/rel.h"

#include "support/code_role.h"
#include "support/owner.h"
#include "support/partition_bound.h"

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
	rp_owner_begin(rp_code_role(table, NULL), &before);
	has = bms_is_member(WHOLE_ROW + column, rp_bound_columns(rel));
	rp_owner_end(&before);
	table_close(rel, NoLock);
	return has;
}
