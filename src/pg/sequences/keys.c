/*
 * keys.c
 *	  Fits existing sequences to the keys and defaults that a transaction has added.
 *
 * Each node does this when it commits the command. There are two cases:
 *
 * - A small sequence begins to fill a key. It is divided now (unusual.c).
 * - A table with rows gets a primary key that has no default. An application may fill it from any
 *	 sequence that no column uses. A dump sets these sequences before it creates the keys, so
 *	 setval() has not found the ids that other nodes had stored. This node skips them now.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/relation.h"
#include "access/xact.h"
#include "catalog/objectaddress.h"
#include "catalog/pg_attrdef.h"
#include "catalog/pg_class.h"
#include "catalog/pg_index.h"
#include "catalog/pg_type.h"
#include "storage/bufmgr.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "p2p_numbers.h"

#include "node/workers/worker.h"
#include "query/catalog.h"
#include "sequences/column_last.h"
#include "sequences/divide.h"
#include "sequences/keys.h"
#include "sequences/led_table.h"
#include "sequences/numbers.h"
#include "sequences/unusual.h"
#include "support/depend.h"
#include "tables/tables.h"

/* A new primary key, and the last search in it. Most pools have the same range. */
typedef struct Key
{
	Oid table;
	const char *column;
	RpLimits limits;
	bool is_found;
	int64 last;
} Key;

static List *noted = NIL; /* ObjectAddress *, in TopTransactionContext */

List *
rp_column_sequences(Oid table, AttrNumber number)
{
	List *sequences = NIL;
	const ListCell *cell;

	foreach(cell, rp_dependencies(AttrDefaultRelationId, GetAttrDefaultOid(table, number)))
	{
		const FormData_pg_depend *row = lfirst(cell);

		if (row->refclassid == RelationRelationId && row->refobjid != table)
			sequences = lappend_oid(sequences, row->refobjid);
	}
	foreach(cell, rp_dependents(RelationRelationId, table))
	{
		const FormData_pg_depend *row = lfirst(cell);

		if (row->classid == RelationRelationId && row->refobjsubid == number)
			sequences = lappend_oid(sequences, row->objid);
	}
	return sequences;
}

void
rp_keys_note(Oid class_id, Oid object_id, int sub_id)
{
	ObjectAddress object = {class_id, object_id, sub_id};
	MemoryContext old;

	if ((rp_in_worker && !rp_worker_is(RP_WORKER_APPLY)) ||
		(class_id != AttrDefaultRelationId && (class_id != RelationRelationId || sub_id != 0)))
		return;
	old = MemoryContextSwitchTo(TopTransactionContext);
	noted = lappend(noted, memcpy(palloc_object(ObjectAddress), &object, sizeof(object)));
	MemoryContextSwitchTo(old);
}

/* Divide the small sequences of a column if it is part of a key, or refuse the command. */
static void
small_sequences_divide(Oid table, AttrNumber column, uint32 number, uint32 step)
{
	const ListCell *cell;

	foreach(cell, rp_column_sequences(table, column))
	{
		Oid relation = lfirst_oid(cell);
		P2pSequence sequence;

		if (!rp_sequence_read(relation, &sequence) || p2p_sequence_is_divided(&sequence) ||
			p2p_sequence_has_values(&sequence, P2P_NUMBERS) || rp_led_is_whole(relation) ||
			!rp_sequence_fills_key(relation))
			continue;
		rp_unusual_record(relation);
		rp_sequences_divide(list_make1_oid(relation), number, step, true);
		if (!rp_in_worker)
			rp_unusual_check(list_make1_oid(relation));
	}
}

/* Return whether a key has a value from `low` to `high`. If so, key->last is the greatest one. */
static bool
key_search(Key *key, int64 low, int64 high)
{
	if (key->limits.low != low || key->limits.high != high)
	{
		key->limits = (RpLimits) {low, high};
		key->is_found = rp_column_last(key->table, key->column, false, key->limits, &key->last);
	}
	return key->is_found;
}

/*
 * Let a sequence skip the values of a key, if that probably has its values. A sequence that this
 * node has drawn from since it was set is where it belongs.
 */
static void
key_skip(Key *key, Oid relation)
{
	P2pSequence sequence;
	int64 next;
	int64 middle;
	bool called;

	if (!rp_sequence_is_divided(relation) || !rp_sequence_read(relation, &sequence) ||
		p2p_first_ids_are_held(&sequence))
		return;
	rp_sequence_state(relation, &next, &called);
	middle = p2p_sequence_middle(&sequence, sequence.max);
	if (called)
		return;
	if (p2p_sequence_is_range(&sequence))
	{
		/* after a value outside of its range, a pool searches the keys */
		if (key_search(key, sequence.min, sequence.max) && key->last >= next)
			rp_sequence_raise(relation, sequence.type_max);
	}
	else if (next < middle - sequence.increment &&
			 key_search(key, next, next + sequence.increment) && key_search(key, next, middle))
		rp_sequence_raise(relation, key->last + 1);
}

/* Let the ascending sequences that no column uses skip the values of a new primary key. */
static void
stored_ids_skip(Oid table, AttrNumber column)
{
	Key key = {table, get_attname(table, column, false)};
	RpArg owner = rp_arg_oid(rp_table_owner(table));
	Oid type = get_atttype(table, column);
	const ListCell *cell;

	if ((type != INT4OID && type != INT8OID) || rp_column_sequences(table, column) != NIL ||
		!key_search(&key, 1, PG_INT64_MAX))
		return;
	foreach(cell,
			rp_column_oids(
				rp_catalog_run("SELECT c.oid FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid"
							   " WHERE seqincrement > 0 AND relowner = $1 AND " RP_IS_USER_SEQUENCE
							   " AND NOT EXISTS (SELECT FROM pg_depend WHERE refobjid = c.oid"
							   "  AND refclassid = c.tableoid AND classid = 'pg_attrdef'::regclass)"
							   " AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = c.oid"
							   "  AND classid = c.tableoid AND refclassid = c.tableoid) ORDER BY 1",
							   SPI_OK_SELECT, &owner, 1),
				CurrentMemoryContext))
		key_skip(&key, lfirst_oid(cell));
}

/* Most new keys are on tables that have never had a row. The command has locked the table. */
static bool
has_pages(Oid table)
{
	Relation rel = relation_open(table, AccessShareLock);
	bool has = rel->rd_rel->relkind == RELKIND_RELATION && RelationGetNumberOfBlocks(rel) > 0;

	relation_close(rel, AccessShareLock);
	return has;
}

/* Needs an open catalog. */
static void
index_follow(Oid relation, uint32 number, uint32 step)
{
	HeapTuple row = SearchSysCacheCopy1(INDEXRELID, ObjectIdGetDatum(relation));
	const FormData_pg_index *index = row != NULL ? (Form_pg_index) GETSTRUCT(row) : NULL;

	if (index == NULL || !index->indisunique ||
		get_rel_persistence(index->indrelid) != RELPERSISTENCE_PERMANENT)
		return;
	for (int i = 0; i < index->indnkeyatts; i++)
	{
		if (index->indkey.values[i] > 0)
			small_sequences_divide(index->indrelid, index->indkey.values[i], number, step);
	}
	if (index->indisprimary && has_pages(index->indrelid) &&
		rp_table_is_replicated(index->indrelid))
		stored_ids_skip(index->indrelid, index->indkey.values[0]);
}

void
rp_keys_commit(bool is_sent)
{
	bool read_only = XactReadOnly;
	const ListCell *cell;
	RpCatalog catalog;
	uint32 number;
	uint32 step;

	if (noted == NIL || !(is_sent || rp_in_worker) || !rp_numbers_own(&number, &step) ||
		!rp_numbers_are_shared())
		return;
	XactReadOnly = false; /* as it was for the command; a rollback restores it */
	rp_catalog_open(&catalog);
	foreach(cell, list_copy(noted))
	{
		const ObjectAddress *object = lfirst(cell);

		if (object->classId == AttrDefaultRelationId)
			small_sequences_divide(object->objectId, (AttrNumber) object->objectSubId, number,
								   step);
		else
			index_follow(object->objectId, number, step);
	}
	rp_catalog_close(&catalog);
	XactReadOnly = read_only;
}

void
rp_keys_reset(void)
{
	noted = NIL;
}
