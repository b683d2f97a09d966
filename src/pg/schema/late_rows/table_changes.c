/*
 * table_changes.c
 *	  Records what a schema change has done to tables and their columns.
 *
 * A row that was written before its origin had applied a schema change arrives in the old form.
 * translate.c converts it to the present form, and for that it needs to know what has happened to
 * the table since:
 *
 *	  renamed, dropped			 the table, with its former name
 *	  added, dropped, renamed	 a column; for an added one the value that existing rows got
 *	  required					 a column that was set NOT NULL
 *	  retyped					 a column whose type was changed, and how; or labels or attributes
 *								 of a type that its values contain
 *	  owned						 the table, by another role than before
 *	  rewritten					 the table, so that its rows have a new xmin
 *	  reloaded					 the table, after which no older row may arrive
 *	  key						 the columns of the table's former key
 *	  function					 renamed, if it can be the table's conflict handler
 *
 * Names and owners are also recorded for sequences and materialized views (run/unordered.c).
 *
 * It does not matter by which command that was done, or whether a client ran it or apply. The
 * tables are compared with what they were before (columns.c).
 *
 * The value of an added column may depend on when and by whom it was added: now(), for example. So
 * the value of the node that ran the command first is stored on all nodes. If each row gets a
 * different value, the values are sent after the command (apply/write/column_values.c).
 *
 * Called by publish.c for commands of this node, and by receive.c for commands of other nodes.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "catalog/pg_sequence.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "storage/lmgr.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "p2p_version.h"

#include "conflict/stored_rows.h"
#include "node/progress/progress.h"
#include "node/status/protocol.h"
#include "query/catalog.h"
#include "schema/command.h"
#include "schema/late_rows/added_value.h"
#include "schema/late_rows/alteration.h"
#include "schema/late_rows/renamed.h"
#include "schema/late_rows/retype.h"
#include "schema/late_rows/rewrite.h"
#include "schema/late_rows/table_changes.h"
#include "sequences/divide.h"
#include "support/depend.h"
#include "support/texts.h"
#include "tables/replicated.h"
#include "tables/tables.h"

/* What a command says about the existing rows of an added column. */
#define VALUE_KNOWN "known"     /* all have this value */
#define VALUE_FOLLOWS "follows" /* each has its own, which is sent */
#define VALUE_UNKNOWN "unknown" /* each would have its own, but there were none */

/* What the node that ran a command first has sent about an added column: see value_send(). */
typedef struct Given
{
	const char *schema;
	const char *table;
	const char *column;
	const char *state;
	char *value;
} Given;

/* What one command has done. */
typedef struct Note
{
	RpNode *node;
	const RpTableCommand *command;
	const RpSlotVersion *made;
	const Given *given; /* sorted; NULL if this node runs the command first */
	size_t ngiven;
	ArrayBuildState *values;
	List *reshaped; /* RpReshaped */
	List *volatile_columns;
	TransactionId xid; /* that has made the change; invalid: the current one */
} Note;

static void tables_compare(Note *note);
static void names_compare(Note *note, const RpColumn *old, const RpColumn *new);
static void table_compare(Note *note, const RpColumn *old, uint64 nold, const RpColumn *new,
						  uint64 nnew);
static void key_compare(Note *note, const RpColumn *old, uint64 nold, const RpColumn *new,
						uint64 nnew);
static RpReshaped *row_type_compare(const RpColumn *old, uint64 nold, const RpColumn *new,
									uint64 nnew);
static bool type_is_used(Oid type);
static void values_reshaped(Note *note, const List *reshaped);
static void names_follow(Note *note);
static void column_added(Note *note, const RpColumn *column, bool keeps_key, bool is_rewritten);
static void column_dropped(Note *note, const RpColumn *column);
static void values_follow(Note *note, const RpColumn *column);
static void value_send(Note *note, const RpColumn *column, const char *state, const char *value);
static void given_read(Note *note, Datum array);
static const char *value_given(const Note *note, const RpColumn *column, char **value);
static void table_dropped(Note *note, const RpColumn *old);
static void change_insert(Note *note, char change, const RpColumn *column, const char *new_name,
						  const char *value, bool known);

static void
attached_note(Note *note)
{
	const ListCell *cell;

	foreach(cell, note->command->narrowed)
	{
		RpColumn table = {.relation = lfirst_oid(cell)};
		bool had_rows;

		if (get_rel_relkind(table.relation) != RELKIND_RELATION ||
			!rp_was_outside_of_tree(table.relation, get_partition_parent(table.relation, true)))
			continue;
		change_insert(note, RP_TABLE_ATTACHED, &table, "", NULL, true);
		rp_columns_snapshot_push(FirstCommandId);
		had_rows = rp_table_has_rows(table.relation);
		PopActiveSnapshot();
		if (had_rows)
			change_insert(note, RP_ROWS_ATTACHED, &table, "", NULL, true);
	}
}

/* Nodes that merge a row before and after such a change can get different rows (apply/write/key.c).
 */
static void
checks_compare(Note *note)
{
	const ListCell *cell;

	foreach(cell, note->command->relations)
	{
		RpColumn table = {.relation = lfirst_oid(cell)};

		if (get_rel_relkind(table.relation) == RELKIND_RELATION &&
			!equal(rp_table_checks(table.relation, note->command->before),
				   rp_table_checks(table.relation, GetCurrentCommandId(false))))
			change_insert(note, RP_TABLE_CHECKED, &table, "", NULL, true);
	}
}

Datum
rp_table_changes_note(RpNode *node, const RpTableCommand *command, const RpSlotVersion *made,
					  const Datum *given, List **volatile_columns)
{
	Note note = {node, command, made};
	RpReshaped *relabelled = rp_relabelled(command);

	if (given != NULL)
		given_read(&note, *given);
	note.values = initArrayResult(TEXTOID, CurrentMemoryContext, false);
	note.reshaped = relabelled != NULL ? list_make1(relabelled) : NIL;
	if (command->relations != NIL || command->schemas != NIL)
		tables_compare(&note);
	if (note.reshaped != NIL)
		values_reshaped(&note, note.reshaped);
	if (IsA(command->statement, RenameStmt) || IsA(command->statement, AlterObjectSchemaStmt))
		names_follow(&note);
	if (IsA(command->statement, AlterTableStmt) || IsA(command->statement, CreateStmt))
		attached_note(&note);
	if (IsA(command->statement, AlterTableStmt))
		checks_compare(&note);
	*volatile_columns = note.volatile_columns;
	return makeArrayResult(note.values, CurrentMemoryContext);
}

/* Compare each relation that was there before the command with what it is now. */
static void
tables_compare(Note *note)
{
	RpColumns before;
	RpColumns now;

	rp_columns_read(note->command, &before, &now);
	while (before.n > 0)
	{
		RpColumns new = rp_columns_take(&now, before.columns->relation);
		RpColumns old = rp_columns_take(&before, before.columns->relation);
		RpReshaped *changed =
			new.n > 0 ? row_type_compare(old.columns, old.n, new.columns, new.n) : NULL;

		if (new.n == 0 && old.columns->is_followed)
			table_dropped(note, old.columns);
		else if (old.columns->is_followed)
			names_compare(note, old.columns, new.columns);
		if (new.n > 0 && list_member_oid(note->command->reloaded, new.columns->relation))
			change_insert(note, RP_TABLE_RELOADED, new.columns, "", NULL, true);
		else if (new.n > 0 && old.columns->is_table)
			table_compare(note, old.columns, old.n, new.columns, new.n);
		if (changed != NULL && type_is_used(changed->type))
			note->reshaped = lappend(note->reshaped, changed);
	}
}

/* Record the former name and owner of a relation. */
static void
names_compare(Note *note, const RpColumn *old, const RpColumn *new)
{
	if (strcmp(old->schema, new->schema) != 0 || strcmp(old->table, new->table) != 0)
		change_insert(note, RP_TABLE_RENAMED, old, "", NULL, true);
	if (strcmp(old->owner, new->owner) != 0)
	{
		RpColumn owner = *new;

		strlcpy(owner.name, old->owner, NAMEDATALEN);
		change_insert(note, RP_TABLE_OWNED, &owner, new->owner, NULL, true);
	}
}

/* Record the other differences of a table that was there before and is there now. */
static void
table_compare(Note *note, const RpColumn *old, uint64 nold, const RpColumn *new, uint64 nnew)
{
	RpColumns before = {old, nold};
	uint64 o = 0;

	if (old->file != new->file)
		change_insert(note, RP_TABLE_REWRITTEN, new, "", NULL, true);
	if (old->file != new->file && rp_command_converts(note->command->statement, NULL))
		change_insert(note, RP_TABLE_READ, new, "", NULL, true);
	key_compare(note, old, nold, new, nnew);
	for (uint64 n = 0; n < nnew; n++)
	{
		for (; o < nold && old[o].number < new[n].number; o++)
		{
			if (old[o].number > 0)
				column_dropped(note, &old[o]);
		}
		if (o == nold || old[o].number > new[n].number)
		{
			column_added(note, &new[n], rp_columns_keep_key(&before, &(RpColumns) {new, nnew}),
						 old->file != new->file);
			continue;
		}
		if (strcmp(old[o].name, new[n].name) != 0)
			change_insert(note, RP_COLUMN_RENAMED, &old[o], new[n].name, NULL, true);
		if (old[o].type.id != new[n].type.id || old[o].type.typmod != new[n].type.typmod ||
			(old[o].file !=
			 new[n].file &&rp_command_converts(note->command->statement, new[n].name)))
			change_insert(note, RP_COLUMN_RETYPED, &new[n], "",
						  rp_retype_text(note->command, &before, &old[o], &new[n].type), true);
		if (!old[o].required && new[n].required)
			change_insert(note, RP_COLUMN_REQUIRED, &new[n], "", NULL, true);
		o++;
	}
	for (; o < nold; o++)
	{
		if (old[o].number > 0)
			column_dropped(note, &old[o]);
	}
}

/*
 * Record the former key of a table if it was replaced. Its columns have the names that they have
 * now.
 */
static void
key_compare(Note *note, const RpColumn *old, uint64 nold, const RpColumn *new, uint64 nnew)
{
	List *names = NIL;
	bool differs = false;
	int nkeys = 0;

	for (uint64 o = 0; o < nold; o++)
		nkeys = Max(nkeys, old[o].key);
	for (uint64 n = 0; n < nnew; n++)
		differs |= new[n].key > nkeys;
	for (int k = 1; k <= nkeys; k++)
	{
		const char *name = ""; /* dropped: nothing can be found by this key */

		for (uint64 o = 0; o < nold; o++)
		{
			uint64 n = 0;

			if (old[o].key != k)
				continue;
			while (n < nnew && new[n].number != old[o].number)
				n++;
			if (n < nnew)
				name = new[n].name;
			differs |= n == nnew || new[n].key != k;
		}
		names = lappend(names, unconstify(char *, name));
	}
	if (nkeys == 0 && differs)
		/* the former key may be back */
		CacheInvalidateRelcacheByRelid(rp_catalog_table("table_changes"));
	if (nkeys == 0 || !differs)
		return;
	if (note->made == NULL &&
		(rp_protocol_group(note->node) < P2P_PROTOCOL_SECOND_KEYS ||
		 !rp_key_is_extended(note->command->statement, &(RpColumns) {.columns = old, .n = nold},
							 &(RpColumns) {.columns = new, .n = nnew})))
		rp_rewrite_refuse_key(new->relation);
	change_insert(note, RP_TABLE_KEY, new, "", rp_texts_join(names), true);
}

/*
 * Return what a command has changed in the type of a relation's rows: NULL if it has the same
 * attributes as before.
 */
static RpReshaped *
row_type_compare(const RpColumn *old, uint64 nold, const RpColumn *new, uint64 nnew)
{
	RpReshaped *reshaped = palloc0_object(RpReshaped);
	bool changed = false;
	uint64 n = 0;

	reshaped->type = get_rel_type_id(new->relation);
	/* a relation without columns has one entry with number 0 */
	for (uint64 o = 0; o < nold && old[o].number > 0; o++)
	{
		bool is_there = n < nnew && new[n].number == old[o].number;

		reshaped->attributes =
			lappend_oid(reshaped->attributes, is_there ? old[o].type.id : InvalidOid);
		changed |= !is_there;
		n += is_there;
	}
	for (; n < nnew && new[n].number > 0; n++)
		reshaped->nadded++;
	return changed || reshaped->nadded > 0 ? reshaped : NULL;
}

/*
 * Return whether another object has a type, or an array of it. Few objects use the row type of a
 * table.
 */
static bool
type_is_used(Oid type)
{
	static RpStatement users = {
		"SELECT FROM pg_catalog.pg_depend WHERE refclassid = 'pg_catalog.pg_type'::regclass"
		" AND refobjid IN ($1, $2) AND deptype <> 'i'",
		SPI_OK_SELECT, .is_generic = true};
	RpArg args[] = {rp_arg_oid(type), rp_arg_oid(get_array_type(type))};

	return rp_statement_run(&users, args, lengthof(args)) > 0;
}

/*
 * Find the columns of tables whose values contain one of these types, an oid[]. Returns the number
 * of rows: the table's oid, schema and name, and the column's name and type.
 */
static uint64
typed_columns_find(Datum types)
{
	static RpStatement columns = {"SELECT * FROM replp2p._columns_with_types($1)", SPI_OK_SELECT};
	RpArg args[] = {{OIDARRAYOID, types, false}};

	return rp_statement_run(&columns, args, lengthof(args));
}

/*
 * Like typed_columns_find(), but lock the tables against writes, which the server does not do.
 * Otherwise a transaction could write a row in the old form, and commit after the change.
 */
static uint64
typed_columns_lock(Datum types)
{
	RpWalk locked = {0};
	bool are_locked;
	uint64 n;

	do
	{
		n = typed_columns_find(types); /* a table can change while we wait for its lock */
		are_locked = true;
		for (uint64 i = 0; i < n; i++)
		{
			if (!rp_walk_add(&locked, RelationRelationId, DatumGetObjectId(rp_column(i, 1))))
				continue;
			LockRelationOid(DatumGetObjectId(rp_column(i, 1)), ShareLock);
			are_locked = false;
		}
	} while (!are_locked);
	rp_walk_end(&locked);
	return n;
}

/* Record the columns of tables whose values contain one of these types. */
static void
values_reshaped(Note *note, const List *reshaped)
{
	ArrayBuildState *types = initArrayResult(OIDOID, CurrentMemoryContext, false);
	ListCell *cell;
	RpColumn *columns;
	uint64 n;

	foreach(cell, reshaped)
		(void) accumArrayResult(types, ObjectIdGetDatum(((RpReshaped *) lfirst(cell))->type), false,
								OIDOID, CurrentMemoryContext);
	n = typed_columns_lock(makeArrayResult(types, CurrentMemoryContext));
	columns = palloc0_array(RpColumn, n + 1);
	for (uint64 i = 0; i < n; i++)
	{
		columns[i].relation = DatumGetObjectId(rp_column(i, 1));
		rp_column_name(i, 2, columns[i].schema);
		rp_column_name(i, 3, columns[i].table);
		rp_column_name(i, 4, columns[i].name);
		columns[i].type.id = DatumGetObjectId(rp_column(i, 5));
	}
	for (uint64 i = 0; i < n; i++)
	{
		char *text = rp_reshape_text(reshaped, columns[i].type.id);

		if (text != NULL)
			change_insert(note, RP_COLUMN_RETYPED, &columns[i], "", text, true);
	}
}

/*
 * Update the names of renamed objects in our tables. Another node may still set a handler by the
 * former name of a function.
 */
static void
names_follow(Note *note)
{
	ListCell *cell;
	List *functions;

	rp_columns_snapshot_push(note->command->before);
	functions = rp_renamed_follow(note->node, GetActiveSnapshot());
	PopActiveSnapshot();
	foreach(cell, functions)
	{
		const RpRenamed *function = lfirst(cell);
		RpColumn table = {.relation = function->relation};
		List *names = list_make2(pstrdup(function->former_name), pstrdup(function->name));

		change_insert(note, RP_FUNCTION_RENAMED, &table, "", rp_texts_join(names), true);
	}
}

/*
 * Record an added column, with the value that existing rows have in it. It is not known if each row
 * got another one.
 */
static void
column_added(Note *note, const RpColumn *column, bool keeps_key, bool is_rewritten)
{
	char *value = column->value;
	const char *given = value_given(note, column, &value);
	RpAddedValues values;
	bool known;

	if (column->computed && column->required)
		change_insert(note, RP_COLUMN_REQUIRED, column, "", NULL, true);
	if (column->computed || column->number == 0)
		return;
	values =
		given == NULL ? rp_added_values(note->command, column, is_rewritten) : RP_ADDED_VARYING;
	if (given != NULL ? strcmp(given, VALUE_FOLLOWS) == 0 : keeps_key && values == RP_ADDED_VARYING)
	{
		values_follow(note, column);
		return;
	}
	known = given != NULL ? strcmp(given, VALUE_KNOWN) == 0 : values == RP_ADDED_UNSTORED;
	if (given != NULL && value != NULL &&
		(column->value == NULL || strcmp(value, column->value) != 0))
		rp_added_value_take_over(column, value);
	/* the command has rewritten the table */
	if (!known)
		known = rp_added_value_read(column, note->given != NULL, &value);
	if (!known && values == RP_ADDED_CONSTANT && note->given == NULL)
		known = rp_added_value_compute(column, &value);
	if (note->given != NULL && (is_rewritten || !known || (value == NULL && column->value != NULL)))
		rp_added_value_check(column, known, value);
	change_insert(note, RP_COLUMN_ADDED, column, "", value, known);
	if (column->required && value == NULL)
		change_insert(note, RP_COLUMN_REQUIRED, column, "", NULL, true);
	value_send(note, column, known ? VALUE_KNOWN : VALUE_UNKNOWN, value);
}

/* Record a dropped column, and where the stored rows still have its values. */
static void
column_dropped(Note *note, const RpColumn *column)
{
	List *texts = list_make1(psprintf("%d", column->number));

	if (column->value != NULL)
		texts = list_concat(texts, rp_texts_split(column->value));
	change_insert(note, RP_COLUMN_DROPPED, column, "", rp_texts_join(texts), true);
}

/* Record an added column whose values follow, with the number of former members (translate.c). */
static void
values_follow(Note *note, const RpColumn *column)
{
	change_insert(note, RP_COLUMN_ADDED, column, "", psprintf("%d", rp_former_members(note->node)),
				  false);
	if (column->required)
		/* the default may be dropped */
		change_insert(note, RP_COLUMN_REQUIRED, column, "", NULL, true);
	value_send(note, column, VALUE_FOLLOWS, NULL);
	note->volatile_columns = lappend(note->volatile_columns, unconstify(RpColumn *, column));
}

/* Tell the other nodes what the rows have in an added column. */
static void
value_send(Note *note, const RpColumn *column, const char *state, const char *value)
{
	const char *texts[] = {column->schema, column->table, column->name, state};

	for (size_t i = 0; i < lengthof(texts); i++)
		(void) accumArrayResult(note->values, CStringGetTextDatum(texts[i]), false, TEXTOID,
								CurrentMemoryContext);
	(void) accumArrayResult(note->values, value ? CStringGetTextDatum(value) : (Datum) 0,
							value == NULL, TEXTOID, CurrentMemoryContext);
}

static int
given_compare(const void *a, const void *b)
{
	const Given *left = a;
	const Given *right = b;
	int order = strcmp(left->table, right->table);

	if (order == 0)
		order = strcmp(left->schema, right->schema);
	return order != 0 ? order : strcmp(left->column, right->column);
}

/* Read and sort the values that another node has sent. There is one for each partition. */
static void
given_read(Note *note, Datum array)
{
	Given *given;
	Datum *texts;
	bool *nulls;
	int n;

	deconstruct_array(DatumGetArrayTypeP(array), TEXTOID, -1, false, TYPALIGN_INT, &texts, &nulls,
					  &n);
	note->given = given = palloc_array(Given, n / 5 + 1);
	for (int i = 0; i + 4 < n; i += 5)
	{
		if (nulls[i] || nulls[i + 1] || nulls[i + 2] || nulls[i + 3])
			continue;
		given[note->ngiven++] =
			(Given) {TextDatumGetCString(texts[i]), TextDatumGetCString(texts[i + 1]),
					 TextDatumGetCString(texts[i + 2]), TextDatumGetCString(texts[i + 3]),
					 nulls[i + 4] ? NULL : TextDatumGetCString(texts[i + 4])};
	}
	qsort(given, note->ngiven, sizeof(Given), given_compare);
}

/*
 * Find the value of an added column among those that another node has sent. Return its state, or
 * NULL.
 */
static const char *
value_given(const Note *note, const RpColumn *column, char **value)
{
	Given key = {column->schema, column->table, column->name};
	const Given *found =
		note->given != NULL ? bsearch(&key, note->given, note->ngiven, sizeof(Given), given_compare)
							: NULL;

	if (found == NULL)
		return NULL;
	*value = found->value;
	return found->state;
}

static void
rewrite_insert(RpNode *node, const RpSlotVersion *made, Oid relation, TransactionId xid)
{
	Note note = {.node = node, .made = made, .xid = xid};
	RpColumn table = {.relation = relation};
	RpCatalog catalog;

	strlcpy(table.schema, get_namespace_name(get_rel_namespace(relation)), NAMEDATALEN);
	strlcpy(table.table, get_rel_name(relation), NAMEDATALEN);
	rp_catalog_open(&catalog);
	change_insert(&note, RP_TABLE_REWRITTEN, &table, "", NULL, true);
	rp_catalog_close(&catalog);
}

void
rp_table_rewritten_note(RpNode *node, const RpSlotVersion *made, Oid relation)
{
	rewrite_insert(node, made, relation, GetCurrentTransactionId());
}

/* Any applied version can stand for the change. If there is none, the rows have no versions. */
void
rp_table_copied_note(RpNode *node, Oid relation, TransactionId xid)
{
	RpSlotVersion made = {0};

	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers && made.seq == 0; slot++)
		if (!node->members[slot].is_done)
			made = (RpSlotVersion) {(uint16) slot,
									slot == RP_SELF ? node->progress->origins[slot].captured_seq
													: node->progress->origins[slot].applied_seq,
									1};
	LWLockRelease(&node->progress->lock);
	if (made.seq > 0)
		rewrite_insert(node, &made, relation, xid);
}

int
rp_former_members(RpNode *node)
{
	int n = 0;

	LWLockAcquire(&node->lock, LW_SHARED);
	n += (int) node->nreleased;
	for (int slot = 0; slot < node->nmembers; slot++)
		n += rp_member_is_former(&node->members[slot]);
	LWLockRelease(&node->lock);
	return n;
}

/*
 * Record that a table was dropped, with the positions of its earlier changes. These rows stay as
 * they are: only apply updates and deletes rows of table_changes, so no client waits for it.
 */
static void
table_dropped(Note *note, const RpColumn *old)
{
	RpArg args[] = {rp_arg_oid(old->relation)};

	(void) rp_catalog_run_in(GetLatestSnapshot(),
							 "SELECT ARRAY(SELECT position FROM replp2p.table_changes"
							 " WHERE relation = $1)::text",
							 SPI_OK_SELECT, args, lengthof(args));
	change_insert(note, RP_TABLE_DROPPED, old, "", TextDatumGetCString(rp_column(0, 1)), true);
}

/* Draw the next position. nextval() would change what lastval() tells the client. */
static int64
position_next(void)
{
	Oid sequence = rp_catalog_table("table_changes_position_seq");
	int64 last;
	bool called;

	LockDatabaseObject(SequenceRelationId, sequence, 0, ExclusiveLock);
	rp_sequence_state(sequence, &last, &called);
	rp_sequence_state_set(sequence, last + called, true);
	UnlockDatabaseObject(SequenceRelationId, sequence, 0, ExclusiveLock);
	return last + called;
}

static void
change_insert(Note *note, char change, const RpColumn *column, const char *new_name,
			  const char *value, bool known)
{
	static RpStatement insert = {
		"INSERT INTO replp2p.table_changes (relation, change, schema_name, table_name,"
		" column_name, new_name, value, value_known, node_id, epoch, seq, xid, position)"
		" VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)",
		SPI_OK_INSERT};
	int slot = note->made ? note->made->slot : RP_SELF;
	bool captured = note->made != NULL;
	P2pOrigin origin;
	RpArg args[13] = {[12] = rp_arg_int8(position_next())};

	LWLockAcquire(&note->node->lock, LW_SHARED);
	origin = note->node->members[slot].origin;
	LWLockRelease(&note->node->lock);
	args[0] = rp_arg_oid(change == RP_TABLE_DROPPED ? InvalidOid : column->relation);
	args[1] = rp_arg_char(change);
	args[2] = rp_arg_name(column->schema);
	args[3] = rp_arg_name(column->table);
	args[4] = rp_arg_name(column->name);
	args[5] = rp_arg_name(new_name);
	args[6] = rp_arg_text(value);
	args[7] = rp_arg_bool(known);
	args[8] = rp_arg_bytes(&origin.id, P2P_ID_SIZE);
	args[9] = rp_arg_int4((int32) origin.epoch);
	args[10] =
		(RpArg) {INT8OID, captured ? Int64GetDatum((int64) note->made->seq) : (Datum) 0, !captured};
	args[11] = rp_arg_int8(TransactionIdIsValid(note->xid) ? note->xid : GetCurrentTransactionId());
	(void) rp_statement_run(&insert, args, lengthof(args));
	if (change == RP_COLUMN_RENAMED || change == RP_COLUMN_DROPPED)
		rp_stored_rows_alter(column->relation, column->name, new_name, NULL);
	else if (change == RP_COLUMN_RETYPED)
		rp_stored_rows_alter(column->relation, column->name, column->name, value);
	else if (change == RP_COLUMN_ADDED && known)
		rp_stored_rows_alter(column->relation, NULL, column->name, value);
	/* apply reads the table again (translate.c) */
	CacheInvalidateRelcacheByRelid(rp_catalog_table("table_changes"));
}
