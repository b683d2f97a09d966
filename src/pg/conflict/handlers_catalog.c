/*
 * handlers_catalog.c
 *	  Changes of conflict handlers and column merges on disk: replp2p.handler_changes, which is
 *	  replicated, and replp2p.table_handlers, which belongs to this node.
 *
 * The transaction that makes or applies a change inserts a row into both tables. That has two
 * effects. Capture reads table_handlers under its historic snapshot, so it sends old values of
 * counter columns from exactly that commit on. And a process that locks a table and then reads
 * table_handlers knows every change that any row of the table may have seen.
 *
 * The version of a change that is made on this node is unknown until capture has processed its
 * commit. Until then seq is null in table_handlers, and the version index finds the version by the
 * row's xmin. That is the xid of the transaction, because only the extension writes this table, and
 * it stores the seq with each later update of such a row.
 *
 * Settling. A member that has acknowledged change C makes no more versions that have not seen C. An
 * acknowledgement counts only once everything that the member committed before it is applied here.
 * So when C is stable, this node has applied every version that has not seen C. Once everything
 * that is applied at that moment is stable, all those versions are stable, and C is settled:
 *
 *	  new entry					settle_at is null
 *	  C is stable				settle_at = the applied vector at this time
 *	  settle_at is stable		settled = true
 *
 * "Stable" here also means that follow-up work for displaced rows and touched keys is done
 * (rp_droppable_seq). So all comparisons that displaced rows need are made while the handler epochs
 * are still known. After that, versions that have not seen the settled change are ignored
 * (handlers.c: is_past()).
 *
 * A settled change supersedes all lesser ones of the same table, or of the same column.
 *
 * Authorization. Every member may change the handler of every table that can be replicated, in its
 * own name. The rows are not signed, because the batch is, and its origin must be the author. So a
 * row in a stream is refused if the origin of the stream is not the row's author, if its serial is
 * not greater than all serials of its author that are stored here, or if it concerns a table of the
 * server, of the extension, or one whose owner here differs from its owner on the author's node
 * (tables/replicated.c). If the table is created here later, by another role, the change does not
 * concern it either. Only the donor of a join passes on the rows of other authors. Updates, deletes
 * and truncates of handler_changes are refused (apply/write/control.c).
 *
 * Locking. RpNode.handler_changes and handlers_settled tell all processes whether a change may be
 * unsettled. A transaction that adds an entry holds RP_LOCK_HANDLERS in shared mode until it
 * ends, and increments handler_changes after it has acquired the lock. Apply reads that counter
 * in exclusive mode, and publishes it in handlers_settled after it has committed what it found. So
 * either apply sees the entry, or the counter shows that its finding is stale. Apply never waits
 * for the exclusive lock, because a client may hold a conflicting lock for a long time.
 *
 * Called by rules.c for changes that are made here, by apply for those of other nodes and
 * for settling, and by join/tables/own_tables.c for those of the donor.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "executor/tuptable.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/regproc.h"
#include "utils/rel.h"

#include "p2p_buf.h"
#include "p2p_stamp.h"

#include "conflict/handlers_catalog.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "query/published.h"
#include "rights/actor.h"
#include "rights/command_role.h"
#include "rights/owner.h"
#include "server/compat_indexes.h"
#include "server/replica_identity.h"
#include "server/compat_values.h"
#include "support/own_lock.h"
#include "tables/replica_identity.h"
#include "tables/replicated.h"
#include "versions/log_pass.h"
#include "versions/xid_versions.h"

/* Columns of replp2p.handler_changes, in their order. */
enum
{
	CHANGE_AUTHOR_ID = 1,
	CHANGE_AUTHOR_EPOCH,
	CHANGE_SERIAL,
	CHANGE_SCHEMA,
	CHANGE_TABLE,
	CHANGE_OWNER,
	CHANGE_COLUMN,
	CHANGE_SETTING,
	CHANGE_FUNCTION,
	CHANGE_MADE_AT
};

/* How the current transaction has changed table_handlers; cleared when it ends. */
static struct
{
	bool written;
	List *noted;    /* RpHandlerRow * it inserted; in TopTransactionContext */
	uint64 settled; /* for RpNode.handlers_settled, set after the commit; 0: nothing */
	RpNode *node;
} xact_changes;

static uint64 writes = 0; /* transactions of this process that changed table_handlers */

static void row_read(TupleTableSlot *slot, RpHandlerRow *row);
static bool row_translate(const RpApplyTransaction *txn, RpHandlerRow *row);
static void row_resolve_late(RpNode *node, RpHandlerEntry *entry);
static void entry_read(RpHandlerEntry *entry, uint64 i);
static int entry_compare(const void *a, const void *b);
static void entry_update(RpNode *node, const RpHandlerEntry *entry);
static void entry_settle(RpNode *node, RpHandlerEntry *entry, const P2pVector *stable,
						 const P2pVector *applied);
static void superfluous_delete(void);

static const char *const handler_names[] = {
	[RP_LAST_WRITER_WINS] = "last_writer_wins",
	[RP_VECTOR_CLOCK] = "vector_clock",
	[RP_CUSTOM] = "custom",
	[RP_BY_COLUMN] = "by_column",
	[RP_BY_STATEMENT] = "by_statement",
};

static const char *const merge_names[] = {
	[RP_MERGE_NONE] = "none",
	[RP_MERGE_COUNTER] = "counter",
	[RP_MERGE_MAX] = "max",
	[RP_MERGE_MIN] = "min",
};

/* Translate the name of a handler; false if there is none of that name. */
bool
rp_handler_kind_by_name(const char *name, RpHandlerKind *kind)
{
	for (size_t i = 0; i < lengthof(handler_names); i++)
	{
		if (strcmp(handler_names[i], name) == 0)
		{
			*kind = (RpHandlerKind) i;
			return true;
		}
	}
	return false;
}

/* Translate the name of a merge; false if there is none of that name. */
bool
rp_merge_kind_by_name(const char *name, RpMergeKind *kind)
{
	for (size_t i = 0; i < lengthof(merge_names); i++)
	{
		if (strcmp(merge_names[i], name) == 0)
		{
			*kind = (RpMergeKind) i;
			return true;
		}
	}
	return false;
}

/* Transaction callback: after a commit, publish what the transaction has changed. */
static void
handlers_xact_event(XactEvent event, void *arg)
{
	(void) arg;
	if (!xact_changes.written)
		return;
	if (event == XACT_EVENT_COMMIT)
	{
		if (xact_changes.settled != 0)
			pg_atomic_write_u64(&xact_changes.node->handlers_settled, xact_changes.settled);
		writes++;
		if (!rp_in_worker)
			rp_worker_wake(xact_changes.node, RP_WORKER_APPLY); /* to start settling the change */
	}
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
		memset(&xact_changes, 0, sizeof(xact_changes));
}

bool
rp_type_is_mergeable(Oid type)
{
	/* no type: a client has just dropped the column */
	switch (OidIsValid(type) ? getBaseType(type) : InvalidOid)
	{
		case INT2OID:
		case INT4OID:
		case INT8OID:
		case NUMERICOID:
			return true;
		default:
			return false;
	}
}

uint64
rp_handlers_writes(void)
{
	return writes;
}

/* Note that the current transaction has written table_handlers. */
static void
xact_changes_note(RpNode *node)
{
	static bool registered = false;

	if (!registered)
		RegisterXactCallback(handlers_xact_event, NULL);
	registered = true;
	xact_changes.written = true;
	xact_changes.node = node;
}

/* Refuse a row of handler_changes. The error stops the stream that contains it. */
static void
row_refuse(const RpHandlerRow *row, const char *why)
{
	ereport(ERROR, errcode(RP_REFUSED_CHANGE),
			errmsg("refused a change of the conflict handler of table \"%s.%s\"", row->schema,
				   row->table),
			errdetail_internal("%s", why),
			errhint("Check whether replp2p.handler_changes was changed by hand on the node that "
					"published the change."));
}

void
rp_handlers_accept(const RpApplyTransaction *txn, TupleTableSlot *slot)
{
	RpHandlerRow row;
	const char *why;
	Oid relid;

	row_read(slot, &row);
	why = rp_published_refusal(RP_HANDLER_LOG, &row.author, row.serial, &txn->version.dot.origin);
	if (why != NULL)
		row_refuse(&row, why);
	if (!row_translate(txn, &row))
		return;
	relid = rp_table_of(row.schema, row.table);
	why = rp_table_refusal(relid, rp_system_relation_reason);
	if (why != NULL)
		row_refuse(&row, why);
	if (OidIsValid(relid) && !rp_owner_fits(relid, row.owner))
		rp_owner_refuse(row.schema, row.table, rp_table_owner(relid), row.owner);
}

/*
 * Replace the names in a row by those that the table, its owner, the column and the function have
 * now, if schema changes that the transaction had not seen have changed them. Returns false if one
 * of them has dropped the table or column.
 */
static bool
row_translate(const RpApplyTransaction *txn, RpHandlerRow *row)
{
	P2pColumn column = {0};
	P2pRelation described = {.columns = &column, .ncolumns = row->column[0] != '\0'};
	const RpTranslation *now;

	strlcpy(described.schema, row->schema, sizeof(described.schema));
	strlcpy(described.name, row->table, sizeof(described.name));
	strlcpy(described.owner, row->owner, sizeof(described.owner));
	strlcpy(column.name, row->column, sizeof(column.name));
	now = rp_pass_translate(&described, &txn->slot_version, txn->deps);
	if (now == NULL)
		return true;
	if (now->name[0] == '\0' || (described.ncolumns > 0 && now->columns[0][0] == '\0'))
		return false;
	strlcpy(row->schema, now->schema, sizeof(row->schema));
	strlcpy(row->table, now->name, sizeof(row->table));
	strlcpy(row->owner, now->owner, sizeof(row->owner));
	if (described.ncolumns > 0)
		strlcpy(row->column, now->columns[0], sizeof(row->column));
	for (int i = 0; i + 1 < list_length(now->functions); i += 2)
	{
		if (strcmp(row->function, list_nth(now->functions, i)) == 0)
			strlcpy(row->function, list_nth(now->functions, i + 1), sizeof(row->function));
	}
	return true;
}

/* Record a change that apply has received, unless this node is its author. */
void
rp_handlers_register(const RpApplyTransaction *txn, TupleTableSlot *slot)
{
	RpNode *node = txn->node;
	RpCatalog catalog;
	RpHandlerRow row;
	RpChangeVersion made = {txn->version, InvalidTransactionId, false};
	Oid relid;
	AttrNumber attno;

	row_read(slot, &row);
	if (p2p_origin_equal(&row.author, &node->members[RP_SELF].origin))
		return; /* the SQL function that made the change has recorded it */
	if (!row_translate(txn, &row))
		return; /* of a table or column that was dropped here meanwhile */

	rp_catalog_open(&catalog);
	rp_handler_row_resolve(&row, &relid, &attno);
	if (rp_handler_entry_add(node, &row, relid, attno, &made) && OidIsValid(relid) &&
		(attno > 0 || row.column[0] == '\0') && rp_handler_needs_old_rows(&row))
		(void) rp_replica_identity_set_full(relid);
	rp_catalog_close(&catalog);
}

/*
 * Read a row of handler_changes. ERROR if it is malformed, or has a setting that this version of
 * replp2p does not know.
 */
static void
row_read(TupleTableSlot *slot, RpHandlerRow *row)
{
	bytea *id;
	RpHandlerKind kind;
	RpMergeKind merge;

	if (slot->tts_tupleDescriptor->natts < CHANGE_MADE_AT)
		ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
				errmsg("table replp2p.handler_changes has too few columns"),
				errhint("Only the extension may alter its objects. "
						"Undo the change, or run ALTER EXTENSION replp2p UPDATE."));
	memset(row, 0, sizeof(*row));
	id = DatumGetByteaPP(rp_published_column(slot, CHANGE_AUTHOR_ID));
	if (VARSIZE_ANY_EXHDR(id) == P2P_ID_SIZE)
		memcpy(&row->author.id, VARDATA_ANY(id), P2P_ID_SIZE); /* else zero, which is no node */
	row->author.epoch = (uint32) DatumGetInt32(rp_published_column(slot, CHANGE_AUTHOR_EPOCH));
	row->serial = DatumGetInt64(rp_published_column(slot, CHANGE_SERIAL));
	strlcpy(row->schema, NameStr(*DatumGetName(rp_published_column(slot, CHANGE_SCHEMA))),
			NAMEDATALEN);
	strlcpy(row->table, NameStr(*DatumGetName(rp_published_column(slot, CHANGE_TABLE))),
			NAMEDATALEN);
	strlcpy(row->owner, NameStr(*DatumGetName(rp_published_column(slot, CHANGE_OWNER))),
			NAMEDATALEN);
	strlcpy(row->column, NameStr(*DatumGetName(rp_published_column(slot, CHANGE_COLUMN))),
			NAMEDATALEN);
	rp_published_text(slot, CHANGE_SETTING, row->setting, sizeof(row->setting));
	rp_published_text(slot, CHANGE_FUNCTION, row->function, sizeof(row->function));
	if (row->column[0] != '\0' && rp_merge_kind_by_name(row->setting, &merge))
		return;
	if (row->column[0] == '\0' && rp_handler_kind_by_name(row->setting, &kind))
	{
		/* raises an ERROR for a malformed name here, and not at each later lookup */
		if (kind == RP_CUSTOM)
			(void) rp_qualified_name(row->function);
		return;
	}
	ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
			errmsg("unknown conflict handler or column merge \"%s\" for table \"%s.%s\"",
				   row->setting, row->schema, row->table),
			errhint("Update replp2p on this node. The change is then applied automatically."));
}

/* Look up the local table and column that the row names. */
void
rp_handler_row_resolve(const RpHandlerRow *row, Oid *relid, AttrNumber *attno)
{
	Oid schema = get_namespace_oid(row->schema, true);

	*relid = OidIsValid(schema) ? get_relname_relid(row->table, schema) : InvalidOid;
	*attno = 0;
	if (OidIsValid(*relid) && ((get_rel_relkind(*relid) != RELKIND_RELATION &&
								get_rel_relkind(*relid) != RELKIND_PARTITIONED_TABLE) ||
							   rp_table_refusal(*relid, rp_system_relation_reason) != NULL ||
							   !rp_owner_fits(*relid, row->owner)))
		*relid = InvalidOid;
	if (OidIsValid(*relid) && row->column[0] != '\0')
		*attno = Max(get_attnum(*relid, row->column), 0);
}

/* Invalidate the table and table_handlers in all processes, with the commit. */
static void
handlers_invalidate(Oid relid)
{
	CacheInvalidateRelcacheByRelid(rp_catalog_table("table_handlers"));
	if (OidIsValid(relid))
		CacheInvalidateRelcacheByRelid(relid);
}

/* Insert a change into table_handlers, and count it, unless it is there already. */
bool
rp_handler_entry_add(RpNode *node, const RpHandlerRow *row, Oid relid, AttrNumber attno,
					 const RpChangeVersion *made)
{
	bool known = made != NULL && made->version.dot.seq != 0;
	RpArg args[] = {
		rp_arg_bytes(&row->author.id, P2P_ID_SIZE),
		rp_arg_int4((int32) row->author.epoch),
		rp_arg_int8(row->serial),
		rp_arg_name(row->schema),
		rp_arg_name(row->table),
		rp_arg_name(row->owner),
		rp_arg_name(row->column),
		rp_arg_text(row->setting),
		rp_arg_text(row->function),
		rp_arg_oid(relid),
		rp_arg_int4(attno),
		{INT8OID, known ? Int64GetDatum((int64) made->version.dot.seq) : (Datum) 0, !known},
		{INT8OID, known ? Int64GetDatum(made->version.stamp) : (Datum) 0, !known},
		rp_arg_bool(known && made->settled),
	};
	MemoryContext old;
	RpHandlerRow *copy;

	rp_own_lock(RP_LOCK_HANDLERS, RP_SHARED);
	if (rp_catalog_run(
			"INSERT INTO replp2p.table_handlers (author_id, author_epoch, serial, schema_name,"
			" table_name, table_owner, column_name, setting, function_name, relation,"
			" column_number, seq,"
			" stamp, settled)"
			" SELECT $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14"
			" WHERE NOT EXISTS (SELECT FROM replp2p.table_handlers"
			"  WHERE author_id = $1 AND author_epoch = $2 AND serial = $3)",
			SPI_OK_INSERT, args, lengthof(args)) == 0)
		return false;
	pg_atomic_fetch_add_u64(&node->handler_changes, 1);
	xact_changes_note(node);
	old = MemoryContextSwitchTo(TopTransactionContext);
	copy = palloc(sizeof(RpHandlerRow));
	*copy = *row;
	xact_changes.noted = lappend(xact_changes.noted, copy);
	MemoryContextSwitchTo(old);
	handlers_invalidate(relid);
	return true;
}

/* Return true if the current transaction has inserted the change. */
bool
rp_handler_entry_is_new(const RpHandlerRow *row)
{
	ListCell *cell;

	foreach(cell, xact_changes.noted)
	{
		const RpHandlerRow *noted = lfirst(cell);

		if (noted->serial == row->serial && p2p_origin_equal(&noted->author, &row->author))
			return true;
	}
	return false;
}

bool
rp_handler_needs_old_rows(const RpHandlerRow *row)
{
	return strcmp(row->setting, merge_names[RP_MERGE_COUNTER]) == 0 ||
		   strcmp(row->setting, handler_names[RP_BY_COLUMN]) == 0;
}

/* Set REPLICA IDENTITY FULL unless the table has it. Locks the table exclusively. */
bool
rp_replica_identity_set_full(Oid relid)
{
	Relation rel = table_open(relid, AccessExclusiveLock);
	char identity = rel->rd_rel->relreplident;
	bool by_key = identity == REPLICA_IDENTITY_DEFAULT ||
				  (identity == REPLICA_IDENTITY_INDEX &&
				   RelationGetReplicaIndex(rel) == rp_primary_key_index(rel));
	bool has_second_key = rp_relation_has_second_key(rel);
	char *name = rp_pinned_name(RelationGetRelid(rel));
	RpOwner before;
	int level;

	table_close(rel, NoLock);
	if (identity == REPLICA_IDENTITY_FULL)
		return false;
	if (has_second_key)
	{
		rp_identity_store_full(relid);
		return true;
	}
	if (!by_key)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("replica identity of table %s is not its primary key", name),
				errdetail("A counter and the handler by_column need REPLICA IDENTITY FULL, so that "
						  "updates contain the old values."),
				errhint("Give the table a primary key and REPLICA IDENTITY DEFAULT on every node, "
						"and try again."));
	/*
	 * Each node runs this command itself. If it were replicated, it would be a superuser's command,
	 * which other nodes may refuse.
	 */
	level = NewGUCNestLevel();
	(void) set_config_option("replp2p.replicate_ddl", "off", PGC_SUSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
	/* event triggers run for it, in the session of a client too */
	rp_role_begin(rp_owner_or_client(BOOTSTRAP_SUPERUSERID), true, &before);
	(void) rp_catalog_run(psprintf("ALTER TABLE ONLY %s REPLICA IDENTITY FULL", name),
						  SPI_OK_UTILITY, NULL, 0);
	rp_owner_end(&before);
	AtEOXact_GUC(false, level);
	return true;
}

/* Look up the version of a local change in the version index, by its xid. */
bool
rp_change_version_resolve(RpNode *node, RpChangeVersion *made)
{
	RpVersionEntry entry;

	if (made->version.dot.seq != 0)
		return true;
	if (!TransactionIdIsNormal(made->xid) || TransactionIdIsCurrentTransactionId(made->xid) ||
		!rp_versions_get(rp_versions_full_xid(made->xid), &entry) || entry.slot != RP_SELF)
		return false;
	made->version.stamp = entry.stamp;
	made->version.dot.origin = node->members[RP_SELF].origin;
	made->version.dot.seq = entry.seq;
	return true;
}

/* Return the entries of table_handlers in ascending order. */
RpHandlerEntry *
rp_handler_entries_read(RpNode *node, uint64 *n)
{
	RpHandlerEntry *entries;

	*n = rp_catalog_run(
		"SELECT author_id, author_epoch, serial, schema_name, table_name, column_name,"
		" setting, function_name, relation, column_number, seq, stamp, settled,"
		" settle_at, xmin, table_owner FROM replp2p.table_handlers WHERE relation = 0"
		" OR EXISTS (SELECT FROM pg_catalog.pg_class WHERE oid = relation)",
		SPI_OK_SELECT, NULL, 0);
	entries = palloc0(sizeof(RpHandlerEntry) * *n + 1);
	for (uint64 i = 0; i < *n; i++)
	{
		entry_read(&entries[i], i);
		entries[i].seq_is_news = entries[i].made.version.dot.seq == 0 &&
								 rp_change_version_resolve(node, &entries[i].made);
	}
	qsort(entries, *n, sizeof(RpHandlerEntry), entry_compare);
	return entries;
}

/* Read row i of SPI_tuptable into an entry. */
static void
entry_read(RpHandlerEntry *entry, uint64 i)
{
	bool isnull;
	Datum settle_at;

	rp_column_bytes(i, 1, &entry->row.author.id, P2P_ID_SIZE);
	entry->row.author.epoch = (uint32) DatumGetInt32(rp_column(i, 2));
	entry->row.serial = DatumGetInt64(rp_column(i, 3));
	rp_column_name(i, 4, entry->row.schema);
	rp_column_name(i, 5, entry->row.table);
	rp_column_name(i, 6, entry->row.column);
	rp_column_name(i, 16, entry->row.owner);
	rp_column_text(i, 7, entry->row.setting, sizeof(entry->row.setting));
	rp_column_text(i, 8, entry->row.function, sizeof(entry->row.function));
	entry->relid = DatumGetObjectId(rp_column(i, 9));
	entry->attno = DatumGetInt16(rp_column(i, 10));
	entry->made.version.dot.seq = (uint64) rp_column_int8_or_zero(i, 11);
	entry->made.version.dot.origin = entry->row.author;
	entry->made.version.stamp = rp_column_int8_or_zero(i, 12);
	entry->made.settled = DatumGetBool(rp_column(i, 13));
	settle_at = SPI_getbinval(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 14, &isnull);
	if (!isnull)
	{
		bytea *bytes = DatumGetByteaPP(settle_at);
		P2pReader r;

		entry->settle_at = palloc(sizeof(P2pVector));
		p2p_reader_init(&r, VARDATA_ANY(bytes), VARSIZE_ANY_EXHDR(bytes));
		p2p_get_vector(&r, entry->settle_at);
	}
	entry->made.xid = DatumGetTransactionId(rp_column(i, 15));
}

/*
 * Compare entries by version, then by serial. A change that is not captured yet sorts last, because
 * it will get the greatest stamp: before apply records a change from another node, it waits until
 * capture has processed all earlier local ones.
 */
static int
entry_compare(const void *a, const void *b)
{
	const RpHandlerEntry *left = a;
	const RpHandlerEntry *right = b;
	bool left_known = left->made.version.dot.seq != 0;
	bool right_known = right->made.version.dot.seq != 0;
	int order = 0;

	if (left_known != right_known)
		return left_known ? -1 : 1;
	if (left_known)
		order = p2p_version_compare(&left->made.version, &right->made.version);
	if (order != 0)
		return order;
	return left->row.serial < right->row.serial ? -1 : left->row.serial > right->row.serial;
}

bool
rp_handler_column_is_dropped(const RpHandlerEntry *entry)
{
	return entry->attno > 0 && !OidIsValid(get_atttype(entry->relid, entry->attno));
}

bool
rp_handler_entry_lacks_table(const RpHandlerEntry *entry)
{
	return !OidIsValid(entry->relid) || (entry->row.column[0] != '\0' && entry->attno == 0);
}

/*
 * Advance each change toward being settled. The caller has started a transaction for this. Returns
 * whether a change concerns a table or column that does not exist here.
 */
bool
rp_handlers_settle(RpNode *node)
{
	RpCatalog catalog;
	RpHandlerEntry *entries;
	P2pVector stable;
	P2pVector applied;
	uint64 changes;
	uint64 n;
	bool some_lack_table = false;

	rp_catalog_open(&catalog);
	/* before the exclusive lock, because this may wait for locks on user tables */
	entries = rp_handler_entries_read(node, &n);
	for (uint64 i = 0; i < n; i++)
	{
		row_resolve_late(node, &entries[i]);
		some_lack_table |= rp_handler_entry_lacks_table(&entries[i]);
	}

	if (rp_own_lock_try(RP_LOCK_HANDLERS, RP_EXCLUSIVE))
	{
		changes = pg_atomic_read_u64(&node->handler_changes);
		rp_vector_droppable(node, &stable); /* must be read before applied */
		rp_vector_applied(node, &applied);
		entries = rp_handler_entries_read(node, &n);
		for (uint64 i = 0; i < n; i++)
			entry_settle(node, &entries[i], &stable, &applied);
		superfluous_delete();
		if (rp_catalog_run("SELECT FROM replp2p.table_handlers WHERE NOT settled", SPI_OK_SELECT,
						   NULL, 0) == 0)
		{
			xact_changes_note(node);
			xact_changes.settled = changes + 1;
		}
	}
	rp_catalog_close(&catalog);
	return some_lack_table;
}

/*
 * Check again for a table or column that did not exist here when the change arrived. If it exists
 * now, store it, and set REPLICA IDENTITY FULL if the change needs that. If that is impossible,
 * updates made on this node have no old values, and set all columns on every node. While clients
 * use the table, this is postponed, because apply must not wait for them.
 */
static void
row_resolve_late(RpNode *node, RpHandlerEntry *entry)
{
	bool needs_full = rp_handler_needs_old_rows(&entry->row);
	Relation rel;
	bool by_key;

	if (entry->made.version.dot.seq == 0 || !rp_handler_entry_lacks_table(entry))
		return;
	rp_handler_row_resolve(&entry->row, &entry->relid, &entry->attno);
	if (rp_handler_entry_lacks_table(entry))
		return;
	/* apply must not wait for a client that has locked the table, or just dropped it */
	if (needs_full && (!ConditionalLockRelationOid(entry->relid, AccessExclusiveLock) ||
					   get_rel_name(entry->relid) == NULL))
	{
		entry->relid = InvalidOid;
		return;
	}
	entry_update(node, entry);
	handlers_invalidate(entry->relid);
	if (!needs_full)
		return;
	rel = table_open(entry->relid, NoLock);
	by_key =
		rel->rd_rel->relreplident == REPLICA_IDENTITY_DEFAULT || rp_relation_has_second_key(rel);
	table_close(rel, NoLock);
	if (by_key)
		(void) rp_replica_identity_set_full(entry->relid);
}

/* Store what is known of an entry by now. */
static void
entry_update(RpNode *node, const RpHandlerEntry *entry)
{
	uint8 bytes[P2P_VECTOR_MAX_SIZE];
	P2pWriter w;
	uint64 seq = entry->made.version.dot.seq;

	p2p_writer_init(&w, bytes, sizeof(bytes));
	if (entry->settle_at)
		p2p_put_vector(&w, entry->settle_at);
	{
		RpArg args[] = {
			rp_arg_bytes(&entry->row.author.id, P2P_ID_SIZE),
			rp_arg_int4((int32) entry->row.author.epoch),
			rp_arg_int8(entry->row.serial),
			rp_arg_oid(entry->relid),
			rp_arg_int4(entry->attno),
			{INT8OID, Int64GetDatum((int64) seq), seq == 0},
			{INT8OID, Int64GetDatum(entry->made.version.stamp), seq == 0},
			rp_arg_bool(entry->made.settled),
			rp_arg_bytes(entry->settle_at ? bytes : NULL, w.length),
		};

		rp_catalog_run(
			"UPDATE replp2p.table_handlers SET relation = $4, column_number = $5, seq = $6,"
			" stamp = $7, settled = $8, settle_at = $9"
			" WHERE author_id = $1 AND author_epoch = $2 AND serial = $3",
			SPI_OK_UPDATE, args, lengthof(args));
	}
	xact_changes_note(node);
}

void
rp_handler_entry_rename(RpNode *node, const RpHandlerEntry *entry, const char *function)
{
	uint64 seq = entry->made.version.dot.seq;
	RpArg args[] = {
		rp_arg_bytes(&entry->row.author.id, P2P_ID_SIZE),
		rp_arg_int4((int32) entry->row.author.epoch),
		rp_arg_int8(entry->row.serial),
		rp_arg_text(function),
		{INT8OID, Int64GetDatum((int64) seq), seq == 0},
		{INT8OID, Int64GetDatum(entry->made.version.stamp), seq == 0},
	};

	rp_own_lock(RP_LOCK_HANDLERS, RP_SHARED);
	rp_catalog_run("UPDATE replp2p.table_handlers SET function_name = $4, seq = $5, stamp = $6"
				   " WHERE author_id = $1 AND author_epoch = $2 AND serial = $3",
				   SPI_OK_UPDATE, args, lengthof(args));
	xact_changes_note(node);
	handlers_invalidate(entry->relid);
}

void
rp_handler_entry_delete(RpNode *node, const RpHandlerEntry *entry)
{
	RpArg args[] = {
		rp_arg_bytes(&entry->row.author.id, P2P_ID_SIZE),
		rp_arg_int4((int32) entry->row.author.epoch),
		rp_arg_int8(entry->row.serial),
	};

	rp_own_lock(RP_LOCK_HANDLERS, RP_SHARED);
	rp_catalog_run("DELETE FROM replp2p.table_handlers"
				   " WHERE author_id = $1 AND author_epoch = $2 AND serial = $3",
				   SPI_OK_DELETE, args, lengthof(args));
	xact_changes_note(node);
}

/*
 * Move an entry to its next state if its condition is met: see "Settling" at the top of this file.
 */
static void
entry_settle(RpNode *node, RpHandlerEntry *entry, const P2pVector *stable, const P2pVector *applied)
{
	bool changed = entry->seq_is_news;

	if (entry->made.settled || entry->made.version.dot.seq == 0)
		return;
	if (entry->settle_at != NULL && rp_vector_covers(node, stable, entry->settle_at))
		entry->made.settled = changed = true;
	else if (entry->settle_at == NULL && p2p_vector_covers_dot(stable, &entry->made.version.dot))
	{
		entry->settle_at = palloc(sizeof(P2pVector));
		*entry->settle_at = *applied;
		changed = true;
	}
	if (changed)
		entry_update(node, entry);
}

/* Delete the entries that a settled one supersedes. */
static void
superfluous_delete(void)
{
	rp_catalog_run(
		"DELETE FROM replp2p.table_handlers o USING replp2p.table_handlers n"
		" WHERE n.settled AND o.seq IS NOT NULL"
		" AND n.relation = o.relation AND n.column_number = o.column_number"
		" AND (n.relation <> 0 OR (n.schema_name = o.schema_name AND n.table_name = o.table_name))"
		" AND (n.column_number <> 0 OR n.column_name = o.column_name)"
		" AND (o.stamp, o.author_id, o.author_epoch, o.seq, o.serial)"
		" < (n.stamp, n.author_id, n.author_epoch, n.seq, n.serial)",
		SPI_OK_DELETE, NULL, 0);
}
