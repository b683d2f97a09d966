/*
 * references.c
 *	  Finds the received rows that a round would take away from rows that reference them.
 *
 * For example, headquarters deletes the product 5, which a sale of the shop references. The round
 * deletes it, finds the sale at its end, and runs again without that key. No action of the foreign
 * key takes place: a partner must not delete or change the receiver's own rows.
 *
 * The delete has waited for each client that was adding a reference, so a new snapshot shows them
 * all. Rows from the same partner do not count. They follow its snapshot, but in a comparison they
 * do so one table after the other.
 */
#include "postgres.h"

#include "catalog/partition.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_trigger.h"
#include "commands/trigger.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "feeds/filter.h"
#include "feeds/references.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "rights/table_role.h"

/* The values that a round has removed from the referenced columns of one row. */
typedef struct Removal
{
	bool *is_held;
	bool is_found; /* by the last query */
	Datum values[FLEXIBLE_ARRAY_MEMBER];
} Removal;

/* One end of a foreign key. */
typedef struct KeyEnd
{
	Oid table;
	AttrNumber columns[INDEX_MAX_KEYS];
	Oid equal[INDEX_MAX_KEYS]; /* a referenced value is its left operand */
	const char *excepted;      /* SQL: the rows that do not count */
} KeyEnd;

typedef struct ForeignKey
{
	int n;
	KeyEnd referenced;
	KeyEnd referencing;
	List *removals;
} ForeignKey;

struct RpFeedReferences
{
	List *keys;
};

/* Return the feed by which a partner sends the rows of a table, or NULL. */
static const RpFeed *
feed_of(const RpPartner *partner, Oid table)
{
	List *tree = get_rel_relispartition(table) ? get_partition_ancestors(table) : NIL;
	const ListCell *cell;

	foreach(cell, partner->feeds[RP_RECEIVE])
	{
		const RpFeed *feed = lfirst(cell);

		if (feed->table == table || list_member_oid(tree, feed->table))
			return feed;
	}
	return NULL;
}

static ForeignKey *
key_read(Oid constraint, const RpPartner *partner)
{
	HeapTuple row = SearchSysCache1(CONSTROID, ObjectIdGetDatum(constraint));
	ForeignKey *key = palloc0_object(ForeignKey);
	const RpFeed *feed;

	if (row == NULL)
		elog(ERROR, "cache lookup failed for constraint %u", constraint);
	key->referenced.table = ((Form_pg_constraint) GETSTRUCT(row))->confrelid;
	key->referencing.table = ((Form_pg_constraint) GETSTRUCT(row))->conrelid;
	DeconstructFkConstraintRow(row, &key->n, key->referencing.columns, key->referenced.columns,
							   key->referencing.equal, key->referenced.equal, NULL, NULL, NULL);
	ReleaseSysCache(row);
	feed = feed_of(partner, key->referencing.table);
	if (feed != NULL && feed->filter == NULL)
		return NULL;
	key->referenced.excepted = "false";
	key->referencing.excepted =
		feed != NULL ? rp_filter_clause(rp_filter_make(feed->filter, key->referencing.table))
					 : "false";
	return key;
}

RpFeedReferences *
rp_feed_references_begin(Relation rel, const RpPartner *partner)
{
	RpFeedReferences *references = palloc0_object(RpFeedReferences);

	for (int i = 0; rel->trigdesc != NULL && i < rel->trigdesc->numtriggers; i++)
	{
		const Trigger *trigger = &rel->trigdesc->triggers[i];
		ForeignKey *key;

		if (RI_FKey_trigger_type(trigger->tgfoid) == RI_TRIGGER_PK &&
			TRIGGER_FOR_DELETE(trigger->tgtype) &&
			(key = key_read(trigger->tgconstraint, partner)) != NULL)
			references->keys = lappend(references->keys, key);
	}
	return references->keys != NIL ? references : NULL;
}

/* Return whether `old` can be referenced by a key, and `new` lacks its values. */
static bool
values_vanish(const ForeignKey *key, TupleTableSlot *old, TupleTableSlot *new)
{
	bool vanish = new == NULL;

	for (int k = 0; k < key->n; k++)
	{
		int a = key->referenced.columns[k] - 1;
		Form_pg_attribute att = TupleDescAttr(old->tts_tupleDescriptor, a);

		if (old->tts_isnull[a])
			return false;
		vanish =
			vanish || new->tts_isnull[a] ||
			!datum_image_eq(old->tts_values[a], new->tts_values[a], att->attbyval, att->attlen);
	}
	return vanish;
}

void
rp_feed_references_note(RpFeedReferences *references, TupleTableSlot *old, TupleTableSlot *new,
						bool *is_held)
{
	MemoryContext before;
	const ListCell *cell;

	if (references == NULL)
		return;
	before = MemoryContextSwitchTo(GetMemoryChunkContext(references));
	slot_getallattrs(old);
	foreach(cell, references->keys)
	{
		ForeignKey *key = lfirst(cell);
		Removal *removal;

		if (!values_vanish(key, old, new))
			continue;
		removal = palloc(offsetof(Removal, values) + key->n * sizeof(Datum));
		removal->is_held = is_held;
		for (int k = 0; k < key->n; k++)
		{
			int a = key->referenced.columns[k] - 1;
			Form_pg_attribute att = TupleDescAttr(old->tts_tupleDescriptor, a);

			removal->values[k] = datumCopy(old->tts_values[a], att->attbyval, att->attlen);
		}
		key->removals = lappend(key->removals, removal);
	}
	MemoryContextSwitchTo(before);
}

/* Find out for each removal whether a row at one end of the key has its values. */
static void
removals_search(const ForeignKey *key, const KeyEnd *end)
{
	StringInfo sql = makeStringInfo();
	Oid types[INDEX_MAX_KEYS];
	const ListCell *cell;
	SPIPlanPtr plan;
	RpOwner before;

	appendStringInfo(sql, "SELECT FROM %s%s WHERE (%s) IS NOT TRUE",
					 get_rel_relkind(end->table) == RELKIND_PARTITIONED_TABLE ? "" : "ONLY ",
					 rp_pinned_name(end->table), end->excepted);
	for (int k = 0; k < key->n; k++)
	{
		types[k] = get_atttype(key->referenced.table, key->referenced.columns[k]);
		appendStringInfoString(sql, " AND ");
		generate_operator_clause(sql, psprintf("$%d", k + 1), types[k], end->equal[k],
								 quote_identifier(get_attname(end->table, end->columns[k], false)),
								 get_atttype(end->table, end->columns[k]));
	}
	rp_owner_begin(rp_tree_role(end->table, false), &before);
	if (SPI_connect() != SPI_OK_CONNECT || (plan = SPI_prepare(sql->data, key->n, types)) == NULL)
		elog(ERROR, "could not prepare the search for references");
	foreach(cell, key->removals)
	{
		Removal *removal = lfirst(cell);

		rp_owner_next();
		if (SPI_execute_plan(plan, removal->values, NULL, false, 1) != SPI_OK_SELECT)
			elog(ERROR, "could not search for references");
		removal->is_found = SPI_processed > 0;
		SPI_freetuptable(SPI_tuptable);
	}
	(void) SPI_finish();
	rp_owner_end(&before);
}

/* Keep the removals whose is_found has this value. */
static void
removals_keep(ForeignKey *key, bool is_found)
{
	List *kept = NIL;
	const ListCell *cell;

	foreach(cell, key->removals)
	{
		if (((Removal *) lfirst(cell))->is_found == is_found)
			kept = lappend(kept, lfirst(cell));
	}
	key->removals = kept;
}

bool
rp_feed_references_check(RpFeedReferences *references)
{
	bool any = false;
	const ListCell *cell;
	const ListCell *removal;

	foreach(cell, references->keys)
	{
		ForeignKey *key = lfirst(cell);

		if (key->removals == NIL)
			continue;
		removals_search(key, &key->referencing);
		removals_keep(key, true);
		/* another row of the round may have these values now */
		removals_search(key, &key->referenced);
		removals_keep(key, false);
		foreach(removal, key->removals)
			any = *((Removal *) lfirst(removal))->is_held = true;
	}
	return any;
}
