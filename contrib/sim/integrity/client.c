/*
 * client.c
 *	  Local transactions that other nodes will apply: random statements, schema changes, and the
 *	  ends of exemptions.
 *
 * A client takes two steps. The first runs its statements with the actions and the deferred checks
 * of the server, and the second commits. A client knows nothing of displaced rows. Like the server,
 * it does not check a reference that an update leaves as it is.
 *
 * A client that has switched the triggers off exempts the foreign keys of and to its tables. If its
 * node has an own exemption already, the client locks that one. Otherwise the exemption could end
 * before the client commits an orphan.
 */
#include "client.h"

#include "apply.h"
#include "history.h"
#include "schema.h"
#include "session.h"
#include "trace.h"

typedef struct Client
{
	Session *session;
	Txn *txn;
	Set triggers;                   /* foreign keys whose triggers fire */
	Set to_check[MAX_FOREIGN_KEYS]; /* keys of children */
	Set removed[MAX_FOREIGN_KEYS];  /* values of parents */
} Client;

static void statements_end(const Client *c, bool is_unchecked);
static void statement_run(Client *c, bool only_inserts);
static uint8_t value_draw(const Session *s, int table, Column column);
static void update_draw(Client *c, int key);
static void row_change(Client *c, Change change);
static void change_write(Client *c, Change change, Row old);
static void children_follow(Client *c, int fk, int value, Row parent);
static void tables_truncate(Client *c, int table);
static void constraints_check(const Client *c);
static void exemptions_add(const Client *c);
static uint64_t exemptions_owned(const Node *node, int fk);
static bool key_has_orphans(const Session *s, const ForeignKey *fk);
static void txn_commit(Session *s, const Txn *draft);

/* Run the statements of an idle client. It aborts if it is refused or would have to wait. */
void
client_begin(Node *node, int client, bool only_inserts)
{
	Session *s = &node->sessions[client];
	bool is_unchecked = !only_inserts && chance(w.unchecked_percent);
	Client c = {s, &node->drafts[client], is_unchecked ? 0 : node->catalog.declared};

	*c.txn = (Txn) {};
	for (int n = chance(70) ? 1 : 2 + any(2); n > 0 && !s->must_abort; n--)
		statement_run(&c, only_inserts);
	statements_end(&c, is_unchecked);
}

/* Run and commit one given statement, if that is possible now. */
void
client_run(Node *node, Change change, bool is_unchecked)
{
	Session *s = &node->sessions[0];
	Client c = {s, &node->drafts[0], is_unchecked ? 0 : node->catalog.declared};
	Row old = node->cells[change.key].row;

	if (s->phase != IDLE || exists(old) == (change.kind == INSERT))
		return;
	foreach(column, change.kind == UPDATE ? (bit(COLUMNS) - 1) & ~(Set) change.writes : 0)
		change.row.values[column] = old.values[column];
	*c.txn = (Txn) {};
	row_change(&c, change);
	statements_end(&c, is_unchecked);
	if (s->phase != IDLE)
		client_commit(node, 0);
}

static void
statements_end(const Client *c, bool is_unchecked)
{
	Session *s = c->session;

	constraints_check(c);
	if (is_unchecked)
		exemptions_add(c);
	if (s->must_wait || s->must_abort)
		session_abort(s);
	else
	{
		s->phase = CHECKED;
		trace_step(s, "writes");
	}
}

static void
statement_run(Client *c, bool only_inserts)
{
	int table = any(w.schema.ntables);
	int id = 1 + any(w.nids);
	Change change = {.kind = INSERT, .key = key_of(table, id), .row = {{(uint8_t) id}}};

	if (!exists(session_read(c->session, change.key)->row))
	{
		for (Column column = U; column < COLUMNS; column++)
			change.row.values[column] = value_draw(c->session, table, column);
		row_change(c, change);
	}
	else if (only_inserts)
		c->session->must_abort = true;
	else if (!chance(w.delete_percent))
		update_draw(c, change.key);
	else if (chance(97))
		row_change(c, (Change) {.kind = DELETE, .key = change.key});
	else
		tables_truncate(c, table);
}

/* Return a random value. A reference is mostly NULL, or the value of a parent. */
static uint8_t
value_draw(const Session *s, int table, Column column)
{
	foreach(i, schema_fks_of(table))
	{
		const ForeignKey *fk = &w.schema.fks[i];

		if (fk->column == column && chance(85))
			return session_read(s, key_of(fk->parent, 1 + any(w.nids)))->row.values[fk->referenced];
	}
	return chance(15) ? 0 : (uint8_t) (1 + any(column < F ? w.nvalues : w.nids));
}

static void
update_draw(Client *c, int key)
{
	Change change = {.kind = UPDATE, .key = key, .row = session_read(c->session, key)->row};

	if (chance(w.new_key_percent))
		change.row.values[ID] = (uint8_t) (1 + any(w.nids));
	else
	{
		for (int n = 1 + any(2); n > 0; n--)
		{
			Column column = (Column) (U + any(COLUMNS - U));

			change.row.values[column] = value_draw(c->session, table_of(key), column);
			change.writes |= (uint8_t) bit((int) column);
		}
	}
	if (chance(50))
		change.reads = (uint8_t) (chance(50) ? bit(U + any(COLUMNS - U)) : bit(COLUMNS) - bit(U));
	row_change(c, change);
}

/* Insert, update or delete a row, and run the triggers. */
static void
row_change(Client *c, Change change)
{
	int table = table_of(change.key);
	Row old = session_read(c->session, change.key)->row;
	Set unchecked = 0;

	/* the server checks every reference of a row that this transaction has written before */
	foreach(i, c->triggers & schema_fks_of(table))
		if (old.values[w.schema.fks[i].column] != change.row.values[w.schema.fks[i].column] ||
			has(c->session->written, change.key))
			unchecked |= bit(i);
	if (change.kind == UPDATE && change.row.values[ID] != old.values[ID])
	{
		change_write(c, (Change) {.kind = DELETE, .key = change.key}, old);
		change = (Change) {NEW_KEY, key_of(table, change.row.values[ID]), change.row};
		change_write(c, change, session_read(c->session, change.key)->row);
	}
	else
		change_write(c, change, old);
	foreach(i, unchecked)
		c->to_check[i] |= bit(change.key);
	foreach(i, c->triggers)
	{
		const ForeignKey *fk = &w.schema.fks[i];
		int value = old.values[fk->referenced];

		if (fk->parent == table && value != 0 && value != change.row.values[fk->referenced])
			children_follow(c, i, value, change.row);
	}
}

/* Write one change. It supersedes the displaced row of its key. */
static void
change_write(Client *c, Change change, Row old)
{
	Session *s = c->session;
	Cell *cell;

	s->must_abort |= c->txn->nchanges == MAX_CHANGES || (change.kind == NEW_KEY && exists(old)) ||
					 session_rivals(s, change.key, change.row) != 0;
	if (s->must_abort)
		return;
	if (change.kind == DELETE)
		s->must_wait |= !session_try_delete_lock(s, table_of(change.key));
	c->txn->changes[c->txn->nchanges++] = change;
	cell = session_write(s, change.key, change.row);
	*cell = (Cell) {.row = change.row};
}

/* Run the action of a foreign key, after a parent has lost a value. */
static void
children_follow(Client *c, int fk, int value, Row parent)
{
	const ForeignKey *key = &w.schema.fks[fk];

	c->removed[fk] |= bit(value);
	if (key->on_delete == NO_ACTION || (key->on_delete == SET_NULL && exists(parent)))
		return;
	foreach(child, keys_of(key->child))
	{
		Change change = {UPDATE, child, session_read(c->session, child)->row};

		if (change.row.values[key->column] != value || c->session->must_abort)
			continue;
		change.row.values[key->column] = parent.values[key->referenced];
		change.writes = change.reads = (uint8_t) bit((int) key->column);
		if (key->on_delete == CASCADE && !exists(parent))
			change = (Change) {.kind = DELETE, .key = child};
		row_change(c, change);
	}
}

/* TRUNCATE CASCADE is a delete of every key. */
static void
tables_truncate(Client *c, int table)
{
	Set tables = bit(table);

	for (int length = 1; length < TABLES; length++)
		foreach(i, c->session->node->catalog.declared)
			if (has(tables, w.schema.fks[i].parent))
				tables |= bit(w.schema.fks[i].child);
	foreach(truncated, tables)
		for (int id = 1; id <= w.nids; id++)
			change_write(c, (Change) {.kind = DELETE, .key = key_of(truncated, id)}, (Row) {});
}

static void
constraints_check(const Client *c)
{
	Session *s = c->session;

	foreach(i, c->triggers)
	{
		const ForeignKey *fk = &w.schema.fks[i];

		foreach(child, keys_of(fk->child))
		{
			int value = session_read(s, child)->row.values[fk->column];
			Set parents;

			if (value == 0 || (!has(c->to_check[i], child) && !has(c->removed[i], value)))
				continue;
			parents = session_find(s, fk->parent, fk->referenced, value);
			s->must_abort |= parents == 0;
			foreach(parent, parents)
				session_share(s, parent);
		}
	}
}

static void
exemptions_add(const Client *c)
{
	Session *s = c->session;

	foreach(i, s->node->catalog.declared)
	{
		if ((s->written & (keys_of(w.schema.fks[i].child) | keys_of(w.schema.fks[i].parent))) == 0)
			continue;
		if (exemptions_owned(s->node, i) != 0)
			s->relied_on |= bit(i);
		else
			c->txn->exempts |= bit(i);
	}
}

static uint64_t
exemptions_owned(const Node *node, int fk)
{
	uint64_t owned = 0;

	for (uint64_t left = node->catalog.exemptions[fk]; left != 0; left &= left - 1)
		if (history_at(__builtin_ctzll(left))->origin == node->number)
			owned |= left & -left;
	return owned;
}

void
client_commit(Node *node, int client)
{
	txn_commit(&node->sessions[client], &node->drafts[client]);
}

/* Drop a foreign key, or add it if it has no orphans. That waits for all locks. */
void
client_toggle_key(Node *node, int fk)
{
	Session *s = &node->sessions[0];

	if (!node_has_locks(node) &&
		(has(node->catalog.declared, fk) || !key_has_orphans(s, &w.schema.fks[fk])))
		txn_commit(s, &(Txn) {.toggles = bit(fk)});
}

/* End the own exemptions of a key if it has no orphans here. */
void
client_end_exemptions(Node *node, int fk)
{
	Session *s = &node->sessions[UPKEEP];
	uint64_t owned = exemptions_owned(node, fk);

	if (owned == 0 || s->phase != IDLE || !apply_allows_upkeep(node) ||
		key_has_orphans(s, &w.schema.fks[fk]))
		return;
	for (int client = 0; client < CLIENTS; client++)
		if (has(node->sessions[client].relied_on, fk) && !planted(END_IGNORES_WRITERS))
			return;
	txn_commit(s, &(Txn) {.ended_fk = fk, .ended = owned});
	totals.ends++;
}

static bool
key_has_orphans(const Session *s, const ForeignKey *fk)
{
	foreach(child, keys_of(fk->child))
	{
		int value = session_read(s, child)->row.values[fk->column];

		if (value != 0 && session_find(s, fk->parent, fk->referenced, value) == 0)
			return true;
	}
	return false;
}

/* Commit and publish a transaction. Its deletes are counted before it releases the delete lock. */
static void
txn_commit(Session *s, const Txn *draft)
{
	const Txn *txn;

	if (w.ntxns == MAX_TXNS)
	{
		session_abort(s);
		return;
	}
	txn = history_append(s->node, draft);
	trace_txn(txn);
	s->txns[s->ntxns++] = txn;
	foreach(key, s->written)
		s->cells[key].writer = txn;
	for (int step = 0; step < txn->nchanges; step++)
		if (txn->changes[step].kind == DELETE && !planted(LOCAL_DELETE_UNCOUNTED))
			vector_add(&s->deletes[table_of(txn->changes[step].key)], txn);
	session_commit(s);
}
