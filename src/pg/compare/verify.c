/*
 * verify.c
 *	  Compares tables on all members while they are written to, for verify() and repair().
 *
 * The result has a row for each node and each key whose rows differ (differences.c). The last
 * result of each table is kept in replp2p.verified_tables, for the view stat_verify and for
 * health().
 *
 * Small tables that are equal are found first, many in one round trip (digests.c).
 *
 * Without an argument, verify() compares the schema, too (verify_schema.c).
 *
 * An empty result always means that the tables are equal on all members. So if a member could not
 * answer and nothing was found on the others, that is an error.
 *
 * A large table is compared piece by piece (differences.c), which can take hours. No snapshot is
 * held for that long, not even the snapshot of the query that calls the function
 * (server/query_snapshot.c). If a call is interrupted, a later call can resume
 * (verify_progress.c).
 */
#include "postgres.h"

#include "access/xact.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/fmgrprotos.h"
#include "utils/lsyscache.h"
#include "storage/ipc.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "compare/differences.h"
#include "compare/digests.h"
#include "compare/rows.h"
#include "compare/serve.h"
#include "compare/verify.h"
#include "compare/verify_progress.h"
#include "compare/verify_schema.h"
#include "query/catalog.h"
#include "server/query_snapshot.h"
#include "support/monotonic.h"
#include "support/row_builder.h"
#include "tables/placement_label.h"

/*
 * A member that fails after this time is not asked for further tables. It would probably delay each
 * table as long, for example because its capture worker does not run.
 */
#define LONG_WAIT_US (5 * USECS_PER_SEC)

/* The result for one table. */
typedef struct TableResult
{
	Oid relid;
	int64 rows;
	int64 differences;
	uint64 restless; /* keys that changed too often to be compared */
	bool complete;   /* all members were compared */
} TableResult;

/* A call of verify(). */
typedef struct Verify
{
	RpNode *node;
	RpIdentity me;
	List *others; /* RpOther */
	MemoryContext memory;
	RpVerification *progress; /* NULL: not shown */
	bool record;              /* store the results in verified_tables */
	bool released;            /* the query has given up its snapshot: there is only ours */
	RpRow out;
	uint64 found;     /* keys */
	List *results;    /* TableResult, of the tables that were compared with all members */
	char *incomplete; /* a line for each member that could not be compared; NULL: all were */
	bool gave_up;     /* a member was removed from `others` */
} Verify;

/* A row that a node has shown. */
typedef struct Shown
{
	const char *node_name;
	RpShownRow row;
} Shown;

/* All that the nodes have shown of a table. */
typedef struct ShownTable
{
	const char *node_name; /* the node whose rows are being added */
	List *rows;            /* Shown */
} ShownTable;

List *
rp_members_to_verify(RpNode *node, int only)
{
	List *members = NIL;
	int nindirect = 0;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];
		RpOther *other;

		if (member->status != RP_MEMBER_ADMITTED || member->role == RP_ROLE_RELAY ||
			(only >= 0 && slot != only))
			continue;
		if (member->linkage == RP_LINKAGE_NONE)
		{
			nindirect++;
			continue;
		}
		other = palloc_object(RpOther);
		rp_other_set(node, slot, other);
		members = lappend(members, other);
	}
	LWLockRelease(&node->lock);
	if (nindirect > 0)
		ereport(members == NIL ? ERROR : NOTICE, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg_plural("cannot compare with %d member to which this node has no link",
							  "cannot compare with %d members to which this node has no link",
							  nindirect, nindirect),
				errdetail("A spoke has links only to its hubs."),
				errhint("A hub can compare with all its spokes."));
	return members;
}

/*
 * Note that a member could not compare a table. Only its first failure is noted, and the failure
 * after which it is no longer asked (`last`).
 */
static void
incomplete_note(Verify *verify, Oid relid, RpOther *other, bool last)
{
	MemoryContext old = MemoryContextSwitchTo(verify->memory);

	if (!other->incomplete || last)
		verify->incomplete =
			psprintf("%s%sNode \"%s\", table \"%s\": %s%s",
					 verify->incomplete == NULL ? "" : verify->incomplete,
					 verify->incomplete == NULL ? "" : "\n", other->name, get_rel_name(relid),
					 other->call.error, last ? " (No further table was compared there.)" : "");
	other->incomplete = true;
	MemoryContextSwitchTo(old);
}

/* Callback of rp_shown_rows(), also for rows of other nodes: keep a copy. */
static void
shown_keep(const RpShownRow *row, void *arg)
{
	ShownTable *table = arg;
	Shown *shown = palloc0_object(Shown);

	shown->node_name = table->node_name;
	strlcpy(shown->row.key_hash, row->key_hash, sizeof(shown->row.key_hash));
	shown->row.row_hash = pstrdup(row->row_hash);
	shown->row.key = row->key == NULL ? NULL : pstrdup(row->key);
	shown->row.row = row->row == NULL ? NULL : pstrdup(row->row);
	shown->row.node_id = row->node_id == NULL ? NULL : pstrdup(row->node_id);
	shown->row.seq = row->seq == NULL ? NULL : pstrdup(row->seq);
	shown->row.displaced = row->displaced;
	table->rows = lappend(table->rows, shown);
}

/*
 * Return whether the table belongs to the same role on another member. The caller has the right to
 * read only the rows of the local table.
 */
static bool
is_same_table(RpComparison *comparison, RpOther *other)
{
	P2pVector *nothing = palloc0(sizeof(P2pVector));
	RpSentRows *sent = rp_rows_request(comparison, other, nothing, NULL, 0);

	if (sent == NULL)
		return false;
	if (rp_owner_fits(comparison->relid, sent->item.relation.owner))
		return true;
	other->call.error =
		psprintf("the table belongs to role \"%s\" there", sent->item.relation.owner);
	return false;
}

/* Have another member show its rows of these keys. */
static bool
shown_there(RpComparison *comparison, RpOther *other, const uint8 *keys, uint32 n,
			ShownTable *table)
{
	P2pCompare *request = palloc0(sizeof(P2pCompare));
	P2pVector *vector = palloc(sizeof(P2pVector));
	StringInfoData answer;
	P2pReader r;

	request->what = P2P_COMPARE_ROWS;
	request->keys = keys;
	request->nkeys = n;
	if (!is_same_table(comparison, other) ||
		!rp_comparison_ask(comparison, other, request, &answer))
		return false;
	p2p_reader_init(&r, answer.data, (size_t) answer.len);
	p2p_get_vector(&r, vector);
	while (!r.bad && p2p_reader_left(&r) > 0)
	{
		RpShownRow row = {0};
		char *hash = rp_peer_answer_value(&r);

		row.row_hash = rp_peer_answer_value(&r);
		row.key = rp_peer_answer_value(&r);
		row.row = rp_peer_answer_value(&r);
		row.node_id = rp_peer_answer_value(&r);
		row.seq = rp_peer_answer_value(&r);
		row.displaced = rp_peer_answer_value(&r) != NULL;
		if (r.bad || hash == NULL || row.row_hash == NULL ||
			strlcpy(row.key_hash, hash, sizeof(row.key_hash)) >= sizeof(row.key_hash))
		{
			other->call.error = pstrdup("It has sent an invalid answer.");
			return false;
		}
		shown_keep(&row, table);
	}
	return true;
}

static void
shown_here(const RpComparison *comparison, const uint8 *keys, uint32 n, ShownTable *table)
{
	static const P2pVector nothing;
	RpLook *look = palloc(sizeof(RpLook));

	rp_comparison_look(comparison, &nothing, look);
	rp_shown_rows(look, keys, n, shown_keep, table);
	rp_look_end(look);
}

/* Return the row that a node has of a key, in its table or displaced; NULL: none. */
static const Shown *
shown_find(const ShownTable *table, const char *node_name, const char *key_hash)
{
	ListCell *cell;

	foreach(cell, table->rows)
	{
		const Shown *shown = lfirst(cell);

		if (shown->node_name == node_name && strcmp(shown->row.key_hash, key_hash) == 0)
			return shown;
	}
	return NULL;
}

/* Return the name of the node with this id, or NULL. */
static const char *
origin_name(RpNode *node, const char *id)
{
	char *name = palloc(NAMEDATALEN);
	bool found = false;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = 0; id != NULL && slot < node->nmembers && !found; slot++)
	{
		char text[P2P_ID_TEXT_SIZE];

		p2p_id_to_text(&node->members[slot].origin.id, text);
		found = node->members[slot].status != RP_MEMBER_FREE && strcmp(text, id) == 0;
		if (found)
			rp_member_label(node, slot, name);
	}
	LWLockRelease(&node->lock);
	return found ? name : NULL;
}

static void
json_put(RpRow *out, const char *json)
{
	rp_row_datum(out,
				 json == NULL ? (Datum) 0 : DirectFunctionCall1(jsonb_in, CStringGetDatum(json)),
				 json == NULL);
}

/* Add a result row for each node, unless the nodes agree now. */
static bool
key_put(Verify *verify, Oid relid, const ShownTable *table, const List *names, const Shown *first)
{
	bool equal = true;
	const char *row = NULL;
	ListCell *cell;

	foreach(cell, names)
	{
		const Shown *shown = shown_find(table, lfirst(cell), first->row.key_hash);
		const char *other =
			shown == NULL ? "" : psprintf("%s %d", shown->row.row_hash, shown->row.displaced);

		equal &= row == NULL || strcmp(row, other) == 0;
		row = other;
	}
	if (equal)
		return false;
	foreach(cell, names)
	{
		const Shown *shown = shown_find(table, lfirst(cell), first->row.key_hash);

		rp_row_oid(&verify->out, relid);
		json_put(&verify->out, first->row.key);
		rp_row_name(&verify->out, lfirst(cell));
		json_put(&verify->out, shown == NULL ? NULL : shown->row.row);
		rp_row_name(&verify->out,
					shown == NULL ? NULL : origin_name(verify->node, shown->row.node_id));
		if (shown == NULL || shown->row.seq == NULL)
			rp_row_null(&verify->out);
		else
			rp_row_int64(&verify->out, strtoll(shown->row.seq, NULL, 10));
		rp_row_bool(&verify->out, shown != NULL && shown->row.displaced);
		rp_row_end(&verify->out);
	}
	return true;
}

/*
 * Add the result rows of a piece. Return the number of keys that differ. Clear *complete if a node
 * fails.
 */
static uint64
differences_put(Verify *verify, RpComparison *comparison, bool *complete)
{
	uint32 n = (uint32) hash_get_num_entries(comparison->found);
	uint8 *keys = palloc((size_t) n * P2P_COMPARE_KEY_SIZE + 1);
	char *own_name = palloc(NAMEDATALEN);
	List *names = list_make1(own_name);
	ShownTable table = {own_name, NIL};
	HASH_SEQ_STATUS scan;
	const uint8 *key;
	uint64 found = 0;
	ListCell *cell;

	LWLockAcquire(&verify->node->lock, LW_SHARED);
	rp_member_label(verify->node, RP_SELF, own_name);
	LWLockRelease(&verify->node->lock);
	n = 0;
	hash_seq_init(&scan, comparison->found);
	while ((key = hash_seq_search(&scan)) != NULL)
		memcpy(keys + (size_t) n++ * P2P_COMPARE_KEY_SIZE, key, P2P_COMPARE_KEY_SIZE);
	shown_here(comparison, keys, n, &table);
	foreach(cell, verify->others)
	{
		RpOther *other = lfirst(cell);

		if (other->failed == comparison->relid)
			continue;
		table.node_name = other->name;
		if (shown_there(comparison, other, keys, n, &table))
			names = lappend(names, other->name);
		else
		{
			incomplete_note(verify, comparison->relid, other, false);
			*complete = false;
		}
	}
	for (uint32 i = 0; i < n; i++)
	{
		char hash[2 * P2P_COMPARE_KEY_SIZE + 1];
		const Shown *first = NULL;

		CHECK_FOR_INTERRUPTS();
		hash[hex_encode((const char *) keys + (size_t) i * P2P_COMPARE_KEY_SIZE,
						P2P_COMPARE_KEY_SIZE, hash)] = '\0';
		foreach(cell, table.rows)
		{
			const Shown *shown = lfirst(cell);

			if (strcmp(shown->row.key_hash, hash) != 0)
				continue;
			first = shown;
			if (first->row.key != NULL)
				break;
		}
		found += first != NULL && key_put(verify, comparison->relid, &table, names, first);
	}
	return found;
}

/*
 * Record the results for stat_verify and health(). This comes last, so that the transaction writes
 * only now.
 */
static void
results_store(const List *results)
{
	ListCell *cell;

	foreach(cell, results)
	{
		const TableResult *result = lfirst(cell);
		RpArg args[] = {rp_arg_oid(result->relid), rp_arg_int8(result->rows),
						rp_arg_int8(result->differences)};

		if (XactReadOnly)
			return;
		(void) rp_catalog_execute(
			"WITH equal AS (DELETE FROM replp2p.included_tables WHERE relation = $1 AND $3 = 0) "
			"INSERT INTO replp2p.verified_tables VALUES ($1, pg_catalog.clock_timestamp(), $2, $3)"
			" ON CONFLICT (relation) DO UPDATE SET verified_at = excluded.verified_at,"
			" rows = excluded.rows, differences = excluded.differences",
			SPI_OK_INSERT, args, lengthof(args));
	}
}

/* A member could not compare a piece: skip it for the rest of the table, or of the call. */
static void
member_fail(Verify *verify, RpOther *other, Oid relid, bool gives_up)
{
	incomplete_note(verify, relid, other, gives_up);
	other->failed = relid;
	if (!gives_up)
		return;
	rp_peers_close(list_make1(other));
	verify->others = list_delete_ptr(verify->others, other);
	verify->gave_up = true;
}

/*
 * Connect to those of `wanted` that can still compare a table, and return them. A member that
 * cannot be reached is given up, because each further table would wait for another attempt.
 */
static List *
members_connect(Verify *verify, const List *wanted, Oid relid)
{
	List *others = NIL;
	ListCell *cell;

	foreach(cell, verify->others)
	{
		if (((RpOther *) lfirst(cell))->failed != relid && list_member_ptr(wanted, lfirst(cell)))
			others = lappend(others, lfirst(cell));
	}
	rp_others_open(others, &verify->me, verify->memory);
	foreach(cell, others)
	{
		RpOther *other = lfirst(cell);

		if (other->call.session != NULL)
			continue;
		member_fail(verify, other, relid, true);
		others = foreach_delete_current(others, cell);
	}
	return others;
}

/*
 * Compare the present piece with the members in `wanted`. Returns false if it must be read again,
 * because a member has shortened it.
 */
static bool
piece_verify(Verify *verify, RpComparison *comparison, const List *wanted, TableResult *result)
{
	List *others = members_connect(verify, wanted, result->relid);
	ListCell *cell;

	result->complete &= !verify->gave_up;
	rp_comparison_sums_ask(comparison, others);
	foreach(cell, others)
	{
		RpOther *other = lfirst(cell);
		int64 begun_us = rp_monotonic_us() - other->call.waited_us;

		if (!rp_comparison_run(comparison, other))
		{
			member_fail(verify, other, result->relid, rp_monotonic_us() - begun_us >= LONG_WAIT_US);
			result->complete = false;
		}
		else if (comparison->again)
			return false;
	}
	if (hash_get_num_entries(comparison->found) > 0)
		result->differences += differences_put(verify, comparison, &result->complete);
	result->restless += comparison->restless;
	result->rows += comparison->nrows;
	return true;
}

/* Return whether a member is left that can compare this table, or there was none from the start. */
static bool
anybody_answers(const Verify *verify, const TableResult *result)
{
	ListCell *cell;

	foreach(cell, verify->others)
	{
		if (((RpOther *) lfirst(cell))->failed != result->relid)
			return true;
	}
	return result->complete;
}

/*
 * Record the progress in a table. A later call can resume only after rows that are equal
 * everywhere.
 */
static void
progress_note(Verify *verify, const RpComparison *comparison, const TableResult *result)
{
	bool equal =
		verify->record && result->complete && result->differences == 0 && result->restless == 0;

	rp_verification_advance(verify->node, verify->progress, (int64) comparison->nrows,
							equal ? comparison->piece.upto : NULL, comparison->piece.upto_length);
}

/* Warn if the result does not show all differences. */
static void
limits_warn(const TableResult *result)
{
	const char *name = get_rel_name(result->relid);

	if (result->differences >= P2P_COMPARE_MAX_KEYS)
		ereport(WARNING,
				errmsg("table \"%s\" has more differences; only " INT64_FORMAT " were listed", name,
					   result->differences));
	if (result->restless > 0)
		ereport(WARNING,
				errmsg("rows of table \"%s\" that changed all the time and could not be "
					   "compared: " UINT64_FORMAT,
					   name, result->restless),
				errhint("Compare the table again when there is less load."));
}

/* Return a new list of the members that have the rows of a table. */
static List *
holders_of(const Verify *verify, Oid relid)
{
	RpPlacement placement;
	List *holders = NIL;
	ListCell *cell;

	if (!rp_placement_of(relid, &placement))
		return list_copy(verify->others);
	foreach(cell, verify->others)
	{
		if (rp_replica_state(&placement, ((RpOther *) lfirst(cell))->name) == P2P_PLACE_HOLDS)
			holders = lappend(holders, lfirst(cell));
	}
	return holders;
}

/* Keep the result of a table for results_store(), if it is certain. */
static void
result_keep(Verify *verify, const TableResult *result)
{
	MemoryContext old = MemoryContextSwitchTo(verify->memory);

	if (result->complete && (result->differences > 0 || result->restless == 0))
		verify->results =
			lappend(verify->results, memcpy(palloc_object(TableResult), result, sizeof(*result)));
	MemoryContextSwitchTo(old);
}

/* Compare a table with the members on which it is not known to be equal. */
static void
table_verify(Verify *verify, const RpPendingTable *table)
{
	Oid relid = table->relid;
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p verify", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory);
	MemoryContext piece =
		AllocSetContextCreate(memory, "replp2p verified piece", ALLOCSET_DEFAULT_SIZES);
	RpComparison comparison = {.node = verify->node,
							   .me = &verify->me,
							   .sessions = verify->memory,
							   .relid = relid,
							   .may_count = true,
							   .renews = verify->released};
	TableResult result = {.relid = relid, .complete = !verify->gave_up};
	ListCell *cell;

	foreach(cell, list_difference_ptr(verify->others, table->holders))
		((RpOther *) lfirst(cell))->failed = relid;
	comparison.from =
		rp_verification_table(verify->node, verify->progress, relid, verify->record, &result.rows);
	if (comparison.from != NULL)
		ereport(NOTICE,
				errmsg("table \"%s\" is compared from row " INT64_FORMAT " on", get_rel_name(relid),
					   result.rows + 1),
				errdetail("A call that was interrupted has found the rows before it equal."));
	rp_comparison_begin(&comparison);
	do
	{
		MemoryContextSwitchTo(piece);
		if (piece_verify(verify, &comparison, table->others, &result))
			progress_note(verify, &comparison, &result);
		MemoryContextSwitchTo(memory);
		MemoryContextReset(piece);
	} while (result.differences < P2P_COMPARE_MAX_KEYS && anybody_answers(verify, &result) &&
			 rp_comparison_next(&comparison));
	limits_warn(&result);
	verify->found += (uint64) result.differences;
	if (result.complete)
		rp_verification_complete(verify->node, verify->progress);
	MemoryContextSwitchTo(old);
	result_keep(verify, &result);
	MemoryContextDelete(memory);
}

/* Compare the schema with the members that are left. If it is equal, skipped commands are resolved.
 */
static void
schema_verify(Verify *verify)
{
	/* a command that is skipped during the comparison stays listed */
	RpArg skipped = rp_arg_text(
		rp_catalog_text("SELECT ARRAY(SELECT id FROM replp2p.skipped_commands)::text", NULL, 0));
	uint64 found = rp_verify_schema(verify->node, &verify->me, verify->others, &verify->out);
	bool was_compared = verify->others == NIL && !verify->gave_up;
	ListCell *cell;

	verify->found += found;
	foreach(cell, verify->others)
	{
		const RpOther *other = lfirst(cell);

		was_compared |= other->call.error == NULL;
		if (other->call.error != NULL && !other->incomplete)
			verify->incomplete =
				psprintf("%s%sNode \"%s\", schema: %s",
						 verify->incomplete == NULL ? "" : verify->incomplete,
						 verify->incomplete == NULL ? "" : "\n", other->name, other->call.error);
	}
	if (was_compared && found == 0 && !XactReadOnly && rp_catalog_has_row("skipped_commands"))
		(void)
			rp_catalog_execute("DELETE FROM replp2p.skipped_commands WHERE id = ANY ($1::uuid[])",
							   SPI_OK_DELETE, &skipped, 1);
}

/* Return whether one of these members has not been given up. */
static bool
is_left(const Verify *verify, const List *members)
{
	const ListCell *cell;

	foreach(cell, members)
	{
		if (list_member_ptr(verify->others, lfirst(cell)))
			return true;
	}
	return false;
}

/* Compare at most P2P_COMPARE_MAX_TABLES tables. */
static void
batch_verify(Verify *verify, const List *relids)
{
	RpComparison model = {.node = verify->node, .renews = verify->released};
	List *tables = NIL;
	List *others = NIL;
	ListCell *cell;

	foreach(cell, relids)
	{
		RpPendingTable *table = palloc0_object(RpPendingTable);

		table->relid = lfirst_oid(cell);
		table->holders = holders_of(verify, table->relid);
		table->others = list_copy(table->holders);
		tables = lappend(tables, table);
		others =
			list_concat(others, members_connect(verify, list_difference_ptr(table->holders, others),
												table->relid));
	}
	rp_digests_compare(&model, verify->progress, tables, others);
	foreach(cell, tables)
	{
		const RpPendingTable *table = lfirst(cell);

		if (verify->gave_up && verify->others == NIL)
			break;
		if (table->is_read && !is_left(verify, table->others))
			result_keep(verify, &(TableResult) {.relid = table->relid,
												.rows = table->rows,
												.complete = !verify->gave_up});
		else
			table_verify(verify, table);
	}
}

/* Compare these tables. */
static void
tables_verify(Verify *verify, const List *tables)
{
	MemoryContext batch = AllocSetContextCreate(CurrentMemoryContext, "replp2p verified tables",
												ALLOCSET_DEFAULT_SIZES);

	for (int first = 0; first < list_length(tables); first += P2P_COMPARE_MAX_TABLES)
	{
		MemoryContext old = MemoryContextSwitchTo(batch);

		batch_verify(verify, list_truncate(list_copy_tail(tables, first), P2P_COMPARE_MAX_TABLES));
		MemoryContextSwitchTo(old);
		MemoryContextReset(batch);
	}
	MemoryContextDelete(batch);
}

uint64
rp_verify_run(RpNode *node, List *tables, List *members, bool record, FunctionCallInfo fcinfo)
{
	Verify *verify = rp_secret_alloc(sizeof(Verify));

	if (TransactionIdIsValid(GetTopTransactionIdIfAny()))
		ereport(ERROR, errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
				errmsg("cannot compare tables in a transaction that has written"),
				errhint("COMMIT first. Other nodes do not have what this transaction has "
						"written."));
	verify->node = node;
	verify->memory = CurrentMemoryContext;
	verify->others = members;
	verify->record = record;
	rp_row_begin(&verify->out, fcinfo);
	rp_identity_read(MyDatabaseId, &verify->me);
	verify->progress = rp_verification_begin(node, members);
	PG_ENSURE_ERROR_CLEANUP(rp_verification_end, PointerGetDatum(verify->progress));
	{
		verify->released = rp_query_snapshot_release(fcinfo);
		if (verify->released)
			PushActiveSnapshot(GetTransactionSnapshot());
		tables_verify(verify, tables);
		if (record && PG_ARGISNULL(0))
			schema_verify(verify);
		rp_peers_close(verify->others);
		if (verify->released)
		{
			PopActiveSnapshot();
			rp_query_snapshot_renew();
		}
	}
	PG_END_ENSURE_ERROR_CLEANUP(rp_verification_end, PointerGetDatum(verify->progress));
	rp_verification_end(0, PointerGetDatum(verify->progress));
	if (record)
		results_store(verify->results);
	if (verify->incomplete != NULL)
		ereport(verify->found == 0 ? ERROR : WARNING, errcode(ERRCODE_CONNECTION_EXCEPTION),
				errmsg("could not compare the tables on all nodes"),
				errdetail_internal("%s", verify->incomplete),
				errhint("No difference was found on the other nodes, unless there are rows in the "
						"result."));
	return verify->found;
}
