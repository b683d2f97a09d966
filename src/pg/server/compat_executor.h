/*
 * compat_executor.h
 *	  Differences between server versions: the executor and its hooks.
 */
#ifndef RP_SERVER_COMPAT_EXECUTOR_H
#define RP_SERVER_COMPAT_EXECUTOR_H

#include "postgres.h"

#include "executor/executor.h"
#include "executor/instrument.h"
#include "parser/parse_relation.h"
#include "utils/rel.h"

/*
 * The parameters of ExecutorRun_hook. _ARGS declares them, _PASS passes them on, and _STORED passes
 * them from the fields of a struct.
 */
#if PG_VERSION_NUM >= 180000
#define RP_EXECUTOR_RUN_ARGS QueryDesc *query, ScanDirection direction, uint64 count
#define RP_EXECUTOR_RUN_PASS query, direction, count
#define RP_EXECUTOR_RUN_STORED(call) (call)->query, (call)->direction, (call)->count
#else
#define RP_EXECUTOR_RUN_ARGS QueryDesc *query, ScanDirection direction, uint64 count, bool once
#define RP_EXECUTOR_RUN_PASS query, direction, count, once
#define RP_EXECUTOR_RUN_STORED(call) (call)->query, (call)->direction, (call)->count, (call)->once
#endif

/* The parameters of ExecutorCheckPerms_hook. _ARGS declares them, and _PASS passes them on. */
#if PG_VERSION_NUM >= 160000
#define RP_CHECK_PERMS_ARGS List *range_table, List *permissions, bool ereport_on_violation
#define RP_CHECK_PERMS_PASS range_table, permissions, ereport_on_violation
#define rp_permissions_check(plan) ExecCheckPermissions((plan)->rtable, (plan)->permInfos, true)
#else
#define RP_CHECK_PERMS_ARGS List *range_table, bool ereport_on_violation
#define RP_CHECK_PERMS_PASS range_table, ereport_on_violation
#define rp_permissions_check(plan) ExecCheckRTPerms((plan)->rtable, true)
#endif

/* What a statement does with a relation that it names. */
typedef struct RpTableAccess
{
	Oid table;
	AclMode rights;           /* that it needs */
	const Bitmapset *updated; /* columns, minus FirstLowInvalidHeapAttributeNumber */
} RpTableAccess;

/* Return an RpTableAccess * for each relation that a statement updates, deletes from or locks. */
static inline List *
rp_table_accesses(const PlannedStmt *planned)
{
	List *accesses = NIL;
	const ListCell *cell;

#if PG_VERSION_NUM >= 160000
	foreach(cell, planned->permInfos)
	{
		const RTEPermissionInfo *entry = lfirst(cell);
#else
	foreach(cell, planned->rtable)
	{
		const RangeTblEntry *entry = lfirst(cell);
#endif
		RpTableAccess *access;

		if ((entry->requiredPerms & (ACL_UPDATE | ACL_DELETE)) == 0)
			continue;
		access = palloc(sizeof(RpTableAccess));
		*access = (RpTableAccess) {entry->relid, entry->requiredPerms, entry->updatedCols};
		accesses = lappend(accesses, access);
	}
	return accesses;
}

/* Make a table the only relation of an executor state, and return it as a target of writes. */
static inline ResultRelInfo *
rp_result_relation_make(EState *estate, Relation rel)
{
	RangeTblEntry *rte = makeNode(RangeTblEntry);
	ResultRelInfo *result = makeNode(ResultRelInfo);
	List *permissions pg_attribute_unused() = NIL;

	rte->rtekind = RTE_RELATION;
	rte->relid = RelationGetRelid(rel);
	rte->relkind = rel->rd_rel->relkind;
	rte->rellockmode = RowExclusiveLock;
#if PG_VERSION_NUM >= 160000
	addRTEPermissionInfo(&permissions, rte);
#if PG_VERSION_NUM >= 180000
	ExecInitRangeTable(estate, list_make1(rte), permissions, bms_make_singleton(1));
#else
	ExecInitRangeTable(estate, list_make1(rte), permissions);
#endif
#else
	ExecInitRangeTable(estate, list_make1(rte));
#endif
	InitResultRelInfo(result, rel, 1, NULL, 0);
	return result;
}

/* The WHEN NOT MATCHED actions of a ResultRelInfo in MERGE: MergeActionState *. */
#if PG_VERSION_NUM >= 170000
#define rp_merge_actions_not_matched(table) \
	((table)->ri_MergeActions[MERGE_WHEN_NOT_MATCHED_BY_TARGET])
#else
#define rp_merge_actions_not_matched(table) ((table)->ri_notMatchedMergeAction)
#endif

/* The time that this process has read shared buffers, in microseconds. Needs track_io_timing. */
#if PG_VERSION_NUM >= 170000
#define rp_read_time_us() ((int64) INSTR_TIME_GET_MICROSEC(pgBufferUsage.shared_blk_read_time))
#else
#define rp_read_time_us() ((int64) INSTR_TIME_GET_MICROSEC(pgBufferUsage.blk_read_time))
#endif

#endif /* RP_SERVER_COMPAT_EXECUTOR_H */
