/*
 * due.c
 *	  Finds the displaced rows that must be judged again.
 *
 * A displaced row is due when a write has its key, one of its unique values or a key that it
 * watches, or stores a parent value that it references. It is also due when a greater rival becomes
 * a claim or ceases to be one, although nothing is written then. All rows are due after a start,
 * and when the set of enforced foreign keys changes.
 */
#include "due.h"

#include "history.h"
#include "schema.h"

static bool row_references(int key, Row row, int parent_key, Row parent);

/* Call this for each key of a commit, when all its cells are visible. */
void
due_after_write(Node *node, int key)
{
	Memory *memory = &node->memory;
	Row row = node->cells[key].row;

	memory->claims &= ~bit(key);
	memory->due |= displaced_rivals(node, key, row);
	foreach(other, displaced_keys(node))
		if (other == key || has(memory->watches[other], key) ||
			(row_references(other, node->cells[other].displaced, key, row) &&
			 !planted(PARENT_WAKES_NO_CHILD)))
			memory->due |= bit(other);
}

static bool
row_references(int key, Row row, int parent_key, Row parent)
{
	foreach(i, schema_fks_of(table_of(key)))
	{
		const ForeignKey *fk = &w.schema.fks[i];

		if (fk->parent == table_of(parent_key) && row.values[fk->column] != 0 &&
			row.values[fk->column] == parent.values[fk->referenced])
			return true;
	}
	return false;
}

void
due_all(Node *node)
{
	node->memory.due |= displaced_keys(node);
}

/* Return the displaced rows of a table that are due, and remove their marks. */
Set
due_take(Node *node, int table)
{
	Set due = node->memory.due & keys_of(table);

	node->memory.due &= ~due;
	return due & displaced_keys(node);
}

void
due_set_claim(Node *node, int key, bool is_claim)
{
	const Cell *cell = &node->cells[key];

	if (has(node->memory.claims, key) == is_claim)
		return;
	node->memory.claims ^= bit(key);
	totals.claims += is_claim;
	if (planted(is_claim ? NEW_CLAIM_WAKES_NO_RIVAL : LOST_CLAIM_WAKES_NO_RIVAL))
		return;
	foreach(rival, displaced_rivals(node, key, cell->displaced))
		if (version_is_greater(cell->writer, key, node->cells[rival].writer, rival))
			node->memory.due |= bit(rival);
}

/* Return the keys that have a displaced row, with or without a stand-in. */
Set
displaced_keys(const Node *node)
{
	Set keys = 0;

	foreach(key, all_keys())
		if (exists(node->cells[key].displaced))
			keys |= bit(key);
	return keys;
}

Set
displaced_rivals(const Node *node, int key, Row row)
{
	Set rivals = 0;

	foreach(other, keys_of(table_of(key)) & ~bit(key))
		if (exists(node->cells[other].displaced) &&
			rows_clash(table_of(key), row, node->cells[other].displaced))
			rivals |= bit(other);
	return rivals;
}
