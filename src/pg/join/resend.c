/*
 * resend.c
 *	  Publishes the writes that only the former member had.
 *
 * unsent.c has saved them in the conflict history, and has checked them against the sponsor's
 * snapshot. This file checks the rest of the conditions in core/p2p_unsent.c:
 *
 *	  - Every member has frozen the former member's log, and none has more of it than the snapshot.
 *	  - No other database has taken the member's place in between. That one may have published or
 *		discarded the same writes.
 *	  - The change logs here have no later change of their keys, or of the schema.
 *
 * One ordinary transaction writes the rows, and deletes their entries. No trigger fires, because
 * the rows include what triggers have done. If anything fails, all entries stay, and health()
 * warns.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "p2p_vector.h"

#include "conflict/displaced.h"
#include "join/resend.h"
#include "node/progress.h"
#include "rows/deferred.h"
#include "rows/replicated.h"
#include "rows/row.h"
#include "rows/row_body.h"
#include "rows/values.h"
#include "support/catalog.h"
#include "support/crashpoint.h"
#include "support/hash_table.h"
#include "support/monotonic.h"
#include "support/owner.h"
#include "support/wait.h"
#include "transfer/changed_keys.h"
#include "wal/local_deletes.h"

/* How long to wait for the freezes of the other members. */
#define FREEZE_PATIENCE_US (3 * USECS_PER_SEC)
#define LOOK_MS 200

#define ENTRIES \
	" FROM replp2p.conflict_history WHERE unsent IS NOT NULL AND id > (SELECT last_conflict FROM " \
	"replp2p.local_node)"

/* A key that is published; with a hash of zeros, its table. */
typedef struct Key
{
	uint64 relid;
	RpKeyHash hash;
} Key;

typedef struct Resend
{
	RpNode *node;
	HTAB *keys;
	Oid schema_log;
} Resend;

pg_noreturn static void
withhold(const char *reason)
{
	ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE), errmsg_internal("%s", reason));
}

static bool
finds(const char *sql)
{
	return rp_catalog_execute(sql, SPI_OK_SELECT, NULL, 0) > 0;
}

/* ERROR unless the writes have reached no member, and never will. */
static void
unsent_required(RpNode *node)
{
	int64 until_us = rp_monotonic_us() + FREEZE_PATIENCE_US;

	if (!finds("SELECT FROM replp2p.former_node WHERE may_publish"))
		withhold("the group has changed some of these rows, or may have");
	if (!finds("SELECT FROM replp2p.former_node WHERE admissions + 1 = (SELECT count(*)"
			   " FROM replp2p.membership JOIN replp2p.local_node USING (node_name)"
			   " WHERE change = 'a')"))
		withhold("another database has been this node in between");
	while (finds("SELECT FROM replp2p.members m WHERE slot > 0 AND status = 'admitted' AND ("
				 " SELECT bool_and(frozen_seq <= required_seq) FROM replp2p.former_node"
				 " JOIN replp2p.members f USING (node_id, epoch) JOIN replp2p.membership"
				 "  ON (change, subject_id, subject_epoch) = ('f', f.node_id, f.epoch)"
				 " WHERE (author_id, author_epoch) = (m.node_id, m.epoch)) IS NOT TRUE"))
	{
		if (!rp_sleep_on(&node->progress->applied_cv, until_us, LOOK_MS, RP_WAIT_APPLIED))
			withhold("another member may have received these writes");
		ConditionVariableCancelSleep();
	}
}

static bool
key_search(const Resend *resend, Oid relid, RpKeyHash hash, HASHACTION action)
{
	return hash_search(resend->keys, &(Key) {relid, hash}, action, NULL) != NULL;
}

/* Write one row, or delete its key. */
static void
row_write(const Resend *resend, RpOpenRelation *open, bytea *body, bool is_delete)
{
	bool exists = false;
	RpOwner before;

	rp_owner_begin(open->map->role, &before);
	rp_rowbody_decode(open, body, open->store);
	if (open->map->has_key)
	{
		(void) key_search(resend, open->map->relid, rp_key_hash(open->map, open->store),
						  HASH_ENTER);
		exists = rp_row_find(open, open->store, open->local);
	}
	if (is_delete && exists)
		rp_row_delete(open, open->local);
	else if (!is_delete &&
			 !(exists ? rp_row_update(open, true) == RP_UPDATED : rp_row_insert(open)))
		withhold("one of these rows conflicts with another row in a unique key");
	rp_owner_end(&before);
}

/* Publish the entry with this id. */
static void
entry_publish(const Resend *resend, RpOpenRelation *open, RpArg id)
{
	static RpStatement take = {
		"DELETE FROM replp2p.conflict_history WHERE id = $1 RETURNING unsent, local_side = 'd'",
		SPI_OK_DELETE_RETURNING};
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	bytea *body;
	bool is_delete;

	rp_catalog_open(&catalog);
	(void) rp_statement_run(&take, &id, 1);
	MemoryContextSwitchTo(caller);
	body = DatumGetByteaPCopy(rp_column(0, 1));
	is_delete = DatumGetBool(rp_column(0, 2));
	rp_catalog_close(&catalog);
	open->estate->es_output_cid = GetCurrentCommandId(true);
	row_write(resend, open, body, is_delete);
}

/* Publish the entries of one table. The deletes come first, since they free unique values. */
static void
table_publish(const Resend *resend, Oid relid)
{
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p resent row", ALLOCSET_DEFAULT_SIZES);
	RpOpenRelation *open = rp_displaced_open_any(relid);
	RpArg table = rp_arg_oid(relid);
	char *ids = rp_catalog_text("SELECT string_agg(id::text, ' ' ORDER BY local_side, id)" ENTRIES
								" AND relation = $1",
								&table, 1);

	if (open == NULL)
		withhold("one of the tables was dropped");
	open->has_triggers = false;
	rp_deletes_announce(relid);
	(void) key_search(resend, relid, (RpKeyHash) {0}, HASH_ENTER);
	while (*ids != '\0')
	{
		MemoryContext old = MemoryContextSwitchTo(memory);

		entry_publish(resend, open, rp_arg_int8(strtoi64(ids, &ids, 10)));
		MemoryContextSwitchTo(old);
		MemoryContextReset(memory);
		ResetPerTupleExprContext(open->estate);
	}
	rp_relation_close(open);
}

/* Callback of rp_changes_visit(): return false if a change concerns what is published. */
static bool
is_unrelated(const RpPassItem *item, void *arg)
{
	const Resend *resend = arg;
	Oid relid = item->tag != P2P_TAG_TRUNCATE ? rp_pass_relid(item->table) : InvalidOid;
	RpPassKeys keys;

	if (!OidIsValid(relid) || relid == resend->schema_log)
		return false;
	if (!key_search(resend, relid, (RpKeyHash) {0}, HASH_FIND) ||
		!rp_pass_map(item->table)->has_key)
		return true;
	return rp_pass_keys(item, NULL, &keys) &&
		   (keys.old == NULL || !key_search(resend, relid, keys.old_key, HASH_FIND)) &&
		   (keys.new == NULL || !key_search(resend, relid, keys.new_key, HASH_FIND));
}

/* ERROR if a change since the sponsor's snapshot concerns what is published. */
static void
later_changes_check(Resend *resend)
{
	RpNode *node = resend->node;
	P2pVector *copied = palloc0_object(P2pVector);
	P2pVector *received = palloc0_object(P2pVector);

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		RpOriginProgress progress = rp_origin_progress(node, slot);

		(void) p2p_vector_set(copied, &node->members[slot].origin, progress.required_seq);
		(void) p2p_vector_set(received, &node->members[slot].origin, progress.written_seq);
	}
	LWLockRelease(&node->lock);
	if (!rp_changes_visit(node, copied, received, NULL, is_unrelated, resend))
		withhold("the group has changed some of these rows, or the schema, during the join");
}

/* Publish all entries, or raise an ERROR. */
static void
entries_publish(RpNode *node)
{
	Resend resend = {node,
					 rp_hash_make("replp2p resent keys", CurrentMemoryContext, 64, sizeof(Key),
								  sizeof(Key)),
					 rp_catalog_table(RP_SCHEMA_LOG)};
	RpCatalog catalog;
	List *tables;
	ListCell *cell;

	unsent_required(node);
	rp_relation_maps_init();
	rp_catalog_open(&catalog);
	tables =
		rp_column_oids(rp_catalog_run("SELECT DISTINCT relation" ENTRIES, SPI_OK_SELECT, NULL, 0),
					   TopTransactionContext);
	rp_catalog_close(&catalog);
	foreach(cell, tables)
		table_publish(&resend, lfirst_oid(cell));
	CommandCounterIncrement();
	if (!rp_deferred_are_valid())
		withhold("one of these rows violates a deferrable constraint");
	later_changes_check(&resend); /* after the rows are locked */
	ereport(LOG, errmsg("publishing the writes that only this node had, in %d tables",
						list_length(tables)));
}

/* Publish the entries, or with `reason`, note in them why that has failed. Then commit. */
static void
former_end(RpNode *node, const char *reason)
{
	RpArg arg;

	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	arg = rp_arg_text(reason);
	if (reason != NULL)
		(void) rp_catalog_execute(
			"UPDATE replp2p.conflict_history SET message = 'not published: ' || $1"
			" WHERE message IS NULL AND id IN (SELECT id" ENTRIES ")",
			SPI_OK_UPDATE, &arg, 1);
	else if (rp_catalog_has_row("former_node") && finds("SELECT" ENTRIES " LIMIT 1"))
		entries_publish(node);
	(void) rp_catalog_execute("DELETE FROM replp2p.former_node", SPI_OK_DELETE, NULL, 0);
	PopActiveSnapshot();
	CommitTransactionCommand();
}

void
rp_unsent_publish(RpNode *node)
{
	MemoryContext caller = CurrentMemoryContext;

	RP_CRASH_POINT("join_before_resend");
	PG_TRY();
	{
		former_end(node, NULL);
	}
	PG_CATCH();
	{
		const ErrorData *error;

		MemoryContextSwitchTo(caller);
		error = CopyErrorData();
		FlushErrorState();
		AbortOutOfAnyTransaction();
		rp_deferred_abort();
		ereport(WARNING,
				errmsg("could not publish the writes that only this node has: %s", error->message),
				errhint("They are in replp2p.conflicts. See replp2p.health()."));
		/* another error can quote a row of another table */
		former_end(node, error->sqlerrcode == ERRCODE_T_R_SERIALIZATION_FAILURE
							 ? error->message
							 : "see the server log");
	}
	PG_END_TRY();
	MemoryContextSwitchTo(caller);
}
