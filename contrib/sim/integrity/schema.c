/*
 * schema.c
 *	  Random schemas, and what they say about rows.
 *
 * A schema has up to three tables, each with up to two unique indexes and two foreign keys. Cycles
 * are found among the keys that are enforced, so an exemption can open a cycle.
 */
#include "schema.h"

#include <string.h>

World w;
Totals totals;

static void foreign_key_draw(int child, Column column, int parent);

void
schema_draw(void)
{
	static const Set uniques[][MAX_UNIQUES] = {{},
											   {1 << U},
											   {1 << U},
											   {1 << U, 1 << V},
											   {1 << U, 1 << V},
											   {1 << U, 1 << F},
											   {1 << U | 1 << F}};
	Schema *schema = &w.schema;
	bool is_tree;

	schema->ntables = 1 + any(TABLES);
	schema->by_statement = chance(75);
	is_tree = schema->ntables > 1 && chance(40);
	for (int table = 0; table < schema->ntables; table++)
		memcpy(schema->uniques[table], uniques[any((int) (sizeof uniques / sizeof uniques[0]))],
			   sizeof uniques[0]);
	for (int table = is_tree; table < schema->ntables; table++)
	{
		if (chance(85))
			foreign_key_draw(table, F, any(is_tree ? table : schema->ntables));
		if (chance(50))
			foreign_key_draw(table, G, any(is_tree ? table : schema->ntables));
	}
}

static void
foreign_key_draw(int child, Column column, int parent)
{
	static const Action actions[] = {NO_ACTION, CASCADE, CASCADE, SET_NULL};
	const Set *uniques = w.schema.uniques[child];
	ForeignKey *fk = &w.schema.fks[w.schema.nfks++];

	*fk = (ForeignKey) {.child = child, .column = column, .parent = parent};
	fk->referenced = w.schema.uniques[parent][0] == bit(U) && chance(20) ? U : ID;
	fk->on_delete = actions[any(4)];
	fk->has_stand_ins = fk->on_delete == SET_NULL && !has(uniques[0] | uniques[1], (int) column);
}

Plan
schema_plan(const Catalog *catalog)
{
	Plan plan = {};
	Set hard = 0;

	foreach(i, catalog_enforced(catalog))
		*(w.schema.fks[i].has_stand_ins ? &plan.soft : &hard) |= bit(i);
	for (int table = 0; table < TABLES; table++)
		plan.above[table] = bit(table);
	for (int length = 1; length < TABLES; length++)
		foreach(i, hard)
			plan.above[w.schema.fks[i].child] |= plan.above[w.schema.fks[i].parent];
	foreach(i, hard)
		if (has(plan.above[w.schema.fks[i].parent], w.schema.fks[i].child))
			plan.cyclic |= bit(i);
	plan.outer = hard & ~plan.cyclic;
	return plan;
}

/* Return the foreign keys whose child is this table. */
Set
schema_fks_of(int table)
{
	Set fks = 0;

	for (int i = 0; i < w.schema.nfks; i++)
		if (w.schema.fks[i].child == table)
			fks |= bit(i);
	return fks;
}

void
catalog_change(Catalog *catalog, const Txn *txn)
{
	catalog->declared ^= txn->toggles;
	foreach(i, txn->exempts)
		catalog->exemptions[i] |= UINT64_C(1) << txn->number;
	catalog->exemptions[txn->ended_fk] &= ~txn->ended;
	if (txn->ended != 0 && !planted(NO_SCAN_AFTER_END))
		catalog->ending |= bit(txn->ended_fk);
}

Set
catalog_enforced(const Catalog *catalog)
{
	Set enforced = 0;

	foreach(i, catalog->declared)
		if (catalog->exemptions[i] == 0)
			enforced |= bit(i);
	return enforced;
}

/* Return whether two rows have the same values in a unique index. Such rows are rivals. */
bool
rows_clash(int table, Row a, Row b)
{
	Set same = 0;

	for (int column = U; column < G; column++)
		if (a.values[column] != 0 && a.values[column] == b.values[column])
			same |= bit(column);
	for (int i = 0; i < MAX_UNIQUES; i++)
		if (w.schema.uniques[table][i] != 0 && (w.schema.uniques[table][i] & ~same) == 0)
			return true;
	return false;
}

bool
rows_equal(Row a, Row b)
{
	return memcmp(a.values, b.values, sizeof a.values) == 0;
}
