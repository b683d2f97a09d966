/*
 * rewrite.c
 *	  Which ALTER TABLE commands each node can run for itself.
 *
 * Such a command must produce the same rows everywhere. So a row that arrives later must be
 * convertible (using.c), and must have the key by which it is found. Values that differ from row to
 * row need a lasting key, by which they are sent (apply/write/column_values.c).
 *
 * A rewrite gives the rows a new xmin, by which apply cannot find their versions any more. It finds
 * these in the logs instead (translate.c). That is not possible where versions are kept in other
 * ways: in tables with conflict handlers or merges. Displaced rows are converted column by column
 * (conflict/stored_rows.c), and nobody sends values for them.
 *
 * Those versions also refer to their rows by the key. So such a table is reloaded if its key gets
 * further columns, as the filter of a feed can need. It cannot get any other key.
 *
 * For all other commands, see send/reload.c.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "utils/lsyscache.h"

#include "conflict/handlers_catalog.h"
#include "query/catalog.h"
#include "schema/late_rows/rewrite.h"
#include "sequences/fill.h"
#include "sequences/led.h"
#include "support/texts.h"
#include "tables/excluded.h"
#include "tables/tables.h"

/* SQL: the changes of table $1 that a late row can have missed. See table_changes.h. */
#define RECENT_CHANGES \
	"SELECT FROM replp2p.table_changes WHERE relation = $1 AND position > ALL" \
	" (SELECT position FROM replp2p.table_changes WHERE relation = $1 AND change = 'l')"

/* SQL: the conflict handler and the merges of table $1. */
#define TRACKING_SETTINGS \
	"SELECT FROM replp2p.table_handlers WHERE relation = $1 AND " RP_SETTING_IS_TRACKED

/* Return whether other nodes may have yet to send values of a new column. */
static bool
has_provisional_values(Oid table)
{
	RpArg arg = rp_arg_oid(table);

	return rp_catalog_execute(RECENT_CHANGES " AND change = 'a' AND NOT value_known", SPI_OK_SELECT,
							  &arg, 1) > 0;
}

/* Return whether a late row may have to be found by a former key. Apply can follow only one. */
static bool
has_former_key(Oid table)
{
	RpArg arg = rp_arg_oid(table);

	return rp_catalog_execute(RECENT_CHANGES " AND change = 'k'", SPI_OK_SELECT, &arg, 1) > 0;
}

/* Return whether a late row may have to be found by one of these columns. */
static bool
are_in_former_key(Oid table, const List *columns)
{
	RpArg args[] = {rp_arg_oid(table), {TEXTARRAYOID, rp_texts_array(columns)}};

	return rp_catalog_execute(
			   RECENT_CHANGES
			   " AND CASE change WHEN 'k' THEN value::text[] && ($2::text[] || ARRAY("
			   "  SELECT column_name::text COLLATE \"default\" FROM replp2p.table_changes"
			   "  WHERE relation = $1 AND change = 'r' AND new_name = ANY ($2::text[]))) END",
			   SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/* Return whether a table has versions outside of it that cannot follow a rewrite. */
static bool
has_unconvertible_versions(const RpAlteration *alteration)
{
	RpArg arg = rp_arg_oid(alteration->table);

	if (alteration->adds_varying || alteration->mixes_columns)
		return rp_table_has_other_versions(alteration->table);
	return rp_catalog_execute(TRACKING_SETTINGS, SPI_OK_SELECT, &arg, 1) > 0;
}

RpRowsNeed
rp_alteration_need(const RpAlteration *alteration)
{
	Oid table = alteration->table;

	if (alteration->is_unrepeatable ||
		(alteration->adds_varying &&
		 (!alteration->had_key || alteration->changes_key || !rp_fill_fits() ||
		  rp_led_shared() != NIL || rp_table_aside(table) != RP_NOT_ASIDE)) ||
		(alteration->rewrites && has_unconvertible_versions(alteration)) ||
		(alteration->extends_key && rp_table_has_other_versions(table)))
		return RP_NEEDS_RELOAD;
	if (alteration->changes_key && has_provisional_values(table))
		return RP_NEEDS_FINAL_VALUES;
	if (alteration->drops_key_column ||
		(alteration->had_key && alteration->changes_key && has_former_key(table)) ||
		(alteration->dropped != NIL && are_in_former_key(table, alteration->dropped)))
		return RP_NEEDS_DRAIN;
	return RP_NEEDS_NOTHING;
}

void
rp_rewrite_refuse_local_rows(Oid relid)
{
	/* the rewrite has left out the deleted rows */
	if (OidIsValid(relid) && get_rel_persistence(relid) == RELPERSISTENCE_PERMANENT &&
		!rp_table_is_excluded(relid) && rp_table_has_pages(relid))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot replicate the rows that unlogged table \"%s\" has",
					   get_rel_name(relid)),
				errdetail("They exist on this node only."), rp_errtable(relid));
}

void
rp_rewrite_refuse_key(Oid relid)
{
	if (rp_table_has_other_versions(relid))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replace the key of table \"%s\" while it is replicated",
					   get_rel_name(relid)),
				errdetail("The table has a conflict handler, a column merge or displaced rows, "
						  "which refer to its rows by the key."),
				errhint("Set conflict handler by_statement, remove the merges, and discard the "
						"displaced rows with replp2p.discard_displaced(). Then replace the key."));
}

bool
rp_table_has_other_versions(Oid relid)
{
	RpArg args[] = {rp_arg_oid(relid)};

	return rp_catalog_execute(TRACKING_SETTINGS
							  " UNION ALL SELECT FROM replp2p.displaced_rows WHERE relation = $1",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

List *
rp_merged_columns(Oid relid)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg args[] = {rp_arg_oid(relid)};
	RpCatalog catalog;
	List *columns;

	if (!rp_table_has_other_versions(relid))
		return NIL;
	rp_catalog_open(&catalog);
	columns = rp_column_oids(
		rp_catalog_run("SELECT attnum::oid FROM replp2p.tables t, pg_attribute"
					   " WHERE t.relation = $1 AND attrelid = $1 AND t.merges ? attname",
					   SPI_OK_SELECT, args, lengthof(args)),
		caller);
	rp_catalog_close(&catalog);
	return columns;
}
