/*
 * seen.c
 *	  Which commands of replp2p.schema_log other nodes have seen.
 *
 * The author of a schema change has applied all earlier ones, unless somebody has forced a turn.
 * Apply checks that for each command, and otherwise stops. It merges nothing, not even two equal
 * commands: a conversion of prices to cents may have run on both sides of a partition.
 *
 * The version of a command that was applied here is that of the transaction that stored its row. A
 * join copies these rows, and finds their versions in the logs, like those of all rows that it
 * copies. If the version of a command is no longer known, every node has seen the command, and its
 * row is deleted. The latest rows are kept, for the view schema_changes and for rejoin().
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "replication/origin.h"
#include "utils/array.h"

#include "conflict/displaced.h"
#include "node/progress/progress.h"
#include "node/subjects/schema_state.h"
#include "node/workers/worker.h"
#include "rows/key_hash.h"
#include "schema/run/adapt.h"
#include "schema/run/seen.h"
#include "schema/turn/turn_log.h"
#include "server/compat_origins.h"
#include "support/monotonic.h"
#include "tables/replicated.h"
#include "versions/key_index.h"
#include "versions/xid_versions.h"
#include "wal/barrier.h"

#define UPKEEP_INTERVAL_US (10 * USECS_PER_SEC)

static RpSchemaEntry *unseen_find(RpApplyTransaction *txn, const RpSchemaEntry *entry, int *slot);
static bool may_be_unseen(RpNode *node, RpRelationMap *map, uint64 row, RpSlotVersion *version);
static bool version_read(RpRelationMap *map, uint64 row, RpSlotVersion *version);
static void commands_forget(RpNode *node);

void
rp_commands_seen_required(RpApplyTransaction *txn, const RpSchemaEntry *entry)
{
	/* the last check. It also holds for later commands of that origin, until another one has run */
	static struct
	{
		int slot;
		RpCommandKind kind;
		uint64 local_changes;
	} passed;
	uint64 local_changes = pg_atomic_read_u64(&txn->node->schema->schema_changes);
	RpSchemaEntry *other;
	int slot;

	if (passed.slot == txn->slot_version.slot && passed.kind == entry->kind &&
		passed.local_changes == local_changes)
		return;
	if ((other = unseen_find(txn, entry, &slot)) == NULL)
	{
		passed.slot = txn->slot_version.slot;
		passed.kind = entry->kind;
		passed.local_changes = local_changes;
		return;
	}
	rp_schema_entry_load(other);
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("two nodes have changed the schema at the same time"),
			errdetail("Node \"%s\" ran: %s\nNode \"%s\" ran: %s",
					  txn->node->members[txn->slot_version.slot].name, entry->command,
					  txn->node->members[slot].name, other->command),
			errhint("A turn was forced. First save the rows that each side has written since: they "
					"may be converted twice, or not fit. Make the objects the same on all nodes, "
					"with replp2p.replicate_ddl set to \"off\". Then call replp2p.skip_failed() "
					"for each such command, and replp2p.verify(). Or give up one side: call "
					"replp2p.evict_node() for its nodes, skip their failed changes, and call "
					"replp2p.rejoin() there with an invite."));
}

/* Return the first command here that txn has not seen, not loaded yet, and its origin; or NULL. */
static RpSchemaEntry *
unseen_find(RpApplyTransaction *txn, const RpSchemaEntry *entry, int *slot)
{
	static RpStatement others = {
		"SELECT author_id, author_epoch, xid, number, l.xmin FROM replp2p.schema_log l"
		" LEFT JOIN replp2p.schema_states USING (author_id, author_epoch, xid, number)"
		" WHERE kind = $1 AND author_id <> $2"
		" AND (state = 'ignored' AND to_build IS NULL) IS NOT TRUE ORDER BY logical_time",
		SPI_OK_SELECT};
	RpArg args[] = {rp_arg_char((char) entry->kind), rp_arg_bytes(&entry->author.id, P2P_ID_SIZE)};
	RpRelationMap *map = rp_displaced_map(rp_catalog_table(RP_SCHEMA_LOG));
	RpSchemaEntry *other = palloc0_object(RpSchemaEntry);
	RpCatalog catalog;
	uint64 n;

	*slot = -1;
	rp_catalog_open(&catalog);
	n = rp_statement_run(&others, args, lengthof(args));
	if (n > 0)
		rp_barrier(txn->node, 0); /* those of clients need their versions first */
	for (uint64 i = 0; i < n && *slot < 0; i++)
	{
		RpSlotVersion version;

		if (!may_be_unseen(txn->node, map, i, &version))
			continue;
		rp_schema_entry_identify(other, i);
		if (rp_member_by_origin(txn->node, &other->author) == version.slot &&
			!p2p_vector_covers_dot(txn->deps, &(P2pDot) {other->author, version.seq}))
			*slot = version.slot;
	}
	rp_catalog_close(&catalog);
	return *slot >= 0 ? other : NULL;
}

/* Return whether some node may not have applied the command in a row of the present result. */
static bool
may_be_unseen(RpNode *node, RpRelationMap *map, uint64 row, RpSlotVersion *version)
{
	uint64 stable;

	if (!version_read(map, row, version))
		return false;
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	stable = rp_droppable_seq(node, version->slot);
	LWLockRelease(&node->progress->lock);
	return version->seq > stable;
}

/*
 * Find the version of a row of schema_log in the present result: its key is in columns 1 to 4, and
 * xmin in the fifth. Return false if the version is no longer known.
 */
static bool
version_read(RpRelationMap *map, uint64 row, RpSlotVersion *version)
{
	TransactionId xid = DatumGetTransactionId(rp_column(row, 5));
	TupleTableSlot *key;
	RpVersionEntry indexed;
	bool found;

	if (!TransactionIdIsNormal(xid) || !rp_versions_get(rp_versions_full_xid(xid), &indexed))
		return false;
	*version = (RpSlotVersion) {indexed.slot, indexed.seq, indexed.stamp};
	if (indexed.slot != RP_SLOT_COPIED)
		return true;
	key = ExecStoreAllNullTuple(MakeSingleTupleTableSlot(map->desc, &TTSOpsVirtual));
	for (int k = 0; k < map->nkeys; k++)
	{
		key->tts_values[map->key_attnos[k]] = rp_column(row, k + 1);
		key->tts_isnull[map->key_attnos[k]] = false;
	}
	found = rp_keyindex_copied_row(rp_key_hash(map, key), version);
	ExecDropSingleTupleTableSlot(key);
	return found;
}

/* Each node deletes its own rows, so capture must not send these deletes. */
void
rp_commands_upkeep(RpNode *node)
{
	static int64 next_us = 0;
	RepOriginId origin = replorigin_session_origin;

	Assert(rp_worker_is(RP_WORKER_APPLY) && !IsTransactionOrTransactionBlock());
	if (rp_monotonic_us() < next_us)
		return;
	next_us = rp_monotonic_us() + UPKEEP_INTERVAL_US;
	StartTransactionCommand();
	replorigin_session_origin = RP_COPY_ORIGIN;
	PG_TRY();
	{
		if (rp_catalog_has_rows(RP_SCHEMA_LOG, RP_KEPT_COMMANDS + 1))
			commands_forget(node);
		rp_turns_forget();
		CommitTransactionCommand();
	}
	PG_FINALLY();
	{
		replorigin_session_origin = origin;
	}
	PG_END_TRY();
}

/* Delete the commands that nothing needs any more, except for the latest. */
static void
commands_forget(RpNode *node)
{
	ArrayBuildState *array = initArrayResult(TIDOID, CurrentMemoryContext, false);
	RpRelationMap *map = rp_displaced_map(rp_catalog_table(RP_SCHEMA_LOG));
	RpArg kept[] = {rp_arg_int4(RP_KEPT_COMMANDS)};
	RpArg forgotten[1] = {{TIDARRAYOID}};
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"SELECT author_id, author_epoch, xid, number, l.xmin, l.ctid FROM replp2p.schema_log l"
		" LEFT JOIN replp2p.schema_states USING (author_id, author_epoch, xid, number)"
		" WHERE state IS NULL ORDER BY logical_time DESC, began_at DESC, number DESC OFFSET $1",
		SPI_OK_SELECT, kept, lengthof(kept));
	if (n > 0)
		rp_barrier(node, 0); /* those of clients need their versions first */
	for (uint64 i = 0; i < n; i++)
	{
		RpSlotVersion version;

		if (!may_be_unseen(node, map, i, &version))
			(void) accumArrayResult(array, rp_column(i, 6), false, TIDOID, CurrentMemoryContext);
	}
	forgotten[0].value = makeArrayResult(array, CurrentMemoryContext);
	if (n > 0)
		(void) rp_catalog_run("DELETE FROM replp2p.schema_log WHERE ctid = ANY ($1)", SPI_OK_DELETE,
							  forgotten, lengthof(forgotten));
	rp_catalog_close(&catalog);
}
