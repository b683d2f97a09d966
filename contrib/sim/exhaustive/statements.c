/*
 * statements.c
 *	  The versions from which the handler by_statement takes the columns of a row.
 *
 * The rules use this, too, with a set that forgets nothing. So the search shows that the row does
 * not depend on the order of events. t/core/test_statements.c shows that it is the right row.
 */
#include "statements.h"

#include "p2p_statements.h"

static P2pShape shape_of(const P2pKeyVersion *update);
static bool differ(const P2pKeyVersion *a, const P2pKeyVersion *b, uint32_t column, void *);

const Op *
statements_choose(const P2pKeySet *set, const Op *columns[N_COLUMNS])
{
	const P2pKeyVersion *versions[MAX_VERSIONS];
	const P2pKeyVersion *sources[N_COLUMNS];
	uint8_t scratch[MAX_VERSIONS];
	P2pHeads heads = {.set = set,
					  .versions = versions,
					  .count = p2p_statements_heads(set, versions),
					  .ncolumns = N_COLUMNS,
					  .shape_of = shape_of,
					  .differ = differ,
					  .scratch = scratch};

	(void) p2p_statements_merge(&heads, sources);
	for (int c = 0; c < N_COLUMNS; c++)
		columns[c] = sources[c]->payload;
	return versions[heads.count - 1]->payload;
}

static P2pShape
shape_of(const P2pKeyVersion *update)
{
	const Op *op = update->payload;

	return (P2pShape) {{&op->changed, 1}, {&op->reads, 1}};
}

static bool
differ(const P2pKeyVersion *a, const P2pKeyVersion *b, uint32_t column, void *)
{
	const Op *op_a = a->payload;
	const Op *op_b = b->payload;

	return ((op_a->image ^ op_b->image) & COLUMN_BITS(column)) != 0;
}
