/*
 * replaced.c
 *	  Saves local rows that a join deletes because they differ from the rows of the group.
 *
 * Some of these rows may be writes that have reached no other node. So they are saved in the
 * conflict history, as long as it has room. If the node rejoins automatically (replp2p.rejoin =
 * auto), the join waits rather than lose such a row. RpJoin.known_xid distinguishes these rows from
 * rows that are merely outdated.
 */
#include "postgres.h"

#include "access/sysattr.h"
#include "access/table.h"
#include "access/tableam.h"
#include "access/transam.h"
#include "catalog/pg_class.h"
#include "catalog/pg_inherits.h"
#include "storage/lmgr.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "conflict/history.h"
#include "join/replaced.h"
#include "join/write.h"
#include "support/compat.h"
#include "support/settings.h"
#include "transfer/key_table.h"

/* May another node lack this row? */
static bool
row_is_at_risk(const RpJoin *join, TupleTableSlot *row)
{
	bool isnull;
	TransactionId xmin =
		DatumGetTransactionId(slot_getsysattr(row, MinTransactionIdAttributeNumber, &isnull));

	return join->known_xid == 0 || !TransactionIdPrecedes(xmin, (TransactionId) join->known_xid);
}

void
rp_join_row_keep(RpJoin *join, Relation rel, TupleTableSlot *row)
{
	if (!row_is_at_risk(join, row))
		return;
	if (join->nreplaced++ < rp_conflict_history_rows)
		rp_conflict_keep_replaced(rel, row);
	else if (rp_rejoin_mode == RP_REJOIN_AUTO)
		ereport(ERROR, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				errmsg("more than %d rows are different here, and may be nowhere else",
					   rp_conflict_history_rows),
				errdetail("Rows that are replaced are kept in replp2p.conflicts, which has no room "
						  "for more."),
				errhint("Increase replp2p.conflict_history_rows. If you do not need these rows, "
						"set replp2p.rejoin to manual. The join then continues."));
}

void
rp_join_table_empty(RpJoin *join, Oid relid)
{
	ListCell *cell;

	Assert(rp_join_is_writing());
	LockRelationOid(relid, AccessExclusiveLock); /* the next line locks only the children */
	foreach(cell, find_all_inheritors(relid, AccessExclusiveLock, NULL))
	{
		Relation rel = table_open(lfirst_oid(cell), NoLock);
		bool has_rows = rel->rd_rel->relkind == RELKIND_RELATION;

		if (has_rows)
		{
			TableScanDesc scan = rp_table_scan_begin(rel, GetActiveSnapshot());
			TupleTableSlot *row = table_slot_create(rel, NULL);

			while (table_scan_getnextslot(scan, ForwardScanDirection, row))
				rp_join_row_keep(join, rel, row);
			ExecDropSingleTupleTableSlot(row);
			table_endscan(scan);
		}
		table_close(rel, NoLock);
		if (has_rows)
			rp_join_table_clear(lfirst_oid(cell));
	}
}
