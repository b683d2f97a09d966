/*
 * copy.c
 *	  Copies the sponsor's database: schema, rows, indexes, and last the commit that makes the copy
 *	  valid.
 *
 * The phases, and the local transactions in each of them:
 *
 *	  schema		 One transaction creates the pre-data section of pg_dump (types, tables,
 *					 functions), and the plan (plan.c).
 *	  data			 One for each piece of a table, several at a time (pieces.c).
 *	  patching		 One for each table that was copied from another member (patch.c).
 *	  renewing		 One for each table that has pieces from earlier snapshots (renew.c).
 *	  indexes		 One for each index, or constraint that consists of an index.
 *	  completing	 The last one copies the tables of extensions, some tables of
 *					 replp2p, and the state of sequences. It executes the rest of the post-data
 *					 section, such as foreign keys and triggers. It records the conflict handlers,
 *					 the members, and the vector of the snapshot: which transactions of each
 *					 origin the copy contains.
 *
 * The commit of the last transaction makes the copy valid. Until then, clients can neither read nor
 * write the copied tables (guard.c). After an error or a crash, the next attempt continues with a
 * new snapshot of the sponsor, and in the end all tables are as the last snapshot shows them. If
 * the sponsor's schema has changed in between, the next attempt drops everything that was created
 * here, and starts over. It also starts over if the copied tables were altered here.
 *
 * If the database has the tables already, and most of their rows, differences.c replaces all phases
 * but the last.
 *
 * A rewind does all that in one transaction, because it drops tables that have rows.
 *
 * A relay node copies no schema and no rows. It has only the last transaction, which copies the
 * members and the conflict handlers.
 *
 * All these transactions have the replication origin RP_COPY_ORIGIN, so capture does not send them
 * to other nodes.
 *
 * Stamps. Local transactions must get greater stamps than the rows that they overwrite (see
 * "Stamps" in capture/capture.c). So the commit records contain, as origin_lsn, the greatest stamp
 * that a copied row can have. Capture raises the floor to it when it reads them, also after a
 * crash. A note in the WAL raises the floor before the last commit, so before clients can overwrite
 * copied rows.
 *
 * Versions. Before each commit, the worker enters the xids of the transaction into the version
 * index as RP_SLOT_COPIED, and flushes the index. A copied row has the version that the change logs
 * have for its key. If they have none, the row is older than every change that is still to come.
 * Apply may look up these versions only when this node has stored the logs up to
 * members.required_seq.
 *
 * Deps. The first local transactions that see copied rows must get the snapshot's vector as a part
 * of their deps. So the worker loads the members and their required_seq into shared memory before
 * the last commit, and waits until capture has used them (a barrier). If the commit then fails, the
 * worker removes the members from shared memory, and restarts capture.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "replication/origin.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "p2p_crypto.h"

#include "join/differences/differences.h"
#include "join/plan/plan.h"
#include "join/progress.h"
#include "join/rewind/database.h"
#include "join/rewind/full_resync.h"
#include "join/rewind/rewind.h"
#include "join/schema/guard.h"
#include "join/schema/operators.h"
#include "join/schema/rights.h"
#include "join/schema/roles.h"
#include "join/schema/schema.h"
#include "join/schema/views.h"
#include "join/tables/extensions.h"
#include "join/tables/other_donors.h"
#include "join/tables/own_tables.h"
#include "join/tables/patch.h"
#include "join/tables/pieces.h"
#include "join/tables/renew.h"
#include "join/worker/copy.h"
#include "join/worker/rewind_schema.h"
#include "join/write.h"
#include "membership/join_undo.h"
#include "membership/members.h"
#include "membership/sent_position.h"
#include "node/progress/leadership.h"
#include "node/subjects/fences.h"
#include "node/subjects/join_progress.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "rows/relation.h"
#include "sequences/copy.h"
#include "sequences/numbers.h"
#include "server/compat_origins.h"
#include "support/crashpoint.h"
#include "transfer/dump_order.h"
#include "transfer/list_columns.h"
#include "wal/barrier.h"
#include "wal/wal_note.h"

/* What the sponsor says at the beginning, and the last transaction needs. */
typedef struct Described
{
	const RpJoinRows *rights; /* NULL on a relay */
	/* NIL or NULL unless everything is copied */
	List *tables; /* RpJoinTable * */
	const RpJoinRows *comparisons;
	List *operators;                  /* rp_join_operators() */
	const RpRewindCommands *commands; /* of a rewind */
	bool keeps_sequences;             /* a rewind has replaced none by the sponsor's */
} Described;

static const char *schema_copy(RpJoin *join, Described *described);
static void indexes_create(RpJoin *join, List *statements, const List *operators);
static void copy_complete(RpJoin *join, List *statements, const Described *described);
static void copy_commit(RpJoin *join);

static List *
statements_of(const RpJoin *join, const char *script)
{
	List *statements = rp_join_statements(script);

	return join->rewinds ? rp_full_resync_statements(statements) : statements;
}

/* Rewind, unless the whole database must be copied. Returns whether the rewind is complete. */
static bool
changes_rewind(RpJoin *join, Described *described)
{
	RpRewindSchema schema = {.join = join, .rights = described->rights};

	rp_join_write_begin(join);
	schema.commands = described->commands = rp_rewind_commands(join);
	rp_take_back_database(join, schema.commands);
	rp_join_write_commit(join);
	/* 0.1.0 can have begun a copy of the whole database */
	join->differences = join->differences && rp_rewind_schema_match(&schema);
	if (!join->differences)
		return false;
	described->keeps_sequences = !schema.has_replaced;
	copy_complete(join, rp_join_changes_copy(join, schema.tables), described);
	return true;
}

void
rp_join_copy(RpJoin *join)
{
	Described described = {0};
	const char *post_data;
	List *statements;

	if (rp_node_is_relay(join->node))
	{
		copy_complete(join, NIL, &described);
		return;
	}
	/* before the dump, which fails if names have changed since the snapshot */
	described.rights = rp_join_list(join, P2P_COPY_RIGHTS);
	if (join->rewinds && changes_rewind(join, &described))
		return;
	if (join->differences)
	{
		copy_complete(join, rp_join_differences_copy(join), &described);
		return;
	}
	rp_join_roles_copy(join);
	rp_join_owners_check(join);
	if (join->rewinds)
		rp_join_one_write_begin(join);
	post_data = schema_copy(join, &described);
	rp_join_phase_set(join->node, "data", NULL);
	do
		rp_join_pieces_copy(join);
	while (!rp_join_patch(join));
	rp_join_donors_close(join);
	rp_join_renew(join);
	rp_join_phase_set(join->node, "indexes", NULL);
	rp_join_write_begin(join);
	rp_join_progress_load(join->node);
	MemoryContextSwitchTo(join->memory);
	statements = statements_of(join, post_data);
	rp_join_write_commit(join);
	indexes_create(join, statements, described.operators);
	copy_complete(join, statements, &described);
}

/*
 * Compute a hash of what a plan depends on: the sponsor, its schema, the operators that its dump
 * does not name, the oids and keys of its tables, and which of them are not copied. The schema
 * looks the same after a column was dropped and added again, so dropped columns count, too.
 */
static void
schema_hash(const RpJoin *join, const char *script, const Described *described,
			uint8 hash[P2P_HASH_SIZE])
{
	StringInfoData list;
	ListCell *cell;

	initStringInfo(&list);
	appendBinaryStringInfo(&list, (const char *) &join->sponsor, P2P_ID_SIZE);
	foreach(cell, described->operators)
		appendStringInfo(&list, "%s\n", (const char *) lfirst(cell));
	foreach(cell, described->tables)
	{
		const RpJoinTable *table = lfirst(cell);

		appendStringInfo(&list, "%s %u %s %d %s\n",
						 quote_qualified_identifier(table->schema, table->name), table->donor_oid,
						 table->key != NULL ? table->key : "", table->excluded || table->aside,
						 table->dropped);
	}
	script = rp_dump_sorted(script);
	p2p_hash(script, strlen(script), list.data, list.len, hash);
}

/*
 * Copy the options of user mappings, which the role of pg_dump cannot see. Without them, a mapping
 * would log in to its server as the local role, which may have more rights there.
 */
static void
user_mappings_copy(RpJoin *join)
{
	const RpJoinRows *rows = rp_join_list(join, P2P_COPY_USER_MAPPINGS);

	for (int i = 0; i < rows->nrows; i++)
	{
		RpArg args[] = {rp_arg_text(rp_join_text(rows, i, RP_LIST_MAPPING_SERVER)),
						rp_arg_text(rp_join_text(rows, i, RP_LIST_MAPPING_ROLE)),
						rp_arg_text(rp_join_text(rows, i, RP_LIST_MAPPING_OPTIONS))};

		(void) rp_catalog_execute(
			"UPDATE pg_user_mapping SET umoptions = nullif($3::text[], '{}') FROM pg_user_mappings"
			" WHERE umid = oid AND srvname = $1 AND usename = $2",
			SPI_OK_UPDATE, args, lengthof(args));
	}
}

/* Create the pre-data section and the plan. A rewind drops its own objects if it starts over. */
static void
schema_create(RpJoin *join, const Described *described, const char *script, const uint8 *hash)
{
	const RpJoinRows *orders = rp_join_list(join, P2P_COPY_COLUMN_ORDERS);
	RpSaved saved = {0};
	Snapshot before;
	List *statements;

	rp_join_write_begin(join);
	before = RegisterSnapshot(GetLatestSnapshot());
	if (join->rewinds)
		saved = rp_full_resync_drop(join, described->commands);
	rp_join_extension_rows_check(described->tables);
	statements = statements_of(join, script);
	if (join->rewinds)
		rp_full_resync_versions_pin(join, statements, described->commands);
	rp_join_execute(statements, described->operators, orders, described->rights);
	rp_join_rights_take(described->rights);
	rp_join_extensions_compare(join);
	rp_join_comparisons_check(described->comparisons, false);
	user_mappings_copy(join);
	if (join->rewinds)
		rp_full_resync_restore(join, &saved);
	else
		rp_join_undo_note(before);
	UnregisterSnapshot(before);
	rp_join_donors_assign(join, described->tables);
	rp_join_plan_make(join, hash, described->tables);
	rp_join_extension_rows_copy(join, described->tables, true);
	rp_join_write_commit(join);
}

/*
 * Create the sponsor's schema and a plan, unless both exist and still match the sponsor. Returns
 * the post-data section. The sponsor can dump it only until its schema changes, so it is not
 * requested hours later.
 */
static const char *
schema_copy(RpJoin *join, Described *described)
{
	const char *script;
	const char *post_data;
	List *tables;
	uint8 hash[P2P_HASH_SIZE];
	bool fits;

	rp_join_phase_set(join->node, "schema", NULL);
	/* before the dump, which fails if the schema has changed since the snapshot */
	described->comparisons = rp_join_list(join, P2P_COPY_COMPARISONS);
	described->operators = rp_join_operators(described->comparisons);
	script = rp_join_schema(join, P2P_COPY_PRE_DATA);
	post_data = rp_join_schema(join, P2P_COPY_POST_DATA);
	tables = described->tables = rp_join_tables(join);
	schema_hash(join, script, described, hash);

	rp_join_write_begin(join);
	if (join->rewinds)
		tables = described->tables = rp_rewind_tables(tables, true);
	fits = rp_join_plan_fits(hash);
	if (fits)
	{
		rp_join_plan_renew(join, tables);
		rp_join_donors_resume(join);
		rp_join_rights_take(described->rights);
		rp_join_extensions_compare(join);
		user_mappings_copy(join);
	}
	else if (rp_join_plan_drop())
		ereport(LOG, errmsg("the schema has changed: restarting the join from the beginning"));
	rp_join_write_commit(join);
	if (!fits)
		schema_create(join, described, script, hash);
	return post_data;
}

/* Show in stat_join how many indexes are to be created, and how many exist. */
static void
indexes_show(RpNode *node, int total, int processed)
{
	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	node->join->indexes_total = total;
	node->join->indexes_processed = processed;
	LWLockRelease(&node->join->lock);
}

/* ERROR if the sponsor has dropped an index that exists here. The next attempt starts over. */
static void
indexes_check(RpJoin *join, List *statements)
{
	bool fit;

	rp_join_write_begin(join);
	fit = rp_join_steps_fit(statements);
	if (!fit)
		rp_join_plan_drop();
	rp_join_write_commit(join);
	if (!fit)
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("the sponsor has dropped an index during the join"),
				errhint("The join restarts automatically."));
}

/* Create the indexes that do not exist yet, each in its own transaction. */
static void
indexes_create(RpJoin *join, List *statements, const List *operators)
{
	int total = 0, processed = 0;
	ListCell *cell;

	indexes_check(join, statements);
	foreach(cell, statements)
		total += OidIsValid(((RpJoinStatement *) lfirst(cell))->index_on);
	indexes_show(join->node, total, processed);
	foreach(cell, statements)
	{
		RpJoinStatement *statement = lfirst(cell);

		if (!OidIsValid(statement->index_on))
			continue;
		rp_worker_check(join->node, RP_WORKER_JOIN);
		rp_join_donor_attend(join);
		rp_join_write_begin(join);
		if (!rp_join_step_is_done(statement->text))
		{
			rp_join_execute(list_make1(statement), operators, NULL, NULL);
			rp_join_step_set_done(statement->text);
			RP_CRASH_POINT("join_before_index");
		}
		rp_join_write_commit(join);
		indexes_show(join->node, total, ++processed);
	}
}

/* Return the statements that neither create indexes nor fill materialized views. */
static List *
statements_left(List *statements)
{
	List *left = NIL;
	ListCell *cell;

	foreach(cell, statements)
	{
		const RpJoinStatement *statement = lfirst(cell);

		if (!OidIsValid(statement->index_on) && !IsA(statement->tree, RefreshMatViewStmt))
			left = lappend(left, lfirst(cell));
	}
	return left;
}

/* Set all sequences, including those of identity columns, to their state at the sponsor. */
static void
sequences_copy(RpJoin *join)
{
	RpJoinRows *rows = rp_join_list(join, P2P_COPY_SEQUENCES);
	RpSponsorSequence *sequences = palloc_array(RpSponsorSequence, rows->nrows + 1);

	for (int i = 0; i < rows->nrows; i++)
		sequences[i] = (RpSponsorSequence) {
			.schema = rp_join_text(rows, i, RP_LIST_SEQUENCE_SCHEMA),
			.name = rp_join_text(rows, i, RP_LIST_SEQUENCE_NAME),
			.last_value = rp_join_text(rows, i, RP_LIST_SEQUENCE_LAST_VALUE),
			.is_called = rp_join_bool(rows, i, RP_LIST_SEQUENCE_IS_CALLED),
		};
	rp_sequences_copy(join->node, sequences, rows->nrows, rp_join_had_tables(join));
}

/* Commit the last transaction of a rewind. Apply has told capture about the snapshot already. */
static void
rewind_commit(RpJoin *join)
{
	if (rp_catalog_execute("SELECT FROM replp2p.local_node WHERE status = 'rewinding' FOR UPDATE",
						   SPI_OK_SELECT, NULL, 0) == 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node was evicted, or leaves its group"));
	rp_node_set_status(join->node, RP_NODE_ACTIVE);
	ForceSyncCommit();
	RP_CRASH_POINT("rewind_before_commit");
	rp_join_one_write_commit(join);
	RP_CRASH_POINT("rewind_after_commit");
}

/* Do everything that belongs to the last transaction, and commit it. */
static void
copy_complete(RpJoin *join, List *statements, const Described *described)
{
	rp_join_phase_set(join->node, "completing", NULL);
	if (!join->differences)
	{
		rp_join_write_begin(join);
		rp_join_guard_snapshots();
	}
	rp_join_extension_rows_copy(join, described->tables, false);
	if (join->rewinds)
		rp_rewind_complete(join);
	rp_join_own_tables_copy(join);
	rp_join_progress_load(join->node); /* stat_join does not count these rows */
	if (!rp_node_is_relay(join->node))
		sequences_copy(join);
	rp_join_execute(statements_left(statements), described->operators, NULL, NULL);
	if (described->comparisons != NULL)
		rp_join_comparisons_check(described->comparisons, true);
	if (described->rights != NULL)
		rp_join_rights_take(described->rights);
	rp_join_views_copy(join, statements);
	rp_join_own_tables_complete(join);
	rp_numbers_use(!described->keeps_sequences);
	rp_join_plan_forget();
	rp_join_roles_keep();
	if (!join->rewinds)
		rp_sent_position_begin();
	(void) rp_catalog_execute("DELETE FROM replp2p.outdated_rows", SPI_OK_DELETE, NULL, 0);
	if (rp_catalog_execute("DELETE FROM replp2p.void_rows", SPI_OK_DELETE, NULL, 0) > 0)
		rp_fence_set(RP_FENCE_SOUND);
	if (join->rewinds)
		rewind_commit(join);
	else
		copy_commit(join);
	MemoryContextSwitchTo(join->memory);
}

/*
 * Undo commit_announce() after the commit has failed: remove the members from shared memory, and
 * terminate capture, which has read them. The launcher restarts it.
 */
static void
members_unload(RpNode *node)
{
	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		rp_member_forget(node, slot);
	node->nmembers = RP_SELF + 1;
	LWLockRelease(&node->lock);
	rp_worker_restart(node, RP_WORKER_CAPTURE);
}

/* Publish floor and members in shared memory, and wait until capture has read them. */
static void
commit_announce(RpJoin *join)
{
	RpNode *node = join->node;

	rp_floor_raise(node, join->stamp);
	(void) pg_atomic_fetch_add_u64(&node->wanted_generation, 1);
	(void) rp_members_load(node);
	rp_barrier(node, 0);
}

/* Commit the last transaction, which makes the copy valid. */
static void
copy_commit(RpJoin *join)
{
	AtEOXact_GUC(false, join->settings_level);
	rp_join_versions_enter();
	rp_join_phase_set(join->node, "catching up", "the capture worker to read the copy");
	PG_TRY();
	{
		commit_announce(join);
		rp_node_set_status(join->node, RP_NODE_CATCHUP);
		PopActiveSnapshot();
		ForceSyncCommit();
		RP_CRASH_POINT("join_before_commit");
		CommitTransactionCommand();
		RP_CRASH_POINT("join_after_commit");
	}
	PG_CATCH();
	{
		members_unload(join->node);
		PG_RE_THROW();
	}
	PG_END_TRY();
	replorigin_session_origin = InvalidRepOriginId;
}
