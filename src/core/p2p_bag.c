/*
 * p2p_bag.c
 *	  How many equal rows survive a set of transactions.
 *
 * Deletes and inserted rows form a bipartite graph, with an edge if the insert is in the past of
 * the delete. The survivors are the rows that a maximum matching leaves free. The matching grows by
 * augmenting paths (Kuhn, 1955).
 *
 * Why the concurrent transactions are enough: a new delete has edges to all rows of its past. So it
 * gets a row unless every maximum matching uses all rows of its past. A matching uses the fewest of
 * those rows if it uses the most concurrent rows, and only concurrent deletes can take concurrent
 * rows. So the new delete finds no row exactly if all remaining rows are survivors of the
 * concurrent transactions. The delete of a local client always finds a row, because nothing is
 * concurrent with it yet.
 *
 * The edges are not stored. The rows of an origin are numbered in the order of their seqs, so a
 * delete reaches a prefix of the rows of each origin. The rows that are taken also form a prefix.
 * If a search fails, no later search can succeed through the rows that the failed search has
 * visited. So the changes of a single origin take about linear time.
 */
#include "p2p_bag.h"

#include <assert.h>

#define NO_ROW UINT32_MAX

/* The changes and the rows of one origin. All fields but the first three are row numbers. */
typedef struct Chain
{
	uint32_t origin;
	uint32_t first;    /* its first change */
	uint32_t end;      /* the change after its last one */
	uint32_t taken;    /* the rows before this one belong to deletes */
	uint32_t hopeless; /* a search that failed has visited the rows before this one */
	uint32_t reached;  /* the current search has reached the rows before this one */
	uint32_t visited;  /* and it has tried to free those before this one */
} Chain;

typedef struct Matching
{
	const P2pBagChange *changes;
	uint32_t *rows_before; /* by change, and one more: the number of its first row */
	uint32_t *taker;       /* by row: the change that deletes it */
	uint32_t *via;         /* by row: the row whose taker could take this one instead */
	uint32_t nchains;
	Chain chains[P2P_BAG_MAX_ORIGINS];
} Matching;

static void matching_begin(Matching *m, const P2pBagChange *changes, uint32_t n, uint32_t *scratch);
static uint32_t rows_take(Matching *m, uint32_t change);
static void chains_make(Matching *m, uint32_t n);
static bool row_take(Matching *m, uint32_t change);
static uint32_t search_extend(Matching *m, uint32_t change, uint32_t via);
static uint32_t reach(const Matching *m, uint32_t change, const Chain *chain);
static uint32_t next_to_visit(Matching *m);

void
p2p_bag_note(P2pBagChange *change, bool is_insert)
{
	if (is_insert)
		change->added++;
	else if (change->added > 0)
		change->added--; /* take its own row, which the fewest other deletes can reach */
	else
		change->removed++;
}

/* A void insert counts as a delete at the end of its transaction. */
P2pBagChange
p2p_bag_without(P2pBagChange change, uint32_t void_inserts, uint32_t void_deletes)
{
	uint32_t own = void_inserts < change.added ? void_inserts : change.added;

	change.added -= own;
	change.removed += void_inserts - own;
	/* there can be more if a schema change has made different rows equal */
	change.removed -= void_deletes < change.removed ? void_deletes : change.removed;
	return change;
}

size_t
p2p_bag_scratch(const P2pBagChange *changes, uint32_t n)
{
	size_t size = (size_t) n + 1;

	for (uint32_t i = 0; i < n; i++)
		size += 2 * (size_t) changes[i].added;
	return size;
}

uint32_t
p2p_bag_survivors(const P2pBagChange *changes, uint32_t n, uint32_t *scratch)
{
	Matching m;
	uint32_t left;

	matching_begin(&m, changes, n, scratch);
	left = m.rows_before[n];
	for (uint32_t i = 0; i < n; i++)
		left -= rows_take(&m, i);
	return left;
}

/* A search that fails has visited exactly the rows whose takers could give way to it. */
void
p2p_bag_rivals(const P2pBagChange *changes, uint32_t n, uint32_t *scratch, bool *is_rival)
{
	Matching m;

	matching_begin(&m, changes, n, scratch);
	for (uint32_t i = 0; i < n; i++)
		is_rival[i] = rows_take(&m, i) < changes[i].removed;
	for (const Chain *chain = m.chains; chain < m.chains + m.nchains; chain++)
	{
		assert(chain->hopeless <= chain->taken);
		for (uint32_t row = m.rows_before[chain->first]; row < chain->hopeless; row++)
			is_rival[m.taker[row]] = true;
	}
}

static void
matching_begin(Matching *m, const P2pBagChange *changes, uint32_t n, uint32_t *scratch)
{
	m->changes = changes;
	m->rows_before = scratch;
	chains_make(m, n);
	m->taker = scratch + n + 1;
	m->via = m->taker + m->rows_before[n];
}

/* Match as many deletes of a change as possible, and return their number. */
static uint32_t
rows_take(Matching *m, uint32_t change)
{
	uint32_t taken = 0;

	while (taken < m->changes[change].removed && row_take(m, change))
		taken++;
	return taken;
}

/* Number the rows, and find the changes of each origin. */
static void
chains_make(Matching *m, uint32_t n)
{
	m->nchains = 0;
	m->rows_before[0] = 0;
	for (uint32_t i = 0; i < n; i++)
	{
		uint32_t row = m->rows_before[i];

		assert(m->changes[i].origin < P2P_BAG_MAX_ORIGINS);
		assert(i == 0 || m->changes[i - 1].origin < m->changes[i].origin ||
			   (m->changes[i - 1].origin == m->changes[i].origin &&
				m->changes[i - 1].seq <= m->changes[i].seq));
		if (i == 0 || m->changes[i].origin != m->changes[i - 1].origin)
			m->chains[m->nchains++] = (Chain) {m->changes[i].origin, i, i, row, row, row, row};
		m->chains[m->nchains - 1].end++;
		m->rows_before[i + 1] = row + m->changes[i].added;
	}
}

/*
 * Match one more row to a change, which may reassign the rows of other deletes. Returns false if no
 * row is available.
 */
static bool
row_take(Matching *m, uint32_t change)
{
	uint32_t row;
	uint32_t taken;

	for (uint32_t c = 0; c < m->nchains; c++)
		m->chains[c].reached = m->chains[c].visited = m->chains[c].hopeless;
	row = search_extend(m, change, NO_ROW);
	while (row == NO_ROW && (taken = next_to_visit(m)) != NO_ROW)
		row = search_extend(m, m->taker[taken], taken);
	if (row == NO_ROW)
	{
		for (uint32_t c = 0; c < m->nchains; c++)
			m->chains[c].hopeless = m->chains[c].reached;
		return false;
	}
	for (; m->via[row] != NO_ROW; row = m->via[row])
		m->taker[row] = m->taker[m->via[row]];
	m->taker[row] = change;
	return true;
}

/*
 * Take a free row in the past of a change, and return it. If there is none, add the rows of that
 * past to the search, and return NO_ROW. via: the row that the change would give up.
 */
static uint32_t
search_extend(Matching *m, uint32_t change, uint32_t via)
{
	for (Chain *chain = m->chains; chain < m->chains + m->nchains; chain++)
	{
		if (reach(m, change, chain) > chain->taken)
		{
			m->via[chain->taken] = via;
			return chain->taken++;
		}
	}
	for (Chain *chain = m->chains; chain < m->chains + m->nchains; chain++)
	{
		for (uint32_t end = reach(m, change, chain); chain->reached < end; chain->reached++)
			m->via[chain->reached] = via;
	}
	return NO_ROW;
}

/* Return the first row of a chain that is not in the past of a change. */
static uint32_t
reach(const Matching *m, uint32_t change, const Chain *chain)
{
	uint32_t low = chain->first;
	uint32_t high = chain->end;

	if (m->changes[change].origin == chain->origin)
		return m->rows_before[change];
	while (low < high)
	{
		uint32_t middle = low + (high - low) / 2;

		if (m->changes[middle].seq <= m->changes[change].deps[chain->origin])
			low = middle + 1;
		else
			high = middle;
	}
	return m->rows_before[low];
}

/* Return a row that the search has reached and not visited, or NO_ROW. */
static uint32_t
next_to_visit(Matching *m)
{
	for (Chain *chain = m->chains; chain < m->chains + m->nchains; chain++)
	{
		if (chain->visited < chain->reached)
			return chain->visited++;
	}
	return NO_ROW;
}
