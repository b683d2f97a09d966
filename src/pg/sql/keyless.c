/*
 * keyless.c
 *	  Tables without a key, by which other nodes could find a row.
 *
 * An update or delete in such a table could not be replicated, and the nodes would differ from then on.
 * So it is refused, with the message that the server has for published tables. Inserts and TRUNCATE are
 * replicated. REPLICA IDENTITY FULL does not help: of two equal rows, nodes could change different ones,
 * and no rule was found that leads to the same rows everywhere.
 *
 * schema/key_index.c gives a key to tables that have a suitable index.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/transam.h"
#include "catalog/pg_inherits.h"
#include "executor/executor.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "node/shmem.h"
#include "node/worker.h"
#include "rows/excluded.h"
#include "rows/replica_identity.h"
#include "rows/replicated.h"
#include "schema/key_index.h"
#include "sql/keyless.h"
#include "support/settings.h"

static ExecutorStart_hook_type next_executor_start = NULL;

static void keyless_executor_start(QueryDesc *query, int eflags);
static bool lacks_key(Relation rel);
static void partitions_check(Relation parent);
static bool statement_changes(QueryDesc *query, ResultRelInfo *target);
static bool plan_changes(Plan *plan, Index table);
static bool has_key(Relation rel);
static void change_refuse(Relation rel, bool deletes);

void
rp_keyless_install(void)
{
	next_executor_start = ExecutorStart_hook ? ExecutorStart_hook : standard_ExecutorStart;
	ExecutorStart_hook = keyless_executor_start;
}

static void
keyless_executor_start(QueryDesc *query, int eflags)
{
	RpNode	   *node;
	ListCell   *cell;

	next_executor_start(query, eflags);
	if (rp_shared == NULL || rp_in_worker || (eflags & EXEC_FLAG_EXPLAIN_ONLY) != 0 ||
		query->estate->es_opened_result_relations == NIL || rp_allow_keyless_changes ||
		(node = rp_node_current()) == NULL || rp_node_status(node) == RP_NODE_EVICTED)
		return;
	foreach(cell, query->estate->es_opened_result_relations)
	{
		ResultRelInfo *target = lfirst(cell);
		Relation	rel = target->ri_RelationDesc;

		if (lacks_key(rel) && statement_changes(query, target))
			change_refuse(rel, query->operation == CMD_DELETE);
		/* only an INSERT has such a target: it opens a partition when a row goes there */
		if (rel->rd_rel->relkind == RELKIND_PARTITIONED_TABLE && statement_changes(query, target))
			partitions_check(rel);
	}
}

/* Return whether this is a replicated table, and other nodes cannot find its rows. */
static bool
lacks_key(Relation rel)
{
	return rel->rd_rel->relkind == RELKIND_RELATION && RelationGetRelid(rel) >= FirstNormalObjectId &&
		!has_key(rel) && rp_never_replicated(RelationGetRelid(rel), rel->rd_rel) == NULL &&
		!rp_table_is_excluded(RelationGetRelid(rel));
}

/* ERROR if a partition of the table lacks a key. All of them inherit a primary key. */
static void
partitions_check(Relation parent)
{
	ListCell   *cell;

	if (has_key(parent))
		return;
	foreach(cell, find_all_inheritors(RelationGetRelid(parent), AccessShareLock, NULL))
	{
		Relation	rel = table_open(lfirst_oid(cell), NoLock);

		if (lacks_key(rel))
			change_refuse(rel, false);
		table_close(rel, NoLock);
	}
}

/* Return whether a part of the statement updates or deletes rows of the table, and not only inserts. */
static bool
statement_changes(QueryDesc *query, ResultRelInfo *target)
{
	ListCell   *cell;

	if (plan_changes(query->plannedstmt->planTree, target->ri_RangeTableIndex))
		return true;
	foreach(cell, query->plannedstmt->subplans)	/* WITH x AS (DELETE ...) */
	{
		if (lfirst(cell) != NULL && plan_changes(lfirst(cell), target->ri_RangeTableIndex))
			return true;
	}
	return false;
}

static bool
plan_changes(Plan *plan, Index table)
{
	ModifyTable *modify = (ModifyTable *) plan;

	return IsA(plan, ModifyTable) && list_member_int(modify->resultRelations, (int) table) &&
		(modify->operation != CMD_INSERT || modify->onConflictAction == ONCONFLICT_UPDATE);
}

/* Return whether other nodes can find the rows of the table. */
static bool
has_key(Relation rel)
{
	Bitmapset  *key;

	if (!rel->rd_indexvalid)
		list_free(RelationGetIndexList(rel));
	/* an update of an ordinary table ends here */
	if (rel->rd_rel->relreplident == REPLICA_IDENTITY_DEFAULT && OidIsValid(rel->rd_replidindex) &&
		(rel->rd_att->constr == NULL || !rel->rd_att->constr->has_generated_stored))
		return true;
	key = rp_relation_key(rel);
	if (key == NULL)
		return false;
	bms_free(key);
	return true;
}

static void
change_refuse(Relation rel, bool deletes)
{
	Oid			index = rp_key_index(rel);
	const char *table = quote_qualified_identifier(get_namespace_name(RelationGetNamespace(rel)),
												   RelationGetRelationName(rel));

	ereport(ERROR,
			(errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			 deletes ?
			 errmsg("cannot delete from table \"%s\" because it does not have a replica identity",
					RelationGetRelationName(rel)) :
			 errmsg("cannot update table \"%s\" because it does not have a replica identity",
					RelationGetRelationName(rel)),
			 errdetail("The table is replicated, and other nodes could not find the row."),
			 OidIsValid(index) ?
			 errhint("ALTER TABLE %s REPLICA IDENTITY USING INDEX %s", table, quote_identifier(get_rel_name(index))) :
			 errhint("Add a primary key.")));
}
