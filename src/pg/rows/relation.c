/*
 * relation.c
 *	  Opens a local table for writing, by the map of its remote description (relation_map.c).
 *
 * Opening a table for writing creates executor state, slots and index descriptions, which costs
 * more than applying a row. So this state is kept with the map until the map is stale
 * (rp_relation_take, rp_relation_give_back). Each transaction then only opens the relations, locks
 * the indexes, and enters them into the kept state. The state is not kept if it refers to more than
 * the relations. This is the case for tables with generated columns or defaults to fill in, for
 * tables with triggers that fire, and for those with expression, partial, exclusion or non-btree
 * indexes. After an error all state that was in use is freed, since its slots refer to buffers that
 * the abort has released.
 *
 * The server evaluates IMMUTABLE functions when it opens indexes on expressions or with predicates.
 * So this file becomes the owner of the table first (rights/owner.h).
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/pg_am.h"
#include "catalog/pg_index.h"
#include "executor/executor.h"
#include "storage/lmgr.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/resowner.h"

#include "rights/owner.h"
#include "rows/relation.h"
#include "rows/triggers.h"
#include "server/compat_executor.h"
#include "server/compat_indexes.h"
#include "tables/repack.h"

static RpOpenRelation *taken = NULL; /* taken by rp_relation_take and not given back */

static RpOpenRelation *open_make(RpRelationMap *map, MemoryContext parent);
static void open_slots(RpOpenRelation *open);
static bool open_only_stores(RpOpenRelation *open);
static void open_attach(RpOpenRelation *open);
static void open_detach(RpOpenRelation *open);
static void open_free(RpOpenRelation *open);
static List *arbiters_find(RpOpenRelation *open);

/* Open a table for writing, in CurrentMemoryContext. */
RpOpenRelation *
rp_relation_open(RpRelationMap *map)
{
	return open_make(map, CurrentMemoryContext);
}

/*
 * Open the table and create everything needed to write to it, in a new memory context below parent.
 */
static RpOpenRelation *
open_make(RpRelationMap *map, MemoryContext parent)
{
	MemoryContext memory;
	MemoryContext old;
	RpOpenRelation *open;
	Relation rel;
	RpOwner before;

	if (!OidIsValid(map->relid))
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("table \"%s.%s\" does not exist here", map->remote.schema, map->remote.name),
				errhint("Create the table on this node. The change is then applied "
						"automatically."));

	rel = table_open(map->relid, RowExclusiveLock);
	rp_owner_begin(map->role, &before);
	Assert(RelationGetDescr(rel)->natts == map->natts);
	memory = AllocSetContextCreate(CurrentMemoryContext, "replp2p open relation",
								   ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(memory);
	open = palloc0_object(RpOpenRelation);
	open->resources = CurrentResourceOwner;
	open->map = map;
	open->memory = memory;
	open->rel = rel;
	open->estate = CreateExecutorState();
	open->result = rp_result_relation_make(open->estate, rel);
	open->estate->es_opened_result_relations =
		lappend(open->estate->es_opened_result_relations, open->result);
	open->estate->es_output_cid = GetCurrentCommandId(true);
	ExecOpenIndices(open->result, true);
	open->key_index = -1;
	open->key_alone = true;
	open->index_oids = palloc_array(Oid, Max(open->result->ri_NumIndices, 1));
	for (int i = 0; i < open->result->ri_NumIndices; i++)
	{
		open->index_oids[i] = RelationGetRelid(open->result->ri_IndexRelationDescs[i]);
		if (open->index_oids[i] == map->key_index)
			open->key_index = i;
		else if (open->result->ri_IndexRelationDescs[i]->rd_index->indisunique)
			open->key_alone = false;
	}
	open->key_alone &= open->key_index >= 0;
	open_slots(open);
	open->has_triggers = rp_triggers_in(rel);
	open->is_repacked = rp_repack_trigger(rel) >= 0;
	open->arbiters = arbiters_find(open);
	open->given = palloc0_array(bool, Max(map->natts, 1));
	open->unavailable = palloc0_array(bool, Max(map->natts, 1));
	open->plain = open->only_stores = open_only_stores(open);
	for (int i = 0; i < open->result->ri_NumIndices; i++)
		open->plain &= open->result->ri_IndexRelationInfo[i]->ii_Am == BTREE_AM_OID;
	rp_owner_end(&before);
	MemoryContextSwitchTo(old);
	MemoryContextSetParent(memory, parent);
	return open;
}

/*
 * Create the slots. They use the map's row description, since that of the relation may be freed
 * earlier.
 */
static void
open_slots(RpOpenRelation *open)
{
	TupleDesc desc = open->map->desc;
	const TupleTableSlotOps *stored = table_slot_callbacks(open->rel);

	open->local = ExecInitExtraTupleSlot(open->estate, desc, stored);
	open->found = ExecInitExtraTupleSlot(open->estate, desc, stored);
	open->incoming = ExecInitExtraTupleSlot(open->estate, desc, &TTSOpsVirtual);
	open->old = ExecInitExtraTupleSlot(open->estate, desc, &TTSOpsVirtual);
	open->store = ExecInitExtraTupleSlot(open->estate, desc, &TTSOpsVirtual);
	open->image = ExecInitExtraTupleSlot(open->estate, desc, &TTSOpsVirtual);
	open->base = ExecInitExtraTupleSlot(open->estate, desc, &TTSOpsVirtual);
}

/* Return whether storing a row needs no expression, trigger or exclusion constraint. */
static bool
open_only_stores(RpOpenRelation *open)
{
	TupleConstr *constraints = RelationGetDescr(open->rel)->constr;

	if (open->has_triggers || open->is_repacked || open->map->ndefaults > 0 ||
		(constraints != NULL && constraints->has_generated_stored))
		return false;
	for (int i = 0; i < open->result->ri_NumIndices; i++)
	{
		IndexInfo *info = open->result->ri_IndexRelationInfo[i];

		if (info->ii_Expressions != NIL || info->ii_Predicate != NIL ||
			info->ii_ExclusionOps != NULL)
			return false;
	}
	return true;
}

/* Open a table for one of apply's transactions, with the kept executor state if there is any. */
RpOpenRelation *
rp_relation_take(RpRelationMap *map)
{
	ResourceOwner owner = CurrentResourceOwner;
	RpOpenRelation *open;

	Assert(!map->for_reading);
	CurrentResourceOwner = TopTransactionResourceOwner;
	if (map->kept != NULL)
	{
		open = map->kept;
		open_attach(open);
		map->kept = NULL;
	}
	else
		open = open_make(map, TopMemoryContext);
	open->next = taken;
	taken = open;
	CurrentResourceOwner = owner;
	return open;
}

/* Raise an ERROR that leads to a retry: a client has the table or a row locked. */
void
rp_relation_fail_busy(RpRelationMap *map)
{
	ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
			errmsg("could not lock table \"%s.%s\" or a row in it", map->remote.schema,
				   map->remote.name),
			errdetail("A local transaction holds a conflicting lock."));
}

bool
rp_relation_keeps_index(const RpRelationMap *map, Oid relid)
{
	for (int i = 0; map->kept != NULL && i < map->kept->result->ri_NumIndices; i++)
	{
		if (map->kept->index_oids[i] == relid)
			return true;
	}
	return false;
}

void
rp_relation_forget_kept(RpRelationMap *map)
{
	if (map->kept != NULL)
		open_free(map->kept);
	map->kept = NULL;
}

/* Close a table that was taken; keep its executor state if possible. */
void
rp_relation_give_back(RpOpenRelation *open)
{
	ResourceOwner owner = CurrentResourceOwner;
	RpOpenRelation **at = &taken;

	while (*at != open)
		at = &(*at)->next;
	*at = open->next;
	CurrentResourceOwner = TopTransactionResourceOwner;
	open_detach(open);
	CurrentResourceOwner = owner;
	if (open->plain && open->map->kept == NULL && !open->map->stale)
		open->map->kept = open;
	else
		open_free(open);
}

/* Free the state of all tables that were taken when the transaction aborted. */
void
rp_relations_abort(void)
{
	Assert(!IsTransactionOrTransactionBlock());
	while (taken != NULL)
	{
		RpOpenRelation *open = taken;

		taken = open->next;
		MemoryContextDelete(open->memory);
	}
}

/* Open the relations, the table being locked already, and enter them into the kept state. */
static void
open_attach(RpOpenRelation *open)
{
	ResultRelInfo *result = open->result;

	Assert(open->plain && open->scan == NULL);
	open->resources = CurrentResourceOwner;
	open->rel = table_open(open->map->relid, NoLock);
	Assert(CheckRelationLockedByMe(open->rel, RowExclusiveLock, true));
	result->ri_RelationDesc = open->rel;
	for (int i = 0; i < result->ri_NumIndices; i++)
		result->ri_IndexRelationDescs[i] = index_open(open->index_oids[i], RowExclusiveLock);
	open->estate->es_output_cid = GetCurrentCommandId(true);
}

/* Release everything that belongs to the transaction except the locks. */
static void
open_detach(RpOpenRelation *open)
{
	rp_relation_key_scan_end(open);
	ExecClearTuple(open->local);
	ExecClearTuple(open->found);
	ExecClearTuple(open->incoming);
	ExecClearTuple(open->old);
	ExecClearTuple(open->store);
	ExecClearTuple(open->image);
	ExecClearTuple(open->base);
	for (int i = 0; i < open->result->ri_NumIndices; i++)
		index_close(open->result->ri_IndexRelationDescs[i], NoLock);
	table_close(open->rel, NoLock);
}

/* Free the executor state of a table whose relations are closed. */
static void
open_free(RpOpenRelation *open)
{
	FreeExecutorState(open->estate);
	MemoryContextDelete(open->memory);
}

/* End the scan on the key's index, if there is one. */
void
rp_relation_key_scan_end(RpOpenRelation *open)
{
	if (open->scan != NULL)
	{
		index_endscan(open->scan);
		MemoryContextDelete(open->scan_memory);
	}
	open->scan = NULL;
}

/* Return the scan on the key's index; begin it at the first lookup of the transaction. */
IndexScanDesc
rp_relation_key_scan(RpOpenRelation *open)
{
	if (open->scan == NULL)
	{
		ResourceOwner owner = CurrentResourceOwner;
		MemoryContext old;

		open->scan_memory =
			AllocSetContextCreate(open->memory, "replp2p key scan", ALLOCSET_DEFAULT_SIZES);
		old = MemoryContextSwitchTo(open->scan_memory);
		/* The scan must survive subtransactions, unless it ends after each lookup anyway. */
		if (!RP_RESCAN_KEEPS_BUFFERS)
			CurrentResourceOwner = open->resources;
		open->scan =
			rp_index_scan_begin(open->rel, open->result->ri_IndexRelationDescs[open->key_index],
								&open->dirty, open->map->nkeys);
		CurrentResourceOwner = owner;
		MemoryContextSwitchTo(old);
	}
	return open->scan;
}

/*
 * Return the indexes in which a conflict is resolved when a row is written. Those of deferrable
 * constraints are not among them.
 */
static List *
arbiters_find(RpOpenRelation *open)
{
	List *oids = NIL;

	for (int i = 0; i < open->result->ri_NumIndices; i++)
	{
		Form_pg_index index = open->result->ri_IndexRelationDescs[i]->rd_index;

		if (index->indimmediate && index->indisready &&
			(open->result->ri_IndexRelationInfo[i]->ii_ExclusionOps != NULL ||
			 (index->indisunique &&
			  open->result->ri_IndexRelationDescs[i]->rd_rel->relam == BTREE_AM_OID)))
			oids = lappend_oid(oids, index->indexrelid);
	}
	return oids;
}

/* Close a table and free its executor state. */
void
rp_relation_close(RpOpenRelation *open)
{
	open_detach(open);
	open_free(open);
}
