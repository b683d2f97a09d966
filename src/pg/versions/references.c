/*
 * references.c
 *	  Reads the large values to which a change refers.
 *
 * Usually the local row is the one that the origin has updated, and keeps its stored value
 * (apply/write/key.c). In all other cases the value is read here, and the change continues as if it
 * had brought the value. A missing anchor is an error: the local value may be another one.
 *
 * Called by apply/write/change.c, apply/write/key.c, apply/write/lost_rows.c and
 * logged_row.c.
 */
#include "postgres.h"

#include "access/detoast.h"

#include "versions/log_lookup.h"
#include "versions/references.h"

typedef struct Search
{
	P2pReference reference;
	MemoryContext memory;
	P2pValue found; /* data NULL: not yet */
} Search;

/* A conversion can read a column that the local table has dropped. */
static bool
is_needed(const RpRelationMap *map, const P2pValue *values, uint32 column)
{
	return values[column].kind == P2P_VALUE_REFERENCE &&
		   (map->columns[column].attno >= 0 || map->converts);
}

bool
rp_references_exist(const RpRelationMap *map, const P2pValue *values)
{
	for (uint32 i = 0; values != NULL && i < map->remote.ncolumns; i++)
	{
		if (is_needed(map, values, i))
			return true;
	}
	return false;
}

bool
rp_references_fit(const RpRelationMap *map, const P2pValue *values, TupleTableSlot *row)
{
	slot_getallattrs(row);
	for (uint32 i = 0; i < map->remote.ncolumns; i++)
	{
		int a = map->columns[i].attno;
		P2pReference reference;

		if (values[i].kind == P2P_VALUE_REFERENCE && a >= 0 &&
			(!p2p_reference_parse(&values[i], &reference) || row->tts_isnull[a] ||
			 TupleDescAttr(map->desc, a)->attlen != -1 ||
			 toast_raw_datum_size(row->tts_values[a]) != reference.size))
			return false;
	}
	return true;
}

/* Callback of rp_log_lookup_as_sent(). */
static void
anchor_visit(RpPassTable *table, const P2pValue *values, void *arg)
{
	Search *search = arg;
	const P2pValue *value;

	if (search->reference.column >= rp_pass_described(table)->ncolumns)
		return;
	value = &values[search->reference.column];
	if (value->kind != P2P_VALUE_BINARY && value->kind != P2P_VALUE_TEXT)
		return;
	search->found = *value;
	search->found.data =
		memcpy(MemoryContextAlloc(search->memory, value->length), value->data, value->length);
}

static Search
anchor_search(RpNode *node, int slot, const P2pValue *reference)
{
	Search search = {.memory = CurrentMemoryContext};

	if (p2p_reference_parse(reference, &search.reference))
		rp_log_lookup_as_sent(node, slot, search.reference.seq, search.reference.change,
							  anchor_visit, &search);
	return search;
}

static P2pValue
anchor_read(RpNode *node, int slot, const RpRelationMap *map, const P2pValue *values, uint32 column)
{
	Search search = anchor_search(node, slot, &values[column]);

	if (search.found.data == NULL)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("could not find the value of column \"%s\" of table \"%s.%s\" in the change "
					   "log of node \"%s\"",
					   map->remote.columns[column].name, map->remote.schema, map->remote.name,
					   node->members[slot].name),
				errdetail("The change refers to transaction " UINT64_FORMAT " of that node.",
						  search.reference.seq),
				errhint("Call replp2p.skip_failed() for the change, and then replp2p.repair() for "
						"the table."));
	return search.found;
}

const P2pValue *
rp_references_resolve(RpNode *node, int slot, const RpRelationMap *map, const P2pValue *values)
{
	P2pValue *resolved;

	if (!rp_references_exist(map, values))
		return values;
	resolved = palloc_array(P2pValue, map->remote.ncolumns);
	for (uint32 i = 0; i < map->remote.ncolumns; i++)
		resolved[i] =
			is_needed(map, values, i) ? anchor_read(node, slot, map, values, i) : values[i];
	return resolved;
}

const P2pValue *
rp_references_resolve_found(RpNode *node, int slot, const P2pRelation *described,
							const P2pValue *values)
{
	P2pValue *resolved = palloc_array(P2pValue, Max(described->ncolumns, 1));

	for (uint32 i = 0; i < described->ncolumns; i++)
	{
		P2pValue found = {0};

		if (values[i].kind == P2P_VALUE_REFERENCE)
			found = anchor_search(node, slot, &values[i]).found;
		resolved[i] = found.data != NULL ? found : values[i];
	}
	return resolved;
}
