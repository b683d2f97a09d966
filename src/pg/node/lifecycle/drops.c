/*
 * drops.c
 *	  Hooks for commands that drop, rename, move or copy a node's database, or drop or update the
 *	  extension.
 *
 * The server refuses to drop, rename or copy a database, or to move it to another tablespace, while
 * workers are connected to it or its replication slot is active. So before such a command these
 * hooks stop the workers and wait until they have left the database. They do this only if the user
 * owns the database or is a superuser, so that other users cannot stop a node. After the command,
 * or its failure, the workers may start again. Backends that serve peers exit during this time
 * (exchange/exchange.c), within the seconds for which the server waits for other sessions.
 *
 *	  DROP DATABASE:       stop ... command ... commit -> sweep, else allow
 *	  the other commands:  stop ... command, allow
 *
 * DROP DATABASE is refused if other members would keep waiting for this node. WITH (FORCE) allows
 * it.
 *
 * DROP EXTENSION locks our tables one after the other, in an order that the server chooses. So does
 * DROP OWNED BY the extension's owner. A worker that holds one of these locks and needs another
 * would deadlock with the command. So the workers are stopped first here, too. They may be waiting
 * for any lock, even one of the dropping transaction, so after a moment they get a SIGTERM. The
 * object access hook tells whether the command really drops the extension. If it does not, or if
 * the (sub)transaction is rolled back, the workers may start again. The server refuses DROP SCHEMA
 * replp2p, because the schema belongs to the extension.
 *
 *	  DROP EXTENSION: stop ... command ... commit -> sweep, else allow
 *
 * It is refused if the group continues to count this node as a member: there are other members,
 * this node has neither left the group nor been told to leave by force, and could still do so. A
 * script of pg_dump --clean has this command, for example. With CASCADE there is only a warning.
 *
 * ALTER EXTENSION ... UPDATE changes what this node can apply. So the workers reload after its
 * commit.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/indexing.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_database.h"
#include "catalog/pg_extension.h"
#include "commands/dbcommands.h"
#include "commands/defrem.h"
#include "commands/extension.h"
#include "commands/user.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "storage/ipc.h"
#include "storage/lmgr.h"
#include "tcop/utility.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"

#include "node/lifecycle/at_commit.h"
#include "node/lifecycle/drops.h"
#include "node/local_node.h"
#include "node/status/faults.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "server/compat_rights.h"

#define EXTENSION_NAME "replp2p"
#define DEFAULT_TEMPLATE "template1"

/*
 * The database that the running transaction has dropped, the subtransaction in which it has dropped
 * the extension, and the one in which it has stopped the workers for that.
 */
static Oid dropped_database = InvalidOid;
static SubTransactionId dropped_extension_in = InvalidSubTransactionId;
static SubTransactionId stopped_in = InvalidSubTransactionId;

/* Return the value of a text option, or NULL. */
static char *
option_text(List *options, const char *name)
{
	ListCell *cell;

	foreach(cell, options)
	{
		DefElem *option = lfirst(cell);

		if (strcmp(option->defname, name) == 0 && option->arg != NULL)
			return defGetString(option);
	}
	return NULL;
}

/*
 * Return the name of the database to which no session may be connected during this command, or
 * NULL.
 */
static const char *
command_database(Node *statement)
{
	switch (nodeTag(statement))
	{
		case T_DropdbStmt:
			return ((DropdbStmt *) statement)->dbname;
		case T_CreatedbStmt:
		{
			char *name = option_text(((CreatedbStmt *) statement)->options, "template");

			return name != NULL ? name : DEFAULT_TEMPLATE;
		}
		case T_AlterDatabaseStmt:
			if (option_text(((AlterDatabaseStmt *) statement)->options, "tablespace") == NULL)
				return NULL;
			return ((AlterDatabaseStmt *) statement)->dbname;
		case T_RenameStmt:
			if (((RenameStmt *) statement)->renameType != OBJECT_DATABASE)
				return NULL;
			return ((RenameStmt *) statement)->subname;
		default:
			return NULL;
	}
}

/*
 * Return the database whose workers the command requires to stop, or InvalidOid. The user must own
 * it.
 */
static Oid
command_node(Node *statement)
{
	const char *name;
	Oid dboid;

	if (rp_shared == NULL)
		return InvalidOid;
	name = command_database(statement);
	if (name == NULL)
		return InvalidOid;
	dboid = get_database_oid(name, true);
	if (!OidIsValid(dboid) || rp_node_find(dboid) == NULL ||
		!rp_database_is_owned(dboid, GetUserId()))
		return InvalidOid;
	return dboid;
}

/* Return the number of other members that wait for this node. */
static int
members_waiting(RpNode *node)
{
	int others = 0;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		others += node->members[slot].status == RP_MEMBER_ADMITTED;
	LWLockRelease(&node->lock);
	return others;
}

/* ERROR if DROP DATABASE would remove a member of a group, unless it has the option FORCE. */
static void
member_drop_refuse(const DropdbStmt *statement, RpNode *node)
{
	RpNodeStatus status = rp_node_status(node);
	bool is_joining = status == RP_NODE_JOINING || status == RP_NODE_CATCHUP;
	int others = members_waiting(node);
	ListCell *cell;

	foreach(cell, statement->options)
		if (strcmp(((DefElem *) lfirst(cell))->defname, "force") == 0)
			return;
	if (status == RP_NODE_GONE || status == RP_NODE_EVICTED ||
		(status != RP_NODE_NONE && others == 0 && !is_joining))
		return;
	ereport(
		ERROR, errcode(ERRCODE_OBJECT_IN_USE),
		errmsg("cannot drop database \"%s\" because it is a member of a replp2p group",
			   statement->dbname),
		status == RP_NODE_NONE ? errdetail("The node is being started.")
		: is_joining
			? errdetail("The node is joining the group.")
			: errdetail_plural(
				  "%d other member would keep waiting for it, and keep its change logs.",
				  "%d other members would keep waiting for it, and keep their change logs.", others,
				  others),
		status == RP_NODE_NONE
			? errhint("Try again in a few seconds.")
			: errhint(
				  "Call replp2p.leave_group() in this database, and wait until "
				  "replp2p.stat_members is empty there. If the node cannot leave, use DROP "
				  "DATABASE ... WITH (FORCE), and call replp2p.evict_node() on another member."));
}

/* Let the workers start again after the command has failed or the backend exits. */
static void
command_failed(int code, Datum dboid)
{
	(void) code;
	rp_workers_allow(DatumGetObjectId(dboid));
}

/* Return the owner of an extension, or InvalidOid if it does not exist. */
static Oid
extension_owner(Oid extension)
{
	Relation relation = table_open(ExtensionRelationId, AccessShareLock);
	Oid owner = InvalidOid;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;

	ScanKeyInit(&key, Anum_pg_extension_oid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(extension));
	scan = systable_beginscan(relation, ExtensionOidIndexId, true, NULL, 1, &key);
	tuple = systable_getnext(scan);
	if (HeapTupleIsValid(tuple))
		owner = ((Form_pg_extension) GETSTRUCT(tuple))->extowner;
	systable_endscan(scan);
	table_close(relation, AccessShareLock);
	return owner;
}

/* Return whether the command is a DROP EXTENSION that names ours. */
static bool
names_extension(const DropStmt *statement)
{
	ListCell *cell;

	if (statement->removeType != OBJECT_EXTENSION)
		return false;
	foreach(cell, statement->objects)
	{
		if (strcmp(strVal(lfirst(cell)), EXTENSION_NAME) == 0)
			return true;
	}
	return false;
}

bool
rp_command_drops_extension(Node *statement)
{
	Oid extension;

	if (rp_shared == NULL)
		return false;
	extension = get_extension_oid(EXTENSION_NAME, true);
	if (!OidIsValid(extension))
		return false;
	if (IsA(statement, DropStmt))
		return names_extension((DropStmt *) statement) &&
			   rp_extension_is_owned(extension, GetUserId());
	else
	{
		Oid owner = extension_owner(extension);

		return list_member_oid(roleSpecsToIds(castNode(DropOwnedStmt, statement)->roles), owner) &&
			   has_privs_of_role(GetUserId(), owner);
	}
}

/*
 * Refuse to drop the extension while this node is still a member of its group; with CASCADE, warn.
 *
 * Lock the extension first, as the command is about to do. Otherwise two concurrent drops would
 * both read our tables, and then each would wait for the other's lock in order to drop them.
 */
static void
extension_drop_refuse(bool cascade)
{
	RpNode *node = rp_node_find(MyDatabaseId);
	RpNodeStatus status = node != NULL ? rp_node_status(node) : RP_NODE_NONE;
	RpCatalog catalog;
	int64 others = 0;

	if ((status != RP_NODE_ACTIVE && status != RP_NODE_LEAVING) || rp_node_faults(node) != 0)
		return;
	LockDatabaseObject(ExtensionRelationId, get_extension_oid(EXTENSION_NAME, false), 0,
					   AccessExclusiveLock);
	if (!rp_extension_exists())
		return;
	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT count(*) FROM replp2p.members, replp2p.local_node"
					   " WHERE slot > 0 AND members.status = 'admitted' AND NOT force_leave",
					   SPI_OK_SELECT, NULL, 0) > 0)
		others = DatumGetInt64(rp_column(0, 1));
	rp_catalog_close(&catalog);
	if (others == 0)
		return;
	ereport(
		cascade ? WARNING : ERROR, errcode(ERRCODE_OBJECT_IN_USE),
		cascade ? errmsg("removing a node that is still a member of its group")
				: errmsg("cannot drop extension %s because this database is a member of a group",
						 EXTENSION_NAME),
		errdetail_plural("%d other member keeps waiting for this node, and does not delete "
						 "its change logs.",
						 "%d other members keep waiting for this node, and do not delete "
						 "their change logs.",
						 (int) others, (int) others),
		cascade
			? errhint(
				  "Roll back, call replp2p.leave_group(), and wait until replp2p.stat_members is "
				  "empty.")
		: status == RP_NODE_LEAVING
			? errhint("Wait until replp2p.stat_members is empty: the node is already leaving.")
			: errhint("Call replp2p.leave_group(), and wait until replp2p.stat_members is empty. "
					  "If the node cannot leave, use CASCADE, and call replp2p.evict_node() on "
					  "another member."));
}

static void
stopped_allow(void)
{
	stopped_in = InvalidSubTransactionId;
	rp_workers_allow(MyDatabaseId);
}

/* If the command drops the extension, stop the workers. Return whether it does. */
static bool
extension_drop_begin(Node *statement)
{
	if (!rp_command_drops_extension(statement))
		return false;
	extension_drop_refuse((IsA(statement, DropStmt)
							   ? ((DropStmt *) statement)->behavior
							   : ((DropOwnedStmt *) statement)->behavior) == DROP_CASCADE);
	if (stopped_in != InvalidSubTransactionId)
		return true;
	/*
	 * set this before waiting: if an error ends the wait, the end of the subtransaction allows the
	 * workers
	 */
	stopped_in = GetCurrentSubTransactionId();
	rp_workers_stop_and_wait(MyDatabaseId);
	/* it can wait for these workers, with locks on our tables */
	(void) rp_catalog_execute(
		"SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
		" WHERE datname = current_database() AND backend_type = 'replp2p placement'",
		SPI_OK_SELECT, NULL, 0);
	return true;
}

void
rp_drops_extension_utility(RpUtilityCall *call)
{
	bool stopped = extension_drop_begin(call->planned->utilityStmt);

	if (stopped)
		rp_commit_wait_disable(); /* capture is stopped, so nobody could acknowledge it */
	rp_utility_continue(call);
	if (stopped && dropped_extension_in == InvalidSubTransactionId)
		stopped_allow();
}

void
rp_extension_update_utility(RpUtilityCall *call)
{
	const AlterExtensionStmt *update = castNode(AlterExtensionStmt, call->planned->utilityStmt);

	rp_utility_continue(call);
	if (strcmp(update->extname, EXTENSION_NAME) == 0)
		rp_members_changed(NULL);
}

void
rp_drops_database_utility(RpUtilityCall *call)
{
	Node *statement = call->planned->utilityStmt;
	Oid dboid = command_node(statement);

	if (!OidIsValid(dboid))
	{
		rp_utility_continue(call);
		return;
	}
	if (IsA(statement, DropdbStmt))
		member_drop_refuse((DropdbStmt *) statement, rp_node_find(dboid));
	/* the workers go on while the command waits for this lock */
	LockSharedObject(DatabaseRelationId, dboid, 0,
					 IsA(statement, CreatedbStmt) ? ShareLock : AccessExclusiveLock);
	rp_commit_wait_disable();
	PG_ENSURE_ERROR_CLEANUP(command_failed, ObjectIdGetDatum(dboid));
	{
		rp_workers_stop_and_wait(dboid);
		rp_utility_continue(call);
	}
	PG_END_ENSURE_ERROR_CLEANUP(command_failed, ObjectIdGetDatum(dboid));
	if (IsA(statement, DropdbStmt))
		dropped_database = dboid;
	else
		rp_workers_allow(dboid);
}

void
rp_drops_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id, void *arg)
{
	if (access == OAT_DROP && class_id == ExtensionRelationId)
	{
		char *name = get_extension_name(object_id);

		/* it can be created and dropped again in one transaction: the first drop counts */
		if (name != NULL && strcmp(name, EXTENSION_NAME) == 0 &&
			dropped_extension_in == InvalidSubTransactionId)
			dropped_extension_in = GetCurrentSubTransactionId();
	}
}

void
rp_drops_xact_event(XactEvent event)
{
	bool committed = event == XACT_EVENT_COMMIT;

	if (event == XACT_EVENT_PRE_PREPARE && dropped_extension_in != InvalidSubTransactionId)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot PREPARE a transaction that has dropped extension %s",
					   EXTENSION_NAME),
				errhint("Use COMMIT."));
	if (event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT)
		return;
	if (OidIsValid(dropped_database))
	{
		if (committed)
			rp_node_sweep_after_commit(dropped_database);
		else
			rp_workers_allow(dropped_database);
	}
	if (dropped_extension_in != InvalidSubTransactionId && committed)
		rp_node_sweep_after_commit(MyDatabaseId);
	else if (stopped_in != InvalidSubTransactionId)
		rp_workers_allow(MyDatabaseId);
	dropped_database = InvalidOid;
	dropped_extension_in = InvalidSubTransactionId;
	stopped_in = InvalidSubTransactionId;
}

void
rp_drops_subxact_event(SubXactEvent event, SubTransactionId self, SubTransactionId parent)
{
	bool aborted = event == SUBXACT_EVENT_ABORT_SUB;

	if (!aborted && event != SUBXACT_EVENT_COMMIT_SUB)
		return;
	if (dropped_extension_in != InvalidSubTransactionId && dropped_extension_in == self)
		dropped_extension_in = aborted ? InvalidSubTransactionId : parent;
	if (stopped_in == InvalidSubTransactionId || stopped_in != self)
		return;
	if (aborted)
		stopped_allow();
	else
		stopped_in = parent;
}
