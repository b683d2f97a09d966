/*
 * resend.c
 *	  Publishes the writes that only the former member had.
 *
 * unsent.c has saved them in the conflict history, and has checked them against the sponsor's
 * snapshot. This file checks the rest of the conditions in core/p2p_unsent.c:
 *
 *	  - Every member has frozen the former member's log, and none has more of it than the snapshot.
 *	  - No other database has taken the member's place in between. That one may have published or
 *		discarded the same writes. If this database has done so, the group has no transaction of it.
 *	  - The group has had no leader since. The writes could be void, or the leader has overlooked
 * them.
 *	  - The change logs here have no later change of their keys, or of the schema.
 *
 * One ordinary transaction writes the rows, and deletes their entries. No trigger fires, because
 * the rows include what triggers have done. If some units cannot be published, the transaction
 * is rolled back, and the next round leaves them out. Their entries stay, and health() warns. Once
 * a unit is withheld, the others must also satisfy the foreign keys.
 */
#include "postgres.h"

#include "access/xact.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "p2p_vector.h"

#include "conflict/displaced.h"
#include "conflict/writing.h"
#include "join/differences/references.h"
#include "join/differences/resend.h"
#include "join/differences/unsent.h"
#include "join/progress.h"
#include "membership/majority.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/deferred.h"
#include "rows/key_hash.h"
#include "rows/row.h"
#include "rows/row_body.h"
#include "server/compat_version.h"
#include "support/attempt.h"
#include "support/crashpoint.h"
#include "support/hash_table.h"
#include "support/monotonic.h"
#include "support/texts.h"
#include "support/wait.h"
#include "tables/replicated.h"
#include "transfer/changed_keys.h"
#include "wal/local_deletes.h"

/* How long to wait for the freeze of a member with which there is no contact. */
#define FREEZE_TIMEOUT_US (3 * USECS_PER_SEC)
#define LOOK_MS 200

/*
 * Each round can find units that depend on the last ones. After half of the rounds, all units are
 * withheld that could depend on one by a constraint.
 */
#define MAX_ROUNDS 32

#define SEE_LOG "see the server log"

#define ENTRIES " FROM replp2p.conflict_history WHERE unit > 0 AND " RP_UNSENT_ENTRIES

/*
 * SQL: members, and whether each has no more of the former member than the snapshot, and nothing of
 * its successors; or NULL.
 */
#define MEMBERS_WHERE_UNSENT \
	"SELECT FROM replp2p.members m, replp2p.former_node n, unnest(n.node_id || ARRAY(" \
	" SELECT node_id FROM replp2p.members WHERE node_id = ANY (successors))) former" \
	" WHERE slot > 0 AND status = 'admitted' AND (" \
	" SELECT bool_and(frozen_seq <= required_seq AND (former = n.node_id OR required_seq = 0))" \
	" FROM replp2p.members f JOIN replp2p.membership" \
	"  ON (change, subject_id, subject_epoch) = ('f', f.node_id, f.epoch)" \
	" WHERE f.node_id = former AND (author_id, author_epoch) = (m.node_id, m.epoch))"

/* A key that is published; with a hash of zeros, its table. */
typedef struct Key
{
	uint64 relid;
	RpKeyHash hash;
	P2pUnit unit; /* not hashed */
} Key;

/* A row that is checked when all are written: in row.index, or without one, in its foreign keys. */
typedef struct Check
{
	RpUnchecked row;
	bool is_old;
	P2pUnit unit;
} Check;

/* One round. */
typedef struct Resend
{
	RpNode *node;
	MemoryContext memory; /* outlives the transaction */
	int round;
	HTAB *keys;
	Oid schema_log;
	Oid table;       /* that is being written */
	bool is_partial; /* some writes are withheld */
	List *checks;    /* Check * */
	List *withheld;  /* the units that this round has found, as texts, */
	List *reasons;   /* and why */
} Resend;

static void
unit_withhold(Resend *resend, P2pUnit unit, const char *reason)
{
	MemoryContext old = MemoryContextSwitchTo(resend->memory);

	resend->withheld = lappend(resend->withheld, psprintf("%d", unit));
	resend->reasons = lappend(resend->reasons, unconstify(char *, reason));
	MemoryContextSwitchTo(old);
}

/* Why all units are withheld. The text of an error could be that of a user, or quote a row. */
static const char *common_reason;

pg_noreturn static void
withhold(const char *reason)
{
	common_reason = reason;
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
	int64 began_us = rp_monotonic_us();

	if (rp_free_term(node) == PG_UINT64_MAX ||
		rp_free_term(node) != rp_sent_position_read("former_node").free_term)
		withhold("the group has had a leader since");
	if (!finds("SELECT FROM replp2p.former_node WHERE admissions + 1 = (SELECT count(*)"
			   " FROM replp2p.membership JOIN replp2p.local_node USING (node_name)"
			   " WHERE change = 'a' AND subject_id <> ALL (successors))"))
		withhold("another database has been this node in between");
	while (finds(MEMBERS_WHERE_UNSENT " IS NOT TRUE"))
	{
		int members;
		int contacts = rp_majority_contacts(node, &members);

		rp_join_phase_set(node, "catching up",
						  "all members to confirm that they lack the unsent writes");
		if (finds(MEMBERS_WHERE_UNSENT " IS FALSE") ||
			!rp_sleep_on(&node->progress->applied_cv,
						 began_us +
							 (contacts == members ? RP_LAGGING_TIMEOUT_US : FREEZE_TIMEOUT_US),
						 LOOK_MS, RP_WAIT_APPLIED))
			withhold("another member may have received these writes");
		ConditionVariableCancelSleep();
	}
}

static Key *
key_search(const Resend *resend, Oid relid, RpKeyHash hash, HASHACTION action)
{
	return hash_search(resend->keys, &(Key) {relid, hash}, action, NULL);
}

static void
check_add(Resend *resend, Check check)
{
	MemoryContext old = MemoryContextSwitchTo(resend->memory);

	resend->checks = lappend(resend->checks, memcpy(palloc_object(Check), &check, sizeof(check)));
	MemoryContextSwitchTo(old);
}

static void
check_run(void *arg)
{
	Check *check = arg;

	if (OidIsValid(check->row.index))
		rp_deferred_check(&check->row);
	else
		rp_references_check(check->row.table, &check->row.tid, check->is_old);
}

/* The row of an entry. */
typedef struct Saved
{
	RpOpenRelation *open;
	bytea *body;
} Saved;

static void
row_decode(void *arg)
{
	const Saved *saved = arg;

	rp_rowbody_decode(saved->open, saved->body, saved->open->store);
}

/* Write the row in open->store, or delete its key. */
static void
row_write(Resend *resend, RpOpenRelation *open, bool is_delete, P2pUnit unit)
{
	Oid relid = open->map->relid;
	bool has_references = resend->is_partial && rp_has_references(open->rel);
	bool exists = false;
	RpOwner before;
	ListCell *cell;

	rp_owner_begin(open->map->role, &before);
	if (open->map->has_key)
	{
		key_search(resend, relid, rp_key_hash(open->map, open->store), HASH_ENTER)->unit = unit;
		exists = rp_row_find(open, open->store, open->local);
	}
	if (exists && has_references)
		check_add(resend, (Check) {{relid, .tid = open->local->tts_tid}, true, unit});
	if (is_delete)
	{
		if (exists)
			rp_row_delete(open, open->local);
	}
	else if (!(exists ? rp_row_update(open, true) == RP_UPDATED : rp_row_insert(open)))
		unit_withhold(resend, unit, "one of these rows conflicts with another row in a unique key");
	else if (has_references)
		check_add(resend, (Check) {{relid, .tid = open->store->tts_tid}, false, unit});
	rp_owner_end(&before);
	foreach(cell, rp_deferred_take())
		check_add(resend, (Check) {*(RpUnchecked *) lfirst(cell), false, unit});
}

/* Publish the entry with this id. */
static void
entry_publish(Resend *resend, RpOpenRelation *open, RpArg id)
{
	static RpStatement take = {"DELETE FROM replp2p.conflict_history WHERE id = $1"
							   " RETURNING unsent, local_side = 'd', unit",
							   SPI_OK_DELETE_RETURNING};
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	bytea *body;
	bool is_delete;
	P2pUnit unit;

	rp_catalog_open(&catalog);
	(void) rp_statement_run(&take, &id, 1);
	MemoryContextSwitchTo(caller);
	body = DatumGetByteaPCopy(rp_column(0, 1));
	is_delete = DatumGetBool(rp_column(0, 2));
	unit = DatumGetInt32(rp_column(0, 3));
	rp_catalog_close(&catalog);
	open->estate->es_output_cid = GetCurrentCommandId(true);
	if (VARSIZE(body) > P2P_BATCH_MAX_ROW)
		unit_withhold(resend, unit, "one of these rows is too large to be replicated");
	else if (rp_attempt_catch_lasting(row_decode, &(Saved) {open, body}))
		row_write(resend, open, is_delete, unit);
	else
		unit_withhold(resend, unit, "one of these rows has a value that other nodes cannot read");
}

/* Publish the entries of one table. The deletes come first, since they free unique values. */
static void
table_write(void *arg)
{
	Resend *resend = arg;
	Oid relid = resend->table;
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p resent row", ALLOCSET_DEFAULT_SIZES);
	RpOpenRelation *open = rp_displaced_open_any(relid);
	RpArg table = rp_arg_oid(relid);
	char *ids = rp_catalog_text("SELECT string_agg(id::text, ' ' ORDER BY local_side, id)" ENTRIES
								" AND relation = $1",
								&table, 1);

	if (open == NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE), errmsg("the table was dropped"));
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

/* Call table_write(). If code of the table fails, only the units that write it are withheld. */
static void
table_publish(Resend *resend, Oid relid)
{
	RpArg table = rp_arg_oid(relid);
	int nchecks = list_length(resend->checks);
	const ErrorData *error;
	char *units;

	resend->table = relid;
	if ((error = rp_attempt_any(table_write, resend)) == NULL)
		return;
	ereport(LOG, errmsg("could not publish the unsent writes of a table: %s", error->message));
	rp_deferred_abort();
	resend->checks = list_truncate(resend->checks, nchecks);
	units =
		rp_catalog_text("SELECT string_agg(DISTINCT unit::text, ' ')" ENTRIES " AND relation = $1",
						&table, 1);
	while (*units != '\0')
		unit_withhold(resend, (P2pUnit) strtol(units, &units, 10), SEE_LOG);
}

/* Withhold the unit of a key that the group has changed, if there is one. */
static void
key_withhold(Resend *resend, Oid relid, RpKeyHash hash)
{
	const Key *key = key_search(resend, relid, hash, HASH_REMOVE);

	if (key != NULL)
		unit_withhold(resend, key->unit, "the group has changed one of these rows during the join");
}

/* Callback of rp_changes_visit(). Returns false if a change can concern any unit. */
static bool
later_change_visit(const RpPassItem *item, void *arg)
{
	Resend *resend = arg;
	Oid relid = item->tag != P2P_TAG_TRUNCATE ? rp_pass_relid(item->table) : InvalidOid;
	RpPassKeys keys;

	if (relid == resend->schema_log)
		return rp_logged_command_spares_rows(item);
	if (!OidIsValid(relid))
		return false;
	if (!key_search(resend, relid, (RpKeyHash) {0}, HASH_FIND) ||
		!rp_pass_map(item->table)->has_key)
		return true;
	if (!rp_pass_keys(item, NULL, &keys))
		return false;
	if (keys.old != NULL)
		key_withhold(resend, relid, keys.old_key);
	if (keys.new != NULL)
		key_withhold(resend, relid, keys.new_key);
	return true;
}

/* Withhold what the changes since the sponsor's snapshot concern. */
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
	if (!rp_changes_visit(node, copied, received, NULL, later_change_visit, resend))
		withhold("the group has changed some of these rows, or the schema, during the join");
}

/* Write all entries that are not withheld, and find the units that must be. */
static void
entries_publish(Resend *resend)
{
	RpCatalog catalog;
	List *tables;
	ListCell *cell;

	unsent_required(resend->node);
	resend->keys =
		rp_hash_make("replp2p resent keys", resend->memory, 64, offsetof(Key, unit), sizeof(Key));
	resend->schema_log = rp_catalog_table(RP_SCHEMA_LOG);
	resend->is_partial = finds(
		"SELECT FROM replp2p.conflict_history WHERE unit = 0 AND " RP_UNSENT_ENTRIES " LIMIT 1");
	rp_catalog_open(&catalog);
	tables =
		rp_column_oids(rp_catalog_run("SELECT DISTINCT relation" ENTRIES, SPI_OK_SELECT, NULL, 0),
					   resend->memory);
	rp_catalog_close(&catalog);
	foreach(cell, tables)
		table_publish(resend, lfirst_oid(cell));
	CommandCounterIncrement();
	foreach(cell, resend->checks)
	{
		if (resend->round >= MAX_ROUNDS / 2 || !rp_attempt_catch_lasting(check_run, lfirst(cell)))
			unit_withhold(resend, ((Check *) lfirst(cell))->unit,
						  "one of these rows may violate a foreign key or a deferrable key");
	}
	later_changes_check(resend); /* after the rows are locked */
	if (resend->withheld == NIL)
		ereport(LOG, errmsg("publishing the writes that only this node had, in %d tables",
							list_length(tables)));
}

/* Roll a round back, and commit which units it has withheld. */
static void
round_undo(const Resend *resend)
{
	RpArg args[2];

	rp_writing_abort();
	rp_writing_begin();
	args[0] = (RpArg) {TEXTARRAYOID, rp_texts_array(resend->withheld)};
	args[1] = (RpArg) {TEXTARRAYOID, rp_texts_array(resend->reasons)};
	(void) rp_catalog_execute(
		"UPDATE replp2p.conflict_history SET unit = 0, message = 'not published: ' || reason"
		" FROM (SELECT DISTINCT * FROM unnest($1::int[], $2::text[])) w (withheld, reason)"
		" WHERE unit = withheld AND " RP_UNSENT_ENTRIES,
		SPI_OK_UPDATE, args, lengthof(args));
	PopActiveSnapshot();
	CommitTransactionCommand();
}

/* Note why the remaining entries are not published, forget the former member, and commit. */
static void
former_end(const char *reason)
{
	RpArg arg = rp_arg_text(reason);

	(void) rp_catalog_execute(
		"UPDATE replp2p.conflict_history SET unit = 0, message = 'not published: ' || CASE unit"
		" WHEN 0 THEN 'the group has changed some of these rows, or may have' ELSE $1 END"
		" WHERE message IS NULL AND " RP_UNSENT_ENTRIES,
		SPI_OK_UPDATE, &arg, 1);
	if (rp_catalog_execute("DELETE FROM replp2p.former_node", SPI_OK_DELETE, NULL, 0) > 0 &&
		finds("SELECT FROM replp2p.conflict_history WHERE " RP_UNSENT_ENTRIES " LIMIT 1"))
		ereport(WARNING, errmsg("could not publish all writes that only this node has"),
				errhint("They are in replp2p.conflicts. See replp2p.health()."));
	PopActiveSnapshot();
	CommitTransactionCommand();
}

/* Run rounds until one withholds nothing. Its transaction stays open. */
static void
rounds_run(RpNode *node, MemoryContext memory)
{
	for (int round = 0; round < MAX_ROUNDS; round++)
	{
		Resend resend = {node, memory, round};

		MemoryContextReset(memory);
		rp_writing_begin();
		if (rp_catalog_has_row("former_node") && finds("SELECT" ENTRIES " LIMIT 1"))
			entries_publish(&resend);
		if (resend.withheld == NIL)
			return;
		round_undo(&resend);
	}
	withhold("too many of these rows depend on others that are not published");
}

void
rp_unsent_publish(RpNode *node)
{
	MemoryContext caller = CurrentMemoryContext;
	MemoryContext memory = AllocSetContextCreate(caller, "replp2p resend", ALLOCSET_DEFAULT_SIZES);

	RP_CRASH_POINT("join_before_resend");
	common_reason = SEE_LOG;
	PG_TRY();
	{
		rounds_run(node, memory);
		former_end(NULL);
	}
	PG_CATCH();
	{
		const ErrorData *error;

		MemoryContextSwitchTo(caller);
		error = CopyErrorData();
		FlushErrorState();
		rp_writing_abort();
		ereport(LOG,
				errmsg("could not publish the writes that only this node has: %s", error->message));
		rp_writing_begin();
		former_end(common_reason);
	}
	PG_END_TRY();
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(memory);
}
