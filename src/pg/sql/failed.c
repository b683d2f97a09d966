/*
 * failed.c
 *	  retry_failed() and skip_failed(): SQL functions for transactions that the apply worker cannot
 *	  apply (apply/fail/failed_changes.c).
 *
 * skip_failed() also ends the build of an index or view (schema/run/pending.c).
 *
 * Both functions take effect when the caller's transaction commits. The apply worker then wakes up
 * and retries all blocked origins.
 *
 * The apply worker writes the rows of replp2p.failed_transactions. These functions only read them,
 * without a row lock, so the apply worker never waits for a user's transaction.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_class.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "apply/fail/failed_changes.h"
#include "membership/setup.h"
#include "node/lifecycle/at_commit.h"
#include "node/shmem.h"
#include "node/status/events.h"
#include "query/catalog.h"
#include "query/published.h"
#include "support/settings.h"
#include "tables/replicated.h"

PG_FUNCTION_INFO_V1(rp_retry_failed);
PG_FUNCTION_INFO_V1(rp_skip_failed);

static void failure_required(int64 id);
static void skip_report(RpNode *node, int64 id, const char *role);
static bool schema_change_ignore(RpNode *node, int64 id);
static void superuser_required(void);
static bool change_is_refused(void);
static Oid skipping_required(int64 id);
static int more_tables_read(int64 id, Oid **more);
static bool owns_table(Oid table);

/* Return whether a failed change has ever had this id. */
static bool
was_given(int64 id)
{
	RpArg args[] = {rp_arg_int8(id)};

	return rp_catalog_run("SELECT FROM replp2p.failed_transactions_id_seq"
						  " WHERE is_called AND $1 BETWEEN 1 AND last_value",
						  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/*
 * SQL: retry_failed(id bigint): retry a blocked transaction now. It is not an error if apply has
 * already retried it successfully.
 */
Datum
rp_retry_failed(PG_FUNCTION_ARGS)
{
	RpCatalog catalog;
	RpNode *node;

	rp_arg_required(fcinfo, 0, "id");
	rp_writable_required("replp2p.retry_failed()");
	node = rp_node_required();
	rp_catalog_open(&catalog);
	if (!was_given(PG_GETARG_INT64(0)))
		failure_required(PG_GETARG_INT64(0));
	rp_catalog_close(&catalog);
	rp_members_changed(node);
	PG_RETURN_VOID();
}

/* SQL: skip_failed(id bigint): never apply the failing change on this node. */
Datum
rp_skip_failed(PG_FUNCTION_ARGS)
{
	RpCatalog catalog;
	RpNode *node;
	int64 id;
	bool may;
	Oid table;
	Oid *more;
	int nmore;

	rp_arg_required(fcinfo, 0, "id");
	rp_writable_required("replp2p.skip_failed()");
	node = rp_node_required();
	id = PG_GETARG_INT64(0);
	if (schema_change_ignore(node, id))
		PG_RETURN_VOID();
	rp_catalog_open(&catalog);
	failure_required(id);
	table = skipping_required(id);
	nmore = more_tables_read(id, &more);
	rp_catalog_close(&catalog);
	may = owns_table(table);
	for (int i = 0; i < nmore; i++)
		may &= owns_table(more[i]);
	if (!may)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("must be owner of the table to skip its changes"),
				errhint("Ask the owner of the table or a superuser to call this function. If "
						"the table does not exist here, only a superuser can."));
	{
		RpArg args[] = {rp_arg_int8(id), rp_arg_oid(table)};
		const char *role = GetUserNameFromId(GetUserId(), false);

		rp_catalog_open(&catalog);
		if (rp_catalog_run(
				"INSERT INTO replp2p.skipped_changes (slot, seq, change, relation, more_relations,"
				" operation, key, key_image, remote_row, remote_image, error_message)"
				" SELECT slot, seq, change, $2, more_relations, operation, key, key_image,"
				" remote_row, remote_image,"
				" error_message FROM replp2p.failed_transactions WHERE id = $1"
				" ON CONFLICT DO NOTHING",
				SPI_OK_INSERT, args, lengthof(args)) == 0)
			ereport(NOTICE, errmsg("this change is already marked to be skipped"));
		else
			skip_report(node, id, role);
		rp_catalog_close(&catalog);
	}
	rp_members_changed(node);
	PG_RETURN_VOID();
}

/* Report that a failed change is skipped. Called between catalog open and close. */
static void
skip_report(RpNode *node, int64 id, const char *role)
{
	if (rp_catalog_run("SELECT slot::integer, seq, coalesce(operation, 'a change'),"
					   " coalesce(schema_name, '')::text, coalesce(table_name, '')::text"
					   " FROM replp2p.failed_transactions WHERE id = $1",
					   SPI_OK_SELECT, (RpArg[]) {rp_arg_int8(id)}, 1) == 0)
		return;
	rp_event_report_at_commit(node, (RpEvent) {RP_EVENT_CHANGE_SKIPPED},
							  "role \"%s\" has skipped a change of transaction " INT64_FORMAT
							  " of node \"%s\" on node \"%s\" (%s)",
							  role, DatumGetInt64(rp_column(0, 2)),
							  rp_member_name(node, DatumGetInt32(rp_column(0, 1))),
							  rp_member_name(node, RP_SELF),
							  rp_change_text(TextDatumGetCString(rp_column(0, 3)),
											 TextDatumGetCString(rp_column(0, 4)),
											 TextDatumGetCString(rp_column(0, 5))));
}

/*
 * If this is the id of a command that a schema worker completes, let it be ignored, and return
 * true. Only a superuser can do that.
 */
static bool
schema_change_ignore(RpNode *node, int64 id)
{
	RpArg args[] = {rp_arg_int8(id)};

	if (rp_catalog_execute("SELECT FROM replp2p.schema_states WHERE position = $1"
						   " AND state <> 'ignored'",
						   SPI_OK_SELECT, args, lengthof(args)) == 0)
		return false;
	superuser_required();
	(void)
		rp_catalog_execute("UPDATE replp2p.schema_states SET state = 'ignored' WHERE position = $1",
						   SPI_OK_UPDATE, args, lengthof(args));
	(void) rp_catalog_execute(
		"SELECT pg_terminate_backend(a.pid) FROM replp2p.schema_states s"
		" JOIN pg_stat_activity a ON a.pid = s.pid AND a.backend_type = 'replp2p schema'"
		" WHERE s.position = $1",
		SPI_OK_SELECT, args, lengthof(args));
	rp_event_report_at_commit(node, (RpEvent) {RP_EVENT_CHANGE_SKIPPED},
							  "role \"%s\" has skipped schema change " INT64_FORMAT
							  " on node \"%s\"",
							  GetUserNameFromId(GetUserId(), false), id,
							  rp_member_name(node, RP_SELF));
	return true;
}

static void
superuser_required(void)
{
	if (!superuser())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("must be superuser to skip a schema change"),
				errhint("Ask a superuser to call this function."));
}

/*
 * Select a row of failed_transactions, for skipping_required; ERROR if it does not exist. Called
 * between catalog open and close.
 */
static void
failure_required(int64 id)
{
	RpArg args[] = {rp_arg_int8(id)};

	if (rp_catalog_run(
			"SELECT change IS NOT NULL, coalesce(schema_name, ''), coalesce(table_name, ''),"
			" sqlstate, m.status = 'evicted', relation"
			" FROM replp2p.failed_transactions JOIN replp2p.members m USING (slot) WHERE id = $1",
			SPI_OK_SELECT, args, lengthof(args)) == 0)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_OBJECT),
				errmsg("there is no failed change " INT64_FORMAT, id),
				errhint("See replp2p.failed_changes. The change may have been applied in the "
						"meantime."));
}

/*
 * May the change in the row that failure_required has selected be skipped even if it concerns a
 * table of the extension? It may if every node refuses it. It also may if its origin was evicted,
 * since nothing else completes an eviction when the origin has sent what no node can apply.
 */
static bool
change_is_refused(void)
{
	char sqlstate[6];

	rp_column_text(0, 4, sqlstate, sizeof(sqlstate));
	return DatumGetBool(rp_column(0, 5)) ||
		   strcmp(sqlstate, unpack_sql_state(RP_REFUSED_CHANGE)) == 0;
}

/*
 * ERROR unless the change in the row that failure_required has selected may be skipped. Returns its
 * table, or InvalidOid if this database has no such table.
 */
static Oid
skipping_required(int64 id)
{
	char schema[NAMEDATALEN];
	char table[NAMEDATALEN];
	bool is_refused = change_is_refused();

	if (!DatumGetBool(rp_column(0, 1)))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot skip failed change " INT64_FORMAT ": the error is not caused by "
					   "a single change",
					   id),
				errhint("Remove the cause that replp2p.failed_changes shows, then call "
						"replp2p.retry_failed()."));
	rp_column_name(0, 2, schema);
	rp_column_name(0, 3, table);
	if (strcmp(schema, RP_SCHEMA) == 0 && strcmp(table, RP_SCHEMA_LOG) == 0)
		superuser_required();
	else if (strcmp(schema, RP_SCHEMA) == 0 && !is_refused)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot skip a change of table \"%s.%s\"", schema, table),
				errdetail("The table belongs to the extension, and all nodes must apply its "
						  "changes."),
				errhint("Remove the cause that replp2p.failed_changes shows, then call "
						"replp2p.retry_failed()."));
	return DatumGetObjectId(rp_column(0, 6));
}

/*
 * Read the tables of a TRUNCATE after the first one; InvalidOid for a table that does not exist
 * here. Returns their number. Called between catalog open and close; the array outlives the close,
 * as it is in the memory context that was current before the open.
 */
static int
more_tables_read(int64 id, Oid **more)
{
	RpArg args[] = {rp_arg_int8(id)};
	uint64 n = rp_catalog_run(
		"SELECT unnest(more_relations) FROM replp2p.failed_transactions WHERE id = $1",
		SPI_OK_SELECT, args, lengthof(args));

	*more = SPI_palloc(sizeof(Oid) * Max(n, 1));
	for (uint64 i = 0; i < n; i++)
		(*more)[i] = DatumGetObjectId(rp_column(i, 1));
	return (int) n;
}

/* Does the caller have the rights of the table's owner? For a missing table: is it a superuser? */
static bool
owns_table(Oid table)
{
	HeapTuple tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(table));
	bool owns;

	if (!HeapTupleIsValid(tuple))
		return superuser();
	owns = has_privs_of_role(GetUserId(), ((Form_pg_class) GETSTRUCT(tuple))->relowner);
	ReleaseSysCache(tuple);
	return owns;
}
