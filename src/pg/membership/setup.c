/*
 * setup.c
 *	  The common part of create_group() and join_group().
 *
 * Both functions check what can be checked now, and then only record a request: some rows and a
 * key file. Workers do the rest after the commit: they create the replication slot and copy the
 * data. Creating the slot waits for every running transaction, so a function that waited for the
 * slot would wait for its own transaction.
 *
 * rp_setup_begin() holds RP_LOCK_NODE in exclusive mode until the transaction ends.
 * Without this lock, two callers could both create a node. And a worker that starts too early
 * would find no row in local_node (rp_members_load) and have the new key file removed.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "node/key_copy.h"
#include "storage/latch.h"
#include "storage/lmgr.h"
#include "utils/timestamp.h"
#include "utils/wait_event.h"

#include "membership/applied_vector.h"
#include "membership/members.h"
#include "membership/setup.h"
#include "node/identity.h"
#include "node/lifecycle/at_commit.h"
#include "node/lifecycle/prerequisites.h"
#include "node/local_node.h"
#include "node/names.h"
#include "node/progress/status_wait.h"
#include "node/shmem.h"
#include "query/catalog.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/settings.h"
#include "tables/silent_changes.h"
#include "tables/subscribed.h"

/* How long to wait until a former node of this database is swept. */
#define SWEEP_WAIT_MS 10000

PG_FUNCTION_INFO_V1(rp_sql_check_prerequisites);

/* ERROR naming the argument if it is NULL. */
void
rp_arg_required(struct FunctionCallInfoBaseData *fcinfo, int n, const char *what)
{
	if (PG_ARGISNULL(n))
		ereport(ERROR, errcode(ERRCODE_NULL_VALUE_NOT_ALLOWED),
				errmsg("argument %s must not be NULL", what),
				errhint("Give a value for %s.", what));
}

/* ERROR on a standby or in a read-only transaction. */
void
rp_writable_required(const char *function)
{
	if (RecoveryInProgress())
		ereport(ERROR, errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				errmsg("cannot execute %s on a standby", function),
				errhint("Call it on a primary; a standby cannot be a node."));
	if (XactReadOnly)
		ereport(ERROR, errcode(ERRCODE_READ_ONLY_SQL_TRANSACTION),
				errmsg("cannot execute %s in a read-only transaction", function),
				errhint("Use BEGIN READ WRITE, or turn off default_transaction_read_only."));
}

/* ERROR unless the caller is a superuser and the server meets the prerequisites. */
void
rp_setup_required(const char *function)
{
	rp_writable_required(function);
	if (!superuser())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("must be superuser to execute %s", function),
				errhint("Ask a superuser to call it, because the workers of a node act for "
						"every user of the database."));
	rp_check_prerequisites(ERROR);
	rp_crypto_required();
}

void
rp_invite_hide(void *unused)
{
	(void) unused;
	errhidestmt(true);
	errhidecontext(true);
}

RpRole
rp_role_required(const char *name)
{
	RpRole role;

	if (!rp_role_of_name(name, &role))
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("there is no role \"%s\"", name),
				errhint("The roles are peer, read_only and relay."));
	return role;
}

RpNode *
rp_voting_node_required(const char *function)
{
	RpNode *node = rp_node_required();

	return rp_node_status(node) == RP_NODE_REWINDING ? node : rp_active_node_required(function);
}

RpNode *
rp_active_node_required(const char *function)
{
	RpNode *node = rp_node_required();
	RpNodeStatus status = rp_node_status(node);

	if (status != RP_NODE_ACTIVE)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot execute %s: this node is not active", function),
				errdetail("Its status is \"%s\".", rp_node_status_name(status)),
				errhint("Call replp2p.wait_for_ready() first."));
	return node;
}

/* ERROR unless name is a valid name of a node or group. */
void
rp_name_required(const char *what, const char *name)
{
	size_t length = strlen(name);
	const char *wrong = NULL;
	P2pId id;

	if (length == 0)
		wrong = "It is empty.";
	else if (p2p_id_from_text(name, &id))
		wrong = "It looks like the id of a node.";
	else if (length >= NAMEDATALEN)
		wrong = "It is longer than 63 bytes.";
	else if (name[0] == ' ' || name[length - 1] == ' ')
		wrong = "It begins or ends with a space.";
	for (const char *c = name; *c != '\0' && wrong == NULL; c++)
	{
		if (*c == ',')
			wrong = "It contains a comma.";
		else if ((unsigned char) *c < ' ' || *c == 0x7f)
			wrong = "It contains a control character.";
	}
	if (wrong != NULL)
		ereport(ERROR, errcode(ERRCODE_INVALID_NAME),
				errmsg("invalid name of a %s: \"%s\"", what, name), errdetail_internal("%s", wrong),
				errhint("Use a short name of letters, digits, '-' and '_'."));
}

/* ERROR if local_node has a row, so that this database is a node or a clone. */
static void
row_absent_required(void)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT node_name, group_name, system_identifier, database_oid"
					   " FROM replp2p.local_node",
					   SPI_OK_SELECT, NULL, 0) > 0)
	{
		rp_node_clone_refuse(DatumGetInt64(rp_column(0, 3)), DatumGetObjectId(rp_column(0, 4)));
		ereport(ERROR, errcode(ERRCODE_DUPLICATE_OBJECT),
				errmsg("this database is already node \"%s\" of group \"%s\"",
					   NameStr(*DatumGetName(rp_column(0, 1))),
					   NameStr(*DatumGetName(rp_column(0, 2)))),
				errhint("A database can belong to only one group. To leave the group, call "
						"replp2p.leave_group()."));
	}
	rp_catalog_close(&catalog);
}

/* Does shared memory have a free entry for a node? */
static bool
entry_is_free(void)
{
	bool found = false;

	LWLockAcquire(&rp_shared->lock, LW_SHARED);
	for (int i = 0; i < rp_shared->max_nodes && !found; i++)
		found = !rp_shared->nodes[i].in_use;
	LWLockRelease(&rp_shared->lock);
	return found;
}

void
rp_former_node_absent_required(int wait_ms)
{
	int64 until_us = rp_monotonic_us() + wait_ms * INT64CONST(1000);

	while (rp_node_find(MyDatabaseId) != NULL)
	{
		rp_launcher_wake();
		if (!rp_status_sleep(NULL, until_us))
			ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
					errmsg("the former node of this database is still being removed"),
					errhint("Try again in a few seconds. If this continues, see the server log."));
	}
	ConditionVariableCancelSleep();
}

/* ERROR if this database is a node already, or if the cluster has no room for another one. */
void
rp_node_absent_required(void)
{
	row_absent_required();
	rp_former_node_absent_required(SWEEP_WAIT_MS);
	if (!entry_is_free())
		ereport(ERROR, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				errmsg("cannot create node: limit of %d databases reached (replp2p.max_databases)",
					   rp_max_databases),
				errhint("Raise replp2p.max_databases and restart the server."));
}

/*
 * Take RP_LOCK_NODE, repeat the checks under the lock, and register what must happen when the
 * transaction ends (node/lifecycle/at_commit.c).
 */
void
rp_setup_begin(void)
{
	Oid local_node = rp_catalog_table("local_node");

	if (!OidIsValid(local_node))
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("extension \"replp2p\" is not installed in this database"),
				errhint("Run CREATE EXTENSION replp2p."));
	rp_own_lock(RP_LOCK_NODE, RP_EXCLUSIVE);
	LockRelationOid(local_node, RowExclusiveLock); /* against DROP EXTENSION */
	row_absent_required();
	rp_former_node_absent_required(0);

	/*
	 * There is neither a row nor an entry. If there is a key file, a crash left it behind after
	 * the file was written and before the commit, and no process uses it.
	 */
	rp_identity_remove(MyDatabaseId);
	rp_at_commit_start_node();
}

/*
 * Delete the schema changes of a former group. If this database keeps its tables, those that it has
 * applied remain: the join completes these, and runs the others (join/differences/replay.c). Needs
 * an open catalog.
 */
static void
schema_log_clear(bool keeps_tables)
{
	RpArg args[] = {rp_arg_bool(keeps_tables)};

	rp_catalog_run("DELETE FROM replp2p.schema_log l WHERE NOT $1"
				   " OR EXISTS (SELECT FROM replp2p.schema_states s"
				   " WHERE (s.author_id, s.author_epoch, s.xid, s.number)"
				   "  = (l.author_id, l.author_epoch, l.xid, l.number) AND s.state = 'ignored')",
				   SPI_OK_DELETE, args, lengthof(args));
	rp_catalog_run("DELETE FROM replp2p.schema_states WHERE NOT $1 OR state = 'ignored'",
				   SPI_OK_DELETE, args, lengthof(args));
}

/* Insert the rows of a new node and write its key file. The caller has called rp_setup_begin(). */
void
rp_setup_insert(const RpNewNode *node)
{
	const RpIdentity *me = node->identity;
	/*
	 * Rows of a former group refer to its members by slot numbers that are now reused. Apply may
	 * have committed some even after the node had left. But rows that an earlier join has replaced
	 * may be nowhere else.
	 */
	static const char *const former[] = {
		"members",          "membership",          "handler_changes",
		"table_handlers",   "failed_transactions", "skipped_changes",
		"displaced_rows",   "displacing_rows",     "sibling_rows",
		"table_changes",    "verified_tables",     "violated_keys",
		"rejoining",        "truncated_tables",    "sequence_marks",
		"doubted_tables",   "owed_values",         "turns",
		"skipped_commands", "forgotten_seqs",      "sent_mark",
		"included_tables",  "closed_tables",       "led_sequences",
		"sequence_reports", "void_steps",          "exemptions"};
	bool is_rejoining = rp_catalog_has_row("rejoining");
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_local_node_is_removed())
		rp_catalog_run("DELETE FROM replp2p.removed_node", SPI_OK_DELETE, NULL, 0);
	schema_log_clear(node->differences);
	if (node->status != RP_NODE_CREATING) /* the settings of the group count */
		rp_catalog_run("DELETE FROM replp2p.restored_settings", SPI_OK_DELETE, NULL, 0);
	if (!node->differences || !is_rejoining)
		rp_catalog_run("DELETE FROM replp2p.former_node", SPI_OK_DELETE, NULL, 0);
	if (node->status == RP_NODE_CREATING)
	{
		rp_catalog_run("DELETE FROM replp2p.void_rows", SPI_OK_DELETE, NULL, 0);
		rp_catalog_run("DELETE FROM replp2p.outdated_rows", SPI_OK_DELETE, NULL, 0);
	}
	if (node->status != RP_NODE_CREATING || !is_rejoining)
		rp_catalog_run("DELETE FROM replp2p.awaited_members", SPI_OK_DELETE, NULL, 0);
	if ((node->status != RP_NODE_CREATING || !is_rejoining) && rp_catalog_has_row("landmarks"))
		rp_catalog_run("DELETE FROM replp2p.landmarks", SPI_OK_DELETE, NULL, 0);
	if (is_rejoining)
		rp_silent_change_note(InvalidOid);
	rp_applied_vector_clear();
	for (size_t i = 0; i < lengthof(former); i++)
	{
		if (OidIsValid(rp_catalog_table(former[i]))) /* the extension may not be updated yet */
			rp_catalog_run(psprintf("DELETE FROM replp2p.%s", former[i]), SPI_OK_DELETE, NULL, 0);
	}
	rp_catalog_run("DELETE FROM replp2p.conflict_history WHERE conflict_type <> 'replaced'"
				   " AND unsent IS NULL",
				   SPI_OK_DELETE, NULL, 0);
	/* the slots of the lost rows that stay will belong to other members */
	rp_catalog_run("UPDATE replp2p.conflict_history SET local_slot = NULL, remote_slot = NULL"
				   " WHERE remote_slot IS NOT NULL",
				   SPI_OK_UPDATE, NULL, 0);
	{
		RpArg args[] = {
			rp_arg_bytes(&me->self.id, P2P_ID_SIZE),
			rp_arg_int4((int32) me->self.epoch),
			rp_arg_name(node->name),
			rp_arg_text(node->dsn),
			rp_arg_bytes(&me->group, P2P_ID_SIZE),
			rp_arg_name(node->group_name),
			rp_arg_bytes(me->public_key, P2P_PUBLIC_KEY_SIZE),
			rp_arg_int8((int64) GetSystemIdentifier()),
			rp_arg_oid(MyDatabaseId),
			rp_arg_text(rp_node_status_name(node->status)),
			rp_arg_text(node->sponsor_dsn),
			rp_arg_bytes(node->sponsor, P2P_ID_SIZE),
			rp_arg_bool(node->differences),
		};

		rp_catalog_run(
			"INSERT INTO replp2p.local_node (node_id, epoch, node_name, dsn, group_id,"
			" group_name, public_key, system_identifier, database_oid, status,"
			" sponsor_dsn, sponsor_id, copy_differences, last_conflict)"
			" SELECT $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, coalesce(max(id), 0)"
			" FROM replp2p.conflict_history",
			SPI_OK_INSERT, args, lengthof(args));
	}
	rp_member_insert(RP_SELF, &me->self, node->name, node->dsn, me->public_key);
	{
		RpArg args[] = {rp_arg_text(rp_role_name(node->role))};

		rp_catalog_run("UPDATE replp2p.members SET role = $1 WHERE slot = 0", SPI_OK_UPDATE, args,
					   lengthof(args));
	}
	rp_catalog_close(&catalog);

	/* nobody is there to remove an obstacle when a node joins again automatically */
	if (!is_rejoining)
	{
		rp_publications_check(ERROR);
		rp_subscriptions_check(NULL);
	}
	rp_identity_write(MyDatabaseId, me);
	rp_key_copy_write(me);
}

/* SQL: replp2p.check_prerequisites(), called by the script of CREATE EXTENSION. */
Datum
rp_sql_check_prerequisites(PG_FUNCTION_ARGS)
{
	(void) fcinfo;
	rp_check_prerequisites(ERROR);
	rp_publications_check(ERROR);
	PG_RETURN_VOID();
}
