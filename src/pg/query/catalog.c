/*
 * catalog.c
 *	  SQL statements on the extension's own tables.
 *
 * Workers, SQL functions and sessions of peers read and write the tables of schema replp2p, with
 * very different privileges. For example, the role of a peer can only execute exchange(). So each
 * access runs as the bootstrap superuser, with a pinned search_path, so that no object of the
 * caller can be called instead of ours. If the process has become the owner of a table, it first
 * suspends that role (rights/owner.h). So a setting that the code of the table's owner has changed
 * cannot affect our statements and their plans. Rows of that table must be converted to text or
 * jsonb before, because the conversion runs code of the table's owner. After an ERROR no cleanup is
 * necessary: the abort of the transaction restores the user and the settings, and closes SPI.
 *
 * The hooks also run in databases without the extension, where any role can own a schema replp2p.
 * So only rp_schema_oid() looks the schema up (contrib/lint/schema_has_one_lookup), and no
 * statement that names it runs in such a database.
 *
 * Most statements are parsed and planned each time. Statements that apply runs for every conflict,
 * sibling or displaced row keep their plan (RpStatement). This is safe because they always run as
 * the same role, with the same search_path, in a worker whose settings are pinned. The server
 * creates a new plan when a table was altered or analyzed, but not when it has only grown, and a
 * plan for an empty table is slow on a large one. So a plan is replaced after a number of uses, or
 * a certain time.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/dependency.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_database.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_type.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"
#include "utils/timestamp.h"

#include "query/catalog.h"
#include "rights/actor.h"
#include "rights/owner.h"
#include "server/callbacks.h"
#include "support/monotonic.h"
#include "support/scratch.h"
#include "support/pinned_settings.h"
#include "support/settings.h"

/* A plan is replaced after this many uses, or this time. */
#define PLAN_USES 500
#define PLAN_AGE_US (10 * INT64CONST(1000000))

/* The schema that rp_schema_oid() has found to be ours, or InvalidOid. */
static Oid verified_schema = InvalidOid;

/* rp_catalog_scan() fetches so many rows at a time. */
#define SCAN_ROWS 256

static void extension_required(const char *sql);
static void args_split(const RpArg *args, int nargs, Oid *types, Datum *values, char *nulls);
static void result_check(int rc, int expected, const char *sql);
static void statement_prepare(RpStatement *statement, const Oid *types, int nargs);

/* Switch to the superuser, pin the search_path, and connect to SPI. */
void
rp_catalog_open(RpCatalog *catalog)
{
	rp_owner_leave_for_catalog(&catalog->before);
	/* a client must not see the plans with our parameters */
	if (client_min_messages < NOTICE)
		rp_setting_override("client_min_messages", "notice");
	/* SPI needs a snapshot; workers, and procedures that have released theirs, have none */
	catalog->pushed_snapshot = !ActiveSnapshotSet();
	if (catalog->pushed_snapshot)
		PushActiveSnapshot(GetTransactionSnapshot());
	if (SPI_connect() != SPI_OK_CONNECT)
		elog(ERROR, "could not connect to SPI");
}

void
rp_catalog_close(RpCatalog *catalog)
{
	if (SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "could not finish SPI");
	if (catalog->pushed_snapshot)
		PopActiveSnapshot();
	rp_owner_end(&catalog->before);
}

/*
 * Return whether a statement must not use the snapshot of its transaction. A client can keep an old
 * one, but the server's commands work on the present catalogs. The session of a member has the
 * snapshot that it has asked for.
 */
static bool
needs_new_snapshot(void)
{
	return IsolationUsesXactSnapshot() && !rp_owners_share_session();
}

/* Return a snapshot of this moment. Parallel mode forbids GetLatestSnapshot(). */
static Snapshot
new_snapshot(void)
{
	return IsInParallelMode() ? GetCatalogSnapshot(InvalidOid) : GetLatestSnapshot();
}

/* Run a plan as under READ COMMITTED, if needs_new_snapshot(). Returns the result code of SPI. */
static int
plan_run(SPIPlanPtr plan, Datum *values, const char *nulls)
{
	return SPI_execute_snapshot(plan, values, nulls,
								needs_new_snapshot() ? new_snapshot() : InvalidSnapshot,
								InvalidSnapshot, false, true, 0);
}

/*
 * Run one statement; ERROR unless its result code is the expected one. A read-only one uses the
 * active snapshot.
 */
static uint64
statement_run(const char *sql, int expected, const RpArg *args, int nargs, bool read_only)
{
	Oid types[RP_MAX_ARGS];
	Datum values[RP_MAX_ARGS];
	char nulls[RP_MAX_ARGS];

	extension_required(sql);
	args_split(args, nargs, types, values, nulls);
	if (read_only || !needs_new_snapshot())
		result_check(SPI_execute_with_args(sql, nargs, types, values, nulls, read_only, 0),
					 expected, sql);
	else
	{
		SPIPlanPtr plan = SPI_prepare(sql, nargs, types);

		result_check(plan_run(plan, values, nulls), expected, sql);
		(void) SPI_freeplan(plan);
	}
	return SPI_processed;
}

uint64
rp_catalog_run(const char *sql, int expected, const RpArg *args, int nargs)
{
	return statement_run(sql, expected, args, nargs, false);
}

uint64
rp_catalog_run_in(Snapshot snapshot, const char *sql, int expected, const RpArg *args, int nargs)
{
	uint64 n;

	PushActiveSnapshot(snapshot);
	n = statement_run(sql, expected, args, nargs, true);
	PopActiveSnapshot();
	return n;
}

void
rp_catalog_scan(const char *sql, void (*visit)(uint64 row, void *arg), void *arg)
{
	Portal portal;
	uint64 n;

	extension_required(sql);
	CommandCounterIncrement();
	PushActiveSnapshot(needs_new_snapshot() ? new_snapshot() : GetTransactionSnapshot());
	portal = SPI_cursor_open_with_args(NULL, sql, 0, NULL, NULL, NULL, true, CURSOR_OPT_NO_SCROLL);
	PopActiveSnapshot();
	do
	{
		RpScratch scratch;

		SPI_cursor_fetch(portal, true, SCAN_ROWS);
		n = SPI_processed;
		scratch = rp_scratch_begin();
		for (uint64 row = 0; row < n; row++)
			visit(row, arg);
		rp_scratch_end(scratch);
		SPI_freetuptable(SPI_tuptable);
	} while (n == SCAN_ROWS);
	SPI_cursor_close(portal);
}

/* Run a statement with its kept plan. Create a new plan if there is none, or it is too old. */
uint64
rp_statement_run(RpStatement *statement, const RpArg *args, int nargs)
{
	Oid types[RP_MAX_ARGS];
	Datum values[RP_MAX_ARGS];
	char nulls[RP_MAX_ARGS];

	extension_required(statement->sql);
	args_split(args, nargs, types, values, nulls);
	if (statement->plan == NULL || statement->uses >= PLAN_USES ||
		rp_monotonic_us() - statement->made_us >= PLAN_AGE_US)
		statement_prepare(statement, types, nargs);
	Assert(SPI_getargcount(statement->plan) == nargs);
	statement->uses++;
	result_check(plan_run(statement->plan, values, nulls), statement->expected, statement->sql);
	return SPI_processed;
}

uint64
rp_catalog_execute(const char *sql, int expected, const RpArg *args, int nargs)
{
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run(sql, expected, args, nargs);
	rp_catalog_close(&catalog);
	return n;
}

char *
rp_catalog_text(const char *sql, const RpArg *args, int nargs)
{
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	char *result;

	rp_catalog_open(&catalog);
	(void) rp_catalog_run(sql, SPI_OK_SELECT, args, nargs);
	result = MemoryContextStrdup(caller, TextDatumGetCString(rp_column(0, 1)));
	rp_catalog_close(&catalog);
	return result;
}

uint64
rp_statement_execute(RpStatement *statement, const RpArg *args, int nargs)
{
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_statement_run(statement, args, nargs);
	rp_catalog_close(&catalog);
	return n;
}

/* Raise an ERROR if a statement names our schema, and the extension is not installed. */
static void
extension_required(const char *sql)
{
	if (!OidIsValid(rp_schema_oid()) && strstr(sql, RP_SCHEMA ".") != NULL)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("extension \"replp2p\" is not installed in this database"),
				errhint("Run CREATE EXTENSION replp2p."));
}

/* Convert arguments to the arrays that SPI expects. */
static void
args_split(const RpArg *args, int nargs, Oid *types, Datum *values, char *nulls)
{
	Assert(nargs <= RP_MAX_ARGS);
	for (int i = 0; i < nargs; i++)
	{
		types[i] = args[i].type;
		values[i] = args[i].value;
		nulls[i] = args[i].isnull ? 'n' : ' ';
	}
}

static void
result_check(int rc, int expected, const char *sql)
{
	if (rc != expected)
		elog(ERROR, "unexpected result %s of \"%s\"", SPI_result_code_string(rc), sql);
}

/* Replace the kept plan of a statement. After an ERROR it has none. */
static void
statement_prepare(RpStatement *statement, const Oid *types, int nargs)
{
	SPIPlanPtr old = statement->plan;
	SPIPlanPtr plan;

	statement->plan = NULL;
	if (old != NULL)
		(void) SPI_freeplan(old);
	plan = SPI_prepare_cursor(statement->sql, nargs, unconstify(Oid *, types),
							  statement->is_generic ? CURSOR_OPT_GENERIC_PLAN : 0);
	if (plan == NULL || SPI_keepplan(plan) != 0)
		elog(ERROR, "could not prepare \"%s\"", statement->sql);
	statement->plan = plan;
	statement->uses = 0;
	statement->made_us = rp_monotonic_us();
}

static RpArg
arg_make(Oid type, Datum value)
{
	RpArg a = {type, value, false};

	return a;
}

RpArg
rp_arg_bytes(const void *bytes, size_t length)
{
	bytea *copy;

	if (bytes == NULL)
		return (RpArg) {BYTEAOID, (Datum) 0, true};
	copy = palloc(VARHDRSZ + length);
	SET_VARSIZE(copy, VARHDRSZ + length);
	memcpy(VARDATA(copy), bytes, length);
	return arg_make(BYTEAOID, PointerGetDatum(copy));
}

RpArg
rp_arg_text(const char *text)
{
	if (text == NULL)
		return (RpArg) {TEXTOID, (Datum) 0, true};
	return arg_make(TEXTOID, CStringGetTextDatum(text));
}

RpArg
rp_arg_name(const char *name)
{
	Name copy;

	if (name == NULL)
		return (RpArg) {NAMEOID, (Datum) 0, true};
	copy = palloc0(NAMEDATALEN);
	namestrcpy(copy, name);
	return arg_make(NAMEOID, NameGetDatum(copy));
}

RpArg
rp_arg_int4(int32 value)
{
	return arg_make(INT4OID, Int32GetDatum(value));
}

RpArg
rp_arg_int8(int64 value)
{
	return arg_make(INT8OID, Int64GetDatum(value));
}

RpArg
rp_arg_bool(bool value)
{
	return arg_make(BOOLOID, BoolGetDatum(value));
}

RpArg
rp_arg_oid(Oid value)
{
	return arg_make(OIDOID, ObjectIdGetDatum(value));
}

RpArg
rp_arg_char(char value)
{
	return arg_make(CHAROID, CharGetDatum(value));
}

RpArg
rp_arg_time(TimestampTz value)
{
	return arg_make(TIMESTAMPTZOID, TimestampTzGetDatum(value));
}

/* Return a column's value, and whether it is NULL. */
static Datum
column_or_null(uint64 row, int column, bool *isnull)
{
	Assert(SPI_tuptable != NULL && row < SPI_tuptable->numvals);
	return SPI_getbinval(SPI_tuptable->vals[row], SPI_tuptable->tupdesc, column, isnull);
}

/* Return a column that must not be NULL. */
Datum
rp_column(uint64 row, int column)
{
	bool isnull;
	Datum value = column_or_null(row, column, &isnull);

	if (isnull)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("unexpected NULL in a table of schema \"%s\"", RP_SCHEMA),
				errhint(RP_DAMAGED_ROW_HINT));
	return value;
}

/* Return a bigint column, 0 for NULL. */
int64
rp_column_int8_or_zero(uint64 row, int column)
{
	bool isnull;
	Datum value = column_or_null(row, column, &isnull);

	return isnull ? 0 : DatumGetInt64(value);
}

List *
rp_column_oids(uint64 n, MemoryContext context)
{
	MemoryContext old = MemoryContextSwitchTo(context);
	List *oids = NIL;

	for (uint64 i = 0; i < n; i++)
		oids = lappend_oid(oids, DatumGetObjectId(rp_column(i, 1)));
	MemoryContextSwitchTo(old);
	return oids;
}

/* Copy a bytea column that must have exactly length bytes. */
void
rp_column_bytes(uint64 row, int column, void *out, size_t length)
{
	bytea *value = DatumGetByteaPP(rp_column(row, column));

	if (VARSIZE_ANY_EXHDR(value) != length)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("unexpected length of a value in a table of schema \"%s\"", RP_SCHEMA),
				errhint(RP_DAMAGED_ROW_HINT));
	memcpy(out, VARDATA_ANY(value), length);
}

/* Copy a text column that must fit into size bytes. */
void
rp_column_text(uint64 row, int column, char *out, size_t size)
{
	char *value = TextDatumGetCString(rp_column(row, column));

	if (strlen(value) >= size)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("value too long in a table of schema \"%s\"", RP_SCHEMA),
				errhint(RP_DAMAGED_ROW_HINT));
	strlcpy(out, value, size);
	pfree(value);
}

/* Copy a name column into NAMEDATALEN bytes. */
void
rp_column_name(uint64 row, int column, char *out)
{
	strlcpy(out, NameStr(*DatumGetName(rp_column(row, column))), NAMEDATALEN);
}

static void
schemas_changed(void)
{
	verified_schema = InvalidOid;
}

/*
 * Only a superuser can install the extension. Its script creates the schema, and fails if one of
 * this name exists. So a schema that belongs to the extension was created by a superuser.
 *
 * Its present owner does not matter. If that role lost SUPERUSER, a node would otherwise conclude
 * that the extension was dropped, and remove its key and its change logs.
 */
Oid
rp_schema_oid(void)
{
	Oid schema = get_namespace_oid(RP_SCHEMA, true);
	Oid extension;

	if (!OidIsValid(schema) || schema == verified_schema)
		return schema;
	rp_catalogs_watch(RP_WATCH_SCHEMAS, schemas_changed);
	extension = getExtensionOfObject(NamespaceRelationId, schema);
	if (!OidIsValid(extension) || extension != get_extension_oid(RP_SCHEMA, true))
		return InvalidOid;
	verified_schema = schema;
	return schema;
}

Oid
rp_table_of(const char *schema, const char *table)
{
	Oid namespace =
		strcmp(schema, RP_SCHEMA) == 0 ? rp_schema_oid() : get_namespace_oid(schema, true);

	return OidIsValid(namespace) ? get_relname_relid(table, namespace) : InvalidOid;
}

Oid
rp_namespace_owner(Oid schema)
{
	return GetSysCacheOid1(NAMESPACEOID, Anum_pg_namespace_nspowner, ObjectIdGetDatum(schema));
}

Oid
rp_database_owner(void)
{
	return GetSysCacheOid1(DATABASEOID, Anum_pg_database_datdba, ObjectIdGetDatum(MyDatabaseId));
}

char *
rp_relation_name(Oid relation)
{
	return quote_qualified_identifier(get_namespace_name(get_rel_namespace(relation)),
									  get_rel_name(relation));
}

bool
rp_relation_can_be_logged(Oid relation)
{
	char persistence = get_rel_persistence(relation);

	return persistence == RELPERSISTENCE_PERMANENT ||
		   (persistence == RELPERSISTENCE_UNLOGGED &&
			get_rel_relkind(relation) == RELKIND_PARTITIONED_TABLE);
}

Oid
rp_table_owner(Oid table)
{
	HeapTuple tuple = SearchSysCache1(RELOID, ObjectIdGetDatum(table));
	Oid owner = InvalidOid;

	if (HeapTupleIsValid(tuple))
	{
		owner = ((Form_pg_class) GETSTRUCT(tuple))->relowner;
		ReleaseSysCache(tuple);
	}
	return owner;
}

Oid
rp_catalog_table(const char *name)
{
	return rp_table_of(RP_SCHEMA, name);
}

bool
rp_catalog_has_row(const char *name)
{
	return rp_catalog_has_rows(name, 1);
}

bool
rp_catalog_has_rows(const char *name, int count)
{
	Oid table_oid = rp_catalog_table(name);
	Relation table;
	SysScanDesc scan;

	if (!OidIsValid(table_oid))
		return false;
	table = table_open(table_oid, AccessShareLock);
	scan = systable_beginscan(table, InvalidOid, false, NULL, 0, NULL);
	while (count > 0 && HeapTupleIsValid(systable_getnext(scan)))
		count--;
	systable_endscan(scan);
	table_close(table, AccessShareLock);
	return count == 0;
}

int
rp_errtable(Oid table)
{
	(void) err_generic_string(PG_DIAG_SCHEMA_NAME, get_namespace_name(get_rel_namespace(table)));
	return err_generic_string(PG_DIAG_TABLE_NAME, get_rel_name(table));
}

List *
rp_catalog_oids(const char *sql)
{
	MemoryContext memory = CurrentMemoryContext;
	RpCatalog catalog;
	List *found;

	rp_catalog_open(&catalog);
	found = rp_column_oids(rp_catalog_run(sql, SPI_OK_SELECT, NULL, 0), memory);
	rp_catalog_close(&catalog);
	return found;
}
