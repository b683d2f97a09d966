/*
 * missing_parents.c
 *	  The parents that a displaced row lacks, and how it learns that one has come.
 *
 * An orphan watches the hash of each value that it misses, as any displaced row watches its unique
 * values (displaced_filters.c). Its table then "awaits" the tables of these parents. So a write to
 * such a table is reported like one to a table with displaced rows (displaced_due.c), and touches
 * the hashes of the values that it stores.
 *
 * Called by displaced_follow.c, displaced_due.c, claims.c and orphans.c.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "utils/rel.h"

#include "conflict/missing_parents.h"
#include "rows/relatives.h"
#include "rows/row_image.h"
#include "tables/excluded.h"

static bool
is_enforced(const RpKeyEnd *end, RpSide side)
{
	return end->side == side && end->key->enforcement == RP_KEY_ENFORCED;
}

RpMissingParents
rp_missing_parents(const RpOpenRelation *open, TupleTableSlot *row)
{
	RpMissingParents missing = {0};
	const ListCell *cell;

	foreach(cell, rp_key_ends(open->rel))
	{
		const RpKeyEnd *end = lfirst(cell);
		RpMissingParent parent = {end->key};
		RpRelatives *relatives;
		RpParent found;
		List **list;

		if (!is_enforced(end, RP_CHILD) || !rp_key_value(end, row, &parent.value))
			continue;
		relatives = rp_relatives_begin(end->key, true);
		found = rp_parent_find(relatives, &parent.value);
		rp_relatives_end(relatives);
		if (found == RP_PARENT_EXISTS)
			continue;
		missing.is_coming |= found == RP_PARENT_COMING;
		if (rp_stand_in_columns(end->key) != NULL)
			list = &missing.replaceable;
		else
			list = rp_foreign_key_is_cyclic(end->key) ? &missing.cyclic : &missing.outer;
		*list = lappend(*list, memcpy(palloc_object(RpMissingParent), &parent, sizeof(parent)));
	}
	return missing;
}

RpKeyHash
rp_parent_hash(const RpForeignKey *key, const RpKeyValue *value)
{
	return (RpKeyHash) {key->oid, rp_key_value_hash(key, value)};
}

void
rp_missing_parents_watch(Oid relid, RpKeyHash row, const RpMissingParents *missing)
{
	const ListCell *cell;

	foreach(cell,
			list_concat(list_concat_copy(missing->outer, missing->cyclic), missing->replaceable))
	{
		const RpMissingParent *parent = lfirst(cell);

		rp_displaced_await(relid, parent->key->oid, parent->key->leaves[RP_PARENT]);
		rp_displaced_watch(relid, rp_parent_hash(parent->key, &parent->value), row);
	}
}

void
rp_all_parents_watch(const RpOpenRelation *open, RpKeyHash row)
{
	const ListCell *cell;

	foreach(cell, rp_key_ends(open->rel))
	{
		const RpKeyEnd *end = lfirst(cell);

		if (is_enforced(end, RP_CHILD))
			rp_displaced_await(open->map->relid, end->key->oid, end->key->leaves[RP_PARENT]);
	}
	rp_displaced_watch(open->map->relid, RP_ANY_PARENT, row);
}

void
rp_parent_stored(const RpOpenRelation *open, TupleTableSlot *row)
{
	const List *children = rp_displaced_awaiting(open->map->relid);
	const ListCell *cell;
	const ListCell *child;

	foreach(cell, children != NIL ? rp_key_ends(open->rel) : NIL)
	{
		const RpKeyEnd *end = lfirst(cell);
		RpKeyValue value;

		if (!is_enforced(end, RP_PARENT) || !rp_key_value(end, row, &value))
			continue;
		foreach(child, children)
			rp_displaced_touch_hash(lfirst_oid(child), rp_parent_hash(end->key, &value));
	}
}

void
rp_parents_changed(const RpForeignKey *key)
{
	const ListCell *cell;

	foreach(cell, rp_displaced_is_empty() ? NIL : key->leaves[RP_CHILD])
		rp_displaced_touch_hash(lfirst_oid(cell), RP_ANY_PARENT);
}

static uint32
name_hash(const RpForeignKey *key)
{
	return hash_bytes((const unsigned char *) &key->name, sizeof(key->name));
}

RpDisplacer
rp_missing_parent_describe(const RpForeignKey *key, const RpKeyValue *value, bool has_stand_in)
{
	RpImageColumn columns[INDEX_MAX_KEYS];

	for (int i = 0; i < key->n; i++)
		columns[i] = (RpImageColumn) {NameStr(key->columns[RP_PARENT][i].name),
									  key->columns[value->side][i].type, value->values[i]};
	return (RpDisplacer) {.key = rp_image_json(columns, key->n),
						  .hash = {name_hash(key), rp_key_value_hash(key, value)},
						  .foreign_key = NameStr(key->name),
						  .has_stand_in = has_stand_in};
}

List *
rp_parents_signature(const RpOpenRelation *open)
{
	List *signature = NIL;
	const ListCell *cell;
	const ListCell *leaf;

	foreach(cell, rp_key_ends(open->rel))
	{
		const RpKeyEnd *end = lfirst(cell);

		if (!is_enforced(end, RP_CHILD))
			continue;
		signature = list_concat(signature, list_make4_oid(end->key->oid, name_hash(end->key),
														  rp_stand_in_columns(end->key) != NULL,
														  rp_foreign_key_is_cyclic(end->key)));
		foreach(leaf, end->key->leaves[RP_PARENT])
			signature = lappend_oid(signature, rp_table_file(lfirst_oid(leaf), NULL));
	}
	return signature;
}
