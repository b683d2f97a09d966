/*
 * keys.c
 *	  The functions of a key's columns, and keys that a schema change has replaced.
 *
 * While rows can arrive that were written under a former key, apply must find and compare rows by
 * it (apply/write/former_key.c). schema/late_rows/translate.c notes these keys here when it reads
 * the schema changes.
 *
 * Called by map_build.c, and by everything that compares or hashes former keys.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/typcache.h"

#include "rows/keys.h"
#include "tables/replica_identity.h"

/* A table that has had another key. */
typedef struct Former
{
	Oid relation;
	RpRelationMap *key; /* NULL: rp_former_key() returns none */
} Former;

static MemoryContext memory = NULL; /* of the following */
static List *formers = NIL;         /* Former *; nearly always empty */
static uint64 version = 0;          /* increases whenever the list changes */

void
rp_key_column_set(RpRelationMap *map, int k, TupleDesc desc, int attno, Oid equal, Oid collation)
{
	map->key_attnos[k] = attno;
	fmgr_info_cxt(equal, &map->key_equal[k], map->memory);
	map->key_collation[k] = collation;
	map->key_types[k] = TupleDescAttr(desc, attno)->atttypid;
}

void
rp_former_keys_forget(void)
{
	version += formers != NIL;
	formers = NIL;
	if (memory != NULL)
		MemoryContextReset(memory);
}

uint64
rp_former_keys_version(void)
{
	return version;
}

/*
 * Return whether these columns are the table's present key. The key may have been dropped and added
 * again, or its columns may have been reordered.
 */
static bool
is_present(const RpRelationMap *key, Relation rel)
{
	Bitmapset *now = rp_relation_key(rel);
	Bitmapset *attnos = NULL;
	int attnum = -1;

	while ((attnum = bms_next_member(now, attnum)) >= 0)
		attnos = bms_add_member(attnos, attnum - 1);
	return rp_key_is_on(key, attnos);
}

void
rp_former_key_add(Oid relation, const List *columns)
{
	MemoryContext old;
	Former *former;
	Relation rel;
	const ListCell *cell;

	version++;
	if (memory == NULL)
		memory =
			AllocSetContextCreate(TopMemoryContext, "replp2p former keys", ALLOCSET_SMALL_SIZES);
	foreach(cell, formers)
	{
		former = lfirst(cell);
		if (former->relation != relation)
			continue;
		former->key = NULL;
		return;
	}
	rel = RelationIdGetRelation(relation);
	if (!RelationIsValid(rel))
		return;
	old = MemoryContextSwitchTo(memory);
	former = palloc0_object(Former);
	former->relation = relation;
	former->key = palloc0_object(RpRelationMap);
	former->key->relid = relation;
	former->key->memory = memory;
	foreach(cell, columns)
	{
		AttrNumber attnum = get_attnum(relation, lfirst(cell));
		/* the column can have another type by now */
		Oid equal = attnum > 0
						? lookup_type_cache(get_atttype(relation, attnum), TYPECACHE_EQ_OPR)->eq_opr
						: InvalidOid;

		if (!OidIsValid(equal) || former->key->nkeys == INDEX_MAX_KEYS)
		{
			former->key = NULL;
			break;
		}
		rp_key_column_set(former->key, former->key->nkeys++, RelationGetDescr(rel), attnum - 1,
						  get_opcode(equal),
						  TupleDescAttr(RelationGetDescr(rel), attnum - 1)->attcollation);
	}
	if (former->key != NULL && is_present(former->key, rel))
		former->key = NULL;
	formers = lappend(formers, former);
	MemoryContextSwitchTo(old);
	RelationClose(rel);
}

RpRelationMap *
rp_former_key(Oid relation)
{
	ListCell *cell;

	foreach(cell, formers)
	{
		if (((Former *) lfirst(cell))->relation == relation)
			return ((Former *) lfirst(cell))->key;
	}
	return NULL;
}

bool
rp_key_is_on(const RpRelationMap *key, const Bitmapset *attnos)
{
	for (int k = 0; k < key->nkeys; k++)
	{
		if (!bms_is_member(key->key_attnos[k], attnos))
			return false;
	}
	return key->nkeys == bms_num_members(attnos);
}

bool
rp_key_equals(RpRelationMap *key, TupleTableSlot *a, TupleTableSlot *b)
{
	for (int k = 0; k < key->nkeys; k++)
	{
		int attno = key->key_attnos[k];

		if (!DatumGetBool(FunctionCall2Coll(&key->key_equal[k], key->key_collation[k],
											a->tts_values[attno], b->tts_values[attno])))
			return false;
	}
	return true;
}

bool
rp_key_is_complete(const RpRelationMap *map, const TupleTableSlot *row)
{
	for (int k = 0; k < map->nkeys; k++)
	{
		if (row->tts_isnull[map->key_attnos[k]])
			return false;
	}
	return true;
}
