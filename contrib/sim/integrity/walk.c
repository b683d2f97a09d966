/*
 * walk.c
 *	  Brings displaced rows back.
 *
 * A round walks the tables in any order. In each it judges the rows that are due, the greatest
 * first, and pins their greater rivals in the table. Sometimes it judges all rows of the table, and
 * then also meets those that it has just displaced.
 *
 *	a greater rival in the table or among claims	the row stays displaced
 *	a parent outside its cycle is missing			the row stays displaced
 *	only parents within its cycle are missing		it is a claim, and displaces lesser rivals
 *	no parent is missing							it returns, in a commit of its own
 *
 * In a cycle, rows that become due join the walk of their table at once. A claim that displaces its
 * rival may make an orphan of a third row, which is a claim only after it is judged. If a lesser
 * rival of that row came first, it would return, and the two claims could take turns for ever.
 *
 * A row watches the keys of its rivals. A claim also watches its parents outside the cycle, because
 * it ceases to be a claim without them.
 *
 * At the end of the round, the walk searches the missing parents of each claim that it has judged,
 * and theirs in turn. If all are claims, they return in one commit.
 */
#include "walk.h"

#include "due.h"
#include "history.h"
#include "orphans.h"
#include "schema.h"
#include "session.h"
#include "trace.h"

static void round_advance(Node *node, const Plan *plan);
static int greatest_of(const Node *node, Set keys);
static Set greater_than(const Node *node, Set keys, int key);
static void row_judge(Session *s, const Plan *plan, int key);
static void stand_in_judge(Session *s, const Plan *plan, int key);
static Set parents_missing(const Session *s, int key, Set fks);
static Set parents_find(const Session *s, int key, Set fks);
static Set claims_closure(const Session *s, const Plan *plan, int key);
static void rows_return(Session *s, Set keys);

bool
walk_is_due(const Node *node)
{
	const Memory *memory = &node->memory;

	return (memory->due | memory->round_rows | memory->round_claims) != 0;
}

/* Take one step of the round. It may write rows, which the caller checks and commits. */
void
walk_write(Session *s)
{
	Memory *memory = &s->node->memory;
	Plan plan = schema_plan(&s->node->catalog);

	round_advance(s->node, &plan);
	if (memory->round_rows != 0)
	{
		int key = greatest_of(s->node, memory->round_rows);

		memory->round_rows &= ~bit(key);
		s->judged = bit(key);
		row_judge(s, &plan, key);
	}
	else if (memory->round_claims != 0)
	{
		int key = any_of(memory->round_claims);

		memory->round_claims &= ~bit(key);
		s->judged = bit(key);
		if (has(memory->claims, key))
			rows_return(s, claims_closure(s, &plan, key));
	}
}

/* Find the rows to judge next. None are left when the round has only its claims to search. */
static void
round_advance(Node *node, const Plan *plan)
{
	Memory *memory = &node->memory;

	if (memory->round_rows == 0 && memory->round_tables == 0 && memory->round_claims == 0)
		memory->round_tables = bit(w.schema.ntables) - 1;
	if (memory->round_rows != 0 && !planted(GREATER_ROW_WAITS))
	{
		int table = table_of(set_first(memory->round_rows));

		if ((plan->cyclic & schema_fks_of(table)) != 0)
			memory->round_rows |= due_take(node, table);
	}
	while (memory->round_rows == 0 && memory->round_tables != 0)
	{
		int table = any_of(memory->round_tables);

		memory->round_tables &= ~bit(table);
		memory->round_rows = due_take(node, table);
		if (memory->round_rows != 0 && chance(w.whole_percent))
			memory->round_rows = keys_of(table);
	}
}

static int
greatest_of(const Node *node, Set keys)
{
	foreach(key, keys)
		if (greater_than(node, keys, key) == 0)
			return key;
	return set_first(keys);
}

/* Return those of the keys whose versions are greater than that of one key. */
static Set
greater_than(const Node *node, Set keys, int key)
{
	Set greater = 0;

	foreach(other, keys)
		if (version_is_greater(node->cells[other].writer, other, node->cells[key].writer, key))
			greater |= bit(other);
	return greater;
}

static void
row_judge(Session *s, const Plan *plan, int key)
{
	Node *node = s->node;
	Memory *memory = &node->memory;
	Row row = node->cells[key].displaced;
	Set rivals, claims, missing;
	bool stays;

	if (!exists(row))
		return;
	if (exists(node->cells[key].row))
	{
		stand_in_judge(s, plan, key);
		return;
	}
	rivals = session_rivals(s, key, row);
	if (s->must_wait)
		return;
	claims = planted(NO_CLAIMS) ? 0 : displaced_rivals(node, key, row) & memory->claims;
	missing = parents_missing(s, key, plan->outer | plan->cyclic);
	if (missing == 0 || !planted(NO_PINS_FOR_ORPHANS))
		foreach(rival, greater_than(node, rivals, key))
			node->cells[rival].is_pinned = true;
	stays = greater_than(node, rivals | claims, key) != 0 || (missing & plan->outer) != 0;
	memory->watches[key] = rivals | claims;

	/* a claim that returns remains one until its commit, which wakes the rows that watch it */
	if (!stays && missing == 0)
	{
		rows_return(s, bit(key));
		return;
	}
	due_set_claim(node, key, !stays);
	trace_step(s, stays ? "leaves out" : "finds the claim");
	if (stays)
		return;
	memory->round_claims |= bit(key);
	if (!planted(CLAIM_IGNORES_PARENTS))
		memory->watches[key] |= parents_find(s, key, plan->outer);
	foreach(rival, planted(NO_CLAIMS) ? 0 : rivals)
		row_displace(s, rival);
}

/* Store the original again if one of its parents is back. The check may make a new stand-in. */
static void
stand_in_judge(Session *s, const Plan *plan, int key)
{
	const Cell *cell = &s->node->cells[key];
	Row shown = cell->displaced;

	foreach(i, parents_missing(s, key, plan->soft))
		shown.values[w.schema.fks[i].column] = 0;
	if (!rows_equal(shown, cell->row))
		rows_return(s, bit(key));
}

/* Return those of the foreign keys by which a displaced row lacks its parent. */
static Set
parents_missing(const Session *s, int key, Set fks)
{
	Set missing = 0;

	foreach(i, fks & schema_fks_of(table_of(key)))
		if (s->node->cells[key].displaced.values[w.schema.fks[i].column] != 0 &&
			parents_find(s, key, bit(i)) == 0)
			missing |= bit(i);
	return missing;
}

/* Return the keys of the parents that a displaced row has in the tables. */
static Set
parents_find(const Session *s, int key, Set fks)
{
	Set parents = 0;

	foreach(i, fks & schema_fks_of(table_of(key)))
	{
		const ForeignKey *fk = &w.schema.fks[i];
		int value = s->node->cells[key].displaced.values[fk->column];

		if (value != 0)
			parents |= session_find(s, fk->parent, fk->referenced, value);
	}
	return parents;
}

/* Return a claim with all claims that it needs, or nothing if a missing parent is no claim. */
static Set
claims_closure(const Session *s, const Plan *plan, int key)
{
	const Node *node = s->node;
	Set closure = bit(key);

	for (Set done = 0; done != closure;)
	{
		int child = set_first(closure & ~done);

		done |= bit(child);
		foreach(i, parents_missing(s, child, plan->outer | plan->cyclic))
		{
			const ForeignKey *fk = &w.schema.fks[i];
			Set parents = 0;

			foreach(claim, node->memory.claims & keys_of(fk->parent))
				if (node->cells[claim].displaced.values[fk->referenced] ==
					node->cells[child].displaced.values[fk->column])
					parents |= bit(claim);
			if (parents == 0 || !has(plan->cyclic, i))
				return 0;
			closure |= bit(greatest_of(node, parents));
		}
	}
	return closure != bit(key) && planted(ONE_BY_ONE) ? 0 : closure;
}

/* A row returns with its version, which is pinned because it may have been stable for long. */
static void
rows_return(Session *s, Set keys)
{
	foreach(key, keys)
	{
		const Cell *cell = &s->node->cells[key];

		row_store(s, key, cell->displaced, cell->writer, false);
		s->cells[key].is_pinned = true;
	}
	totals.joint_returns += set_count(keys) > 1;
}

/* Forget the stable versions that are not pinned. No walk may be due. */
void
walk_forget(Node *node)
{
	Vector stable = history_stable(node);
	Set displaced = displaced_keys(node);

	foreach(key, all_keys() & ~displaced)
	{
		Cell *cell = &node->cells[key];

		cell->is_pinned &= (displaced & keys_of(table_of(key))) != 0;
		if (cell->writer != nullptr && cell->writer->seq <= stable.seqs[cell->writer->origin] &&
			!cell->is_pinned)
			cell->writer = nullptr;
	}
	trace_node(node, "forgets stable versions");
}
