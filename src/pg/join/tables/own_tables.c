/*
 * own_tables.c
 *	  Copies the tables of replp2p from the sponsor, and adapts their rows to this node.
 *
 * Some of our tables describe the group, such as the membership log, the schema log and the
 * displaced rows. replp2p._special_tables() lists them. A new node cannot build these tables from
 * the change logs, because the logs are trimmed. So the last transaction of the copy takes them
 * from the sponsor's snapshot, in two steps:
 *
 *	  copy		Copy the rows. Reset the columns that have a meaning only on the sponsor, such as
 *				its xids and process ids.
 *	  complete	When the schema is complete, fill the tables that each node keeps for itself: the
 *				conflict handlers in force, and replp2p.members.
 *
 * For example, c joins through a. The snapshot of a has 120 transactions of a, and 45 of b. The
 * copied membership log names a, b and c. From the log and the snapshot, c gets these rows in
 * replp2p.members:
 *
 *	  node_name	 applied_seq  required_seq
 *	  a			 120		  120
 *	  b			 45			  45
 *
 * So apply on c continues with transaction 46 of b. It may look up the versions of copied rows once
 * c stores the change logs up to required_seq (see "Versions" in join/worker/copy.c).
 *
 * A relay copies only the logs of members, handlers and turns. A node that rewinds is a member
 * already, so it keeps its own membership log, turns and list of members.
 *
 * Called by join/worker/copy.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xlog.h"
#include "replication/origin.h"
#include "storage/lmgr.h"

#include "conflict/handlers_catalog.h"
#include "join/tables/own_tables.h"
#include "membership/members.h"
#include "membership/membership.h"
#include "membership/membership_row.h"
#include "node/names.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "tables/replicated.h"
#include "transfer/key_table.h"
#include "transfer/list_columns.h"
#include "transfer/lists.h"
#include "transfer/receive_table.h"

/* Return whether a table contains the log of members, handlers or turns. A relay needs it. */
static bool
is_about_group(const char *schema, const char *table)
{
	return rp_table_is_never_void(schema, table) ||
		   (strcmp(schema, RP_SCHEMA) == 0 && strcmp(table, RP_HANDLER_LOG) == 0);
}

/* Delete the rows of a table of replp2p that are about to be copied. */
static void
special_rows_clear(const char *schema, const char *table, Relation rel)
{
	char *condition;
	Oid relid;

	if (rp_copy_special_table(schema, table, &relid, &condition))
		rp_join_rows_clear(rel, condition);
}

/*
 * Adapt the copied table table_changes to this node. ERROR if the sponsor has not captured one of
 * its schema changes yet. Such a row has no seq, and only the sponsor can find the seq from the
 * xid.
 */
static void
table_changes_take_over(void)
{
	if (rp_catalog_execute("SELECT FROM replp2p.table_changes WHERE seq IS NULL", SPI_OK_SELECT,
						   NULL, 0) > 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("the sponsor does not know the version of a schema change yet"),
				errhint("The join is retried automatically."));
	/* the sponsor's xids mean nothing on this server */
	(void) rp_catalog_execute("UPDATE replp2p.table_changes SET xid = 0", SPI_OK_UPDATE, NULL, 0);
	(void) rp_catalog_execute(
		"SELECT setval(pg_get_serial_sequence('replp2p.table_changes', 'position'),"
		" max(position)) FROM replp2p.table_changes",
		SPI_OK_SELECT, NULL, 0);
}

/*
 * Adapt the copied table schema_states to this node. The copied rows stand for the materialized
 * views that the sponsor has still to fill, so this node must fill these views, too. An index that
 * the sponsor has still to build is a part of the copied schema (transfer/undumped.c).
 */
static void
schema_states_take_over(void)
{
	(void) rp_catalog_execute(
		"UPDATE replp2p.schema_states SET state = 'waiting', pid = NULL, error_message = NULL,"
		" error_hint = NULL, attempts = 0, next_attempt = now(), since = now()",
		SPI_OK_UPDATE, NULL, 0);
	/* the positions come from this sequence, and new ones must follow the copied ones */
	(void) rp_catalog_execute("SELECT setval('replp2p.failed_transactions_id_seq', max(position))"
							  " FROM replp2p.schema_states",
							  SPI_OK_SELECT, NULL, 0);
}

/* Open the tables of replp2p that this node copies, and announce the requests for their rows. */
static List *
special_tables_open(RpJoin *join, P2pCopy *copy)
{
	RpJoinRows *rows = rp_join_list(join, P2P_COPY_SPECIAL_TABLES);
	List *tables = NIL;

	for (int i = 0; i < rows->nrows; i++)
	{
		const char *schema = rp_join_text(rows, i, RP_LIST_SPECIAL_SCHEMA);
		const char *table = rp_join_text(rows, i, RP_LIST_SPECIAL_NAME);
		Oid relation = rp_table_of(schema, table);

		/* a rewind has applied all rows of some tables already, and a relay needs only a few */
		if (join->rewinds ? rp_table_is_never_void(schema, table)
						  : rp_node_is_relay(join->node) && !is_about_group(schema, table))
			continue;
		if (!OidIsValid(relation))
			ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
					errmsg("table \"%s.%s\" of the sponsor does not exist here", schema, table),
					errhint("Use the same version of replp2p on both servers."));
		tables = lappend(tables, table_open(relation, RowExclusiveLock));
		rp_join_request(copy, P2P_COPY_SPECIAL_ROWS, llast(tables));
		rp_join_ask_ahead(join, copy);
	}
	return tables;
}

void
rp_join_own_tables_copy(RpJoin *join)
{
	P2pCopy *copy = palloc(sizeof(P2pCopy));
	List *tables = special_tables_open(join, copy);
	ListCell *cell;

	foreach(cell, tables)
	{
		Relation rel = lfirst(cell);

		rp_worker_check(join->node, RP_WORKER_JOIN);
		rp_join_request(copy, P2P_COPY_SPECIAL_ROWS, rel);
		/* a former member still has its old rows */
		if (rp_join_had_tables(join))
			special_rows_clear(copy->schema, copy->table, rel);
		(void) rp_join_copy_rows(join, copy, rel);
		table_close(rel, NoLock);
	}
	table_changes_take_over();
	schema_states_take_over();
	/*
	 * The node that has closed a table may not know this new node, and then does not wait for our
	 * confirmation. So refuse the writes of our clients to the table at once.
	 */
	(void) rp_catalog_execute("UPDATE replp2p.closed_tables SET is_enforced = true", SPI_OK_UPDATE,
							  NULL, 0);
}

/*
 * Adapt the copied displaced rows: from now on, their known_seq counts transactions of the sponsor
 * (conflict/displaced_notes.c). If the sponsor itself got a row by a join (known_slot is not 0),
 * all of the sponsor's transactions are later, so known_seq becomes 0.
 */
static void
displaced_rows_take_over(RpJoin *join)
{
	RpArg args[] = {rp_arg_bytes(&join->sponsor, P2P_ID_SIZE)};

	(void) rp_catalog_execute(
		"UPDATE replp2p.displaced_rows"
		" SET known_seq = CASE known_slot WHEN 0 THEN known_seq ELSE 0 END, known_slot ="
		"  (SELECT slot FROM replp2p.members WHERE node_id = $1 ORDER BY epoch DESC LIMIT 1)",
		SPI_OK_UPDATE, args, lengthof(args));
}

/* Read a conflict handler from the sponsor's answer. */
static void
handler_read(const RpJoinRows *rows, int i, RpHandlerRow *row, RpChangeVersion *made)
{
	memset(row, 0, sizeof(*row));
	memset(made, 0, sizeof(*made));
	rp_join_id(rp_join_text(rows, i, RP_LIST_HANDLER_AUTHOR_ID), &row->author.id);
	row->author.epoch = (uint32) rp_join_number(rows, i, RP_LIST_HANDLER_AUTHOR_EPOCH);
	row->serial = rp_join_number(rows, i, RP_LIST_HANDLER_SERIAL);
	strlcpy(row->schema, rp_join_text(rows, i, RP_LIST_HANDLER_SCHEMA), sizeof(row->schema));
	strlcpy(row->table, rp_join_text(rows, i, RP_LIST_HANDLER_TABLE), sizeof(row->table));
	strlcpy(row->column, rp_join_text(rows, i, RP_LIST_HANDLER_COLUMN), sizeof(row->column));
	strlcpy(row->setting, rp_join_text(rows, i, RP_LIST_HANDLER_SETTING), sizeof(row->setting));
	strlcpy(row->function, rp_join_text(rows, i, RP_LIST_HANDLER_FUNCTION), sizeof(row->function));
	made->version.dot.origin = row->author;
	made->version.dot.seq = rp_join_number(rows, i, RP_LIST_HANDLER_SEQ);
	made->version.stamp = rp_join_number(rows, i, RP_LIST_HANDLER_STAMP);
	made->settled = rp_join_bool(rows, i, RP_LIST_HANDLER_IS_SETTLED);
	strlcpy(row->owner, rp_join_text(rows, i, RP_LIST_HANDLER_OWNER), sizeof(row->owner));
}

/*
 * Record the conflict handlers that are in force at the sponsor. The copied table handler_changes
 * is not enough: its rows have no versions, and the change logs no longer have the versions of old
 * changes. A change that is settled at the sponsor is settled everywhere.
 */
static void
handlers_take_over(RpJoin *join)
{
	RpJoinRows *rows = rp_join_list(join, P2P_COPY_HANDLERS);
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	for (int i = 0; i < rows->nrows; i++)
	{
		RpHandlerRow row;
		RpChangeVersion made;
		Oid relid;
		AttrNumber attno;

		handler_read(rows, i, &row, &made);
		/* the sponsor has made this change, and has not captured it yet */
		if (made.version.dot.seq == 0)
			ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
					errmsg("the sponsor does not know the version of a conflict handler yet"),
					errhint("The join is retried automatically."));
		rp_handler_row_resolve(&row, &relid, &attno);
		(void) rp_handler_entry_add(join->node, &row, relid, attno, &made);
	}
	rp_catalog_close(&catalog);
}

/*
 * ERROR unless the copied table membership has the admission of this node. Needs an open catalog.
 */
static void
own_admission_required(const RpJoin *join)
{
	RpArg args[] = {
		rp_arg_bytes(&join->me.self.id, P2P_ID_SIZE),
		rp_arg_int4((int32) join->me.self.epoch),
		rp_arg_char(RP_MEMBERSHIP_ADMIT),
	};

	if (rp_catalog_run("SELECT FROM replp2p.membership WHERE subject_id = $1 AND subject_epoch = $2"
					   " AND change = $3",
					   SPI_OK_SELECT, args, lengthof(args)) == 0)
		ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
				errmsg("the sponsor's snapshot does not contain the admission of this node"),
				errhint("The join is retried automatically."));
}

/*
 * Record the last seq of each member that has left. If the sponsor no longer needs a former member
 * (membership/release.c), this node gets no change log of that member, and the copy has all of the
 * member's transactions.
 */
static void
left_seqs_copy(const RpJoinRows *rows)
{
	for (int i = 0; i < rows->nrows; i++)
	{
		P2pId id;

		rp_join_id(rp_join_text(rows, i, RP_LIST_LEFT_ID), &id);
		{
			RpArg args[] = {
				rp_arg_bytes(&id, P2P_ID_SIZE),
				rp_arg_text(rp_join_text(rows, i, RP_LIST_LEFT_EPOCH)),
				rp_arg_text(rp_join_text(rows, i, RP_LIST_LEFT_SEQ)),
			};

			rp_catalog_run("UPDATE replp2p.members SET left_seq = $3::bigint"
						   " WHERE node_id = $1 AND epoch = $2::integer AND status = 'left'",
						   SPI_OK_UPDATE, args, lengthof(args));
			if (rp_join_bool(rows, i, RP_LIST_LEFT_IS_DONE))
				rp_catalog_run(
					"UPDATE replp2p.members SET is_done = true, has_log = false,"
					" applied_seq = $3::bigint, required_seq = $3::bigint"
					" WHERE node_id = $1 AND epoch = $2::integer AND status <> 'admitted'",
					SPI_OK_UPDATE, args, lengthof(args));
		}
	}
}

/* Record up to which seq the snapshot covers an origin. Needs an open catalog. */
static void
required_seq_set(const P2pVectorEntry *entry)
{
	RpArg args[] = {
		rp_arg_bytes(&entry->origin.id, P2P_ID_SIZE),
		rp_arg_int4((int32) entry->origin.epoch),
		rp_arg_int8((int64) entry->seq),
	};

	if (rp_catalog_run("UPDATE replp2p.members SET required_seq = $3, applied_seq = $3"
					   " WHERE node_id = $1 AND epoch = $2",
					   SPI_OK_UPDATE, args, lengthof(args)) != 1)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("the sponsor's snapshot has changes of a node that its membership log "
					   "does not contain"),
				errhint("Join with an invite of another member."));
}

/*
 * Accept all stamps up to the greatest one in the copy. Apply normally delays a transaction whose
 * stamp is far ahead of group time. But the members may have accepted such a stamp, and then their
 * later transactions have even greater ones. Needs an open catalog.
 */
static void
stamps_accept(const RpJoin *join)
{
	RpArg args[] = {rp_arg_int8(join->stamp)};

	rp_catalog_execute("UPDATE replp2p.members SET accepted_stamp = $1 WHERE slot > 0",
					   SPI_OK_UPDATE, args, lengthof(args));
}

/*
 * Set the progress of the replication origins of present members. This includes members of which
 * the snapshot has no transaction, because a failed attempt may have left progress under the same
 * replication origin id.
 */
static void
progress_set(RpJoin *join)
{
	uint64 n = rp_catalog_run("SELECT node_id, epoch FROM replp2p.members"
							  " WHERE slot > 0 AND has_origin",
							  SPI_OK_SELECT, NULL, 0);
	P2pOrigin *origins = palloc(sizeof(P2pOrigin) * n + 1);

	for (uint64 i = 0; i < n; i++)
	{
		rp_column_bytes(i, 1, &origins[i].id, P2P_ID_SIZE);
		origins[i].epoch = (uint32) DatumGetInt32(rp_column(i, 2));
	}
	for (uint64 i = 0; i < n; i++)
	{
		char name[RP_ORIGIN_NAME_SIZE];
		RepOriginId origin;

		rp_origin_name(join->node->dboid, &origins[i], name, sizeof(name));
		origin = replorigin_by_name(name, false);
		LockRelationOid(ReplicationOriginRelationId, RowExclusiveLock);
		/* in place of a remote LSN, our replication origins store the last applied seq */
		replorigin_advance(origin, (XLogRecPtr) p2p_vector_get(&join->vector, &origins[i]),
						   GetXLogInsertRecPtr(), true, true);
		UnlockRelationOid(ReplicationOriginRelationId, RowExclusiveLock);
	}
}

/* Register the members, and record up to which seq the snapshot covers each of them. */
static void
members_take_over(RpJoin *join)
{
	RpJoinRows *left = rp_join_list(join, P2P_COPY_LEFT_MEMBERS);
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	own_admission_required(join);
	rp_membership_register_all(join->node);
	left_seqs_copy(left);
	for (uint32 i = 0; i < join->vector.count; i++)
	{
		if (!p2p_origin_equal(&join->vector.entries[i].origin, &join->me.self))
			required_seq_set(&join->vector.entries[i]);
	}
	stamps_accept(join);
	/*
	 * The server tracks the progress of only a few replication origins. So set none for former
	 * members: applied_seq has their progress, and apply drops their origins
	 * (membership/origins.c).
	 */
	rp_catalog_run("UPDATE replp2p.members SET has_origin = false WHERE status <> 'admitted'",
				   SPI_OK_UPDATE, NULL, 0);
	progress_set(join);
	rp_catalog_close(&catalog);
}

/*
 * Record up to which seq the snapshot of a rewind covers each origin. This includes this node,
 * because the versions of all rows now come from the change logs, also for rows that this node
 * wrote.
 */
static void
required_seqs_set(const RpJoin *join)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	for (uint32 i = 0; i < join->vector.count; i++)
		required_seq_set(&join->vector.entries[i]);
	rp_catalog_close(&catalog);
}

void
rp_join_own_tables_complete(RpJoin *join)
{
	handlers_take_over(join);
	if (join->rewinds)
		required_seqs_set(join);
	else
		members_take_over(join);
	displaced_rows_take_over(join);
}
