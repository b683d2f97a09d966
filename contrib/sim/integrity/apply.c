/*
 * apply.c
 *	  The queue of commit groups, for the apply worker and parallel workers.
 *
 * A commit group takes three steps: it writes, checks and commits. Other sessions run in between.
 * A parallel worker writes at any time, but only changes that meet no conflict. It checks when it
 * is first in the queue, and no walk runs from then until its commit. A commit group that meets a
 * lock rolls back the later ones. The transactions of one that gives up are applied alone.
 */
#include "apply.h"

#include "history.h"
#include "orphans.h"
#include "schema.h"
#include "session.h"
#include "trace.h"

static const Txn *txn_choose(Vector past, Set origins);
static bool group_may_step(const Session *s, int position);
static void group_step(Session *s, int position);
static void group_write(Session *s);
static void group_commit(Session *s);
static void change_apply(Session *s, Vector past, int step);
static bool change_is_vouched(const Change *change, const Winner *winner, const Cell *cell);
static bool delete_is_counted(const Cell *cell);

/* Queue a commit group with transactions of these origins. Return whether any was ready. */
bool
apply_enqueue(Node *node, Set origins)
{
	Memory *memory = &node->memory;
	int most = memory->nalone > 0 ? 1 : 1 + any(w.max_grouped);
	Vector past = node->applied;
	Session *s;

	if (memory->nqueued >= (memory->nalone > 0 ? 1 : MAX_QUEUED))
		return false;
	s = &node->sessions[QUEUE + memory->nqueued];
	for (const Session *earlier = &node->sessions[QUEUE]; earlier < s; earlier++)
		for (int i = 0; i < earlier->ntxns; i++)
			vector_add(&past, earlier->txns[i]);
	s->past = past;
	s->is_parallel = memory->nalone == 0 && chance(w.parallel_percent);
	while (s->ntxns < most)
	{
		const Txn *txn = txn_choose(past, origins);

		if (txn == nullptr || (txn->toggles != 0 && s->ntxns > 0))
			break;
		s->txns[s->ntxns++] = txn;
		s->is_parallel &= txn->toggles == 0 && txn->exempts == 0 && txn->ended == 0;
		vector_add(&past, txn);
		if (txn->toggles != 0)
			break;
	}
	if (s->ntxns == 0)
		return false;
	s->phase = QUEUED;
	memory->nqueued++;
	return true;
}

static const Txn *
txn_choose(Vector past, Set origins)
{
	Set ready = 0;
	int chosen;

	foreach(origin, origins)
	{
		const Txn *next = history_find(origin, past.seqs[origin] + 1);

		if (next != nullptr && vector_covers(past, next->deps))
			ready |= bit(origin);
	}
	if (ready == 0)
		return nullptr;
	chosen = any_of(ready);
	return history_find(chosen, past.seqs[chosen] + 1);
}

/* Let the commit group at a position of the queue take its next step, if it can. */
void
apply_step(Node *node, int position)
{
	Session *s = &node->sessions[QUEUE + position];

	if (position >= node->memory.nqueued || !group_may_step(s, position))
		return;
	if (s->txns[0]->toggles == 0)
	{
		group_step(s, position);
		return;
	}
	/* a schema change locks all tables, so nothing happens between its steps */
	apply_roll_back(node, 1);
	if (!node_has_locks(node))
		for (Phase phase = QUEUED; phase <= CHECKED; phase++)
			group_step(s, 0);
}

static bool
group_may_step(const Session *s, int position)
{
	if (s->is_parallel && s->phase == QUEUED)
		return true;
	if (s->node->sessions[UPKEEP].phase != IDLE && !(s->is_parallel && planted(WALK_BESIDE_WORKER)))
		return false;
	return position == 0 || (s->phase == WRITTEN && planted(WORKER_CHECKS_EARLY));
}

static void
group_step(Session *s, int position)
{
	Session before;

	if (s->phase == CHECKED)
	{
		group_commit(s);
		return;
	}
	before = *s;
	if (s->phase == QUEUED)
		group_write(s);
	else
		orphans_check(s);
	if (s->must_wait)
	{
		*s = before;
		apply_roll_back(s->node, position + 1);
	}
	else if (s->must_abort)
	{
		s->node->memory.nalone = position + s->ntxns;
		apply_roll_back(s->node, position);
		totals.give_ups++;
	}
	else
	{
		trace_step(s, s->phase == QUEUED ? "writes" : "checks");
		s->phase++;
	}
}

static void
group_write(Session *s)
{
	Vector past = s->past;

	vector_raise(&past, s->node->applied);
	for (int i = 0; i < s->ntxns; i++)
	{
		s->current = s->txns[i];
		for (int step = 0; step < s->current->nchanges; step++)
			change_apply(s, past, step);
		foreach(fk, planted(NO_SCAN_FOR_NEW_KEY) ? 0 : s->current->toggles)
			orphans_note_all(s, fk);
		vector_add(&past, s->current);
	}
}

static void
group_commit(Session *s)
{
	Node *node = s->node;
	Memory *memory = &node->memory;

	totals.parallel_commits += s->is_parallel;
	session_commit(s);
	memory->nqueued--;
	for (int i = 0; i < memory->nqueued; i++)
		s[i] = s[i + 1];
	s[memory->nqueued] = (Session) {.node = node};
	if (memory->nalone > 0)
		memory->nalone--;
}

static void
change_apply(Session *s, Vector past, int step)
{
	const Change *change = &s->current->changes[step];
	Winner winner = history_winner(change->key, past, s->current, step);
	const Cell *cell = session_read(s, change->key);
	bool is_displaced = exists(cell->displaced);

	session_lock(s, change->key);
	if (s->is_parallel &&
		(!winner.has_seen_all || is_displaced || exists(cell->row) != (change->kind >= UPDATE) ||
		 session_rivals(s, change->key, change->row) != 0))
	{
		s->must_abort = true;
		return;
	}
	if (change->kind == DELETE && delete_is_counted(cell))
		vector_add(&s->deletes[table_of(change->key)], s->current);
	if (winner.writer != s->current &&
		rows_equal(winner.row, is_displaced ? cell->displaced : cell->row))
		return;
	totals.merges += !rows_equal(winner.row, change->row);
	row_store(s, change->key, winner.row, winner.writer, change_is_vouched(change, &winner, cell));
}

/*
 * Return whether the origin's server has checked each reference that is new here. For an update,
 * that is certain only if the local row is the one that the origin has changed. A merge can bring
 * in the reference of another head. And an origin on which the key is ending can update an orphan,
 * or change its id, without a check.
 */
static bool
change_is_vouched(const Change *change, const Winner *winner, const Cell *cell)
{
	if (change->kind == NEW_KEY)
		return planted(SKIP_FOR_CHANGED_KEY);
	return change->kind == INSERT ||
		   ((winner->has_seen_all || planted(SKIP_AFTER_CONFLICT)) &&
			(!exists(cell->displaced) || planted(SKIP_FOR_DISPLACED_CHILD)));
}

/*
 * A delete counts even if it finds no row in the table. It may remove a displaced parent that has
 * returned on the child's origin, or beat an insert of the parent that arrives later.
 */
static bool
delete_is_counted(const Cell *cell)
{
	return exists(cell->row) ||
		   !planted(exists(cell->displaced) ? DISPLACED_DELETE_UNCOUNTED : IDLE_DELETE_UNCOUNTED);
}

/* Return whether the apply worker is free to walk, to scan or to end an exemption. */
bool
apply_allows_upkeep(const Node *node)
{
	const Session *first = &node->sessions[QUEUE];

	if (!first->is_parallel)
		return first->phase <= QUEUED;
	return first->phase != CHECKED || planted(WALK_BESIDE_WORKER);
}

/* Remove the commit groups from this position on. */
void
apply_roll_back(Node *node, int position)
{
	while (node->memory.nqueued > position)
		session_abort(&node->sessions[QUEUE + --node->memory.nqueued]);
}
