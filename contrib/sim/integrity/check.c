/*
 * check.c
 *	  The invariants, and the tables as a function of the schema and the winning versions.
 *
 * The function takes the tables parents first. It leaves out orphans, and then judges unique keys.
 * Within a cycle of tables it judges unique keys first, and then removes orphans until none is
 * left. Last, it sets the dangling references of keys with stand-ins to NULL. It reads only the
 * history, and nothing that a node has stored.
 */
#include "check.h"

#include "history.h"
#include "schema.h"

static void tables_compute(const Node *node, Row *rows);
static void table_fill(const Plan *plan, int table, const Winner *winners, Row *rows);
static void orphans_remove(const Plan *plan, Row *rows);
static bool row_dangles(const Row *rows, int key, Row row, Set fks);
static bool row_has_rival(const Row *rows, int key, Row row);

/* Check the constraints after a local commit, and that these keys have their winning versions. */
void
check_commit(const Node *node, Set keys)
{
	Set valid = catalog_enforced(&node->catalog) & ~node->catalog.ending;
	Row rows[KEYS];

	for (int key = 0; key < KEYS; key++)
		rows[key] = node->cells[key].row;
	foreach(key, all_keys())
	{
		if (!exists(rows[key]))
			continue;
		require(!row_dangles(rows, key, rows[key], valid), "a foreign key is violated");
		require(!row_has_rival(rows, key, rows[key]), "a unique key is violated");
	}
	foreach(key, keys)
	{
		const Cell *cell = &node->cells[key];

		require(rows_equal(exists(cell->displaced) ? cell->displaced : cell->row,
						   history_winner(key, node->applied, nullptr, 0).row),
				"a winning version is lost");
		require(!w.is_serial || !exists(cell->displaced), "a row is displaced without concurrency");
	}
}

/* Check a node that has nothing to walk or scan. */
void
check_rest(const Node *node)
{
	Row rows[KEYS] = {};

	tables_compute(node, rows);
	foreach(key, all_keys())
		require(rows_equal(rows[key], node->cells[key].row), "the tables are not the function");
}

/* Compare the nodes, which have applied everything and are at rest. */
void
check_convergence(void)
{
	for (int n = 1; n < NODES; n++)
		foreach(key, all_keys())
		{
			const Cell *ours = &w.nodes[0].cells[key];
			const Cell *theirs = &w.nodes[n].cells[key];

			require(rows_equal(ours->row, theirs->row) &&
						rows_equal(ours->displaced, theirs->displaced),
					"the nodes differ");
		}
}

static void
tables_compute(const Node *node, Row *rows)
{
	Catalog catalog = {.declared = w.first_declared};
	Winner winners[KEYS] = {};
	Plan plan;

	for (int number = 0; number < w.ntxns; number++)
		if (history_at(number)->seq <= node->applied.seqs[history_at(number)->origin])
			catalog_change(&catalog, history_at(number));
	plan = schema_plan(&catalog);
	foreach(key, all_keys())
		winners[key] = history_winner(key, node->applied, nullptr, 0);

	/* the tables of a cycle have the same ancestors, and their other children have more */
	for (int ancestors = 1; ancestors <= TABLES; ancestors++)
	{
		for (int table = 0; table < TABLES; table++)
			if (set_count(plan.above[table]) == ancestors)
				table_fill(&plan, table, winners, rows);
		orphans_remove(&plan, rows);
	}
	foreach(i, plan.soft)
		foreach(key, keys_of(w.schema.fks[i].child))
			if (row_dangles(rows, key, rows[key], bit(i)))
				rows[key].values[w.schema.fks[i].column] = 0;
}

/* Take the rows, the greatest first, that have their parents outside the cycle and no rival. */
static void
table_fill(const Plan *plan, int table, const Winner *winners, Row *rows)
{
	for (Set left = keys_of(table); left != 0;)
	{
		int next = set_first(left);

		foreach(key, left)
			if (version_is_greater(winners[key].writer, key, winners[next].writer, next))
				next = key;
		left &= ~bit(next);
		if (!row_dangles(rows, next, winners[next].row, plan->outer) &&
			!row_has_rival(rows, next, winners[next].row))
			rows[next] = winners[next].row;
	}
}

static void
orphans_remove(const Plan *plan, Row *rows)
{
	for (bool again = plan->cyclic != 0; again;)
	{
		again = false;
		foreach(key, all_keys())
			if (row_dangles(rows, key, rows[key], plan->cyclic))
			{
				rows[key] = (Row) {};
				again = true;
			}
	}
}

/* Return whether a row lacks its parent by one of these foreign keys. */
static bool
row_dangles(const Row *rows, int key, Row row, Set fks)
{
	foreach(i, fks)
	{
		const ForeignKey *fk = &w.schema.fks[i];
		bool is_missing = fk->child == table_of(key) && row.values[fk->column] != 0;

		foreach(parent, is_missing ? keys_of(fk->parent) : 0)
			is_missing &= rows[parent].values[fk->referenced] != row.values[fk->column];
		if (is_missing)
			return true;
	}
	return false;
}

static bool
row_has_rival(const Row *rows, int key, Row row)
{
	foreach(other, keys_of(table_of(key)) & ~bit(key))
		if (rows_clash(table_of(key), row, rows[other]))
			return true;
	return false;
}
