/*
 * session.c
 *	  Local transactions: what they see, their locks, commits and crashes.
 *
 * All run at READ COMMITTED. A function that meets the lock of another session sets must_wait and
 * goes on. The caller then undoes the whole step, and tries it again later.
 */
#include "session.h"

#include "check.h"
#include "due.h"
#include "history.h"
#include "schema.h"
#include "trace.h"

static Set other_sessions(const Session *s);
static bool key_column_changes(int table, Row old, Row new);
static void catalog_commit(const Session *s);

/* Return the keys of the visible rows that have a value, which is not NULL. */
Set
session_find(const Session *s, int table, Column column, int value)
{
	Set keys = 0;

	foreach(key, keys_of(table))
		if (session_read(s, key)->row.values[column] == value)
			keys |= bit(key);
	return keys;
}

/* Return the rivals of a row in the table. As a unique index does, wait for their writers. */
Set
session_rivals(Session *s, int key, Row row)
{
	int table = table_of(key);
	Set rivals = 0;

	foreach(other, keys_of(table) & ~bit(key))
		if (rows_clash(table, row, session_read(s, other)->row))
			rivals |= bit(other);
	foreach(i, other_sessions(s))
	{
		const Session *writer = &s->node->sessions[i];

		foreach(other, writer->written & keys_of(table) & ~bit(key))
			s->must_wait |= has(rivals, other) || rows_clash(table, row, writer->cells[other].row);
	}
	return rivals;
}

Catalog
session_catalog(const Session *s)
{
	Catalog catalog = s->node->catalog;

	for (int i = 0; i < s->ntxns; i++)
		catalog_change(&catalog, s->txns[i]);
	return catalog;
}

/* Lock a key against other writers, even if it has no row. */
void
session_lock(Session *s, int key)
{
	foreach(i, other_sessions(s))
		s->must_wait |= has(s->node->sessions[i].locked, key);
	s->locked |= bit(key);
}

/* Lock a row FOR KEY SHARE. */
void
session_share(Session *s, int key)
{
	foreach(i, other_sessions(s))
		s->must_wait |= has(s->node->sessions[i].exclusive, key);
	s->shared |= bit(key);
}

/* Take the delete lock of a table, which conflicts only between clients and apply. */
bool
session_try_delete_lock(Session *s, int table)
{
	bool is_client = s - s->node->sessions < CLIENTS;

	foreach(i, other_sessions(s))
		if ((i < CLIENTS) != is_client && has(s->node->sessions[i].delete_locks, table))
			return planted(NO_DELETE_LOCK);
	s->delete_locks |= bit(table);
	return true;
}

/* Insert, update or delete the row in the table. The caller may change the rest of the cell. */
Cell *
session_write(Session *s, int key, Row row)
{
	Cell cell = *session_read(s, key);

	session_lock(s, key);
	if (key_column_changes(table_of(key), cell.row, row))
	{
		foreach(i, other_sessions(s))
			s->must_wait |= has(s->node->sessions[i].shared, key);
		s->exclusive |= bit(key);
	}
	cell.row = row;
	s->cells[key] = cell;
	s->written |= bit(key);
	return &s->cells[key];
}

static bool
key_column_changes(int table, Row old, Row new)
{
	foreach(column, bit(ID) | w.schema.uniques[table][0] | w.schema.uniques[table][1])
		if (old.values[column] != new.values[column])
			return true;
	return false;
}

/* Return the other sessions that may have locks. */
static Set
other_sessions(const Session *s)
{
	Set others = 0;

	for (int i = 0; i < SESSIONS; i++)
		if (s->node->sessions[i].phase >= WRITTEN && &s->node->sessions[i] != s)
			others |= bit(i);
	return others;
}

void
session_commit(Session *s)
{
	Node *node = s->node;

	foreach(key, s->written)
		node->cells[key] = s->cells[key];
	foreach(key, s->written)
		due_after_write(node, key);
	for (int table = 0; table < TABLES; table++)
		vector_raise(&node->memory.deletes[table], s->deletes[table]);
	for (int i = 0; i < s->ntxns; i++)
	{
		vector_add(&node->applied, s->txns[i]);
		if (node->floor < s->txns[i]->stamp)
			node->floor = s->txns[i]->stamp;
	}
	catalog_commit(s);
	trace_step(s, "commits");
	trace_node(node, "has");
	check_commit(node, s->locked);
	*s = (Session) {.node = node};
}

static void
catalog_commit(const Session *s)
{
	Node *node = s->node;
	Set before = catalog_enforced(&node->catalog);
	Set changed;

	node->catalog = session_catalog(s);
	node->catalog.ending &= ~s->scanned;
	changed = before ^ catalog_enforced(&node->catalog);
	if (planted(END_WAKES_NOTHING))
		changed &= ~node->catalog.ending;
	if (changed != 0)
		due_all(node);
	for (int i = 0; i < s->ntxns; i++)
		if (s->txns[i]->toggles != 0 || (s->txns[i]->ended != 0 && !planted(SKIP_DESPITE_END)))
			vector_add(&node->memory.key_changes, s->txns[i]);
}

void
session_abort(Session *s)
{
	Node *node = s->node;

	if (s->phase >= WRITTEN)
		trace_step(s, "aborts");
	node->memory.due |= s->judged;
	*s = (Session) {.node = node};
}

bool
node_has_locks(const Node *node)
{
	for (int i = 0; i < SESSIONS; i++)
		if (node->sessions[i].phase >= WRITTEN)
			return true;
	return false;
}

/* Crash and start again. Tables, displaced rows, pins and the catalog stay. */
void
node_crash(Node *node)
{
	Vector all = planted(VECTOR_LOST) ? (Vector) {} : node->applied;

	for (int i = 0; i < SESSIONS; i++)
		session_abort(&node->sessions[i]);
	node->memory = (Memory) {.key_changes = all};
	for (int table = 0; table < TABLES; table++)
		node->memory.deletes[table] = all;
	if (!planted(NOTHING_DUE_AFTER_START))
		due_all(node);
	if (planted(ENDING_LOST))
		node->catalog.ending = 0;
	trace_node(node, "crashes");
	totals.crashes++;
}
