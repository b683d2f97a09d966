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
 */
#include "postgres.h"

#include "access/tableam.h"
#include "access/xact.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "feeds/read_rows.h"
#include "feeds/references.h"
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

/* A leaf that is open for writing. */
typedef struct Destination
{
	const RpLeaf *leaf;
	RpOpenRelation *open;
	RpRowTarget checked;
	Oid role; /* that also evaluates the CHECK constraints */
	RpFeedReferences *references;
} Destination;

/* How the values of a column are read. */
typedef struct ColumnInput
{
	FmgrInfo function;
	Oid ioparam;
	Oid role;
	ExprState *reset; /* the default of a withdrawn column; NULL if it has none */
} ColumnInput;

/* A row that may violate a deferrable constraint. */
typedef struct DeferredRow
{
	RpReceivedRow *row;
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
	Datum *values; /* of the current row, for each RpFeedColumn */
	bool *nulls;
	List *inserts;  /* RpReceivedRow *, for step 3 */
	List *deferred; /* DeferredRow * */
} Writing;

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
	*destination = (Destination) {leaf, rp_relation_open(map), rp_row_target(leaf->rel)};
	destination->role = destination_role(destination->open);
	destination->references = rp_feed_references_begin(leaf->rel, writing->round->partner);
	if (destination->references != NULL)
		writing->round->references = lappend(writing->round->references, destination->references);
	for (int i = 0; i < writing->table->ncolumns; i++)
	{
		if (leaf->attnums[i] > 0)
			destination->open->given[leaf->attnums[i] - 1] = true;
	}
	MemoryContextSwitchTo(old);
	return destination;
}

/* Return the leaf that has the row of a key, with that row in open->local; or NULL. */
static Destination *
row_find(Writing *writing, P2pBlock key)
{
	const RpLeaf *leaf = rp_feed_row_find(writing->table, key);
	Destination *destination =
		leaf != NULL ? destination_of(writing, writing->table->last_leaf) : NULL;

	if (leaf != NULL && !table_tuple_fetch_row_version(leaf->rel, &leaf->row->tts_tid, SnapshotAny,
													   destination->open->local))
		elog(ERROR, "could not fetch a received row");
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

static void
inputs_prepare(Writing *writing)
{
	const RpFeedTable *table = writing->table;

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
}

static void
values_parse(Writing *writing, P2pBlock row)
{
	const RpFeedTable *table = writing->table;
	char **texts = rp_feed_tuple_decode(row, table->nsent);
	RpOwner as_owner;

	rp_owner_begin(table->rel->rd_rel->relowner, &as_owner);
	for (int i = 0; i < table->ncolumns; i++)
	{
		const RpFeedColumn *column = &table->columns[i];
		char *text = i < table->nsent ? texts[i] : linitial(column->one->texts);
		ColumnInput *input = &writing->inputs[i];
		RpOwner before;

		if (column->is_ignored)
			continue;
		rp_owner_begin(input->role, &before);
		writing->nulls[i] = text == NULL;
		writing->values[i] =
			input->reset != NULL
				? ExecEvalExpr(input->reset, CreateStandaloneExprContext(), &writing->nulls[i])
				: InputFunctionCall(&input->function, text, input->ioparam, column->typmod);
		rp_owner_end(&before);
	}
	rp_owner_end(&as_owner);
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
stored_delete(Writing *writing, Destination *destination, TupleTableSlot *stored)
{
	rp_deletes_announce(destination->open->map->relid);
	rp_row_delete(destination->open, stored);
	CommandCounterIncrement();
	writing->round->has_written = true;
}

static void
local_delete(Writing *writing, Destination *destination, RpReceivedRow *row)
{
	rp_feed_references_note(destination->references, destination->open->local, NULL, &row->is_held);
	stored_delete(writing, destination, destination->open->local);
}

static void
deferred_add(Writing *writing, Destination *destination, RpReceivedRow *row, const List *unchecked)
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

/*
 * Store open->incoming, in place of open->local if is_update. Returns false if it conflicts with
 * another row. An update has then been written all the same.
 */
static bool
incoming_store(Writing *writing, Destination *destination, RpReceivedRow *row, bool is_update)
{
	RpOpenRelation *open = destination->open;
	const List *unchecked;
	RpOwner before;
	bool fits;

	rp_owner_begin(destination->role, &before);
	rp_row_build(open, is_update ? open->local : NULL);
	rp_row_size_check(&destination->checked, open->store);
	rp_row_values_check(&destination->checked, open->store);
	if (is_update)
		rp_unchanged_values_note(open->rel, open->store);
	fits = is_update ? rp_row_update(open, true) == RP_UPDATED : rp_row_insert(open);
	CommandCounterIncrement();
	if (RelationGetDescr(open->rel)->constr != NULL)
		ExecConstraints(open->result, open->store, open->estate);
	rp_owner_end(&before);
	unchecked = rp_deferred_take();
	if (fits)
		deferred_add(writing, destination, row, unchecked);
	if (is_update)
		rp_feed_references_note(destination->references, open->local,
								fits && unchecked == NIL ? open->store : NULL, &row->is_held);
	writing->round->has_written |= fits;
	return fits;
}

/* Step 1. */
static void
row_remove(Writing *writing, RpReceivedRow *row)
{
	Destination *destination = !row->entry.has_row ? row_find(writing, row->entry.key) : NULL;

	if (destination != NULL)
		local_delete(writing, destination, row);
}

static void
insert_postpone(Writing *writing, RpReceivedRow *row)
{
	MemoryContext old = MemoryContextSwitchTo(writing->memory);

	writing->inserts = lappend(writing->inserts, row);
	MemoryContextSwitchTo(old);
}

/* Step 2. */
static void
row_update(Writing *writing, RpReceivedRow *row)
{
	Destination *destination = row->entry.has_row ? row_find(writing, row->entry.row) : NULL;

	if (destination == NULL)
	{
		if (row->entry.has_row)
			insert_postpone(writing, row);
		return;
	}
	values_parse(writing, row->entry.row);
	incoming_fill(writing, destination);
	if (!rp_filter_covers(destination->leaf->filter, destination->open->incoming))
	{
		local_delete(writing, destination, row);
		row->waits = RP_WAITS_FILTER;
	}
	else if (!local_is_equal(destination->open) && !incoming_store(writing, destination, row, true))
	{
		stored_delete(writing, destination, destination->open->store);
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
row_insert(Writing *writing, RpReceivedRow *row)
{
	Destination *destination;

	values_parse(writing, row->entry.row);
	destination = row_route(writing);
	if (destination == NULL)
		row->waits = RP_WAITS_PARTITION;
	else if (!rp_filter_covers(destination->leaf->filter, destination->open->incoming))
		row->waits = RP_WAITS_FILTER;
	else if (!incoming_store(writing, destination, row, false))
		row->waits = RP_WAITS_DUPLICATE;
}

static void
rows_visit(Writing *writing, const List *rows, void (*step)(Writing *, RpReceivedRow *))
{
	MemoryContext row_memory =
		AllocSetContextCreate(writing->memory, "replp2p feed row", ALLOCSET_DEFAULT_SIZES);
	const ListCell *cell;

	MemoryContextSwitchTo(row_memory);
	foreach(cell, rows)
	{
		Destination *last;

		CHECK_FOR_INTERRUPTS();
		if (!((RpReceivedRow *) lfirst(cell))->is_held)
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
		if (!rp_deferred_find(open->rel, deferred->unchecked, &tid) ||
			!table_tuple_fetch_row_version(open->rel, &tid, SnapshotAny, open->local))
			elog(ERROR, "could not fetch a received row");
		stored_delete(writing, deferred->destination, open->local);
		deferred->row->waits = RP_WAITS_DUPLICATE;
	}
}

void
rp_received_rows_write(RpRoundWrites *round, RpFeedTable *table, const List *rows)
{
	int nleaves = list_length(table->leaves);
	Writing writing = {.round = round,
					   .table = table,
					   .memory = CurrentMemoryContext,
					   .destinations = palloc0_array(Destination *, nleaves + 1),
					   .inputs = palloc_array(ColumnInput, table->ncolumns),
					   .values = palloc_array(Datum, table->ncolumns),
					   .nulls = palloc_array(bool, table->ncolumns)};
	const ListCell *cell;

	foreach(cell, rows)
	{
		RpReceivedRow *row = lfirst(cell);

		row->waits = row->is_held              ? RP_WAITS_REFERENCED
					 : row->entry.is_unsettled ? RP_WAITS_UNSETTLED
											   : RP_WAITS_NOT;
	}
	inputs_prepare(&writing);
	if (!table->feed->keeps_rows)
		rows_visit(&writing, rows, row_remove);
	rows_visit(&writing, rows, row_update);
	rows_visit(&writing, writing.inserts, row_insert);
	deferred_judge(&writing);
	for (int i = 0; i < nleaves; i++)
	{
		if (writing.destinations[i] != NULL)
			rp_relation_close(writing.destinations[i]->open);
	}
}
