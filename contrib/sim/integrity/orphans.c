/*
 * orphans.c
 *	  The writes of the apply worker, and its check of foreign keys before the commit.
 *
 * A write notes values, not rows: each referenced value that leaves a table, and each reference
 * that is new compared with the local row. The check locks the parent that has such a value. If
 * there is none, it displaces all children with the value, and that notes further values.
 *
 * The lookup for a new reference is skipped if the parent must be here. The argument has three
 * parts:
 *
 *	  - The origin has checked this very reference (apply.c), and had seen the foreign key.
 *	  - The origin had seen every delete in the parent table, so the parent's winning version is a
 *		row. That includes the deletes of this commit, even later ones of the same origin. The
 *		delete lock keeps clients from adding one.
 *	  - The parent table has no displaced row, so the parent is in the table.
 */
#include "orphans.h"

#include "history.h"
#include "schema.h"
#include "session.h"

static Cell *row_write(Session *s, int key, Row row, bool is_vouched);
static void reference_note(Session *s, int fk, int value, bool is_vouched);
static bool lookup_is_needless(Session *s, const Catalog *catalog, int fk, int value);
static void value_check(Session *s, const ForeignKey *fk, int value);
static void stand_in_make(Session *s, int key, Column column);

/*
 * Give a key its winning version, which may be a delete. The row is displaced if it has a greater
 * rival in the table. With is_vouched, the origin of s->current has checked its new references.
 */
void
row_store(Session *s, int key, Row row, const Txn *writer, bool is_vouched)
{
	Set rivals = session_rivals(s, key, row);
	bool loses = false;
	Cell *cell;

	/* a stand-in is deleted first, so that all references of the row are new */
	if (exists(session_read(s, key)->displaced))
		row_write(s, key, (Row) {}, false);
	foreach(rival, rivals)
		loses |= version_is_greater(session_read(s, rival)->writer, rival, writer, key);
	foreach(rival, loses ? 0 : rivals)
		row_displace(s, rival);
	cell = row_write(s, key, loses ? (Row) {} : row, is_vouched);
	cell->displaced = loses ? row : (Row) {};
	cell->writer = writer;
	cell->is_pinned = false;
}

/* Take a row out of its table. Of a stand-in, the original remains. */
void
row_displace(Session *s, int key)
{
	Row row = session_read(s, key)->row;
	Cell *cell = row_write(s, key, (Row) {}, false);

	if (!exists(cell->displaced) || planted(STAND_IN_DISPLACED))
		cell->displaced = row;
}

/* Write the row in the table, and note the values to check. */
static Cell *
row_write(Session *s, int key, Row row, bool is_vouched)
{
	Row old = session_read(s, key)->row;

	for (int i = 0; i < w.schema.nfks; i++)
	{
		const ForeignKey *fk = &w.schema.fks[i];

		if (fk->parent == table_of(key) && old.values[fk->referenced] != row.values[fk->referenced])
			reference_note(s, i, old.values[fk->referenced], false);
		if (fk->child == table_of(key) && old.values[fk->column] != row.values[fk->column])
			reference_note(s, i, row.values[fk->column], is_vouched);
	}
	if (exists(old) && !exists(row) && s->current != nullptr && !planted(DISPLACEMENT_UNCOUNTED))
		vector_add(&s->deletes[table_of(key)], s->current);
	return session_write(s, key, row);
}

static void
reference_note(Session *s, int fk, int value, bool is_vouched)
{
	Vector *seen = &s->notes.seen[fk][value];
	Vector deps;

	if (value == 0)
		return;
	if (!is_vouched)
	{
		s->notes.values[fk] |= bit(value);
		return;
	}
	deps = s->current->deps;
	if (planted(LATER_DELETE_IS_SEEN))
		deps.seqs[s->current->origin] = UINT8_MAX;
	for (int origin = 0; origin < NODES; origin++)
		if (!has(s->notes.vouched[fk], value) || deps.seqs[origin] < seen->seqs[origin])
			seen->seqs[origin] = deps.seqs[origin];
	s->notes.vouched[fk] |= bit(value);
}

/* Let the check scan all children of a foreign key. */
void
orphans_note_all(Session *s, int fk)
{
	foreach(key, keys_of(w.schema.fks[fk].child))
		reference_note(s, fk, session_read(s, key)->row.values[w.schema.fks[fk].column], false);
}

/* Make the enforced keys hold. A commit group or a parallel worker gives up instead. */
void
orphans_check(Session *s)
{
	Catalog catalog = session_catalog(s);
	Set enforced = catalog_enforced(&catalog);
	bool again = true;

	foreach(i, enforced)
		foreach(value, s->notes.vouched[i] & ~s->notes.values[i])
		{
			if (lookup_is_needless(s, &catalog, i, value))
				totals.skips++;
			else
				s->notes.values[i] |= bit(value);
		}
	while (again)
	{
		Notes notes = s->notes;

		s->notes = (Notes) {};
		again = false;
		foreach(i, enforced)
			foreach(value, notes.values[i])
			{
				value_check(s, &w.schema.fks[i], value);
				again = !planted(NO_GRANDCHILDREN);
			}
	}
}

/* The tests count all writes of this commit, so they cannot be made earlier. */
static bool
lookup_is_needless(Session *s, const Catalog *catalog, int fk, int value)
{
	const Memory *memory = &s->node->memory;
	int parent = w.schema.fks[fk].parent;
	Vector seen = s->notes.seen[fk][value];

	if (w.schema.fks[fk].referenced != ID && !planted(SKIP_FOR_UNIQUE_COLUMN))
		return false;
	if (has(catalog->ending, fk) && !planted(SKIP_DESPITE_END))
		return false;
	if (!vector_covers(seen, memory->key_changes) && !planted(SKIP_FOR_LATE_ROW))
		return false;
	if (!session_try_delete_lock(s, parent))
		return false;
	foreach(key, keys_of(parent))
		if (exists(session_read(s, key)->displaced) && !planted(SKIP_DESPITE_DISPLACED))
			return false;
	return (vector_covers(seen, memory->deletes[parent]) &&
			vector_covers(seen, s->deletes[parent])) ||
		   planted(SKIP_DESPITE_DELETE);
}

static void
value_check(Session *s, const ForeignKey *fk, int value)
{
	Set parents = session_find(s, fk->parent, fk->referenced, value);

	if (parents != 0)
	{
		if (!planted(PARENT_UNLOCKED))
			session_share(s, set_first(parents));
		return;
	}
	foreach(child, session_find(s, fk->child, fk->column, value))
	{
		if (s->is_parallel || s->ntxns > 1)
			s->must_abort = true;
		else if (fk->has_stand_ins)
			stand_in_make(s, child, fk->column);
		else
		{
			row_displace(s, child);
			totals.orphans++;
		}
	}
}

static void
stand_in_make(Session *s, int key, Column column)
{
	Row row = session_read(s, key)->row;
	Row stand_in = row;
	Cell *cell;

	stand_in.values[column] = 0;
	cell = row_write(s, key, stand_in, false);
	if (!exists(cell->displaced))
		cell->displaced = row;
	totals.stand_ins++;
}
