/*
 * row_target.c
 *	  What the guards of rows know about the table that a statement writes to.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "utils/lsyscache.h"

#include "guard/row_target.h"
#include "rows/tables.h"
#include "support/compat.h"

RpRowTarget
rp_row_target(Relation rel)
{
	return (
		RpRowTarget) {.rel = rel, .columns = RelationGetDescr(rel), .owner = rel->rd_rel->relowner};
}

const char *
rp_row_target_name(const RpRowTarget *target)
{
	return target->rel != NULL ? RelationGetRelationName(target->rel) : target->new_name;
}

bool
rp_row_target_is_replicated(RpRowTarget *target)
{
	Relation rel = target->rel;

	if (!target->is_looked_up)
		target->is_replicated =
			rel == NULL || rp_table_is_replicated(RelationGetRelid(rel)) ||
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
