/*
 * change_set.c
 *	  Copies changes from the logs into one piece of memory.
 *
 * A stream shows one change at a time. In a copy, the apply worker can look at all changes of a
 * commit group before it applies the first one, and it can give them to a parallel worker.
 */
#include "postgres.h"

#include "common/hashfn.h"

#include "apply/group/change_set.h"

void
rp_set_init(RpChangeSet *set, size_t size, int slot)
{
	set->address = (uintptr_t) set;
	set->size = size - sizeof(P2pVector); /* a reader may copy the whole struct of some deps */
	set->slot = slot;
	rp_set_truncate(set, (RpSetExtent) {.bytes = sizeof(RpChangeSet)});
}

void
rp_set_truncate(RpChangeSet *set, RpSetExtent extent)
{
	set->used = extent;
	*(extent.last != NULL ? &extent.last->next : &set->first) = NULL;
}

/* Copy bytes to the end of the set. Returns the copy, or NULL if there is no room. */
static inline void *
bytes_add(RpChangeSet *set, const void *bytes, size_t size)
{
	char *end = (char *) set + set->used.bytes;

	if (set->used.bytes + MAXALIGN(size) > set->size)
		return NULL;
	set->used.bytes += MAXALIGN(size);
	return memcpy(end, bytes, size);
}

bool
rp_set_add_transaction(RpChangeSet *set, const P2pBegin *begin, const P2pVector *deps)
{
	P2pVector *copy =
		bytes_add(set, deps, offsetof(P2pVector, entries) + deps->count * sizeof(P2pVectorEntry));

	Assert(set->used.transactions < RP_COMMIT_GROUP_MAX);
	if (copy != NULL)
		set->transactions[set->used.transactions++] = (RpSetTransaction) {*begin, copy, set->slot};
	return copy != NULL;
}

static uint64
text_hash(const char *text, uint64 seed)
{
	return hash_bytes_extended((const unsigned char *) text, (int) strlen(text), seed);
}

/* Return the index of the change's table, which is added if necessary. -1: there is no room. */
static int
table_enter(RpChangeSet *set, const RpStreamChange *change)
{
	P2pRelation copy;

	for (int i = 0; i < set->used.tables; i++)
	{
		if (set->tables[i].description == change->description && set->tables[i].slot == set->slot)
			return i;
	}
	/* each batch describes its tables again */
	for (int i = 0; i < set->used.tables; i++)
	{
		if (set->tables[i].slot != set->slot ||
			!p2p_relation_equal(&set->tables[i].described, change->relation))
			continue;
		set->tables[i].description = change->description;
		return i;
	}
	copy = *change->relation;
	copy.columns = bytes_add(set, copy.columns, copy.ncolumns * sizeof(P2pColumn));
	if (copy.columns == NULL || set->used.tables == RP_SET_TABLES)
		return -1;
	set->tables[set->used.tables] =
		(RpSetTable) {copy, set->slot, change->description,
					  text_hash(copy.name, text_hash(copy.schema, 0)), set->used.transactions - 1};
	return set->used.tables++;
}

/* Set *copy to a copy of a row of n values, unless row is NULL. Returns false if there is no room.
 */
static bool
row_add(RpChangeSet *set, const P2pValue *row, uint32 n, size_t max_value, P2pValue **copy)
{
	if (row == NULL)
		return true;
	*copy = bytes_add(set, row, n * sizeof(P2pValue));
	for (uint32 i = 0; *copy != NULL && i < n; i++)
	{
		P2pValue *value = &(*copy)[i];

		if (!p2p_kind_has_data(value->kind))
			*value = (P2pValue) {value->kind};
		else if (value->length > max_value)
			*value = (P2pValue) {P2P_VALUE_ABSENT};
		else if ((value->data = bytes_add(set, value->data, value->length)) == NULL)
			return false;
	}
	return *copy != NULL;
}

RpSetChange *
rp_set_add(RpChangeSet *set, const RpStreamChange *change, size_t max_value)
{
	uint32 n = change->relation->ncolumns;
	RpSetChange copy = {.tag = change->tag,
						.insert_kind = change->insert_kind,
						.table = table_enter(set, change),
						.transaction = set->used.transactions - 1};
	RpSetChange *added;

	if (copy.table < 0 || !row_add(set, change->old_values, n, max_value, &copy.old_values) ||
		!row_add(set, change->new_values, n, max_value, &copy.new_values) ||
		(added = bytes_add(set, &copy, sizeof(copy))) == NULL)
		return NULL;
	*(set->used.last != NULL ? &set->used.last->next : &set->first) = added;
	set->used.last = added;
	set->used.changes++;
	set->tables[copy.table].has_inserts |= copy.tag == P2P_TAG_INSERT;
	return added;
}

#define RELOCATE(pointer) ((pointer) = rp_set_in_copy(set, set, (pointer)))

static void
row_relocate(RpChangeSet *set, P2pValue *row, uint32 n)
{
	for (uint32 i = 0; row != NULL && i < n; i++)
		RELOCATE(row[i].data);
}

void
rp_set_relocate(RpChangeSet *set)
{
	for (int i = 0; i < set->used.tables; i++)
		RELOCATE(set->tables[i].described.columns);
	for (int i = 0; i < set->used.transactions; i++)
		RELOCATE(set->transactions[i].deps);
	for (RpSetChange *change = RELOCATE(set->first); change != NULL;
		 change = RELOCATE(change->next))
	{
		uint32 n = set->tables[change->table].described.ncolumns;

		RELOCATE(change->since);
		row_relocate(set, RELOCATE(change->old_values), n);
		row_relocate(set, RELOCATE(change->new_values), n);
	}
	RELOCATE(set->used.last);
	set->address = (uintptr_t) set;
}
