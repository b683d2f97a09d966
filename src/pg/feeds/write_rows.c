/*
 * write_rows.c
 *	  Writes the entries of an answer to a received table.
 *
 * The result is that of removing the old rows of all keys, and then judging the new ones. So two
 * rows can swap a unique value. But a row that merely changes is updated:
 *
 *	  1  Delete the rows of the keys that have none any more.
 *	  2  Update the other rows. Delete one whose new values conflict with another row.
 *	  3  Insert the new rows, and those that step 2 has deleted. One that conflicts is left out.
 *
 * Rows are written as apply writes them (rows/row.c). But a partner is not trusted, so each value
 * passes the checks of its type and its domain, and each row those of its table. A row that the
 * receiver's filter does not cover is neither found nor written.
 *
 * A row that fails such a check is *unfit*. It waits, and its old version stays. Only a
 * subtransaction can catch the ERROR, which is too dear for each row. So a round first runs without
 * them, and receive.c repeats it carefully if it fails. A key that is known to be unfit always gets
 * a subtransaction.
 *
 * With deletes => false, step 1 deletes nothing, and a row that step 3 leaves out gets its old
 * version back.
 *
 * A row that step 3 inserts again takes the receiver's own columns from its deleted version. If it
 * has to wait, own_values.c keeps them.
 */
#include "postgres.h"

#include "access/tableam.h"
#include "access/xact.h"
#include "executor/executor.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "feeds/own_values.h"
#include "feeds/read_rows.h"
#include "feeds/references.h"
#include "feeds/unfit.h"
#include "feeds/write_rows.h"
#include "guard/row_size.h"
#include "guard/row_values.h"
#include "guard/unchanged_values.h"
#include "rights/table_role.h"
#include "rows/deferred.h"
#include "rows/row.h"
#include "rows/row_body.h"
#include "rows/triggers.h"
#include "support/attempt.h"
#include "tables/replica_identity.h"
#include "wal/local_deletes.h"

/* The message of an error can quote a whole value. */
#define MAX_LOGGED_BYTES 500

/* A leaf that is open for writing. */
typedef struct Destination
{
	const RpLeaf *leaf;
	RpOpenRelation *open;
	RpRowTarget checked;
	Oid role; /* that also evaluates the CHECK constraints */
	RpFeedReferences *references;
	bool has_own_columns;
} Destination;

/* How the values of a column are read. */
typedef struct ColumnInput
{
	FmgrInfo function;
	Oid ioparam;
	Oid role;
	ExprState *reset; /* the default of a withdrawn column; NULL if it has none */
} ColumnInput;

/* An entry during one attempt of its round. */
typedef struct Row
{
	RpReceivedRow *received;
	bool is_unusual;     /* its key waits as unfit, or with own values */
	Destination *former; /* that has had its row; NULL if none had */
	ItemPointerData tid; /* of that row, which stays readable until the transaction ends */
	bool has_left;       /* that row was deleted */
} Row;

/* A row that may violate a deferrable constraint. */
typedef struct DeferredRow
{
	Row *row;
	Destination *destination;
	RpUnchecked *unchecked;
} DeferredRow;

typedef struct Writing
{
	RpRoundWrites *round;
	RpFeedTable *table;
	MemoryContext memory;
	Destination **destinations; /* for each leaf; NULL until it is needed */
	ColumnInput *inputs;
	MemoryContext input_memory;
	Datum *values; /* of the current row, for each RpFeedColumn */
	bool *nulls;
	const char *parsed; /* the column whose value is being read, or NULL */
	List *inserts;      /* Row *, for step 3 */
	List *deferred;     /* DeferredRow * */
	bool has_logged;    /* the error of an unfit row */
} Writing;

/* The work on one row that can show it to be unfit. */
typedef struct Trial
{
	Writing *writing;
	Row *row;
	Destination *destination; /* NULL while the values are read */
	bool is_update;           /* the old version is in open->local */
	const char *own_values;   /* from the waiting key, or NULL */
	bool is_stored;
	bool conflicts; /* with another row; an update has then been written all the same */
} Trial;

/* Describe the columns of a leaf that get values, as another member would. */
static RpRelationMap *
leaf_map(const RpFeedTable *table, const RpLeaf *leaf)
{
	P2pRelation described = {0};
	uint32 n = 0;

	rp_rowbody_describe(leaf->rel, rp_relation_key(leaf->rel), &described);
	strlcpy(described.owner, GetUserNameFromId(leaf->rel->rd_rel->relowner, false),
			sizeof(described.owner));
	for (uint32 c = 0; c < described.ncolumns; c++)
	{
		for (int i = 0; i < table->ncolumns; i++)
		{
			if (leaf->attnums[i] > 0 &&
				strcmp(table->columns[i].name, described.columns[c].name) == 0)
			{
				described.columns[n++] = described.columns[c];
				break;
			}
		}
	}
	described.ncolumns = n;
	return rp_relation_map(&described, NULL, RowExclusiveLock, true);
}

static Oid
destination_role(const RpOpenRelation *open)
{
	const TupleConstr *constraints = RelationGetDescr(open->rel)->constr;
	List *checks = NIL;

	if (open->map->role != open->map->owner)
		return open->map->role;
	for (int i = 0; constraints != NULL && i < constraints->num_check; i++)
		checks = lappend(checks, stringToNode(constraints->check[i].ccbin));
	return rp_table_role(open->map->relid, (Node *) checks);
}

static void
destination_open(const Writing *writing, Destination *destination, RpRelationMap *map)
{
	MemoryContext old = MemoryContextSwitchTo(writing->memory);

	destination->open = rp_relation_open(map);
	for (int i = 0; i < writing->table->ncolumns; i++)
	{
		if (destination->leaf->attnums[i] > 0)
			destination->open->given[destination->leaf->attnums[i] - 1] = true;
	}
	MemoryContextSwitchTo(old);
}

static Destination *
destination_of(Writing *writing, int number)
{
	const RpLeaf *leaf = list_nth(writing->table->leaves, number);
	Destination *destination = writing->destinations[number];
	MemoryContext old;
	RpRelationMap *map;

	if (destination != NULL)
		return destination;
	old = MemoryContextSwitchTo(writing->memory);
	map = leaf_map(writing->table, leaf);
	if (map->relid != RelationGetRelid(leaf->rel))
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("a schema was renamed during the round"));
	writing->destinations[number] = destination = palloc_object(Destination);
	*destination = (Destination) {leaf, .checked = rp_row_target(leaf->rel)};
	destination_open(writing, destination, map);
	destination->has_own_columns = rp_own_columns_exist(destination->open);
	destination->role = destination_role(destination->open);
	destination->references = rp_feed_references_begin(leaf->rel, writing->round->partner);
	if (destination->references != NULL)
		writing->round->references = lappend(writing->round->references, destination->references);
	MemoryContextSwitchTo(old);
	return destination;
}

/* Put a version of a row into open->local. It may be one that this transaction has deleted. */
static void
local_fetch(const Destination *destination, ItemPointer tid)
{
	if (!table_tuple_fetch_row_version(destination->open->rel, tid, SnapshotAny,
									   destination->open->local))
		elog(ERROR, "could not fetch a received row");
}

/* Return the leaf that has the row of a key, with that row in open->local; or NULL. */
static Destination *
row_find(Writing *writing, Row *row, P2pBlock key)
{
	const RpLeaf *leaf = rp_feed_row_find(writing->table, key);
	Destination *destination;

	if (leaf == NULL)
		return NULL;
	destination = destination_of(writing, writing->table->last_leaf);
	row->former = destination;
	row->tid = leaf->row->tts_tid;
	local_fetch(destination, &row->tid);
	return destination;
}

static void
reset_prepare(ColumnInput *input, Relation rel, const char *column)
{
	Node *value = build_column_default(rel, get_attnum(RelationGetRelid(rel), column));
	RpOwner before;

	if (value == NULL)
		return;
	input->role = rp_expression_role(value, rel->rd_rel->relowner);
	rp_owner_begin(input->role, &before);
	input->reset = ExecInitExpr(expression_planner((Expr *) value), NULL);
	rp_owner_end(&before);
}

/* Also forgets what the input functions have cached. */
static void
inputs_prepare(Writing *writing)
{
	const RpFeedTable *table = writing->table;
	MemoryContext old = MemoryContextSwitchTo(writing->input_memory);

	MemoryContextReset(writing->input_memory);
	for (int i = 0; i < table->ncolumns; i++)
	{
		ColumnInput *input = &writing->inputs[i];
		Oid function;

		if (table->columns[i].is_ignored)
			continue;
		getTypeInputInfo(table->columns[i].type, &function, &input->ioparam);
		fmgr_info(function, &input->function);
		input->role = rp_input_role(table->columns[i].type, table->rel->rd_rel->relowner);
		input->reset = NULL;
		if (table->columns[i].is_withdrawn)
			reset_prepare(input, table->rel, table->columns[i].name);
	}
	MemoryContextSwitchTo(old);
}

/* Set value i of the current row from its text, or to the default if the column is withdrawn. */
static void
value_read(Writing *writing, int i, char *text)
{
	ColumnInput *input = &writing->inputs[i];
	RpOwner before;

	rp_owner_begin(input->role, &before);
	writing->nulls[i] = text == NULL;
	writing->values[i] =
		input->reset != NULL
			? ExecEvalExpr(input->reset, CreateStandaloneExprContext(), &writing->nulls[i])
			: InputFunctionCall(&input->function, text, input->ioparam,
								writing->table->columns[i].typmod);
	rp_owner_end(&before);
}

/* Callback of trial_run(): read the values of the row. */
static void
values_parse(void *arg)
{
	const Trial *trial = arg;
	Writing *writing = trial->writing;
	const RpFeedTable *table = writing->table;
	P2pReader r = rp_block_reader(trial->row->received->entry.row);
	RpOwner as_owner;

	rp_owner_begin(table->rel->rd_rel->relowner, &as_owner);
	for (int i = 0; i < table->ncolumns; i++)
	{
		const RpFeedColumn *column = &table->columns[i];
		P2pBlock sent = {NULL, 0};
		char *text;

		if (i < table->nsent)
			p2p_get_feed_value(&r, &sent);
		rp_wire_check(&r);
		if (column->is_ignored)
			continue;
		if (i < table->nkeys && sent.bytes == NULL)
			rp_wire_refuse();
		writing->parsed = column->name;
		text = i >= table->nsent    ? linitial(column->one->texts)
			   : sent.bytes != NULL ? rp_wire_string(sent)
									: NULL;
		value_read(writing, i, text);
	}
	writing->parsed = NULL;
	rp_owner_end(&as_owner);
}

static bool
is_careful(const Trial *trial)
{
	return trial->writing->round->is_careful || trial->row->is_unusual;
}

/* An ERROR can leave the state of an expression incomplete, so begin with a new one. */
static void
trial_forget(const Trial *trial)
{
	RpRelationMap *map;

	trial->writing->parsed = NULL;
	if (trial->destination == NULL)
	{
		inputs_prepare(trial->writing);
		return;
	}
	map = trial->destination->open->map;
	rp_relation_close(trial->destination->open);
	destination_open(trial->writing, trial->destination, map);
}

/* Let a row wait as unfit. */
static void
row_refuse(Writing *writing, Row *row, const ErrorData *error)
{
	RpKeyWait *wait = &row->received->wait;

	wait->cause = RP_WAITS_UNFIT;
	wait->reason = MemoryContextStrdup(writing->memory, rp_unfit_reason(error, writing->parsed));
	if (!row->is_unusual && !writing->has_logged)
	{
		writing->has_logged = true;
		ereport(LOG, errcode(error->sqlerrcode),
				errmsg("a row from partner \"%s\" waits: %.*s", writing->round->partner->name,
					   pg_mbcliplen(error->message, (int) strlen(error->message), MAX_LOGGED_BYTES),
					   error->message),
				errhint("See the view replp2p.waiting_rows."));
	}
}

/* Call work(trial). Returns false if that shows the row to be unfit; it then waits. */
static bool
trial_run(Trial *trial, void (*work)(void *trial))
{
	Writing *writing = trial->writing;
	ErrorData *error;

	if (!is_careful(trial))
	{
		work(trial);
		return true;
	}
	/* invalid bytes are a fault of the message, and not of the row */
	if (trial->destination == NULL && trial->row->received->entry.has_row)
		(void) rp_wire_tuple_is_translatable(trial->row->received->entry.row,
											 writing->table->nsent);
	if ((error = rp_attempt_if(work, trial, rp_error_is_of_row)) == NULL)
		return true;
	/* the triggers of the row are queued already */
	if (trial->is_stored)
		ReThrowError(error);
	row_refuse(writing, trial->row, error);
	trial_forget(trial);
	return false;
}

static void
incoming_fill(const Writing *writing, const Destination *destination)
{
	TupleTableSlot *incoming = ExecClearTuple(destination->open->incoming);

	memset(incoming->tts_isnull, true, destination->open->map->natts * sizeof(bool));
	for (int i = 0; i < writing->table->ncolumns; i++)
	{
		int a = destination->leaf->attnums[i] - 1;

		if (a < 0)
			continue;
		incoming->tts_values[a] = writing->values[i];
		incoming->tts_isnull[a] = writing->nulls[i];
	}
	ExecStoreVirtualTuple(incoming);
}

static bool
local_is_equal(const RpOpenRelation *open)
{
	slot_getallattrs(open->local);
	for (int a = 0; a < open->map->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(open->map->desc, a);
		bool isnull = open->local->tts_isnull[a];

		if (open->given[a] &&
			(isnull != open->incoming->tts_isnull[a] ||
			 (!isnull && !datum_image_eq(open->local->tts_values[a], open->incoming->tts_values[a],
										 att->attbyval, att->attlen))))
			return false;
	}
	return true;
}

static void
stored_delete(Writing *writing, Destination *destination, Row *row, TupleTableSlot *stored)
{
	rp_deletes_announce(destination->open->map->relid);
	rp_row_delete(destination->open, stored);
	CommandCounterIncrement();
	row->has_left = writing->round->has_written = true;
}

static void
local_delete(Writing *writing, Destination *destination, Row *row)
{
	rp_feed_references_note(destination->references, destination->open->local, NULL,
							&row->received->is_held);
	stored_delete(writing, destination, row, destination->open->local);
}

static void
deferred_add(Writing *writing, Destination *destination, Row *row, const List *unchecked)
{
	MemoryContext old = MemoryContextSwitchTo(writing->memory);
	const ListCell *cell;

	foreach(cell, unchecked)
	{
		DeferredRow *deferred = palloc_object(DeferredRow);

		*deferred = (DeferredRow) {row, destination, lfirst(cell)};
		writing->deferred = lappend(writing->deferred, deferred);
	}
	MemoryContextSwitchTo(old);
}

static void
constraints_check(RpOpenRelation *open)
{
	if (RelationGetDescr(open->rel)->constr != NULL)
		ExecConstraints(open->result, open->store, open->estate);
}

/*
 * Callback of trial_run(): store open->incoming. Storing computes the generated columns, so the
 * constraints are cheapest afterwards. But a careful trial checks first, and so an unfit row leaves
 * no dead tuple each time that it is tried.
 */
static void
incoming_write(void *arg)
{
	Trial *trial = arg;
	Destination *destination = trial->destination;
	RpOpenRelation *open = destination->open;
	RpOwner before;

	rp_owner_begin(destination->role, &before);
	rp_row_build(open, trial->is_update || trial->row->former == destination ? open->local : NULL);
	if (trial->own_values != NULL)
		rp_own_values_restore(open, trial->own_values);
	rp_row_size_check(&destination->checked, open->store);
	rp_row_values_check(&destination->checked, open->store);
	if (is_careful(trial))
	{
		rp_row_complete(open, trial->is_update ? CMD_UPDATE : CMD_INSERT);
		constraints_check(open);
	}
	if (trial->is_update)
		rp_unchanged_values_note(open->rel, open->store);
	trial->conflicts =
		trial->is_update ? rp_row_update(open, true) != RP_UPDATED : !rp_row_insert(open);
	trial->is_stored = true;
	CommandCounterIncrement();
	if (!is_careful(trial))
		constraints_check(open);
	rp_owner_end(&before);
}

/* Store open->incoming, unless it is unfit. Sets trial->conflicts. */
static void
incoming_store(Trial *trial)
{
	Destination *destination = trial->destination;
	const List *unchecked;

	if (!trial_run(trial, incoming_write))
	{
		Assert(!trial->conflicts && rp_deferred_take() == NIL);
		return;
	}
	unchecked = rp_deferred_take();
	if (!trial->conflicts)
		deferred_add(trial->writing, destination, trial->row, unchecked);
	if (trial->is_update)
		rp_feed_references_note(destination->references, destination->open->local,
								!trial->conflicts && unchecked == NIL ? destination->open->store
																	  : NULL,
								&trial->row->received->is_held);
	trial->writing->round->has_written |= !trial->conflicts;
}

/* Step 1. */
static void
row_remove(Writing *writing, Row *row)
{
	const P2pFeedEntry *entry = &row->received->entry;
	Destination *destination = !entry->has_row ? row_find(writing, row, entry->key) : NULL;

	if (destination != NULL)
		local_delete(writing, destination, row);
}

/* Callback of trial_run(): take the values of the stored row, but reset the withdrawn ones. */
static void
values_withdraw(void *arg)
{
	const Trial *trial = arg;
	Writing *writing = trial->writing;
	const Destination *former = trial->row->former;

	for (int i = 0; i < writing->table->ncolumns; i++)
	{
		AttrNumber attnum = former->leaf->attnums[i];

		if (attnum > 0 && writing->table->columns[i].is_withdrawn)
			value_read(writing, i, NULL);
		else if (attnum > 0)
			writing->values[i] = slot_getattr(former->open->local, attnum, &writing->nulls[i]);
	}
}

/* In place of step 1, if the receiver keeps the row. */
static void
row_keep(Writing *writing, Row *row)
{
	const P2pFeedEntry *entry = &row->received->entry;
	Destination *destination = !entry->has_row ? row_find(writing, row, entry->key) : NULL;
	Trial trial = {writing, row, .is_update = true};

	if (destination == NULL || !trial_run(&trial, values_withdraw))
		return;
	trial.destination = destination;
	incoming_fill(writing, destination);
	if (!local_is_equal(destination->open))
		incoming_store(&trial);
	if (trial.conflicts)
	{
		stored_delete(writing, destination, row, destination->open->store);
		row->received->wait.cause = RP_WAITS_DUPLICATE;
	}
}

static void
insert_postpone(Writing *writing, Row *row)
{
	MemoryContext old = MemoryContextSwitchTo(writing->memory);

	writing->inserts = lappend(writing->inserts, row);
	MemoryContextSwitchTo(old);
}

/* Step 2. */
static void
row_update(Writing *writing, Row *row)
{
	const P2pFeedEntry *entry = &row->received->entry;
	Destination *destination = entry->has_row ? row_find(writing, row, entry->row) : NULL;
	Trial trial = {writing, row, .is_update = true};

	if (destination == NULL && entry->has_row)
		insert_postpone(writing, row);
	if (destination == NULL || !trial_run(&trial, values_parse))
		return;
	trial.destination = destination;
	incoming_fill(writing, destination);
	if (!rp_filter_covers(destination->leaf->filter, destination->open->incoming))
	{
		local_delete(writing, destination, row);
		row->received->wait.cause = RP_WAITS_FILTER;
	}
	else if (!local_is_equal(destination->open))
		incoming_store(&trial);
	if (trial.conflicts)
	{
		stored_delete(writing, destination, row, destination->open->store);
		insert_postpone(writing, row);
	}
}

/* Return the leaf for the current row, with the row in open->incoming; NULL if none takes it. */
static Destination *
row_route(Writing *writing)
{
	RpFeedTable *table = writing->table;
	int n = list_length(table->leaves);

	/* backwards, because the newest partition often has the last name */
	for (int i = 0; i < n; i++)
	{
		int number = (table->last_leaf + n - i) % n;
		Destination *destination = destination_of(writing, number);
		RpOpenRelation *open = destination->open;
		RpOwner before;
		bool takes;

		incoming_fill(writing, destination);
		rp_owner_begin(destination->role, &before);
		takes = !open->rel->rd_rel->relispartition ||
				ExecPartitionCheck(open->result, open->incoming, open->estate, false);
		rp_owner_end(&before);
		ResetPerTupleExprContext(open->estate);
		if (takes)
		{
			table->last_leaf = number;
			return destination;
		}
	}
	return NULL;
}

/* Step 3. */
static void
row_insert(Writing *writing, Row *row)
{
	RpKeyWait *wait = &row->received->wait;
	Trial trial = {writing, row};
	Destination *destination;

	if (!trial_run(&trial, values_parse))
		return;
	trial.destination = destination = row_route(writing);
	if (destination == NULL ||
		!rp_filter_covers(destination->leaf->filter, destination->open->incoming))
	{
		wait->cause = destination == NULL ? RP_WAITS_PARTITION : RP_WAITS_FILTER;
		return;
	}
	if (row->former == destination)
		local_fetch(destination, &row->tid);
	else if (row->is_unusual && destination->has_own_columns)
		trial.own_values = rp_waiting_own_values(writing->round->partner->id, writing->table,
												 row->received->entry.key);
	incoming_store(&trial);
	if (trial.conflicts)
		wait->cause = RP_WAITS_DUPLICATE;
}

static bool
row_is_missed(const Row *row)
{
	return row->former != NULL && row->has_left && row->received->wait.cause != RP_WAITS_NOT;
}

/* Store the old version of a waiting row again. The sender may purge the new one meanwhile. */
static void
row_restore(Writing *writing, Row *row)
{
	Trial trial = {writing, row, row->former};

	if (!row_is_missed(row))
		return;
	local_fetch(row->former, &row->tid);
	slot_getallattrs(ExecCopySlot(row->former->open->incoming, row->former->open->local));
	incoming_store(&trial);
	row->has_left = !trial.is_stored || trial.conflicts;
}

/* After all steps: if the row has left and may return, let its key keep the own values. */
static void
row_save(Writing *writing, Row *row)
{
	RpKeyWait *wait = &row->received->wait;

	if (!row_is_missed(row) || !row->former->has_own_columns)
		return;
	local_fetch(row->former, &row->tid);
	wait->own_values = MemoryContextStrdup(writing->memory, rp_own_values_save(row->former->open));
}

static void
rows_visit(Writing *writing, const List *rows, void (*step)(Writing *, Row *))
{
	MemoryContext row_memory =
		AllocSetContextCreate(writing->memory, "replp2p feed row", ALLOCSET_DEFAULT_SIZES);
	const ListCell *cell;

	MemoryContextSwitchTo(row_memory);
	foreach(cell, rows)
	{
		Destination *last;

		CHECK_FOR_INTERRUPTS();
		if (!((Row *) lfirst(cell))->received->is_held)
			step(writing, lfirst(cell));
		rp_triggers_continue();
		if ((last = writing->destinations[writing->table->last_leaf]) != NULL)
			ResetPerTupleExprContext(last->open->estate);
		MemoryContextReset(row_memory);
	}
	MemoryContextSwitchTo(writing->memory);
}

/* Callback of rp_attempt_on_rows(). */
static void
unchecked_check(void *unchecked)
{
	rp_deferred_check(unchecked);
}

/* The later one of two conflicting rows is left out. */
static void
deferred_judge(Writing *writing)
{
	for (int i = list_length(writing->deferred) - 1; i >= 0; i--)
	{
		const DeferredRow *deferred = list_nth(writing->deferred, i);
		RpOpenRelation *open = deferred->destination->open;
		ItemPointerData tid;

		if (rp_attempt_on_rows(unchecked_check, deferred->unchecked))
			continue;
		if (!rp_deferred_find(open->rel, deferred->unchecked, &tid))
			elog(ERROR, "could not find a received row");
		local_fetch(deferred->destination, &tid);
		stored_delete(writing, deferred->destination, deferred->row, open->local);
		deferred->row->received->wait.cause = RP_WAITS_DUPLICATE;
	}
}

/* Callback of rp_attempt_if(). Opening a table plans its expressions, which computes constants. */
static void
expressions_try(void *arg)
{
	Writing *writing = arg;
	const ListCell *cell;

	inputs_prepare(writing);
	foreach(cell, writing->table->leaves)
		rp_relation_close(rp_relation_open(leaf_map(writing->table, lfirst(cell))));
}

/* Return false if no row can be written, as with the default 1 / 0. All of them then wait. */
static bool
table_is_fit(Writing *writing, const List *rows)
{
	const ErrorData *error = writing->round->is_careful
								 ? rp_attempt_if(expressions_try, writing, rp_error_is_of_row)
								 : NULL;
	const ListCell *cell;

	foreach(cell, error != NULL ? rows : NIL)
		row_refuse(writing, lfirst(cell), error);
	return error == NULL;
}

/* Return a Row for each RpReceivedRow, and forget the results of an earlier attempt. */
static List *
rows_begin(const Writing *writing, const List *entries)
{
	Row *all = palloc_array(Row, list_length(entries));
	List *keys = NIL;
	List *rows = NIL;
	const Bitmapset *unusual;
	const ListCell *cell;

	foreach(cell, entries)
		keys = lappend(keys, &((RpReceivedRow *) lfirst(cell))->entry.key);
	unusual = rp_waiting_find_unusual(writing->round->partner->id, writing->table, keys);
	foreach(cell, entries)
	{
		RpReceivedRow *received = lfirst(cell);
		int i = foreach_current_index(cell);

		received->wait = (RpKeyWait) {received->is_held              ? RP_WAITS_REFERENCED
									  : received->entry.is_unsettled ? RP_WAITS_UNSETTLED
																	 : RP_WAITS_NOT};
		all[i] = (Row) {received, bms_is_member(i, unusual)};
		rows = lappend(rows, &all[i]);
	}
	return rows;
}

void
rp_received_rows_write(RpRoundWrites *round, RpFeedTable *table, const List *entries)
{
	int nleaves = list_length(table->leaves);
	Writing writing = {.round = round,
					   .table = table,
					   .memory = CurrentMemoryContext,
					   .destinations = palloc0_array(Destination *, nleaves + 1),
					   .inputs = palloc_array(ColumnInput, table->ncolumns),
					   .input_memory =
						   AllocSetContextCreate(CurrentMemoryContext, "replp2p feed inputs",
												 ALLOCSET_SMALL_SIZES),
					   .values = palloc_array(Datum, table->ncolumns),
					   .nulls = palloc_array(bool, table->ncolumns)};
	const List *rows = rows_begin(&writing, entries);

	if (!table_is_fit(&writing, rows))
		return;
	inputs_prepare(&writing);
	rows_visit(&writing, rows, table->feed->keeps_rows ? row_keep : row_remove);
	rows_visit(&writing, rows, row_update);
	rows_visit(&writing, writing.inserts, row_insert);
	deferred_judge(&writing);
	if (table->feed->keeps_rows)
	{
		writing.deferred = NIL;
		rows_visit(&writing, rows, row_restore);
		deferred_judge(&writing);
	}
	rows_visit(&writing, rows, row_save);
	for (int i = 0; i < nleaves; i++)
	{
		if (writing.destinations[i] != NULL)
			rp_relation_close(writing.destinations[i]->open);
	}
}
