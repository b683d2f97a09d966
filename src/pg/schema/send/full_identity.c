/*
 * full_identity.c
 *	  Keeps REPLICA IDENTITY FULL for a table that needs it, while an index becomes its key.
 *
 * A counter and by_column need the whole old row of an update. The filter of a feed needs its
 * columns in the key. A table with both has FULL, and another key than its primary key
 * (tables/replica_identity.c). Two commands would take the FULL away:
 *
 *	  ALTER TABLE customer REPLICA IDENTITY USING INDEX customer_feed_key
 *	  ALTER TABLE customer ALTER shop_id TYPE bigint		rebuilds that index, and does the same
 *
 * So each node restores it afterwards. pg_dump writes FULL and then USING INDEX for such a table,
 * and for no other. A join and pg_upgrade rely on that, because they have no rules yet. After any
 * other restore, the restored rule brings the FULL back.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_inherits.h"
#include "miscadmin.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "conflict/rules.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "schema/run/run.h"
#include "schema/send/full_identity.h"
#include "tables/replica_identity.h"

/* Return the REPLICA_IDENTITY_* of a table, or 0 if it does not exist. */
static char
identity_of(Oid table)
{
	HeapTuple tuple = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(table));

	return tuple != NULL ? ((Form_pg_class) GETSTRUCT(tuple))->relreplident : '\0';
}

static bool
has_second_key(Oid table)
{
	Relation rel = table_open(table, AccessShareLock);
	bool has = rp_relation_has_second_key(rel);

	table_close(rel, NoLock);
	return has;
}

static bool
needs_old_rows(const List *rules)
{
	const ListCell *cell;

	foreach(cell, rules)
	{
		if (rp_handler_needs_old_rows(lfirst(cell)))
			return true;
	}
	return false;
}

static bool
may_set_identity(const AlterTableStmt *alter)
{
	const ListCell *cell;

	foreach(cell, alter->cmds)
	{
		AlterTableType type = lfirst_node(AlterTableCmd, cell)->subtype;

		if (type == AT_ReplicaIdentity || type == AT_AlterColumnType)
			return true;
	}
	return false;
}

/* Give FULL to a table and to its descendants, if they have a second key and a rule that needs it.
 */
static void
rules_follow(RpNode *node, Oid table)
{
	RpRules rules = {0};
	const ListCell *cell;

	foreach(cell, find_all_inheritors(table, NoLock, NULL))
	{
		Oid relid = lfirst_oid(cell);

		if (identity_of(relid) != REPLICA_IDENTITY_INDEX || !has_second_key(relid))
			continue;
		if (rules.node == NULL)
			rules = rp_rules_read(node);
		if (needs_old_rows(rp_rules_of(&rules, relid)))
			(void) rp_replica_identity_set_full(relid);
	}
}

void
rp_full_identity_utility(RpUtilityCall *call)
{
	const AlterTableStmt *alter = castNode(AlterTableStmt, call->planned->utilityStmt);
	Oid table =
		may_set_identity(alter) ? RangeVarGetRelid(alter->relation, NoLock, true) : InvalidOid;
	bool is_restore = IsBinaryUpgrade || (rp_in_worker && rp_command_running == NULL);
	bool was_full = identity_of(table) == REPLICA_IDENTITY_FULL;
	RpNode *node = rp_shared != NULL ? rp_node_current() : NULL;

	rp_utility_continue(call);
	if (!OidIsValid(table))
		return;
	CommandCounterIncrement();
	if (is_restore && was_full && identity_of(table) == REPLICA_IDENTITY_INDEX &&
		has_second_key(table))
		(void) rp_replica_identity_set_full(table);
	else if (node != NULL && rp_catalog_has_row("table_handlers"))
		rules_follow(node, table);
}
