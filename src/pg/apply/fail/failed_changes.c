/*
 * failed_changes.c
 *	  Records transactions that cannot be applied, and skips the changes that an operator has chosen
 *	  to skip.
 *
 * The transactions of an origin are applied in order, so at most the next one of each origin is
 * blocked. Each blocked origin has one row in replp2p.failed_transactions. Only apply writes these
 * rows, and it deletes the row in the same local transaction that applies the blocked one. Other
 * origins continue, except for what depends on the blocked transaction. Deadlocks and other
 * transient errors are retried first, and recorded only if they persist.
 *
 *	  a change fails
 *		-> rp_failure_note()    copies the change from the log, and the error
 *		-> the transaction is aborted, and the stream reset
 *		-> rp_failure_store()   renders the changed row and writes the row of failed_transactions,
 *								in transactions of their own
 *		   ... the transaction is retried with a growing delay, or at once by retry_failed()
 *		-> rp_failure_end()     it succeeds: the row of failed_transactions is deleted
 *
 * skip_failed() copies that row to replp2p.skipped_changes. From then on apply does not apply this
 * one change, identified by its number in the transaction. Instead, it writes the change to the
 * conflict history as "skipped", and revert_conflict() can still apply it from there. Users only
 * insert into skipped_changes and only read failed_transactions, so apply never waits for a user's
 * open transaction.
 *
 * The changed row is rendered with the origin's description of the table, because a missing table
 * or column may be the reason for the failure. Types are looked up by name. If that fails, too, the
 * bytes are shown as they are. Code of types (checks of domains, casts to json) runs as the owner
 * of the table. If there is no such table, or the owner's code took too long (overdue.c), only the
 * server's own types are decoded.
 *
 * Called by apply.c and commit.c.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "lib/stringinfo.h"
#include "mb/pg_wchar.h"
#include "storage/ipc.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgrprotos.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"

#include "apply/fail/failed_changes.h"
#include "apply/fail/overdue.h"
#include "conflict/indexes.h"
#include "node/progress/leadership.h"
#include "node/status/events.h"
#include "node/subjects/conflict_counts.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "query/old_blockers.h"
#include "query/search_path.h"
#include "rights/owner.h"
#include "rows/row_decode.h"
#include "rows/row_image.h"
#include "schema/late_rows/translate.h"
#include "support/error_text.h"
#include "support/time_limit.h"
#include "tables/replicated.h"
#include "tables/silent_changes.h"

/* A transient error is recorded only after this many failed attempts in a row. */
#define TRANSIENT_ATTEMPTS 3
/* At most this many changes of one transaction can be skipped. */
#define MAX_SKIPS 100000

struct RpFailure
{
	int slot;
	uint64 seq;
	P2pStamp stamp; /* 0: not known */
	uint64 change;  /* 0: no single change */
	P2pTag tag;
	char schema[P2P_NAME_SIZE];
	char table[P2P_NAME_SIZE];
	List *tables; /* RpStreamTable * */
	P2pVector deps;
	uint32 ncolumns;
	P2pColumn *columns;
	P2pValue *old_values; /* NULL: none, or too large to be shown */
	P2pValue *new_values;
	const ErrorData *error;
};

/* The changed row, as it is shown. It is exact only if its types could decode it. */
typedef struct Rendered
{
	RpRowImage row;
	RpRowImage key;
	bool exact;
} Rendered;

/*
 * For each slot, whether the tables have failures or skipped changes of that origin. They are read
 * once in a worker's life.
 */
static bool blocked_is_loaded = false;
static bool blocked[RP_MAX_MEMBERS];
/* For each slot, the number of failed attempts since the last success. */
static int failures[RP_MAX_MEMBERS];

/* The skipped changes of the current transaction, or of the one that has just committed. */
static struct
{
	RpNode *node;
	int slot;
	uint64 seq;
	int n;
	uint64 *changes; /* in TopMemoryContext */
} skipped;

static uint64 overdue_add(uint64 *changes, uint64 n, uint64 overdue);
static void skipped_note(RpApplyTransaction *txn, const uint64 *changes, int n);
static void skipped_index(void);
static P2pValue *values_copy(const P2pValue *values, uint32 n);
static bool is_transient(const ErrorData *error);
static bool failure_render(const RpFailure *failure, bool typed, Rendered *out);
static void render_in_transaction(const RpFailure *failure, bool typed, MemoryContext memory,
								  Rendered *out);
static void image_of(const RpFailure *failure, const P2pValue *values, bool key_only, Oid table,
					 Rendered *rendered, RpRowImage *image);
static Oid type_of_column(Oid table, const char *name);
static Oid type_of(const char *name);
static void column_typed(const P2pValue *value, RpImageColumn *out);
static void column_raw(const P2pValue *value, RpImageColumn *out);
static Oid table_of(const RpFailure *failure);
static const char *hint_of(const RpFailure *failure);
static void failure_row_write(int slot, const RpFailure *failure, const Rendered *rendered);
static void blocked_load(void);

RpFailure *
rp_failure_note(RpStream *stream, uint64 seq, const ErrorData *error)
{
	RpFailure *failure = palloc0_object(RpFailure);
	RpStreamChange change;

	failure->seq = seq;
	failure->stamp = rp_stream_stamp(stream);
	failure->error = error;
	if (!rp_stream_change(stream, &change))
		return failure;
	failure->change = change.change;
	failure->tag = change.tag;
	strlcpy(failure->schema, rp_text_valid(change.relation->schema), P2P_NAME_SIZE);
	strlcpy(failure->table, rp_text_valid(change.relation->name), P2P_NAME_SIZE);
	failure->tables = rp_stream_tables(stream, &failure->deps);
	if (change.tag == P2P_TAG_TRUNCATE)
		return failure;
	failure->ncolumns = change.relation->ncolumns;
	failure->columns = palloc_array(P2pColumn, Max(failure->ncolumns, 1));
	memcpy(failure->columns, change.relation->columns, sizeof(P2pColumn) * failure->ncolumns);
	for (uint32 i = 0; i < failure->ncolumns; i++)
		strlcpy(failure->columns[i].name, rp_text_valid(failure->columns[i].name), P2P_NAME_SIZE);
	failure->old_values = values_copy(change.old_values, failure->ncolumns);
	failure->new_values = values_copy(change.new_values, failure->ncolumns);
	return failure;
}

/* Find the local tables whose readers may see the change. Their names may have changed since. */
static void
tables_resolve(const RpFailure *failure)
{
	RpSlotVersion version = {(uint16) failure->slot, failure->seq, failure->stamp};
	ListCell *cell;

	foreach(cell, failure->tables)
	{
		RpStreamTable *table = lfirst(cell);

		if (!table->is_resolved)
			table->relid = rp_translate_table(&table->described, &version, &failure->deps);
		table->is_resolved = true;
	}
}

/* Return the tables of a TRUNCATE other than the first, as an array of text or of oid. */
static RpArg
arg_more_tables(const RpFailure *failure, Oid type)
{
	ArrayBuildState *array = initArrayResult(type, CurrentMemoryContext, false);
	ListCell *cell;

	for_each_from(cell, failure->tables, 1)
	{
		const RpStreamTable *table = lfirst(cell);
		char *name = rp_text_valid(
			quote_qualified_identifier(table->described.schema, table->described.name));

		(void) accumArrayResult(array,
								type == TEXTOID ? CStringGetTextDatum(name)
												: ObjectIdGetDatum(table->relid),
								false, type, CurrentMemoryContext);
	}
	return (RpArg) {get_array_type(type), makeArrayResult(array, CurrentMemoryContext)};
}

/*
 * Copy values and the data that they point to. Return NULL if there are none, or if they exceed
 * RP_MAX_IMAGE_BYTES.
 */
static P2pValue *
values_copy(const P2pValue *values, uint32 n)
{
	P2pValue *copy;
	Size size = 0;

	if (values == NULL)
		return NULL;
	for (uint32 i = 0; i < n; i++)
		size += values[i].length;
	if (size > RP_MAX_IMAGE_BYTES)
		return NULL;
	copy = palloc_array(P2pValue, Max(n, 1));
	for (uint32 i = 0; i < n; i++)
	{
		uint8 *data = palloc(values[i].length + 1);

		copy[i] = values[i];
		if (values[i].length > 0)
			memcpy(data, values[i].data, values[i].length);
		copy[i].data = data;
	}
	return copy;
}

void
rp_failure_store(int slot, RpFailure *failure)
{
	MemoryContext memory = CurrentMemoryContext;
	Rendered rendered = {0};

	Assert(!IsTransactionOrTransactionBlock());
	if (++failures[slot] < TRANSIENT_ATTEMPTS && is_transient(failure->error) &&
		!rp_old_blockers_remain(RP_TASK_APPLY, slot)) /* then no further attempt follows soon */
		return;
	failure->slot = slot;
	if (!failure_render(failure, true, &rendered))
		(void) failure_render(failure, false, &rendered);
	PG_TRY();
	{
		StartTransactionCommand();
		failure_row_write(slot, failure, &rendered);
		CommitTransactionCommand();
		blocked[slot] = true;
	}
	PG_CATCH();
	{
		/* the transaction is retried anyway, and stat_lag shows the error */
		MemoryContextSwitchTo(memory);
		EmitErrorReport();
		FlushErrorState();
		AbortOutOfAnyTransaction();
	}
	PG_END_TRY();
	MemoryContextSwitchTo(memory);
}

/* Return whether the cause of the error may go away without any action of a user. */
static bool
is_transient(const ErrorData *error)
{
	int category = ERRCODE_TO_CATEGORY(error->sqlerrcode);

	return category == ERRCODE_TO_CATEGORY(ERRCODE_TRANSACTION_ROLLBACK) ||
		   category == ERRCODE_TO_CATEGORY(ERRCODE_OPERATOR_INTERVENTION) ||
		   category == ERRCODE_TO_CATEGORY(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE);
}

/*
 * Render the failed change in a transaction of its own. Return false if that fails, because the
 * types here cannot decode it.
 */
static bool
failure_render(const RpFailure *failure, bool typed, Rendered *out)
{
	MemoryContext memory = CurrentMemoryContext;
	volatile bool done = false;

	memset(out, 0, sizeof(*out));
	PG_TRY();
	{
		render_in_transaction(failure, typed, memory, out);
		done = true;
	}
	PG_CATCH();
	{
		(void) rp_time_limit_stop();
		MemoryContextSwitchTo(memory);
		FlushErrorState();
		AbortOutOfAnyTransaction();
		memset(out, 0, sizeof(*out));
	}
	PG_END_TRY();
	MemoryContextSwitchTo(memory);
	return done;
}

/*
 * Do the work of failure_render(), in which an error may be raised. The images are allocated in
 * memory.
 */
static void
render_in_transaction(const RpFailure *failure, bool typed, MemoryContext memory, Rendered *out)
{
	RpOwner before;
	Oid table = InvalidOid;

	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	MemoryContextSwitchTo(memory);
	tables_resolve(failure);
	if (failure->error->sqlerrcode != ERRCODE_CONFIGURATION_LIMIT_EXCEEDED)
		table = table_of(failure);
	out->exact = typed;
	rp_owner_begin(rp_table_owner(table), &before);
	image_of(failure, failure->new_values, false, table, out, &out->row);
	image_of(failure, failure->old_values ? failure->old_values : failure->new_values, true, table,
			 out, &out->key);
	rp_owner_end(&before);
	PopActiveSnapshot();
	CommitTransactionCommand();
}

/* Return whether a column has the verifier of a password, which no view shows. */
static bool
is_secret(const RpFailure *failure, const P2pColumn *column)
{
	return strcmp(failure->schema, RP_SCHEMA) == 0 && strcmp(column->name, "verifier") == 0;
}

/*
 * Build the image of a row from the values that the origin sent, or from those of its key alone.
 * Types of users are decoded only if the owner of the table has chosen them for this column.
 * Otherwise the origin could name any type, and the code of that type would run as the owner.
 */
static void
image_of(const RpFailure *failure, const P2pValue *values, bool key_only, Oid table,
		 Rendered *rendered, RpRowImage *image)
{
	RpImageColumn *columns = palloc_array(RpImageColumn, Max(failure->ncolumns, 1));
	int n = 0;

	if (values == NULL)
		return;
	for (uint32 i = 0; i < failure->ncolumns; i++)
	{
		const P2pColumn *column = &failure->columns[i];
		RpImageColumn *out = &columns[n];

		if (values[i].kind == P2P_VALUE_ABSENT || p2p_value_is_unchanged(&values[i]) ||
			(key_only && (column->flags & P2P_COLUMN_KEY) == 0) || is_secret(failure, column) ||
			!pg_verifymbstr(column->name, (int) strlen(column->name), true))
			continue;
		out->name = column->name;
		out->type = type_of(column->type);
		if (!OidIsValid(out->type) ||
			(out->type >= FirstNormalObjectId && type_of_column(table, column->name) != out->type))
			rendered->exact = false;
		if (rendered->exact)
			column_typed(&values[i], out);
		else
			column_raw(&values[i], out);
		n++;
	}
	if (n > 0)
		rp_image_make(columns, n, image);
}

/* Return the base type of a local column; InvalidOid if there is no such table or column. */
static Oid
type_of_column(Oid table, const char *name)
{
	AttrNumber attno = OidIsValid(table) ? get_attnum(table, name) : InvalidAttrNumber;

	return attno > 0 ? getBaseType(get_atttype(table, attno)) : InvalidOid;
}

/* Return the type of that name, or InvalidOid. */
static Oid
type_of(const char *name)
{
	LOCAL_FCINFO(call, 1);
	Datum type;

	InitFunctionCallInfoData(*call, NULL, 1, InvalidOid, NULL, NULL);
	call->args[0].value = CStringGetTextDatum(name);
	call->args[0].isnull = false;
	type = to_regtype(call);
	return call->isnull ? InvalidOid : DatumGetObjectId(type);
}

/* Decode a value by its type. */
static void
column_typed(const P2pValue *value, RpImageColumn *out)
{
	out->isnull = value->kind == P2P_VALUE_NULL;
	if (!out->isnull)
		out->value = rp_value_decode(value, getBaseType(out->type));
}

/* Take a value as it was sent: as text if it is valid text, or else as bytea. */
static void
column_raw(const P2pValue *value, RpImageColumn *out)
{
	out->isnull = value->kind == P2P_VALUE_NULL;
	if (out->isnull)
		return;
	if (value->kind == P2P_VALUE_TEXT &&
		pg_verify_mbstr(GetDatabaseEncoding(), (const char *) value->data, (int) value->length,
						true))
	{
		out->type = TEXTOID;
		out->value =
			PointerGetDatum(cstring_to_text_with_len((const char *) value->data, value->length));
		return;
	}
	out->type = BYTEAOID;
	out->value = rp_arg_bytes(value->data, value->length).value;
}

/* Return the first table of the change after tables_resolve(), or InvalidOid. */
static Oid
table_of(const RpFailure *failure)
{
	return failure->tables != NIL ? ((RpStreamTable *) linitial(failure->tables))->relid
								  : InvalidOid;
}

/* Pass an image to a query, as json and as exact text. */
static RpArg
arg_json(const RpRowImage *image)
{
	return (RpArg) {JSONBOID, image->json, !image->present};
}

static RpArg
arg_exact(const RpRowImage *image, bool exact)
{
	return (RpArg) {TEXTARRAYOID, image->exact, !image->present || !exact};
}

/*
 * Return what the operator can do. If a function relies on search_path, the server's own hint does
 * not help.
 */
static const char *
hint_of(const RpFailure *failure)
{
	const ErrorData *error = failure->error;
	Oid table = table_of(failure);
	char *cure = OidIsValid(table) && rp_error_lacks_name(error->sqlerrcode)
					 ? rp_search_path_cure_table(table)
					 : NULL;

	if (cure != NULL)
		return cure;
	if (OidIsValid(table) && error->hint == NULL &&
		error->sqlerrcode == ERRCODE_INSUFFICIENT_PRIVILEGE)
		return "Code of a table runs as the table's owner. If that is a superuser, code of an "
			   "ordinary role runs as that role. Grant it the privilege on this node, with "
			   "replp2p.replicate_ddl set to \"off\".";
	return error->hint ? rp_text_valid(error->hint) : NULL;
}

const char *
rp_change_text(const char *operation, const char *schema, const char *table)
{
	if (strcmp(schema, RP_SCHEMA) == 0 && strcmp(table, RP_SCHEMA_LOG) == 0)
		return "a schema change";
	return psprintf("%s on %s.%s", operation, schema, table);
}

static void
stop_report(RpNode *node, int slot, const RpFailure *failure)
{
	const ErrorData *error = failure->error;
	const char *operation = failure->change != 0 ? rp_operation_name(failure->tag) : NULL;

	rp_event_report_at_commit(
		node, (RpEvent) {RP_EVENT_APPLY_STOPPED},
		"node \"%s\" cannot apply transaction " UINT64_FORMAT " of node \"%s\"%s: %s",
		rp_member_name(node, RP_SELF), failure->seq, rp_member_name(node, slot),
		operation == NULL
			? ""
			: psprintf(" (%s)", rp_change_text(operation, failure->schema, failure->table)),
		rp_error_quotes_rows(error->sqlerrcode) || error->message == NULL
			? psprintf("SQLSTATE %s, with a message in its server log",
					   unpack_sql_state(error->sqlerrcode))
			: error->message);
}

/* Write the row of an origin in failed_transactions, or update it. */
static void
failure_row_write(int slot, const RpFailure *failure, const Rendered *rendered)
{
	const ErrorData *error = failure->error;
	bool single = failure->change != 0;
	RpCatalog catalog;
	RpArg args[] = {
		rp_arg_int4(slot),
		rp_arg_int8((int64) failure->seq),
		{INT8OID, Int64GetDatum((int64) failure->change), !single},
		rp_arg_name(single ? failure->schema : NULL),
		rp_arg_name(single ? failure->table : NULL),
		rp_arg_text(single ? rp_operation_name(failure->tag) : NULL),
		arg_json(&rendered->key),
		arg_exact(&rendered->key, rendered->exact),
		arg_json(&rendered->row),
		arg_exact(&rendered->row, rendered->exact),
		rp_arg_text(rp_text_valid(error->message ? error->message : "unknown error")),
		rp_arg_text(error->detail ? rp_text_valid(error->detail) : NULL),
		rp_arg_text(hint_of(failure)),
		rp_arg_text(unpack_sql_state(error->sqlerrcode)),
		rp_arg_int8(failures[slot]),
		{INT8OID, Int64GetDatum(failure->stamp), failure->stamp == 0},
		arg_more_tables(failure, TEXTOID),
		rp_arg_bool(rp_error_quotes_rows(error->sqlerrcode)),
		rp_arg_oid(table_of(failure)),
		arg_more_tables(failure, OIDOID),
	};

	rp_catalog_open(&catalog);
	/* another change gets a new id, so that skip_failed() of the old id cannot skip it */
	rp_catalog_run("DELETE FROM replp2p.failed_transactions"
				   " WHERE slot = $1 AND (seq <> $2 OR change IS DISTINCT FROM $3)",
				   SPI_OK_DELETE, args, 3);
	if (rp_catalog_run(
			"UPDATE replp2p.failed_transactions SET change = $3, schema_name = $4, table_name = $5,"
			" operation = $6, key = $7, key_image = $8, remote_row = $9, remote_image = $10,"
			" error_message = $11, error_detail = $12, error_hint = $13, sqlstate = $14,"
			" attempts = greatest(attempts + 1, $15), stamp = $16, more_tables = $17,"
			" error_quotes_rows = $18, relation = $19, more_relations = $20,"
			" last_attempt = clock_timestamp()"
			" WHERE slot = $1 AND seq = $2",
			SPI_OK_UPDATE, args, lengthof(args)) == 0)
	{
		rp_catalog_run(
			"INSERT INTO replp2p.failed_transactions (slot, seq, change, schema_name, table_name,"
			" operation, key, key_image, remote_row, remote_image, error_message, error_detail,"
			" error_hint, sqlstate, attempts, stamp, more_tables, error_quotes_rows, relation,"
			" more_relations)"
			" VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17,"
			" $18, $19, $20)",
			SPI_OK_INSERT, args, lengthof(args));
		stop_report(rp_this_node(), slot, failure);
	}
	rp_catalog_close(&catalog);
}

const char *
rp_operation_name(P2pTag tag)
{
	switch (tag)
	{
		case P2P_TAG_INSERT:
			return "INSERT";
		case P2P_TAG_UPDATE:
		case P2P_TAG_VALUES:
			return "UPDATE";
		case P2P_TAG_DELETE:
			return "DELETE";
		case P2P_TAG_TRUNCATE:
			return "TRUNCATE";
		case P2P_TAG_RELATION:
		case P2P_TAG_BEGIN:
		case P2P_TAG_COMMIT:
			break;
	}
	return NULL;
}

/*
 * Read once which origins have failures or skipped changes from before this worker's start. In a
 * transaction.
 */
static void
blocked_load(void)
{
	RpCatalog catalog;

	if (blocked_is_loaded)
		return;
	rp_catalog_open(&catalog);
	rp_catalog_run("SELECT slot::integer FROM replp2p.failed_transactions"
				   " UNION SELECT slot FROM replp2p.skipped_changes",
				   SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < SPI_processed; i++)
	{
		int32 slot = DatumGetInt32(rp_column(i, 1));

		if (slot > RP_SELF && slot < RP_MAX_MEMBERS)
			blocked[slot] = true;
	}
	rp_catalog_close(&catalog);
	blocked_is_loaded = true;
}

bool
rp_failure_any(int slot)
{
	return !blocked_is_loaded || blocked[slot] || rp_overdue_any(slot);
}

void
rp_failure_begin(RpApplyTransaction *txn, RpStream *stream)
{
	RpCatalog catalog;
	RpArg args[] = {rp_arg_int4(txn->slot_version.slot), rp_arg_int8((int64) txn->slot_version.seq),
					rp_arg_int4(MAX_SKIPS)};
	uint64 overdue = rp_overdue_change(txn->slot_version.slot, txn->slot_version.seq);
	uint64 *changes;
	uint64 n;

	blocked_load();
	skipped.n = 0;
	if (!blocked[txn->slot_version.slot] && overdue == 0)
		return;
	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT change FROM replp2p.skipped_changes WHERE slot = $1 AND seq = $2"
					   " ORDER BY change LIMIT $3",
					   SPI_OK_SELECT, args, lengthof(args));
	changes = MemoryContextAlloc(TopTransactionContext, sizeof(uint64) * (n + 1));
	for (uint64 i = 0; i < n; i++)
		changes[i] = (uint64) DatumGetInt64(rp_column(i, 1));
	rp_catalog_close(&catalog);
	skipped_note(txn, changes, (int) n);
	if (overdue != 0)
		n = overdue_add(changes, n, overdue);
	rp_stream_skip(stream, changes, (int) n);
}

/*
 * Add the overdue change to the changes to skip, in ascending order. If an operator has chosen to
 * skip it, it is not overdue any more. Return the number of changes.
 */
static uint64
overdue_add(uint64 *changes, uint64 n, uint64 overdue)
{
	uint64 at = n;

	while (at > 0 && changes[at - 1] >= overdue)
		at--;
	if (at < n && changes[at] == overdue)
	{
		rp_overdue_forget();
		return n;
	}
	memmove(&changes[at + 1], &changes[at], sizeof(uint64) * (n - at));
	changes[at] = overdue;
	return n + 1;
}

/* Remember the skipped changes until after the commit, for skipped_index(). */
static void
skipped_note(RpApplyTransaction *txn, const uint64 *changes, int n)
{
	if (n == 0)
		return;
	if (skipped.changes)
		pfree(skipped.changes);
	skipped.changes = MemoryContextAlloc(TopMemoryContext, sizeof(uint64) * n);
	memcpy(skipped.changes, changes, sizeof(uint64) * n);
	skipped.n = n;
	skipped.node = txn->node;
	skipped.slot = txn->slot_version.slot;
	skipped.seq = txn->slot_version.seq;
}

void
rp_failure_skip(RpApplyTransaction *txn, uint64 change)
{
	RpCatalog catalog;
	RpArg args[] = {rp_arg_int4(txn->slot_version.slot), rp_arg_int8((int64) txn->slot_version.seq),
					rp_arg_int8((int64) change), rp_arg_int8(txn->slot_version.stamp)};
	const ListCell *cell;
	uint64 n;

	if (rp_overdue_change(txn->slot_version.slot, txn->slot_version.seq) == change)
		rp_overdue_fail();
	rp_catalog_open(&catalog);
	n = rp_catalog_run(
		"INSERT INTO replp2p.conflict_history (relation, conflict_type, resolution, message,"
		" key, key_image, remote_row, remote_image, remote_side, loser,"
		" remote_slot, remote_seq, remote_stamp)"
		" SELECT t.relation, 'skipped', 'keep_local', error_message, key, key_image, remote_row,"
		"  remote_image, CASE WHEN operation IN ('DELETE', 'TRUNCATE') THEN 'd' ELSE 'r' END, 'r',"
		"  slot, seq, $4"
		" FROM replp2p.skipped_changes s, unnest(s.relation || s.more_relations) t (relation)"
		" WHERE slot = $1 AND seq = $2 AND change = $3"
		" RETURNING relation",
		SPI_OK_INSERT_RETURNING, args, lengthof(args));
	foreach(cell, rp_column_oids(n, CurrentMemoryContext))
	{
		rp_conflict_count(txn->node, lfirst_oid(cell), "skipped", false);
		if (OidIsValid(lfirst_oid(cell)))
			rp_silent_change_note(lfirst_oid(cell));
	}
	/* schema/turn/lock.c */
	(void)
		rp_catalog_run("INSERT INTO replp2p.skipped_commands SELECT gen_random_uuid()"
					   " FROM replp2p.skipped_changes WHERE slot = $1 AND seq = $2 AND change = $3"
					   " AND relation = 'replp2p.schema_log'::regclass",
					   SPI_OK_INSERT, args, 3);
	/* leader/takeover.c */
	if (rp_election_runs(txn->node))
		(void) rp_catalog_run(
			"INSERT INTO replp2p.doubted_tables SELECT oid, clock_timestamp(), true"
			" FROM replp2p.skipped_changes JOIN pg_class ON oid = ANY (relation || more_relations)"
			" WHERE slot = $1 AND seq = $2 AND change = $3 ON CONFLICT (relation)"
			" DO UPDATE SET doubted_at = excluded.doubted_at, has_skipped = true",
			SPI_OK_INSERT, args, 3);
	rp_catalog_close(&catalog);
	txn->changes++;
}

void
rp_failure_end(RpApplyTransaction *txn)
{
	RpCatalog catalog;
	RpArg args[] = {rp_arg_int4(txn->slot_version.slot),
					rp_arg_int8((int64) txn->slot_version.seq)};

	if (!blocked[txn->slot_version.slot])
		return;
	rp_catalog_open(&catalog);
	if (rp_catalog_run("DELETE FROM replp2p.failed_transactions WHERE slot = $1 AND seq <= $2",
					   SPI_OK_DELETE, args, lengthof(args)) > 0)
		rp_event_report_at_commit(txn->node, (RpEvent) {RP_EVENT_APPLY_RESUMED},
								  "node \"%s\" applies the changes of node \"%s\" again",
								  rp_member_name(txn->node, RP_SELF),
								  rp_member_name(txn->node, txn->slot_version.slot));
	rp_catalog_run("DELETE FROM replp2p.skipped_changes WHERE slot = $1 AND seq <= $2",
				   SPI_OK_DELETE, args, lengthof(args));
	rp_catalog_close(&catalog);
}

void
rp_failure_forget(int slot)
{
	Assert(!IsTransactionOrTransactionBlock());
	failures[slot] = 0;
	blocked[slot] = false;
	if (skipped.n > 0 && skipped.slot == slot)
		skipped_index();
	skipped.n = 0;
}

/*
 * Enter the skipped changes into the indexes of keys. The transaction has already committed, so
 * this must not fail. If it does, the worker exits, and its next start reads everything from the
 * logs.
 */
static void
skipped_index(void)
{
	PG_TRY();
	{
		StartTransactionCommand();
		PushActiveSnapshot(GetTransactionSnapshot());
		rp_foreign_log_index_some(skipped.node, skipped.slot, skipped.seq, skipped.changes,
								  skipped.n);
		PopActiveSnapshot();
		CommitTransactionCommand();
	}
	PG_CATCH();
	{
		EmitErrorReport();
		proc_exit(1);
	}
	PG_END_TRY();
}
