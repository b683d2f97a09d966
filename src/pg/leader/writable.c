/*
 * writable.c
 *	  SQL function set_writable(): tables that each node can write although the group has a leader.
 *
 * Such a table has a security label, which reaches all nodes as a schema change, and is dumped. A
 * label includes all partitions of its table. A placed table is always writable anywhere, because
 * the leader may not have its rows.
 *
 * A foreign key between the two kinds would let another node break a constraint of the leader. It
 * is checked at the end of a transaction, so that related tables can change their kind together.
 */
#include "postgres.h"

#include "catalog/partition.h"
#include "catalog/pg_class.h"
#include "commands/seclabel.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "leader/statement.h"
#include "leader/writable.h"
#include "membership/setup.h"
#include "node/subjects/anchors.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "schema/send/publish.h"
#include "tables/placement_label.h"
#include "tables/replicated.h"
#include "tables/writable_label.h"

#define ANYWHERE "anywhere"

/* SQL: whether a table is writable anywhere. */
#define IS_ANYWHERE(table) \
	"EXISTS (SELECT FROM pg_seclabel WHERE classoid = 'pg_class'::regclass" \
	" AND objoid IN (SELECT " table " UNION ALL SELECT pg_partition_ancestors(" table "))" \
	" AND provider IN ('" RP_WRITABLE_PROVIDER "', '" RP_LABEL_PROVIDER "'))"

PG_FUNCTION_INFO_V1(rp_set_writable);

static bool is_unchecked = false; /* the transaction may have added a foreign key or a label */
static bool may_narrow = false;   /* after it, a table may no longer be writable anywhere */

static bool
may_set_writable(void)
{
	RpArg role = rp_arg_oid(GetUserId());

	return rp_catalog_execute("SELECT WHERE has_function_privilege($1,"
							  " 'replp2p.set_writable(regclass, text)', 'EXECUTE')",
							  SPI_OK_SELECT, &role, 1) > 0;
}

static void
label_check(const ObjectAddress *object, const char *label)
{
	char kind = object->classId == RelationRelationId && object->objectSubId == 0
					? get_rel_relkind(object->objectId)
					: '\0';

	if ((kind != RELKIND_RELATION && kind != RELKIND_PARTITIONED_TABLE) ||
		get_rel_persistence(object->objectId) == RELPERSISTENCE_TEMP ||
		rp_table_refusal(object->objectId, rp_system_relation_reason) != NULL ||
		(label != NULL && strcmp(label, ANYWHERE) != 0))
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("only a permanent table of a user can be writable anywhere"),
				errhint("Call replp2p.set_writable() for a table."));
	if (rp_client_node() != NULL && !superuser() && !may_set_writable())
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_FUNCTION, "set_writable");
	if (label != NULL)
		rp_writable_label_prepare(object->objectId);
}

void
rp_writable_install(void)
{
	register_label_provider(RP_WRITABLE_PROVIDER, label_check);
}

static void
foreign_keys_check(void)
{
	static const char sql[] =
		"SELECT coalesce(min(format('%I of table %s', conname, conrelid::regclass)), '')"
		" FROM pg_constraint WHERE EXISTS (SELECT FROM pg_seclabel) AND contype = 'f' "
		"AND " IS_ANYWHERE("conrelid") " <> " IS_ANYWHERE("confrelid");
	const char *key = rp_catalog_text(sql, NULL, 0);

	if (key[0] != '\0')
		ereport(
			ERROR, errcode(ERRCODE_INVALID_FOREIGN_KEY),
			errmsg(
				"foreign key %s connects a table of the leader with one that is writable anywhere",
				key),
			errdetail("Another node could violate it."),
			errhint("Call replp2p.set_writable() for both tables in one transaction."));
}

void
rp_writable_tables_report(void)
{
	const char *placed =
		rp_catalog_text("SELECT coalesce(string_agg(objoid::regclass::text, ', '), '')"
						" FROM pg_seclabel WHERE provider = '" RP_LABEL_PROVIDER "'",
						NULL, 0);

	foreign_keys_check();
	if (placed[0] != '\0')
		ereport(NOTICE, errmsg("these placed tables stay writable on each node: %s", placed));
}

static bool
statement_may_narrow(const Node *statement)
{
	const ListCell *cell;

	if (IsA(statement, SecLabelStmt))
		return ((const SecLabelStmt *) statement)->label == NULL;
	foreach(cell, IsA(statement, AlterTableStmt) ? ((const AlterTableStmt *) statement)->cmds : NIL)
	{
		AlterTableType type = lfirst_node(AlterTableCmd, cell)->subtype;

		if (type == AT_DetachPartition || type == AT_DetachPartitionFinalize)
			return true;
	}
	return false;
}

void
rp_writable_utility(RpUtilityCall *call)
{
	const Node *statement = call->planned->utilityStmt;

	/* a new table counts only if it is a partition */
	if (!IsA(statement, CreateStmt) || ((const CreateStmt *) statement)->partbound != NULL)
		is_unchecked = true;
	may_narrow |= statement_may_narrow(statement);
	rp_utility_continue(call);
}

void
rp_writable_xact_event(XactEvent event)
{
	RpNode *node = is_unchecked ? rp_client_node() : NULL;

	if (may_narrow && event == XACT_EVENT_PRE_COMMIT && rp_node_current() != NULL)
		rp_omission_suspend(rp_node_current());
	is_unchecked = may_narrow = false;
	if (node != NULL && event == XACT_EVENT_PRE_COMMIT &&
		rp_election(node).state != P2P_ELECTION_FREE)
		foreign_keys_check();
}

/* ERROR if a partition of the table is writable anywhere. */
static void
partitions_check(Oid table)
{
	RpArg arg = rp_arg_oid(table);
	const char *partition =
		rp_catalog_text("SELECT coalesce(min(relid::text), '') FROM pg_partition_tree($1)"
						" WHERE " IS_ANYWHERE("relid"),
						&arg, 1);

	if (partition[0] != '\0')
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("partition %s is writable anywhere", partition),
				errhint("Call replp2p.set_writable() for it first."));
}

/* SQL: set_writable(relation regclass, nodes text). */
Datum
rp_set_writable(PG_FUNCTION_ARGS)
{
	Oid table = (rp_arg_required(fcinfo, 0, "relation"), PG_GETARG_OID(0));
	const char *nodes = RP_ARG_TEXT(1, "nodes");
	bool anywhere = strcmp(nodes, ANYWHERE) == 0;

	(void) rp_active_node_required("replp2p.set_writable()");
	if (!anywhere && strcmp(nodes, "leader") != 0)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("invalid value of argument nodes: \"%s\"", nodes),
				errhint("The values are 'leader' and 'anywhere'."));
	label_check(&(ObjectAddress) {RelationRelationId, table, 0}, NULL);
	if (!has_privs_of_role(GetUserId(), rp_table_owner(table)))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(table));
	rp_publish_command(psprintf("SECURITY LABEL FOR " RP_WRITABLE_PROVIDER " ON TABLE %s IS %s",
								rp_pinned_name(table), anywhere ? "'" ANYWHERE "'" : "NULL"));
	CommandCounterIncrement();
	if (rp_is_writable_anywhere(table) != anywhere)
		ereport(
			ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("table \"%s\" is placed, or is a partition of a table that is writable anywhere",
				   get_rel_name(table)),
			errhint(
				"Keep it on all nodes by replp2p.set_placement(), or name the partitioned table."));
	if (!anywhere)
		partitions_check(table);
	PG_RETURN_VOID();
}
