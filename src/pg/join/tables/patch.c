/*
 * patch.c
 *	  Brings tables that were copied from other donors to the state in the sponsor's snapshot.
 *
 * Let A be the sponsor and B another donor. V_A and V_B are the vectors of their snapshots, and V_A
 * covers V_B (other_donors.c). A finds in its change logs which keys were changed by the
 * transactions that V_A covers and V_B does not (transfer/changed_keys.c). The join worker deletes
 * the copied rows with these keys, and inserts A's rows with the same keys. Then the table equals
 * that of A:
 *
 *	  changed keys	 The table now has A's row, or no row if A has none.
 *	  other keys	 Both snapshots see the same transactions that have changed the key. In the
 *					 tables that can be copied from B, these transactions alone determine the row,
 *					 whatever their order of arrival: it is the greatest version. So A and B have
 *					 the same row, or both have none.
 *
 * The change logs at A have all transactions that V_B does not cover. A trims a transaction only
 * when every member has acknowledged it. If A trimmed it before this node was admitted, B had
 * acknowledged it before then. B's snapshot is later, so V_B covers the transaction. Since the
 * admission, A waits for the acknowledgment of this node, too, and it has acknowledged nothing yet.
 *
 * After a crash, the pieces of a table can come from several snapshots of B. V_B is the vector of
 * the first one. A row may then be missing here, or exist twice, or be outdated. This happens only
 * if a transaction changed or moved the row between the snapshots. V_B does not cover this
 * transaction, but V_A does. So the key of the row is one of the changed keys, and the patch
 * corrects it. (If B has rewritten the table in between, all of it is copied again.)
 *
 * If the changes cannot be described by keys, for example after a TRUNCATE, the table is copied
 * from A instead.
 *
 * The transaction that patches a table also records that the table is now as in A's snapshot. From
 * then on, the table is treated as if it had been copied from A: renew.c brings it to later
 * snapshots.
 */
#include "postgres.h"

#include "access/table.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "join/plan/plan.h"
#include "join/progress.h"
#include "join/tables/patch.h"
#include "join/write.h"
#include "query/catalog.h"
#include "support/crashpoint.h"
#include "transfer/key_table.h"
#include "transfer/receive_table.h"
#include "transfer/snapshot.h"

/* Patch one table. Returns false if it must be copied from the sponsor instead. In a write. */
static bool
table_patch(RpJoin *join, const RpJoinForeign *foreign)
{
	Relation rel = table_open(foreign->relation, RowExclusiveLock);
	P2pVector *after = palloc(sizeof(P2pVector));
	P2pStamp stamp;
	uint64 rows = 0;
	bool patched;

	if (!rp_snapshot_vector_read(foreign->vector, after, &stamp))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("the stored vector of a donor is malformed"), errhint(RP_DAMAGED_ROW_HINT));
	patched = rp_join_rows_replace(join, after, foreign->key, rel, &rows);
	table_close(rel, NoLock);
	if (!patched)
		ereport(LOG, errmsg("copying table \"%s\" from the sponsor instead",
							get_rel_name(foreign->relation)));
	rp_join_table_to_sponsor(join, foreign->relation, patched);
	return patched;
}

/* Each table is patched in its own transaction. */
bool
rp_join_patch(RpJoin *join)
{
	bool all = true;

	for (;;)
	{
		List *foreign;

		rp_join_write_begin(join);
		foreign = rp_join_tables_of_other_donors();
		if (foreign != NIL)
		{
			rp_join_phase_set(join->node, "patching", NULL);
			all &= table_patch(join, linitial(foreign));
			RP_CRASH_POINT("join_before_patch");
		}
		rp_join_write_commit(join);
		if (foreign == NIL)
			return all;
		RP_CRASH_POINT("join_after_patch");
	}
}
