/*
 * column_values.c
 *	  The values of a column that was added with a default that differs for each row.
 *
 * Each node runs ALTER TABLE, and computes the default itself. These values are provisional. The
 * final values arrive as VALUES items, which set one column and leave the version of the row as it
 * is:
 *
 *	  1  The transaction of ALTER TABLE carries the values of all rows on its origin. Apply stores
 *		 them in the rows with the same keys, whatever their versions: no local row has seen the
 *		 command yet.
 *	  2  A row that was written without the column, and arrives after the command, keeps the value
 *		 that its key has here, or gets a provisional one.
 *	  3  A node that has written rows without the column owes their values. After it has run the
 *		 command, it sends the values of the rows that it was the last to write. Apply stores such a
 *		 value only if the sender had seen the local row, which is then the sender's version.
 *
 * So the last writer of each row decides, and a row that existed keeps the value from step 1.
 * contrib/sim/added tries this in every order of events. If a member leaves before it has sent what
 * it owes (schema/late_rows/translate.c), or if a further command has given the row another
 * partition, health() asks for a call of verify().
 *
 * Called by change.c, control.c and apply.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_inherits.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "p2p_resolve.h"

#include "apply/write/column_values.h"
#include "apply/choose/ready.h"
#include "capture/value_sender.h"
#include "conflict/by_statement.h"
#include "conflict/displaced.h"
#include "conflict/handlers.h"
#include "conflict/unverified.h"
#include "node/progress/progress.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/row.h"
#include "schema/late_rows/table_changes.h"
#include "schema/late_rows/translate.h"
#include "support/monotonic.h"
#include "versions/log_pass.h"
#include "versions/row_version.h"
#include "wal/barrier.h"

#define RETRY_US (USECS_PER_SEC / 2)

/* The values of one column that are being sent. */
typedef struct Debt
{
	RpApplyTransaction txn;
	RpOpenRelation *open;
	AttrNumber column;
	RpValueSender *sender;
} Debt;

static bool may_owe = true; /* not known at the start */
static int64 retry_us = 0;  /* after a failure; monotonic */

static bool row_takes_value(RpApplyTransaction *txn, RpOpenRelation *open);
static bool debt_pay(RpNode *node);
static bool written_visit(const RpPassItem *item, void *arg);

void
rp_column_value_apply(RpApplyTransaction *txn, RpOpenRelation *open, const P2pValue *values)
{
	RpRelationMap *map = open->map;
	bool has_triggers = open->has_triggers;
	RpUpdated updated;

	rp_apply_require_alone(txn);
	if (!row_takes_value(txn, open))
		return;
	if (!list_member_oid(txn->revalued, map->relid))
	{
		MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);

		rp_table_rewritten_note(txn->node, &txn->slot_version, map->relid);
		txn->revalued = lappend_oid(txn->revalued, map->relid);
		MemoryContextSwitchTo(old);
	}
	/* not the values that are filled in for later columns */
	memset(open->given, false, sizeof(bool) * map->natts);
	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		if (map->columns[i].attno >= 0 && (map->remote.columns[i].flags & P2P_COLUMN_KEY) == 0)
			open->given[map->columns[i].attno] = values[i].kind != P2P_VALUE_ABSENT;
	}
	rp_row_build(open, open->local);
	open->has_triggers = false; /* no trigger has fired on the origin either */
	updated = rp_row_update(open, true);
	open->has_triggers = has_triggers;
	if (updated != RP_UPDATED)
		ereport(ERROR, errcode(ERRCODE_UNIQUE_VIOLATION),
				errmsg("the value of a new column of table \"%s.%s\" conflicts with another row",
					   map->remote.schema, map->remote.name),
				errhint("Change the value of the other row on this node. "
						"The change is then applied automatically."));
	CommandCounterIncrement();
}

/* The nodes agree on the winner of a merged row, but not on its last writer. */
static RpSlotVersion
winner_here(RpApplyTransaction *txn, RpOpenRelation *open)
{
	RpRowWriter writer = rp_row_writer(txn, open, open->local);

	return rp_by_statement_winner(txn, open, open->local, &writer);
}

/*
 * Return whether the value is to be stored in a row. If so, the row is locked, and in open->local.
 */
static bool
row_takes_value(RpApplyTransaction *txn, RpOpenRelation *open)
{
	RpRelationMap *map = open->map;
	RpSlotVersion written;
	P2pVersion version;

	/* such tables keep rows outside of the table, or identify them by another key */
	if (!map->has_key || map->by_former_key || rp_displaced_may_be_in_table(map->relid) ||
		rp_handlers_of(map->relid) != NULL)
		rp_unverified_add(map->relid);
	if (!map->has_key || map->by_former_key || !rp_row_find(open, open->incoming, open->local))
		return false;
	if (txn->is_migration)
		return true;
	written = winner_here(txn, open);
	version = rp_version_of(txn->node, &written);
	return p2p_in_past(&version.dot, &txn->version.dot, txn->deps);
}

void
rp_column_values_expect(void)
{
	may_owe = true;
}

bool
rp_column_values_are_owed(void)
{
	return may_owe;
}

bool
rp_column_values_follow_up(RpNode *node)
{
	MemoryContext context = CurrentMemoryContext;
	volatile bool paid = false;

	if (may_owe && rp_monotonic_us() < retry_us)
		rp_apply_wake_by(retry_us);
	if (!may_owe || rp_monotonic_us() < retry_us)
		return false;
	PG_TRY();
	{
		StartTransactionCommand();
		PushActiveSnapshot(GetTransactionSnapshot());
		paid = may_owe = debt_pay(node);
		PopActiveSnapshot();
		CommitTransactionCommand();
	}
	PG_CATCH();
	{
		if (ProcDiePending)
			PG_RE_THROW();
		(void) rp_time_limit_stop();
		if (geterrcode() != ERRCODE_LOCK_NOT_AVAILABLE && !rp_error_is_pause(geterrcode()))
			EmitErrorReport();
		FlushErrorState();
		AbortOutOfAnyTransaction();
		may_owe = true;
		retry_us = rp_monotonic_us() + RETRY_US;
		rp_apply_wake_by(retry_us);
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
	return paid;
}

/* Send the values that are owed for one column. Return false if none are. */
static bool
debt_pay(RpNode *node)
{
	Debt debt = {.txn.node = node};
	Oid relid = InvalidOid;
	uint64 after_seq = 0;
	RpCatalog catalog;
	P2pVector *captured = palloc_object(P2pVector);

	if (!rp_catalog_has_row("owed_values"))
		return false;
	rp_catalog_open(&catalog);
	if (rp_catalog_run("DELETE FROM replp2p.owed_values"
					   " WHERE ctid = (SELECT min(ctid) FROM replp2p.owed_values)"
					   " RETURNING relation::oid, column_number, after_seq",
					   SPI_OK_DELETE_RETURNING, NULL, 0) == 1)
	{
		relid = DatumGetObjectId(rp_column(0, 1));
		debt.column = (AttrNumber) DatumGetInt32(rp_column(0, 2));
		after_seq = (uint64) DatumGetInt64(rp_column(0, 3));
	}
	rp_catalog_close(&catalog);
	debt.open = OidIsValid(relid) ? rp_displaced_open(relid) : NULL;
	if (debt.open == NULL)
		return true; /* the table was dropped */
	if (!TupleDescAttr(debt.open->map->desc, debt.column - 1)->attisdropped)
	{
		rp_translate_versions();
		rp_barrier(node, 0);
		rp_vector_captured(node, captured);
		debt.sender = rp_value_sender_begin(debt.open->rel, debt.column);
		if (p2p_vector_get(captured, &node->members[RP_SELF].origin) > after_seq &&
			!rp_log_pass_whole(node, RP_SELF, after_seq,
							   p2p_vector_get(captured, &node->members[RP_SELF].origin),
							   written_visit, &debt))
			rp_unverified_add(relid);
		rp_value_sender_end(debt.sender);
	}
	rp_relation_close(debt.open);
	return true;
}

static bool
has_same_key(const RpRelationMap *a, const RpRelationMap *b)
{
	return a->nkeys == b->nkeys &&
		   memcmp(a->key_attnos, b->key_attnos, sizeof(a->key_attnos[0]) * a->nkeys) == 0;
}

/*
 * Return the columns that may decide whether a row belongs to this table: all, if it is a
 * partition.
 */
static Bitmapset *
partition_columns(const RpOpenRelation *open)
{
	return open->rel->rd_rel->relispartition ? bms_add_range(NULL, 0, open->map->natts - 1) : NULL;
}

/*
 * Mark partitions as possibly different, because a row has moved to another partition and its value
 * cannot be sent.
 */
static void
partitions_set_unverified(Oid partition)
{
	ListCell *cell;

	foreach(cell, find_all_inheritors(llast_oid(get_partition_ancestors(partition)), NoLock, NULL))
	{
		if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_RELATION)
			rp_unverified_add(lfirst_oid(cell));
	}
}

/*
 * Send the value of a row that this item of the own log has written, if nobody has written it
 * since.
 */
static bool
written_visit(const RpPassItem *item, void *arg)
{
	Debt *debt = arg;
	RpOpenRelation *open = debt->open;
	RpSlotVersion version;
	RpPassKeys keys;
	RpOwner before;
	bool found;
	bool moved = false;

	if (item->new_values == NULL || rp_pass_relid(item->table) != open->map->relid ||
		rp_map_has_column(rp_pass_map(item->table), debt->column - 1))
		return true;
	if (!rp_pass_keys(item, partition_columns(open), &keys) ||
		!has_same_key(rp_pass_map(item->table), open->map) ||
		rp_displaced_may_be_in_table(open->map->relid))
		rp_unverified_add(open->map->relid);
	if (keys.new == NULL)
		return true;
	rp_owner_begin(open->map->role, &before);
	found = rp_row_find(open, keys.new, open->local);
	if (found)
		version = winner_here(&debt->txn, open);
	else
		moved = open->rel->rd_rel->relispartition &&
				!ExecPartitionCheck(open->result, keys.new, open->estate, false);
	rp_owner_end(&before);
	if (moved)
		partitions_set_unverified(open->map->relid);
	if (found && version.slot == RP_SELF && version.seq == item->version.seq)
		rp_value_sender_add(debt->sender, open->local);
	return true;
}
