/*
 * columns.c
 *	  The columns of tables, as they are now or were before a command.
 *
 * The catalogs are read with a snapshot that sees every transaction that has committed by now, and
 * this one up to a command.
 *
 * Called by table_changes.c and rewrite.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "utils/array.h"
#include "utils/snapmgr.h"

#include "schema/columns.h"
#include "support/catalog.h"

/* Only the present columns have values ($3), since the type of a former one may be gone. */
static const char columns_sql[] =
"SELECT c.oid, n.nspname, c.relname, coalesce(a.attnum, 0)::int,"
" coalesce(a.attname, ''), coalesce(a.attnotnull, false),"
" CASE WHEN $3 AND a.atthasmissing THEN a.attmissingval::text END,"
" coalesce(a.attgenerated <> '', false),"
" coalesce(a.attcollation, 0::oid), c.relfilenode,"
" pg_catalog.pg_get_userbyid(c.relowner), coalesce(a.atttypid, 0::oid), coalesce(a.atttypmod, 0),"
" c.relkind = 'r', coalesce(pg_catalog.array_position(k.columns, a.attnum), 0)"
" FROM pg_catalog.pg_class c"
" JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace"
" LEFT JOIN pg_catalog.pg_attribute a"
"  ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped"
" LEFT JOIN LATERAL (SELECT (i.indkey::int2[])[0:i.indnkeyatts - 1] AS columns"
"  FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid"
"  AND CASE c.relreplident WHEN 'i' THEN i.indisreplident WHEN 'n' THEN false ELSE i.indisprimary END) k ON true"
" WHERE (c.oid = ANY ($1) OR c.relnamespace = ANY ($2))"
" AND c.relkind IN ('r', 'c', 'p', 'f', 'v', 'm') AND c.relpersistence = 'p'"
" AND n.nspname <> 'replp2p' ORDER BY c.oid, a.attnum";

/* Read the columns as this transaction's commands before `command` have left them. */
static RpColumns
columns_read(CommandId command, bool present, Datum relations, Datum schemas)
{
	static RpStatement query = {columns_sql, SPI_OK_SELECT};
	RpArg		args[] = {{OIDARRAYOID, relations}, {OIDARRAYOID, schemas}, rp_arg_bool(present)};
	RpColumn   *columns;
	uint64		n;

	rp_columns_snapshot_push(command);
	n = rp_statement_read(&query, args, lengthof(args));
	PopActiveSnapshot();
	columns = palloc0_array(RpColumn, n + 1);
	for (uint64 i = 0; i < n; i++)
	{
		RpColumn	   *column = &columns[i];

		column->relation = DatumGetObjectId(rp_column(i, 1));
		rp_column_name(i, 2, column->schema);
		rp_column_name(i, 3, column->table);
		column->number = DatumGetInt32(rp_column(i, 4));
		rp_column_name(i, 5, column->name);
		column->required = DatumGetBool(rp_column(i, 6));
		column->value = SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 7);
		column->computed = DatumGetBool(rp_column(i, 8));
		column->collation = DatumGetObjectId(rp_column(i, 9));
		column->file = DatumGetObjectId(rp_column(i, 10));
		rp_column_name(i, 11, column->owner);
		column->type.id = DatumGetObjectId(rp_column(i, 12));
		column->type.typmod = DatumGetInt32(rp_column(i, 13));
		column->is_table = DatumGetBool(rp_column(i, 14));
		column->key = DatumGetInt32(rp_column(i, 15));
	}
	return (RpColumns) {columns, n};
}

static Datum
oids_array(const List *oids)
{
	ArrayBuildState *array = initArrayResult(OIDOID, CurrentMemoryContext, false);
	const ListCell *cell;

	foreach(cell, oids)
		(void) accumArrayResult(array, ObjectIdGetDatum(lfirst_oid(cell)), false, OIDOID,
								CurrentMemoryContext);
	return makeArrayResult(array, CurrentMemoryContext);
}

void
rp_columns_read(const RpTableCommand *command, RpColumns *before, RpColumns *now)
{
	Datum		relations = oids_array(command->relations);
	Datum		schemas = oids_array(command->schemas);

	CommandCounterIncrement();
	*before = columns_read(command->before, false, relations, schemas);
	*now = before->n == 0 ? *before : columns_read(GetCurrentCommandId(false), true, relations, schemas);
}

void
rp_columns_snapshot_push(CommandId before)
{
	PushCopiedSnapshot(GetLatestSnapshot());
	GetActiveSnapshot()->curcid = before;
}

/* Return the numbers of the key's columns. */
static Bitmapset *
key_of(const RpColumns *table)
{
	Bitmapset  *key = NULL;

	for (uint64 i = 0; i < table->n; i++)
	{
		if (table->columns[i].key > 0 && table->columns[i].computed)
			return NULL;
		if (table->columns[i].key > 0)
			key = bms_add_member(key, table->columns[i].number);
	}
	return key;
}

bool
rp_columns_keep_key(const RpColumns *before, const RpColumns *now)
{
	return key_of(before) != NULL && bms_equal(key_of(before), key_of(now));
}
