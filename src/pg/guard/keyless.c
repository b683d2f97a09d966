/*
 * keyless.c
 *	  Lets updates and deletes in tables without a key write their old rows to the WAL.
 *
 * Other nodes find such a row by all its values (apply/write/keyless.c). So the replica identity of
 * the tables of a statement is overridden while it runs (server/replica_identity.c). If an override
 * is lost, the statement fails.
 *
 * A subscription does not use the executor. So its commit fails if it has updated or deleted rows
 * of such a table. It tries again, and succeeds when the table has REPLICA IDENTITY FULL.
 *
 * schema/send/key_index.c gives a key to tables that have a suitable index.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/transam.h"
#include "catalog/pg_publication.h"
#include "executor/executor.h"
#include "utils/fmgrprotos.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "guard/keyless.h"
#include "node/shmem.h"
#include "server/processes.h"
#include "server/replica_identity.h"
#include "tables/excluded.h"
#include "tables/replica_identity.h"
#include "tables/replicated.h"

static void targets_override(QueryDesc *query);
static void table_override(EState *estate, Relation rel);
static void overrides_check(const RpIdentityOverride *outer);
static bool lacks_key(Relation rel);
static bool refuses_updates(Relation rel);
static bool has_key(Relation rel);
static bool statement_changes(QueryDesc *query, ResultRelInfo *target);
static bool plan_changes(Plan *plan, Index table);

void
rp_keyless_call(QueryDesc *query, void (*function)(void *arg), void *arg)
{
	const RpIdentityOverride *outer = rp_identity_overrides();

	PG_TRY();
	{
		targets_override(query);
		function(arg);
		overrides_check(outer);
	}
	PG_CATCH();
	{
		rp_identity_overrides_remove(outer);
		PG_RE_THROW();
	}
	PG_END_TRY();
	rp_identity_overrides_remove(outer);
}

static void
targets_override(QueryDesc *query)
{
	ListCell *cell;

	if (rp_shared == NULL || rp_node_current() == NULL)
		return;
	foreach(cell, query->estate->es_opened_result_relations)
	{
		ResultRelInfo *target = lfirst(cell);

		if (!statement_changes(query, target))
			continue;
		rp_identity_validate(target->ri_RelationDesc);
		if (lacks_key(target->ri_RelationDesc))
			table_override(query->estate, target->ri_RelationDesc);
	}
}

void
rp_keyless_partition_override(EState *estate, Relation partition)
{
	rp_identity_validate(partition);
	if (lacks_key(partition) && !refuses_updates(partition))
		table_override(estate, partition);
}

/* Return whether this process has changed rows since it last reported its statistics. */
static bool
has_changed(Oid relid)
{
	Datum table = ObjectIdGetDatum(relid);

	return DatumGetInt64(DirectFunctionCall1(pg_stat_get_xact_tuples_updated, table)) > 0 ||
		   DatumGetInt64(DirectFunctionCall1(pg_stat_get_xact_tuples_deleted, table)) > 0;
}

void
rp_keyless_subscription_check(const char *subscription)
{
	const ListCell *cell;

	foreach(cell, rp_node_current() != NULL ? rp_own_written_relations() : NIL)
	{
		Relation rel;

		if (get_rel_relkind(lfirst_oid(cell)) != RELKIND_RELATION || !has_changed(lfirst_oid(cell)))
			continue;
		rel = table_open(lfirst_oid(cell), NoLock);
		if (lacks_key(rel))
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("subscription \"%s\" cannot update or delete rows of table \"%s\"",
						   subscription, RelationGetRelationName(rel)),
					errdetail("The table has no key, so other nodes could not find these rows."),
					errhint("Run ALTER TABLE ... REPLICA IDENTITY FULL, or add a primary key."));
		table_close(rel, NoLock);
	}
}

static void
table_override(EState *estate, Relation rel)
{
	rp_identity_override(MemoryContextAlloc(estate->es_query_cxt, sizeof(RpIdentityOverride)), rel);
}

/* ERROR if the innermost statement can have changed a row without logging its old values. */
static void
overrides_check(const RpIdentityOverride *outer)
{
	for (const RpIdentityOverride *override = rp_identity_overrides(); override != outer;
		 override = override->next)
	{
		if (override->is_lost)
			ereport(
				ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot roll back a schema change of table \"%s\" while a statement changes "
					   "its rows",
					   RelationGetRelationName(override->rel)),
				errdetail("The table has no key, so other nodes could not find these rows."),
				errhint(
					"Run the schema change before or after the statement, or add a primary key."));
	}
}

/* Return whether this is a replicated table, and the WAL would not identify its old rows. */
static bool
lacks_key(Relation rel)
{
	return rel->rd_rel->relkind == RELKIND_RELATION &&
		   RelationGetRelid(rel) >= FirstNormalObjectId &&
		   rel->rd_rel->relreplident != REPLICA_IDENTITY_FULL && !has_key(rel) &&
		   rp_never_replicated_reason(RelationGetRelid(rel), rel->rd_rel) == NULL &&
		   !rp_table_is_excluded(RelationGetRelid(rel));
}

/*
 * Return whether a publication demands a replica identity. An override would hide that the table
 * lacks one.
 */
static bool
refuses_updates(Relation rel)
{
	PublicationDesc publications;

	RelationBuildPublicationDesc(rel, &publications);
	return publications.pubactions.pubupdate && !OidIsValid(RelationGetReplicaIndex(rel));
}

/* Return whether other nodes can find the rows of the table. */
static bool
has_key(Relation rel)
{
	Bitmapset *key;

	if (!rel->rd_indexvalid)
		list_free(RelationGetIndexList(rel));
	/* an update of an ordinary table ends here */
	if (rel->rd_rel->relreplident == REPLICA_IDENTITY_DEFAULT && OidIsValid(rel->rd_replidindex) &&
		(rel->rd_att->constr == NULL || !rel->rd_att->constr->has_generated_stored))
		return !rp_index_is_temporal(rel->rd_replidindex);
	key = rp_relation_key(rel);
	if (key == NULL)
		return false;
	bms_free(key);
	return true;
}

/*
 * Return whether a part of the statement updates or deletes rows of the table, and not only
 * inserts.
 */
static bool
statement_changes(QueryDesc *query, ResultRelInfo *target)
{
	ListCell *cell;

	if (plan_changes(query->plannedstmt->planTree, target->ri_RangeTableIndex))
		return true;
	foreach(cell, query->plannedstmt->subplans) /* WITH x AS (DELETE ...) */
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
