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

#include "access/table.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "catalog/pg_class.h"
#include "catalog/pg_namespace.h"
#include "common/int.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "replication/origin.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "p2p_crypto.h"

#include "conflict/handlers_catalog.h"
#include "join/bindings.h"
#include "join/copy.h"
#include "join/differences.h"
#include "join/extensions.h"
#include "join/guard.h"
#include "join/other_donors.h"
#include "join/patch.h"
#include "join/pieces.h"
#include "join/plan.h"
#include "join/progress.h"
#include "join/renew.h"
#include "join/rights.h"
#include "join/roles.h"
#include "join/schema.h"
#include "join/views.h"
#include "join/write.h"
#include "membership/join_undo.h"
#include "membership/members.h"
#include "membership/membership.h"
#include "membership/numbers.h"
#include "membership/sent_mark.h"
#include "node/fences.h"
#include "node/join_progress.h"
#include "node/leadership.h"
#include "node/names.h"
#include "node/worker.h"
#include "rows/replicated.h"
#include "rows/sequences.h"
#include "support/catalog.h"
#include "support/crashpoint.h"
#include "transfer/dump_order.h"
#include "transfer/key_table.h"
#include "transfer/list_columns.h"
#include "transfer/lists.h"
#include "transfer/receive_table.h"
#include "wal/barrier.h"
#include "wal/wal_note.h"

/* What the sponsor says at the beginning, and the last transaction needs. */
typedef struct Described
{
	const RpJoinRows *rights; /* NULL on a relay */
	List *tables;             /* RpJoinTable *; NIL unless everything is copied */
} Described;

static const char *schema_copy(RpJoin *join, Described *described);
static void indexes_create(RpJoin *join, List *statements);
static void copy_complete(RpJoin *join, List *statements, const Described *described);
static void special_rows_clear(const char *schema, const char *table, Relation rel);
static void special_tables_copy(RpJoin *join);
static void table_changes_take_over(void);
static void displaced_rows_take_over(RpJoin *join);
static void schema_states_take_over(void);
static void sequences_copy(RpJoin *join);
static void handlers_take_over(RpJoin *join);
static void members_take_over(RpJoin *join);
static void copy_commit(RpJoin *join);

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
	if (join->differences)
	{
		copy_complete(join, rp_join_differences_copy(join), &described);
		return;
	}
	rp_join_roles(join);
	rp_join_owners_check(join);
	post_data = schema_copy(join, &described);
	rp_join_phase(join->node, "data", NULL);
	do
		rp_join_pieces_copy(join);
	while (!rp_join_patch(join));
	rp_join_donors_close(join);
	rp_join_renew(join);
	rp_join_phase(join->node, "indexes", NULL);
	rp_join_write_begin(join);
	rp_join_progress_load(join->node);
	MemoryContextSwitchTo(join->memory);
	statements = rp_join_statements(post_data);
	rp_join_write_commit(join);
	indexes_create(join, statements);
	copy_complete(join, statements, &described);
}

/*
 * Compute a hash of what a plan depends on: the sponsor's schema, the oids and keys of its tables,
 * and which of them are not copied. The schema looks the same after a column was dropped and added
 * again, so dropped columns count, too.
 */
static void
schema_hash(const char *script, List *tables, uint8 hash[P2P_HASH_SIZE])
{
	StringInfoData list;
	ListCell *cell;

	initStringInfo(&list);
	foreach(cell, tables)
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
	RpJoinRows *orders;
	uint8 hash[P2P_HASH_SIZE];
	Snapshot before;
	bool fits;

	rp_join_phase(join->node, "schema", NULL);
	script = rp_join_schema(join, P2P_COPY_PRE_DATA);
	post_data = rp_join_schema(join, P2P_COPY_POST_DATA);
	tables = described->tables = rp_join_tables(join);
	schema_hash(script, tables, hash);

	rp_join_write_begin(join);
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
	if (fits)
		return post_data;

	orders = rp_join_list(join, P2P_COPY_COLUMN_ORDERS);
	rp_join_write_begin(join);
	before = RegisterSnapshot(GetLatestSnapshot());
	rp_join_extension_rows_check(tables);
	rp_join_execute(rp_join_statements(script), orders, described->rights);
	rp_join_rights_take(described->rights);
	rp_join_extensions_compare(join);
	rp_join_bindings_check(rp_join_bindings(join));
	user_mappings_copy(join);
	rp_join_undo_note(before);
	UnregisterSnapshot(before);
	rp_join_donors_assign(join, tables);
	rp_join_plan_make(join, hash, tables);
	rp_join_extension_rows_copy(join, tables, true);
	rp_join_write_commit(join);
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
indexes_create(RpJoin *join, List *statements)
{
	List *bindings = rp_join_bindings(join);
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
		rp_join_write_begin(join);
		if (!rp_join_step_is_done(statement->text))
		{
			rp_join_execute(list_make1(statement), NULL, NULL);
			rp_join_bindings_check(bindings);
			rp_join_step_done(statement->text);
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

/* Do everything that belongs to the last transaction, and commit it. */
static void
copy_complete(RpJoin *join, List *statements, const Described *described)
{
	rp_join_phase(join->node, "completing", NULL);
	if (!join->differences)
	{
		rp_join_write_begin(join);
		rp_join_guard_snapshots();
	}
	rp_join_extension_rows_copy(join, described->tables, false);
	special_tables_copy(join);
	rp_join_progress_load(join->node); /* stat_join does not count these rows */
	if (!rp_node_is_relay(join->node))
		sequences_copy(join);
	rp_join_execute(statements_left(statements), NULL, NULL);
	if (described->rights != NULL)
		rp_join_rights_take(described->rights);
	if (statements != NIL)
		rp_join_bindings_check(rp_join_bindings(join));
	rp_join_views_copy(join, statements);
	handlers_take_over(join);
	members_take_over(join);
	displaced_rows_take_over(join);
	rp_numbers_use(true);
	rp_join_plan_forget();
	rp_join_roles_keep();
	rp_sent_mark_begin();
	if (rp_catalog_execute("DELETE FROM replp2p.void_rows", SPI_OK_DELETE, NULL, 0) > 0)
		rp_fence_set(RP_FENCE_SOUND);
	copy_commit(join);
	MemoryContextSwitchTo(join->memory);
}

/* Return whether a table contains the history of members or handlers, which a relay needs, too. */
static bool
is_about_group(const char *schema, const char *table)
{
	return strcmp(schema, RP_SCHEMA) == 0 &&
		   (strcmp(table, RP_MEMBERSHIP_LOG) == 0 || strcmp(table, RP_HANDLER_LOG) == 0);
}

/* Delete the rows of a table of replp2p that are about to be copied. */
static void
special_rows_clear(const char *schema, const char *table, Relation rel)
{
	char *condition;
	Oid relid;

	if (rp_copy_special_table(schema, table, &relid, &condition))
		rp_join_rows_clear(rel, condition);
}

/*
 * Copy the tables of replp2p with the history of members, handlers and schema changes, displaced
 * rows and siblings.
 */
static void
special_tables_copy(RpJoin *join)
{
	RpJoinRows *rows = rp_join_list(join, P2P_COPY_SPECIAL_TABLES);
	P2pCopy *copy = palloc(sizeof(P2pCopy));

	for (int i = 0; i < rows->nrows; i++)
	{
		const char *schema = rp_join_text(rows, i, RP_LIST_SPECIAL_SCHEMA);
		const char *table = rp_join_text(rows, i, RP_LIST_SPECIAL_NAME);
		Oid relation = rp_table_of(schema, table);
		Relation rel;

		rp_worker_check(join->node, RP_WORKER_JOIN);
		if (rp_node_is_relay(join->node) && !is_about_group(schema, table))
			continue;
		if (!OidIsValid(relation))
			ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
					errmsg("table \"%s.%s\" of the sponsor does not exist here", schema, table),
					errhint("Use the same version of replp2p on both servers."));
		rel = table_open(relation, RowExclusiveLock);
		if (join->differences)
			special_rows_clear(schema, table, rel);
		rp_join_request(copy, P2P_COPY_SPECIAL_ROWS, rel);
		(void) rp_join_copy_rows(join, copy, rel);
		table_close(rel, NoLock);
	}
	table_changes_take_over();
	schema_states_take_over();
}

/* Adapt the copied table table_changes to this node. ERROR if a version in it is not known yet. */
static void
table_changes_take_over(void)
{
	if (rp_catalog_execute("SELECT FROM replp2p.table_changes WHERE seq IS NULL", SPI_OK_SELECT,
						   NULL, 0) > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("the sponsor does not know the version of a schema change yet"),
				errhint("The join is retried automatically."));
	(void) rp_catalog_execute("UPDATE replp2p.table_changes SET xid = 0", SPI_OK_UPDATE, NULL, 0);
	(void) rp_catalog_execute(
		"SELECT setval(pg_get_serial_sequence('replp2p.table_changes', 'position'),"
		" max(position)) FROM replp2p.table_changes",
		SPI_OK_SELECT, NULL, 0);
}

/*
 * Adapt the copied table schema_states to this node. A schema change that has not succeeded on the
 * sponsor yet is missing from the copied schema, so this node must run it, too. The copied schema
 * lacks an index that is not built yet, but contains a materialized view that is not filled yet.
 */
static void
schema_states_take_over(void)
{
	(void) rp_catalog_execute(
		"UPDATE replp2p.schema_states SET state = CASE WHEN state = 'applied' THEN state"
		"  WHEN state = 'failed' OR built_on IS NOT NULL THEN 'failed'"
		" ELSE 'waiting' END, to_build = NULL, built_on = NULL, pid = NULL",
		SPI_OK_UPDATE, NULL, 0);
	(void) rp_catalog_execute("SELECT setval('replp2p.failed_transactions_id_seq', max(position))"
							  " FROM replp2p.schema_states",
							  SPI_OK_SELECT, NULL, 0);
}

/*
 * Adapt the copied displaced rows: from now on, their known_seq counts transactions of the sponsor
 * (conflict/displaced_notes.c). If the sponsor itself got a row by a join, all of the sponsor's
 * transactions are later, so known_seq becomes 0.
 */
static void
displaced_rows_take_over(RpJoin *join)
{
	RpArg args[] = {rp_arg_bytes(&join->sponsor, P2P_ID_SIZE)};

	(void) rp_catalog_execute(
		"UPDATE replp2p.displaced_rows"
		" SET known_seq = CASE known_slot WHEN 0 THEN known_seq ELSE 0 END, known_slot ="
		"  (SELECT slot FROM replp2p.members WHERE node_id = $1 ORDER BY epoch DESC LIMIT 1)",
		SPI_OK_UPDATE, args, lengthof(args));
}

/* The state of a local sequence before a join that copies only differences. */
typedef struct Reached
{
	Oid relation;
	int64 last;
	bool called;
} Reached;

/* Return the local state of each of the sponsor's sequences; InvalidOid if it is missing here. */
static Reached *
sequences_reached(const RpJoinRows *rows)
{
	Reached *reached = palloc0_array(Reached, rows->nrows + 1);

	for (int i = 0; i < rows->nrows; i++)
	{
		reached[i].relation = rp_table_of(rp_join_text(rows, i, RP_LIST_SEQUENCE_SCHEMA),
										  rp_join_text(rows, i, RP_LIST_SEQUENCE_NAME));
		if (OidIsValid(reached[i].relation))
			rp_sequence_state(reached[i].relation, &reached[i].last, &reached[i].called);
	}
	return reached;
}

/*
 * Let a sequence continue after the value that it had reached here. Rows with such values may have
 * been replaced, and exist only in the conflict history. New rows must not get the same values.
 */
static void
sequence_go_on(const Reached *reached)
{
	int64 used = reached->last;
	P2pSequence sequence;
	int64 last;
	bool called;

	if (!rp_sequence_read(reached->relation, &sequence))
		return;
	/* when the node left its group, the sequence was restarted with its next value */
	if (!reached->called && pg_sub_s64_overflow(used, sequence.increment, &used))
		return;
	if (used < sequence.min || used > sequence.max ||
		(!reached->called && reached->last == sequence.start))
		return;
	rp_sequence_state(reached->relation, &last, &called);
	/* a node that has its own share of the values needs to skip only those */
	if (sequence.increment > 1 || (sequence.increment > 0 ? used >= last : used <= last))
		(void) DirectFunctionCall2(setval_oid, ObjectIdGetDatum(reached->relation),
								   Int64GetDatum(used));
}

/* Set all sequences, including those of identity columns, to their state at the sponsor. */
static void
sequences_copy(RpJoin *join)
{
	RpJoinRows *rows = rp_join_list(join, P2P_COPY_SEQUENCES);
	Reached *reached = join->differences ? sequences_reached(rows) : NULL;
	RpCatalog catalog;

	if (join->differences)
		rp_sequences_restore(); /* so that the sponsor's values fit */
	rp_catalog_open(&catalog);
	for (int i = 0; i < rows->nrows; i++)
	{
		RpArg args[] = {
			rp_arg_text(quote_qualified_identifier(rp_join_text(rows, i, RP_LIST_SEQUENCE_SCHEMA),
												   rp_join_text(rows, i, RP_LIST_SEQUENCE_NAME))),
			rp_arg_text(rp_join_text(rows, i, RP_LIST_SEQUENCE_LAST_VALUE)),
			rp_arg_bool(rp_join_bool(rows, i, RP_LIST_SEQUENCE_IS_CALLED)),
		};

		rp_worker_check(join->node, RP_WORKER_JOIN);
		rp_catalog_run(
			"SELECT setval(seqrelid, CASE WHEN seqincrement > 0 THEN greatest($2::bigint, seqmin)"
			" ELSE least($2::bigint, seqmax) END, $3)"
			" FROM pg_sequence WHERE seqrelid = $1::regclass",
			SPI_OK_SELECT, args, lengthof(args));
		if (reached != NULL && OidIsValid(reached[i].relation))
			sequence_go_on(&reached[i]);
	}
	rp_catalog_close(&catalog);
}

/* Read a conflict handler from the sponsor's answer. */
static void
handler_read(const RpJoinRows *rows, int i, RpHandlerRow *row, RpChangeVersion *made)
{
	memset(row, 0, sizeof(*row));
	memset(made, 0, sizeof(*made));
	rp_join_id(rp_join_text(rows, i, RP_LIST_HANDLER_AUTHOR_ID), &row->author.id);
	row->author.epoch = (uint32) rp_join_number(rows, i, RP_LIST_HANDLER_AUTHOR_EPOCH);
	row->serial = rp_join_number(rows, i, RP_LIST_HANDLER_SERIAL);
	strlcpy(row->schema, rp_join_text(rows, i, RP_LIST_HANDLER_SCHEMA), sizeof(row->schema));
	strlcpy(row->table, rp_join_text(rows, i, RP_LIST_HANDLER_TABLE), sizeof(row->table));
	strlcpy(row->column, rp_join_text(rows, i, RP_LIST_HANDLER_COLUMN), sizeof(row->column));
	strlcpy(row->setting, rp_join_text(rows, i, RP_LIST_HANDLER_SETTING), sizeof(row->setting));
	strlcpy(row->function, rp_join_text(rows, i, RP_LIST_HANDLER_FUNCTION), sizeof(row->function));
	made->version.dot.origin = row->author;
	made->version.dot.seq = rp_join_number(rows, i, RP_LIST_HANDLER_SEQ);
	made->version.stamp = rp_join_number(rows, i, RP_LIST_HANDLER_STAMP);
	made->settled = rp_join_bool(rows, i, RP_LIST_HANDLER_IS_SETTLED);
	strlcpy(row->owner, rp_join_text(rows, i, RP_LIST_HANDLER_OWNER), sizeof(row->owner));
}

/*
 * Record the conflict handlers that are in force at the sponsor. The copied table handler_changes
 * is not enough: it has no versions, and the change logs no longer have those of old changes. A
 * change that is settled at the sponsor is settled everywhere.
 */
static void
handlers_take_over(RpJoin *join)
{
	RpJoinRows *rows = rp_join_list(join, P2P_COPY_HANDLERS);
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	for (int i = 0; i < rows->nrows; i++)
	{
		RpHandlerRow row;
		RpChangeVersion made;
		Oid relid;
		AttrNumber attno;

		handler_read(rows, i, &row, &made);
		if (made.version.dot.seq == 0)
			ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
					errmsg("the sponsor does not know the version of a conflict handler yet"),
					errhint("The join is retried automatically."));
		rp_handler_row_resolve(&row, &relid, &attno);
		(void) rp_handler_entry_add(join->node, &row, relid, attno, &made);
	}
	rp_catalog_close(&catalog);
}

/*
 * ERROR unless the copied table membership has the admission of this node. Needs an open catalog.
 */
static void
own_admission_required(const RpJoin *join)
{
	RpArg args[] = {
		rp_arg_bytes(&join->me.self.id, P2P_ID_SIZE),
		rp_arg_int4((int32) join->me.self.epoch),
	};

	if (rp_catalog_run("SELECT FROM replp2p.membership WHERE subject_id = $1 AND subject_epoch = $2"
					   " AND change = 'a'",
					   SPI_OK_SELECT, args, lengthof(args)) == 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("the sponsor's snapshot does not contain the admission of this node"),
				errhint("The join is retried automatically."));
}

/* Record the last seqs of members that have left, and of those with which the sponsor is done. */
static void
left_seqs_copy(const RpJoinRows *rows)
{
	for (int i = 0; i < rows->nrows; i++)
	{
		P2pId id;

		rp_join_id(rp_join_text(rows, i, RP_LIST_LEFT_ID), &id);
		{
			RpArg args[] = {
				rp_arg_bytes(&id, P2P_ID_SIZE),
				rp_arg_text(rp_join_text(rows, i, RP_LIST_LEFT_EPOCH)),
				rp_arg_text(rp_join_text(rows, i, RP_LIST_LEFT_SEQ)),
			};

			rp_catalog_run("UPDATE replp2p.members SET left_seq = $3::bigint"
						   " WHERE node_id = $1 AND epoch = $2::integer AND status = 'left'",
						   SPI_OK_UPDATE, args, lengthof(args));
			if (rp_join_bool(rows, i, RP_LIST_LEFT_IS_DONE))
				rp_catalog_run(
					"UPDATE replp2p.members SET is_done = true, has_log = false,"
					" applied_seq = $3::bigint, required_seq = $3::bigint"
					" WHERE node_id = $1 AND epoch = $2::integer AND status <> 'admitted'",
					SPI_OK_UPDATE, args, lengthof(args));
		}
	}
}

/* Record up to which seq the snapshot covers an origin. Needs an open catalog. */
static void
required_seq_set(const P2pVectorEntry *entry)
{
	RpArg args[] = {
		rp_arg_bytes(&entry->origin.id, P2P_ID_SIZE),
		rp_arg_int4((int32) entry->origin.epoch),
		rp_arg_int8((int64) entry->seq),
	};

	if (rp_catalog_run("UPDATE replp2p.members SET required_seq = $3, applied_seq = $3"
					   " WHERE node_id = $1 AND epoch = $2",
					   SPI_OK_UPDATE, args, lengthof(args)) != 1)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("the sponsor's snapshot has changes of a node that its membership log "
					   "does not contain"),
				errhint("Join with an invite of another member."));
}

/*
 * Accept all stamps up to those of the copy. They may be far ahead of group time, if the members
 * have accepted them. What members write later is even greater, and must not be held. Needs an open
 * catalog.
 */
static void
stamps_accept(const RpJoin *join)
{
	RpArg args[] = {rp_arg_int8(join->stamp)};

	rp_catalog_execute("UPDATE replp2p.members SET accepted_stamp = $1 WHERE slot > 0",
					   SPI_OK_UPDATE, args, lengthof(args));
}

/*
 * Set the progress of the replication origins of present members. This includes members of which
 * the snapshot has no transaction, because a failed attempt may have left progress under the same
 * replication origin id.
 */
static void
progress_set(RpJoin *join)
{
	uint64 n = rp_catalog_run("SELECT node_id, epoch FROM replp2p.members"
							  " WHERE slot > 0 AND has_origin",
							  SPI_OK_SELECT, NULL, 0);
	P2pOrigin *origins = palloc(sizeof(P2pOrigin) * n + 1);

	for (uint64 i = 0; i < n; i++)
	{
		rp_column_bytes(i, 1, &origins[i].id, P2P_ID_SIZE);
		origins[i].epoch = (uint32) DatumGetInt32(rp_column(i, 2));
	}
	for (uint64 i = 0; i < n; i++)
	{
		char name[RP_ORIGIN_NAME_SIZE];
		RepOriginId origin;

		rp_origin_name(join->node->dboid, &origins[i], name, sizeof(name));
		origin = replorigin_by_name(name, false);
		LockRelationOid(ReplicationOriginRelationId, RowExclusiveLock);
		replorigin_advance(origin, (XLogRecPtr) p2p_vector_get(&join->vector, &origins[i]),
						   GetXLogInsertRecPtr(), true, true);
		UnlockRelationOid(ReplicationOriginRelationId, RowExclusiveLock);
	}
}

/* Register the members, and record up to which seq the snapshot covers each of them. */
static void
members_take_over(RpJoin *join)
{
	RpJoinRows *left = rp_join_list(join, P2P_COPY_LEFT_MEMBERS);
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	own_admission_required(join);
	rp_membership_register_all(join->node);
	left_seqs_copy(left);
	for (uint32 i = 0; i < join->vector.count; i++)
	{
		if (!p2p_origin_equal(&join->vector.entries[i].origin, &join->me.self))
			required_seq_set(&join->vector.entries[i]);
	}
	stamps_accept(join);
	/* the server may have too few states for former members, so apply drops their origins unused */
	rp_catalog_run("UPDATE replp2p.members SET has_origin = false WHERE status <> 'admitted'",
				   SPI_OK_UPDATE, NULL, 0);
	progress_set(join);
	rp_catalog_close(&catalog);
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
	rp_join_phase(join->node, "catching up", "the capture worker to read the copy");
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
