/*
 * logged_row.c
 *	  Reads the row of a version back from its change log.
 *
 * Called by the conflict handlers that make a row from several versions.
 */
#include "postgres.h"

#include "executor/tuptable.h"

#include "rows/key_hash.h"
#include "rows/keys.h"
#include "rows/row_decode.h"
#include "versions/log_lookup.h"
#include "versions/logged_row.h"
#include "versions/references.h"

typedef struct Search
{
	const RpLoggedRow *row;
	TupleTableSlot *slot;
	MemoryContext memory; /* of the values */
	bool found;
} Search;

/* Callback of rp_log_lookup(). */
static void
row_visit(RpPassTable *table, const P2pValue *values, void *arg)
{
	Search *search = arg;
	TupleTableSlot *base = search->row->base;
	RpRelationMap *map = rp_pass_map(table);
	MemoryContext old;
	RpKeyHash key;
	bool *given;
	bool *unavailable;

	if (map->relid != search->row->relid || !(map->has_key || map->by_former_key))
		return;
	given = palloc_array(bool, Max(map->natts, 1));
	unavailable = palloc_array(bool, Max(map->natts, 1));
	values = rp_references_resolve(rp_node_current(), search->row->writer.slot, map, values);

	old = MemoryContextSwitchTo(search->memory);
	rp_values_to_slot(map, values, search->slot, given, unavailable);
	MemoryContextSwitchTo(old);
	if (base != NULL)
		slot_getallattrs(base);
	for (int a = 0; base != NULL && a < map->natts; a++)
	{
		if (given[a] && !unavailable[a])
			continue;
		search->slot->tts_values[a] = base->tts_values[a];
		search->slot->tts_isnull[a] = base->tts_isnull[a];
	}
	key = rp_key_hash(map->by_former_key ? rp_former_key(map->relid) : map, search->slot);
	search->found = key.h1 == search->row->key.h1 && key.h2 == search->row->key.h2;
}

bool
rp_logged_row_read(const RpLoggedRow *row, TupleTableSlot *slot)
{
	Search search = {row, slot, CurrentMemoryContext};

	rp_log_lookup(rp_node_current(), &row->writer, row->step, row_visit, &search);
	return search.found;
}
