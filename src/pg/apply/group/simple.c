/*
 * simple.c
 *	  Decides which tables are simple.
 *
 * In a simple table, a change reads and writes only the row of its key and the index entries of
 * that row. It runs no trigger, which could read other rows. So two changes can be applied in any
 * order, unless one meets a lock of the other one.
 *
 * Functions in indexes, generated columns and partition keys are immutable, and so read no table.
 * If one does all the same, commit_group.c notices it, and the commit group is applied in order.
 *
 * Of our own tables, only the one with the marks of sequences counts as simple: see commit_group.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/tableam.h"
#include "catalog/pg_publication.h"
#include "miscadmin.h"
#include "replication/slot.h"
#include "utils/rel.h"

#include "apply/group/simple.h"
#include "node/names.h"
#include "node/workers/worker.h"
#include "rows/keys.h"
#include "rows/triggers.h"
#include "schema/late_rows/translate.h"
#include "tables/repack.h"
#include "tables/replicated.h"

/* What the definition of a table allows: RpRelationMap.simplicity. */
enum
{
	NOT_SIMPLE = 1,
	SIMPLE,
	SIMPLE_MAY_SKIP
};

static int
simplicity_of(const RpRelationMap *map)
{
	Relation rel = table_open(map->relid, NoLock);
	bool is_simple = !map->converts && map->ndefaults == 0 && map->has_key == map->key_was_sent &&
					 rel->rd_tableam == GetHeapamTableAmRoutine() && !rp_triggers_in(rel) &&
					 rp_repack_trigger(rel) < 0;
	int keys = 0;
	PublicationDesc publications;
	ListCell *cell;

	foreach(cell, RelationGetIndexList(rel))
	{
		Relation index = index_open(lfirst_oid(cell), AccessShareLock);

		is_simple &= index->rd_index->indimmediate && !index->rd_index->indisexclusion;
		keys += index->rd_index->indisunique;
		index_close(index, AccessShareLock);
	}
	/* the slot of a subscription can be on a standby */
	RelationBuildPublicationDesc(rel, &publications);
	table_close(rel, NoLock);
	if (!is_simple)
		return NOT_SIMPLE;
	return map->has_key && keys == 1 && !publications.pubactions.pubupdate ? SIMPLE_MAY_SKIP
																		   : SIMPLE;
}

RpRelationMap *
rp_simple_map(const RpChangeSet *set, int table)
{
	/* later transactions of the origin have seen all schema changes that this one has seen */
	return rp_simple_map_of(&set->tables[table].described,
							&set->transactions[set->tables[table].transaction]);
}

RpRelationMap *
rp_simple_map_of(const P2pRelation *described, const RpSetTransaction *first)
{
	RpSlotVersion version = rp_set_version(first);
	RpRelationMap *map;

	if (strcmp(described->schema, RP_SCHEMA) == 0 &&
		strcmp(described->name, RP_SENT_SEQUENCE_MARKS) != 0)
		return NULL;
	map = rp_worker_is(RP_WORKER_APPLY)
			  ? rp_translate_map_if_current(described, &version, first->deps)
			  : rp_relation_map(described, NULL, RowExclusiveLock, false);
	if (map == NULL || !OidIsValid(map->relid))
		return NULL;
	if (map->simplicity == 0)
		map->simplicity = simplicity_of(map);
	return map->simplicity == NOT_SIMPLE || rp_former_key(map->relid) != NULL ? NULL : map;
}

/*
 * Return whether a subscription or another tool decodes this database. A new slot does not get the
 * changes of a transaction that has its xid already.
 */
static bool
others_decode(void)
{
	bool found = false;

	LWLockAcquire(ReplicationSlotControlLock, LW_SHARED);
	for (int i = 0; i < max_replication_slots; i++)
	{
		const ReplicationSlot *slot = &ReplicationSlotCtl->replication_slots[i];

		found |= slot->in_use && slot->data.database == MyDatabaseId &&
				 strcmp(NameStr(slot->data.plugin), RP_PLUGIN_NAME) != 0;
	}
	LWLockRelease(ReplicationSlotControlLock);
	return found;
}

bool
rp_simple_may_skip(const RpRelationMap *map)
{
	return map->simplicity == SIMPLE_MAY_SKIP && !others_decode();
}
