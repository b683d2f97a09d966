/*
 * changed_columns.c
 *	  Which columns a version has changed, for the handler by_column.
 *
 * The table has REPLICA IDENTITY FULL, so capture can compare the two rows of an update, and marks
 * the equal columns (capture/decode.c). A column without a mark counts as changed. A column that
 * the writer's table did not have does not, so an update that has not seen ADD COLUMN cannot undo a
 * backfill.
 *
 * Apply and a pass over a change log must get the same result, so both call this function.
 */
#include "postgres.h"

#include "conflict/changed_columns.h"

P2pColumnBits
rp_columns_changed(const RpTableHandlers *handlers, const RpRelationMap *map, P2pOp op,
				   const P2pValue *old_values)
{
	uint32 length = (map->natts + 7) / 8;
	uint8 *bytes;

	if (op == P2P_OP_DELETE || !rp_handlers_include(handlers, RP_BY_COLUMN))
		return (P2pColumnBits) {0};
	bytes = palloc0(length);
	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		int a = map->columns[i].attno;
		bool is_same =
			op == P2P_OP_UPDATE && old_values != NULL && old_values[i].kind == P2P_VALUE_UNCHANGED;

		if (a >= 0 && !is_same)
			bytes[a / 8] |= 1 << a % 8;
	}
	return (P2pColumnBits) {bytes, length};
}
