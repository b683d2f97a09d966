/*
 * displaced_copy.c
 *	  Copies displaced rows from another member during a repair.
 *
 * A displaced row (conflict/displaced.h) returns to its table when no greater row has one of its
 * unique values any more. So it needs its exact version, and the rows that displace it need theirs.
 * Both come from the other member, with the key hashes of its tables. Apply recomputes the hashes
 * when it starts, as after a join, and decides again which rows are displaced. So the caller has to
 * restart apply.
 */
#include "postgres.h"

#include "compare/displaced_copy.h"
#include "query/catalog.h"

/*
 * SQL that inserts the JSON row $2 into a table of replp2p, with the local OID $1 as its relation.
 * more: further columns to override.
 */
#define ROW_OF(table, more) \
	"INSERT INTO replp2p." table \
	" SELECT r.* FROM pg_catalog.jsonb_populate_record(NULL::replp2p." table "," \
	" $2::pg_catalog.jsonb || pg_catalog.jsonb_build_object('relation', $1::pg_catalog.text" more \
	")) r"

void
rp_displaced_copy(Oid relid, const char *row, uint64 known_seq)
{
	RpArg args[] = {rp_arg_oid(relid), rp_arg_text(row), rp_arg_int8((int64) known_seq)};

	(void) rp_catalog_execute(ROW_OF("displaced_rows", ", 'known_seq', $3, 'known_slot', 0"),
							  SPI_OK_INSERT, args, lengthof(args));
}

void
rp_displacing_copy(Oid relid, const List *rows)
{
	ListCell *cell;

	foreach(cell, rows)
	{
		RpArg args[] = {rp_arg_oid(relid), rp_arg_text(lfirst(cell))};

		(void) rp_catalog_execute(ROW_OF("displacing_rows", "") " ON CONFLICT DO NOTHING",
								  SPI_OK_INSERT, args, lengthof(args));
	}
}
