/*
 * stored_rows.c
 *	  Brings stored rows of a table into the present form when its columns change.
 *
 * Displaced rows, and the keys of the rows that displace them, are stored as bytes that name their
 * columns (rows/row_body.c). Without this conversion, a displaced row would return without the
 * value of a renamed column, or could not return, because the type of a column does not accept the
 * text any more. And the server forgets at VACUUM FULL which value a new column has in old rows.
 *
 * Called by schema/late_rows/table_changes.c, on the node that changes the schema and on all
 * others.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "storage/itemptr.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "conflict/stored_rows.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rows/row_body.h"
#include "support/pinned_settings.h"

/* The catalog columns that contain stored rows. */
static const struct
{
	const char *table;
	const char *column;
} places[] = {
	{"displaced_rows", "image"},
	{"displacing_rows", "key_image"},
	{"sibling_rows", "key_image"},
};

/* Return a copy of a column. */
static Form_pg_attribute
column_copy(Relation rel, const char *name)
{
	AttrNumber number = get_attnum(RelationGetRelid(rel), name);

	if (number <= 0)
		elog(ERROR, "a locked table has lost its column \"%s\"", name);
	return TupleDescAttr(CreateTupleDescCopyConstr(RelationGetDescr(rel)), number - 1);
}

/* Rename or drop a column in what the view displaced shows. */
static void
shown_rows_alter(Oid relation, const char *column, const char *new_name)
{
	RpArg args[] = {rp_arg_oid(relation), rp_arg_text(column), rp_arg_text(new_name)};

	(void) rp_catalog_run("UPDATE replp2p.displaced_rows"
						  " SET row_data = ((row_data - $2)"
						  "  || jsonb_build_object($3, row_data -> $2)) - ''"
						  " WHERE relation = $1 AND row_data ? $2",
						  SPI_OK_UPDATE, args, lengthof(args));
}

/* An error would otherwise name a value that the user cannot find in the table. */
static void
conversion_context(void *name)
{
	errcontext("converting a displaced row of table \"%s\": see replp2p.lost_work, or call "
			   "replp2p.discard_displaced()",
			   (const char *) name);
}

void
rp_stored_rows_alter(Oid relation, const char *column, const char *new_name, const char *change)
{
	ErrorContextCallback callback = {error_context_stack, conversion_context,
									 get_rel_name(relation)};

	error_context_stack = &callback;
	if (column != NULL && strcmp(column, new_name) != 0)
		shown_rows_alter(relation, column, new_name);
	for (size_t p = 0; p < lengthof(places); p++)
	{
		RpArg table[] = {rp_arg_oid(relation)};
		uint64 n = rp_catalog_run(psprintf("SELECT ctid, %s FROM replp2p.%s WHERE relation = $1",
										   places[p].column, places[p].table),
								  SPI_OK_SELECT, table, 1);
		SPITupleTable *found = SPI_tuptable;
		Relation rel = n > 0 ? table_open(relation, AccessShareLock) : NULL;
		Form_pg_attribute att =
			n > 0 && (change != NULL || column == NULL) ? column_copy(rel, new_name) : NULL;

		for (uint64 i = 0; i < n; i++)
		{
			bool isnull;
			Datum tid = SPI_getbinval(found->vals[i], found->tupdesc, 1, &isnull);
			Datum image = SPI_getbinval(found->vals[i], found->tupdesc, 2, &isnull);
			RpArg args[] = {{TIDOID, tid, false}, {BYTEAOID, (Datum) 0, false}};
			RpOwner before;

			rp_owner_begin(rel->rd_rel->relowner, &before);
			rp_setting_override("client_encoding",
								GetDatabaseEncodingName()); /* for send functions */
			args[1].value =
				PointerGetDatum(column == NULL ? rp_rowbody_add(DatumGetByteaPP(image), att, change)
											   : rp_rowbody_alter(DatumGetByteaPP(image), column,
																  new_name, change, att));
			rp_owner_end(&before);
			(void) rp_catalog_run(psprintf("UPDATE replp2p.%s SET %s = $2 WHERE ctid = $1",
										   places[p].table, places[p].column),
								  SPI_OK_UPDATE, args, lengthof(args));
		}
		if (rel != NULL)
			table_close(rel, NoLock);
	}
	error_context_stack = callback.previous;
}
