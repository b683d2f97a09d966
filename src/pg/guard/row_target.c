/*
 * row_target.c
 *	  What the guards of rows know about the table that a statement writes to.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "storage/sinval.h"
#include "utils/rel.h"

#include "guard/row_target.h"
#include "server/compat_values.h"
#include "tables/tables.h"

#define REMEMBERED_TABLES 17

RpRowTarget
rp_row_target(Relation rel)
{
	return (RpRowTarget) {.rel = rel, .columns = RelationGetDescr(rel)};
}

const char *
rp_row_target_name(const RpRowTarget *target)
{
	return target->rel != NULL ? RelationGetRelationName(target->rel) : target->new_name;
}

/*
 * A lookup costs half as much as a small INSERT. So remember replicated tables until the next
 * invalidation arrives. A stale entry can only cause a needless check.
 */
static bool
table_is_replicated(Oid table)
{
	static Oid tables[REMEMBERED_TABLES];
	static uint64 invalidations[REMEMBERED_TABLES];
	Oid i = table % REMEMBERED_TABLES;

	if (tables[i] != table || invalidations[i] != SharedInvalidMessageCounter)
	{
		invalidations[i] = SharedInvalidMessageCounter;
		tables[i] = rp_table_is_replicated(table) ? table : InvalidOid;
	}
	return tables[i] == table;
}

bool
rp_row_target_is_replicated(RpRowTarget *target)
{
	Relation rel = target->rel;

	if (!target->is_looked_up)
		target->is_replicated =
			rel == NULL || table_is_replicated(RelationGetRelid(rel)) ||
			(rel->rd_rel->relkind == RELKIND_PARTITIONED_TABLE && !RelationUsesLocalBuffers(rel));
	target->is_looked_up = true;
	return target->is_replicated;
}

bool
rp_row_target_has(const RpRowTarget *target, Datum value)
{
	struct varatt_external pointer;

	if (target->rel == NULL || !VARATT_IS_EXTERNAL_ONDISK(DatumGetPointer(value)))
		return false;
	VARATT_EXTERNAL_GET_POINTER(pointer, DatumGetPointer(value));
	return pointer.va_toastrelid == target->rel->rd_rel->reltoastrelid;
}
