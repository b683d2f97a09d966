/*
 * touched.c
 *	  Finds out which tables a statement reads, locks and writes to, and where their homes are.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "optimizer/optimizer.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "home/handover.h"
#include "home/holder.h"
#include "home/mark.h"
#include "home/partition.h"
#include "home/text.h"
#include "home/touched.h"
#include "node/shmem.h"
#include "support/catalog.h"

/* Return whether a statement locks the rows of an entry of its range table. */
static bool
is_locked(const PlannedStmt *plan, Index entry)
{
	ListCell   *cell;

	foreach(cell, plan->rowMarks)
	{
		const PlanRowMark *mark = lfirst(cell);

		if (mark->rti == entry && !mark->isParent && RowMarkRequiresRowShareLock(mark->markType))
			return true;
	}
	return false;
}

/* Add a table that a statement only reads. */
static void
read_add(RpTouched *touched, const RpHome *home, bool is_elsewhere)
{
	if (home->here)
		touched->present = home->relation;
	if (home->here && is_elsewhere && !home->differs)
		touched->read = *home;
	if (home->here)
		return;
	if (!OidIsValid(touched->absent.relation))
		touched->absent = *home;
	else
		touched->absent_else |= strcmp(home->node, touched->absent.node) != 0;
}

/* Return whether a table has triggers, which can write to others. */
static bool
has_triggers(Oid relation)
{
	HeapTuple	tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(relation));
	bool		has = HeapTupleIsValid(tuple) && ((Form_pg_class) GETSTRUCT(tuple))->relhastriggers;

	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	return has;
}

void
rp_touched_add(RpTouched *touched, const RpHome *found, bool locks, bool writes)
{
	const char *self = rp_node_current()->members[RP_SELF].name;
	RpHome		home;
	bool		is_elsewhere;
	bool		is_found = true;

	rp_home_now(found, &home);
	if (locks)
		touched->locked = home.relation;
	if (home.reach == RP_REACH_NODE)
		touched->private = home.relation;
	if (home.reach == RP_REACH_SETTINGS && writes)
		touched->settings = home.relation;
	if (home.reach != RP_REACH_GROUP)
		return;
	if (home.placed && (locks || writes))
		is_found = rp_handover_find_writer(rp_node_current(), &home, home.node);
	else if (home.placed && (!home.here || IsolationUsesXactSnapshot()))
		is_found = rp_holder_find(rp_node_current(), &home, home.node);
	if (!is_found)
		touched->lost = home.relation;
	is_elsewhere = home.node[0] != '\0' && strcmp(home.node, self) != 0;
	touched->replicated = home.relation;
	if (home.placed && (locks || writes) && (is_elsewhere || !OidIsValid(touched->placed.relation)))
		touched->placed = home;
	if (writes)
		touched->written = home.relation;
	if (writes && (home.here || has_triggers(home.relation)))
		touched->arrives = home.relation;
	if (home.differs && writes)
		touched->divided = home.relation;
	else if (home.node[0] != '\0' && (locks || writes))
	{
		if (is_elsewhere && !OidIsValid(touched->homed.relation))
			touched->homed = home;
		else if (!is_elsewhere || strcmp(home.node, touched->homed.node) != 0)
			touched->homed_else = home;
	}
	else
		read_add(touched, &home, is_elsewhere);
}

void
rp_plan_touches(const PlannedStmt *plan, RpTouched *touched)
{
	bool		inserts = plan->commandType == CMD_INSERT || plan->commandType == CMD_MERGE || plan->hasModifyingCTE;
	Index		n = 0;
	ListCell   *cell;

	memset(touched, 0, sizeof(*touched));
	foreach(cell, plan->rtable)
	{
		const RangeTblEntry *entry = lfirst(cell);
		bool		writes = rp_plan_writes(plan, (int) ++n);

		if (entry->rtekind != RTE_RELATION)
			continue;
		if (entry->relid < FirstNormalObjectId)
		{
			touched->catalog = entry->relid;
			continue;
		}
		if (entry->relkind == RELKIND_PARTITIONED_TABLE && !inserts)
			writes = false;
		touched->inherits |= entry->inh;
		rp_touched_add(touched, rp_home_find(entry->relid), is_locked(plan, n), writes);
	}
}

bool
rp_truncate_touches(const TruncateStmt *truncate, RpTouched *touched)
{
	ListCell   *cell;

	memset(touched, 0, sizeof(*touched));
	foreach(cell, truncate->relations)
	{
		Oid			relation = RangeVarGetRelid(lfirst(cell), NoLock, true);

		if (!OidIsValid(relation))
			return false;
		rp_touched_add(touched, rp_home_find(relation), false, true);
	}
	return true;
}

void
rp_parameters_touch(const QueryDesc *query, RpTouched *touched)
{
	const Query *original = rp_marked_query(query->plannedstmt);
	const PlannedStmt *plan = original == NULL || (query->params == NULL && !contain_mutable_functions((Node *) original)) ? NULL :
		rp_query_plan(rp_query_at_present(rp_query_localized(original, query->params)), query->sourceText);

	if (plan != NULL)
		rp_plan_touches(plan, touched);
}

void
rp_partitions_touch(const QueryDesc *query, RpTouched *touched)
{
	const Query *original = rp_marked_query(query->plannedstmt);
	List	   *partitions = original == NULL || original->resultRelation == 0 ? NIL :
		rp_insert_partitions(rp_query_localized(original, query->params));
	ListCell   *cell;

	if (partitions == NIL)
		ereport(ERROR,
				(errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				 errmsg("the partitions of table \"%s\" have different homes", get_rel_name(touched->divided)),
				 errdetail("It is not known before the statement runs into which of them it writes."),
				 errhint("Give the columns of the partition key constant values, or name the partition in the statement.")));
	foreach(cell, partitions)
		rp_touched_add(touched, rp_home_find(lfirst_oid(cell)), false, true);
	touched->divided = InvalidOid;
}
