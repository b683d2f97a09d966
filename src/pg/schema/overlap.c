/*
 * overlap.c
 *	  Concurrent schema changes of the same object: neither origin had applied the other's change.
 *
 * Most pairs of schema changes concern different objects or columns, and can run in any order. For
 * the remaining pairs, each node may get the two commands in a different order, and all nodes must
 * reach the same result:
 *
 *	  both are the same command			 in text, role and settings: it runs once (twins.c)
 *	  one drops the table or column		 it is gone. The other command does not run where the drop
 *										 came first. GRANT and REVOKE run for their other objects
 *	  both set something				 the one with the greater version wins. Where it came
 *										 first, it runs again after the lesser one
 *	  GRANT, and DROP OWNED of a grantee the privilege is gone
 *	  both are setval()					 the greatest value wins
 *	  setval(), and a rename			 setval() fails where it comes second
 *	  both add a value to an enum		 it has both, perhaps in another order on each node: a
 *										 warning
 *	  one drops or renames a role		 it runs. The other command is for a former role then
 *	  one names a former role			 it does not count, since other nodes may not run it
 *										 (generations.c)
 *	  anything else						 is an error, which names both commands
 *
 * Indexes that are built concurrently, and REFRESH, never conflict with another command: if their
 * object is gone, they fail, and pending.c shows that.
 *
 * The version of a command that was applied here is that of the transaction that stored its row in
 * schema_log. A join copies these rows, and finds their versions in the logs, like those of all
 * rows that it copies. If the version of a command is no longer known, every node has seen the
 * command, and its row is deleted. The latest rows are kept for the view schema_changes.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "replication/origin.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"

#include "conflict/displaced.h"
#include "conflict/doubts.h"
#include "node/progress.h"
#include "node/worker.h"
#include "rows/key_hash.h"
#include "schema/definitions.h"
#include "schema/drop_owned.h"
#include "schema/generations.h"
#include "schema/granted.h"
#include "schema/named_roles.h"
#include "schema/overlap.h"
#include "schema/passed.h"
#include "schema/raise_apply.h"
#include "schema/translate.h"
#include "schema/twins.h"
#include "server/compat_origins.h"
#include "server/compat_version.h"
#include "support/attempt.h"
#include "support/monotonic.h"
#include "support/pinned_settings.h"
#include "support/texts.h"
#include "tables/replicated.h"
#include "versions/key_index.h"
#include "versions/xid_versions.h"
#include "wal/barrier.h"

#define UPKEEP_INTERVAL_US ((int64) 10000000)

static void privileges_drop(const RpSchemaLine *drop, Oid role, const List *objects);
static bool is_for_present_roles(RpSchemaLine *line);
static bool is_dropped(const RpApplyTransaction *txn, const RpSchemaLine *line);
static List *dropped_tables(const RpApplyTransaction *txn, const RpSchemaLine *line);
static List *others_find(RpApplyTransaction *txn, const RpSchemaLine *line);
static int others_compare(const ListCell *a, const ListCell *b);

/*
 * ERROR for two commands that cannot be ordered. A raise counts as the earlier one from now on. So
 * passed.c keeps a retry from acting on another sequence of the same name.
 */
pg_noreturn static void
conflict_report(const RpApplyTransaction *txn, RpSchemaLine *line, const RpOtherCommand *other)
{
	if (line->is_raise)
	{
		line->stamp = Min(line->stamp, other->version.stamp - 1);
		rp_raise_refuse(line);
	}
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("two nodes have changed the same object at the same time"),
			errdetail("Node \"%s\" ran: %s\nNode \"%s\" ran: %s",
					  txn->node->members[txn->slot_version.slot].name, line->command,
					  txn->node->members[other->version.slot].name, other->line.command),
			errhint("Make the object the same on all nodes. "
					"Replication continues automatically when it is as on node \"%s\"; "
					"otherwise call replp2p.skip_failed() for the change.",
					txn->node->members[txn->slot_version.slot].name));
}

/* Return whether a command frees the name of a table or column for another one. */
static bool
frees_name(const Node *statement)
{
	const ListCell *cell;

	foreach(cell, IsA(statement, AlterTableStmt) ? ((const AlterTableStmt *) statement)->cmds : NIL)
	{
		if (lfirst_node(AlterTableCmd, cell)->subtype == AT_DropColumn)
			return true;
	}
	return IsA(statement, RenameStmt) || IsA(statement, AlterObjectSchemaStmt);
}

/*
 * Doubt the tables of a command. After two nodes have replaced a table or column, each takes the
 * other's first rows for rows of the former one.
 */
static void
tables_doubt(const RpSchemaLine *line)
{
	RpArg args[] = {{TEXTARRAYOID, line->subjects, false}};
	List *tables = NIL;
	RpCatalog catalog;
	ListCell *cell;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT DISTINCT oid FROM pg_class, unnest($1::text[]) subject"
					   " WHERE relkind = 'r' AND relpersistence = 'p'"
					   " AND starts_with(subject || '.', oid::regclass || '.')",
					   SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
		tables = lappend_oid(tables, DatumGetObjectId(rp_column(i, 1)));
	foreach(cell, tables)
		rp_doubt(lfirst_oid(cell));
	rp_catalog_close(&catalog);
}

RpOverlap
rp_overlap_find(RpApplyTransaction *txn, RpSchemaLine *line)
{
	RpOverlap overlap = {false, NIL};
	List *others;
	ListCell *cell;
	bool has_twin;

	if (IsA(line->raw->stmt, DropOwnedStmt) || rp_command_frees_role_name(line->raw->stmt))
		return (RpOverlap) {.overruled = is_dropped(txn, line)};
	others = others_find(txn, line);
	has_twin = rp_twins_decide(line, others, &overlap);
	if (is_dropped(txn, line))
	{
		if (IsA(line->raw->stmt, CreateStmt))
			tables_doubt(line);
		return (RpOverlap) {.overruled = true};
	}
	if (has_twin && frees_name(line->raw->stmt))
		tables_doubt(line);
	if (has_twin || IsA(line->raw->stmt, DropStmt))
		return overlap;
	foreach(cell, others)
	{
		RpOtherCommand *other = lfirst(cell);

		if (!rp_schema_line_depends_on(line, &other->line) ||
			!rp_schema_lines_overlap(line, &other->line))
			continue;
		if (line->is_raise && rp_command_drops(other->line.raw->stmt))
			return (RpOverlap) {.overruled = !OidIsValid(rp_raise_sequence(line))};
		if (!rp_command_is_setting(line->raw->stmt) ||
			!rp_command_is_setting(other->line.raw->stmt))
			conflict_report(txn, line, other);
		if (rp_slot_version_compare(&other->version, &txn->slot_version) > 0)
			overlap.later = lappend(overlap.later, &other->line);
	}
	return overlap;
}

/*
 * Return the subjects of a command that are relations, and whose DROP it had not seen: char *. A
 * subject is only a name. So a DROP counts neither for another kind of object, nor after a rename.
 */
static List *
dropped_relations(RpApplyTransaction *txn, const RpSchemaLine *line)
{
	List *unrenamed = rp_texts_list(line->subjects);
	List *dropped = NIL;
	ListCell *cell;
	ListCell *subject;

	foreach(cell, others_find(txn, line))
	{
		const RpSchemaLine *other = &((RpOtherCommand *) lfirst(cell))->line;

		if (rp_command_takes_name(other->raw->stmt) && !rp_command_drops(other->raw->stmt))
			unrenamed = rp_texts_except(unrenamed, rp_texts_list(other->subjects));
		foreach(subject, IsA(other->raw->stmt, DropStmt) ? unrenamed : NIL)
		{
			if (rp_definitions_lack_relation(other->definitions, lfirst(subject)))
				dropped = lappend(dropped, lfirst(subject));
		}
	}
	return dropped;
}

static void
left_out_store(const RpSchemaLine *line)
{
	RpArg args[] = {RP_SCHEMA_LINE_ARGS(line),
					{TEXTARRAYOID, rp_texts_array(line->left_out), false}};

	(void) rp_catalog_execute(
		"UPDATE replp2p.schema_log SET dropped_subjects = $5" RP_SCHEMA_LINE_WHERE, SPI_OK_UPDATE,
		args, lengthof(args));
}

void
rp_overlap_leave_out(RpApplyTransaction *txn, RpSchemaLine *line)
{
	const GrantStmt *grant = (const GrantStmt *) line->raw->stmt;
	List *tables = IsA(grant, GrantStmt) ? dropped_tables(txn, line) : NIL;

	if (tables == NIL)
		return;
	/* sequences and views go with their table */
	if (grant->objtype == OBJECT_TABLE)
		line->left_out = rp_texts_except(dropped_relations(txn, line), tables);
	line->left_out = list_concat(line->left_out, tables);
	left_out_store(line);
}

void
rp_overlap_narrow(const RpSchemaLine *line, const List *objects, const RpOverlap *overlap)
{
	const List *reached;
	ListCell *cell;

	if (!IsA(line->raw->stmt, GrantStmt) || overlap->later == NIL)
		return;
	reached = rp_subjects_of(objects);
	foreach(cell, overlap->later)
	{
		RpSchemaLine *later = lfirst(cell);
		const List *reach =
			rp_granted_reach(castNode(GrantStmt, later->raw->stmt), later->subjects);

		later->left_out = list_concat(later->left_out, rp_texts_except(reach, reached));
	}
}

void
rp_overlap_revoke(RpApplyTransaction *txn, const RpSchemaLine *line, const List *objects)
{
	const GrantStmt *grant = (const GrantStmt *) line->raw->stmt;
	RpSchemaLine of_role = *line;
	ListCell *cell;
	ListCell *drop;

	foreach(cell, IsA(grant, GrantStmt) && grant->is_grant ? grant->grantees : NIL)
	{
		const RoleSpec *grantee = lfirst(cell);
		Oid role;

		if (grantee->roletype == ROLESPEC_PUBLIC)
			continue;
		role = get_role_oid(grantee->roletype == ROLESPEC_CSTRING ? grantee->rolename
																  : line->circumstances.role,
							false);
		of_role.subjects = rp_texts_array(list_make1(rp_privileges_subject(role)));
		foreach(drop, others_find(txn, &of_role))
			privileges_drop(&((RpOtherCommand *) lfirst(drop))->line, role, objects);
	}
}

/* Do to the privileges of a role on some objects what a DROP OWNED command would do. */
static void
privileges_drop(const RpSchemaLine *drop, Oid role, const List *objects)
{
	const ListCell *cell;

	foreach(cell, objects)
		rp_drop_owned_revoke(rp_circumstances_role(&drop->circumstances), role, lfirst(cell));
}

/* Return whether a command that has run here could run again, as far as its roles are concerned. */
static bool
is_for_present_roles(RpSchemaLine *line)
{
	return rp_generations_prune(line) && rp_generations_match(line);
}

/* Return the subjects that are tables, or their columns, whose DROP txn had not seen: char *. */
static List *
dropped_tables(const RpApplyTransaction *txn, const RpSchemaLine *line)
{
	List *dropped = NIL;
	const ListCell *cell;

	foreach(cell, rp_texts_list(line->subjects))
	{
		if (rp_translate_was_dropped(lfirst(cell), &txn->slot_version, txn->deps))
			dropped = lappend(dropped, lfirst(cell));
	}
	return dropped;
}

/*
 * Return whether a command must not run, because its transaction had not seen that one of its
 * tables was dropped.
 *
 * GRANT, REVOKE and DROP VIEW ... CASCADE need no schema lock, and can reach the tables of many
 * owners. An owner must not keep a right by dropping a table of its own. So these always run.
 */
static bool
is_dropped(const RpApplyTransaction *txn, const RpSchemaLine *line)
{
	bool always_runs = line->kind == RP_COMMAND_LOOSE &&
					   (IsA(line->raw->stmt, GrantStmt) || IsA(line->raw->stmt, DropStmt));

	return !always_runs && dropped_tables(txn, line) != NIL;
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
	RpVersionEntry entry;
	bool found;

	if (!TransactionIdIsNormal(xid) || !rp_versions_get(rp_versions_full_xid(xid), &entry))
		return false;
	*version = (RpSlotVersion) {entry.slot, entry.seq, entry.stamp};
	if (entry.slot != RP_SLOT_COPIED)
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

List *
rp_overlap_read(RpNode *node, RpStatement *query, const RpArg *args, int nargs)
{
	MemoryContext caller = CurrentMemoryContext;
	RpRelationMap *map = rp_displaced_map(rp_catalog_table(RP_SCHEMA_LOG));
	List *found = NIL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	if (query->is_generic) /* the table grows much faster than a plan is replaced */
		rp_setting_lend("enable_seqscan", "off");
	n = rp_statement_run(query, args, nargs);
	if (n > 0)
		rp_barrier(node, 0); /* those of clients need their versions first */
	for (uint64 i = 0; i < n; i++)
	{
		MemoryContext old;
		RpSlotVersion version;
		RpOtherCommand *other;

		if (!version_read(map, i, &version))
			continue;
		old = MemoryContextSwitchTo(caller);
		other = palloc0_object(RpOtherCommand);
		rp_schema_line_identify(&other->line, i);
		other->version = version;
		if (rp_member_by_origin(node, &other->line.author) == version.slot)
			found = lappend(found, other);
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
	return found;
}

/*
 * Return the commands that overlap with the command in line, and that its transaction had not seen:
 * RpOtherCommand *.
 */
static List *
concurrent_find(RpApplyTransaction *txn, const RpSchemaLine *line)
{
	/*
	 * A command that is set aside runs later, if at all. Nothing repeats setval() or a REFRESH.
	 * Unlike <>, < and > can use the index.
	 */
	static RpStatement overlapping = {
		"SELECT author_id, author_epoch, xid, number, l.xmin"
		" FROM replp2p.schema_log l"
		" LEFT JOIN replp2p.schema_states s USING (author_id, author_epoch, xid, number)"
		" WHERE (author_id < $2 OR author_id > $2) AND subjects && $1"
		" AND NOT is_raise AND command !~* '^[[:space:]]*refresh'"
		" AND coalesce(state, '') NOT IN ('failed', 'ignored')",
		SPI_OK_SELECT, .is_generic = true};
	RpArg args[] = {{TEXTARRAYOID, line->subjects, false},
					rp_arg_bytes(&line->author.id, P2P_ID_SIZE)};
	List *others = NIL;
	ListCell *cell;

	foreach(cell, rp_overlap_read(txn->node, &overlapping, args, lengthof(args)))
	{
		RpOtherCommand *other = lfirst(cell);
		P2pDot dot = {other->line.author, other->version.seq};

		if (!p2p_vector_covers_dot(txn->deps, &dot))
			others = lappend(others, other);
	}
	return others;
}

/* Return the concurrent commands for the objects of `line`, sorted by version: RpOtherCommand *. */
static List *
others_find(RpApplyTransaction *txn, const RpSchemaLine *line)
{
	List *concurrent = concurrent_find(txn, line);
	List *others = NIL;
	ListCell *cell;

	foreach(cell, concurrent)
	{
		RpOtherCommand *other = lfirst(cell);

		rp_schema_line_load(&other->line);
		/* twins.c may have to repeat even the commands on which `line` does not depend */
		if (other->line.kind != RP_COMMAND_LATER && is_for_present_roles(&other->line))
			others = lappend(others, other);
		if (rp_command_adds_values(line->raw->stmt, other->line.raw->stmt))
			ereport(WARNING,
					errmsg("two nodes have added values to the same type at the same time"),
					errdetail("One has run: %s\nThe other has run: %s", line->command,
							  other->line.command),
					errhint("The type may have its values in another order on each node. "
							"ORDER BY depends on that."));
	}
	list_sort(others, others_compare);
	return rp_twins_remove_seen(line, others, concurrent);
}

/* Sort by version, ascending; commands of one transaction in their order. */
static int
others_compare(const ListCell *a, const ListCell *b)
{
	const RpOtherCommand *left = lfirst(a);
	const RpOtherCommand *right = lfirst(b);
	int order = rp_slot_version_compare(&left->version, &right->version);

	return order != 0 ? order : left->line.number - right->line.number;
}

static void
run_again(void *line)
{
	RpTouched touched;

	rp_schema_line_run(line, &touched);
}

/* Return whether a command stays in effect although a later one cannot run after it. */
static bool
prevails(const RpSchemaLine *line, const RpSchemaLine *later)
{
	const Node *statement = line->raw->stmt;

	/* any command meanwhile may have revoked the grant option */
	if (IsA(later->raw->stmt, GrantStmt) && ((const GrantStmt *) later->raw->stmt)->is_grant)
		return true;
	/* each role can alter itself, which must not undo an administrator's command */
	if (IsA(statement, AlterRoleStmt))
		return line->circumstances.power > RP_POWER_ORDINARY;
	return rp_command_may_revoke(statement) || rp_command_changes_owner(statement);
}

void
rp_overlap_resolve(const RpSchemaLine *line, const RpOverlap *overlap)
{
	ListCell *cell;

	Assert(!overlap->overruled);
	foreach(cell, overlap->later)
	{
		RpSchemaLine *later = lfirst(cell);

		if (!is_for_present_roles(later))
			continue;
		if (!prevails(line, later))
			run_again(later);
		/* it also fails, and is listed, on the nodes that have got both in the order of versions */
		else if (!rp_attempt_once(run_again, later))
			ereport(WARNING,
					errmsg("a schema change has run here, but cannot run after an earlier one of "
						   "another node"),
					errdetail("The earlier one is: %s\nThe later one is: %s", line->command,
							  later->command),
					errhint("Call replp2p.verify(), and undo what remains of the later one."));
	}
}

/* Return whether another node may not have applied this version yet. */
static bool
may_be_unseen(RpNode *node, const RpSlotVersion *version)
{
	uint64 stable;

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	stable = rp_droppable_seq(node, version->slot);
	LWLockRelease(&node->progress->lock);
	return version->seq > stable;
}

/* Return whether a twin can be concurrent with a future command. twins.c then needs the history. */
static bool
twins_are_unstable(RpNode *node)
{
	static RpStatement twins = {
		"SELECT author_id, author_epoch, xid, number, xmin"
		" FROM replp2p.schema_log WHERE twin_id = ANY (ARRAY(SELECT twin_id FROM replp2p.schema_log"
		"  WHERE twin_id <> 0 GROUP BY 1 HAVING count(*) > 1))",
		SPI_OK_SELECT};
	ListCell *cell;

	foreach(cell, rp_overlap_read(node, &twins, NULL, 0))
	{
		if (may_be_unseen(node, &((RpOtherCommand *) lfirst(cell))->version))
			return true;
	}
	return false;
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
		"SELECT * FROM (SELECT author_id, author_epoch, xid, number, l.xmin, l.ctid, row_number()"
		" OVER (ORDER BY logical_time DESC, l.began_at DESC, number DESC)"
		" FROM replp2p.schema_log l"
		" LEFT JOIN replp2p.schema_states o USING (author_id, author_epoch, xid, number)"
		/* see passed.c */
		" WHERE o.state IS NULL AND NOT EXISTS (SELECT FROM replp2p.schema_states s"
		"  JOIN replp2p.schema_log f USING (author_id, author_epoch, xid, number)"
		"  WHERE " RP_PASSED_MATTERS " AND (f.subjects && l.subjects OR " RP_IS_DROP_OWNED "))"
		") commands WHERE row_number > $1",
		SPI_OK_SELECT, kept, lengthof(kept));
	if (n > 0)
		rp_barrier(node, 0); /* those of clients need their versions first */
	for (uint64 i = 0; i < n; i++)
	{
		RpSlotVersion version;

		if (!version_read(map, i, &version) || !may_be_unseen(node, &version))
			(void) accumArrayResult(array, rp_column(i, 6), false, TIDOID, CurrentMemoryContext);
	}
	forgotten[0].value = makeArrayResult(array, CurrentMemoryContext);
	if (n > 0)
		(void) rp_catalog_run("DELETE FROM replp2p.schema_log WHERE ctid = ANY ($1)", SPI_OK_DELETE,
							  forgotten, lengthof(forgotten));
	rp_catalog_close(&catalog);
}

/* Each node deletes its own rows, so capture must not send these deletes. */
void
rp_overlap_upkeep(RpNode *node)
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
		if (rp_catalog_has_rows(RP_SCHEMA_LOG, RP_KEPT_COMMANDS + 1) && !twins_are_unstable(node))
			commands_forget(node);
		CommitTransactionCommand();
	}
	PG_FINALLY();
	{
		replorigin_session_origin = origin;
	}
	PG_END_TRY();
}
