/*
 * row_hook.c
 *	  Lets the guards see each row before a statement stores it.
 *
 * The server has no hook for that. The guards run as check options of the table, after all triggers
 * that can change the row (server/check_options.c).
 *
 * If UPDATE or MERGE inserts a row into a partition, it opens that partition too late for us. So
 * such a row is checked before it is routed, and before the triggers of that partition
 * (server/row_routing.c).
 *
 * keyless.c also learns here to which partitions an upsert goes.
 *
 * For COPY and CREATE TABLE AS, see row_loads.c. Subscriptions are not checked.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "utils/rel.h"

#include "guard/keyless.h"
#include "guard/row_hook.h"
#include "guard/row_size.h"
#include "guard/row_values.h"
#include "guard/shapes.h"
#include "guard/speculation.h"
#include "guard/unchanged_values.h"
#include "node/shmem.h"
#include "node/workers/worker.h"
#include "server/check_options.h"
#include "server/row_routing.h"
#include "support/settings.h"

/* The argument of the check options of one table. Either field can be NULL. */
typedef struct Watch
{
	RpRowTarget *target;
	RpTableShape *shape;
} Watch;

void
rp_row_check(RpRowTarget *target, TupleTableSlot *row)
{
	slot_getallattrs(row);
	rp_row_size_check(target, row);
	/* a worker only moves or restores rows that exist already */
	if (!rp_in_worker && !rp_unchecked_values)
		rp_row_values_check(target, row);
}

/* It counts as a row of a new table, because none of its values may have been checked before. */
void
rp_stored_row_check(Relation rel, TupleTableSlot *row)
{
	RpRowTarget target = {.new_name = RelationGetRelationName(rel),
						  .columns = RelationGetDescr(rel)};

	rp_row_check(&target, row);
}

/* Callback for rows that are routed. */
static void
routed_check(void *target, TupleTableSlot *row)
{
	rp_row_check(target, row);
}

static void
before_insert(void *arg, TupleTableSlot *row)
{
	const Watch *watch = arg;

	if (watch->target != NULL)
		rp_row_check(watch->target, row);
	if (watch->shape != NULL)
		rp_shapes_before_insert(watch->shape);
}

static void
before_update(void *arg, TupleTableSlot *row)
{
	const Watch *watch = arg;
	RpRowTarget *target = watch->target;

	if (watch->shape != NULL)
		rp_shapes_before_update(watch->shape, row);
	if (target == NULL)
		return;
	rp_row_check(target, row);
	if (!OidIsValid(target->rel->rd_rel->reltoastrelid))
		return;
	rp_update_size_check(target, rp_check_options_old_row(target->result), row);
	rp_unchanged_values_note(target->rel, row);
}

/* Return the description of a table for the guards, in the memory of its statement. */
static RpRowTarget *
target_make(EState *estate, const ResultRelInfo *table)
{
	MemoryContext old = MemoryContextSwitchTo(estate->es_query_cxt);
	RpRowTarget *target = palloc_object(RpRowTarget);

	*target = rp_row_target(table->ri_RelationDesc);
	target->result = table;
	MemoryContextSwitchTo(old);
	return target;
}

/* Watch the rows that a statement stores in this table. updating may be NULL. */
static void
table_watch(EState *estate, ResultRelInfo *table, RpUpdating *updating)
{
	Relation rel = table->ri_RelationDesc;
	Watch watch = {0};

	if (rel->rd_rel->relkind != RELKIND_RELATION || rp_check_options_exist(table))
		return;
	if (OidIsValid(rel->rd_rel->reltoastrelid) || rp_row_values_need_check(rel->rd_att))
		watch.target = target_make(estate, table);
	watch.shape = rp_shapes_table(updating, table);
	if (watch.target != NULL || watch.shape != NULL)
		rp_check_options_add(estate, table, before_insert, before_update,
							 memcpy(MemoryContextAlloc(estate->es_query_cxt, sizeof(watch)), &watch,
									sizeof(watch)));
}

/* An INSERT is about to store a row in this partition. */
static void
partition_watch(ModifyTableState *modify, ResultRelInfo *partition)
{
	if (RelationNeedsWAL(partition->ri_RelationDesc) && !rp_check_options_exist(partition))
		table_watch(modify->ps.state, partition, rp_shapes_statement(modify));
	if (((ModifyTable *) modify->ps.plan)->onConflictAction == ONCONFLICT_UPDATE)
		rp_keyless_partition_override(modify->ps.state, partition->ri_RelationDesc);
}

/* Check the rows that UPDATE or MERGE routes while it works on this partition. */
static void
routed_rows_watch(const ModifyTableState *modify, ResultRelInfo *partition)
{
	EState *estate = modify->ps.state;
	RpRowTarget *moved = target_make(estate, modify->rootResultRelInfo);

	moved->columns = RelationGetDescr(partition->ri_RelationDesc);
	rp_routing_watch_moves(estate, partition, routed_check, moved);
	if (modify->operation == CMD_MERGE)
		rp_routing_watch_merge(estate, partition, routed_check,
							   target_make(estate, modify->rootResultRelInfo));
}

static void
modify_prepare(ModifyTableState *modify)
{
	bool is_partitioned =
		modify->rootResultRelInfo->ri_RelationDesc->rd_rel->relkind == RELKIND_PARTITIONED_TABLE;
	RpUpdating *updating;

	if (modify->operation == CMD_DELETE || rp_shared == NULL || rp_node_current() == NULL)
		return;
	if (((ModifyTable *) modify->ps.plan)->onConflictAction != ONCONFLICT_NONE)
		rp_speculation_expect();
	if (modify->operation == CMD_INSERT && modify->mt_partition_tuple_routing != NULL)
		rp_routing_watch_insert(modify, partition_watch);
	updating = rp_shapes_statement(modify);
	/* MERGE inserts there if the table has children */
	table_watch(modify->ps.state, modify->rootResultRelInfo, updating);
	for (int i = 0; i < modify->mt_nrels; i++)
	{
		table_watch(modify->ps.state, &modify->resultRelInfo[i], updating);
		if (is_partitioned && modify->operation != CMD_INSERT)
			routed_rows_watch(modify, &modify->resultRelInfo[i]);
	}
}

void
rp_row_hook_started(QueryDesc *query, int eflags)
{
	ListCell *cell;

	if ((eflags & EXEC_FLAG_EXPLAIN_ONLY) != 0)
		return;
	rp_shapes_query_started(query);
	/* the list has all others: those of WITH, and those that a rule adds */
	if (IsA(query->planstate, ModifyTableState) &&
		((ModifyTableState *) query->planstate)->canSetTag)
		modify_prepare((ModifyTableState *) query->planstate);
	foreach(cell, query->estate->es_auxmodifytables)
		modify_prepare(lfirst(cell));
}
