/*
 * altered.c
 *	  Finds schema changes that give the rows of a snapshot another meaning.
 *
 * The server reads rows as a snapshot sees them, but with the present definitions of their table
 * and types. After ALTER TYPE ... RENAME VALUE, an old row is sent with the new label. After a
 * rewrite, an old snapshot sees no row at all. The receiver would later run that command on rows
 * that have its result already. So such rows must not be used.
 *
 * replp2p.table_changes has these commands, also those that were undone by later ones. It keeps
 * them until all members have applied them, which includes a node that is joining.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/array.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "query/catalog.h"
#include "schema/late_rows/table_changes.h"
#include "transfer/altered.h"
#include "transfer/snapshot.h"

/* The kinds of changes after which the same row has another text. */
#define COLUMN_CHANGES \
	RP_COLUMN_ADDED, RP_COLUMN_DROPPED, RP_COLUMN_RENAMED, RP_COLUMN_RETYPED, RP_TABLE_READ

#define IS_OF_KIND "strpos($2, change::text) > 0"

/*
 * Return the positions of the changes of a table that a snapshot sees, as bigint[]. Such a commit
 * can still wait for other nodes (snapshot.c). The catalogs do not show it then, and *waits is set.
 */
static Datum
positions_seen(Oid table, Snapshot snapshot, bool *waits)
{
	ArrayBuildState *positions = initArrayResult(INT8OID, CurrentMemoryContext, false);
	RpArg relation = rp_arg_oid(table);
	uint64 n =
		rp_catalog_run_in(snapshot,
						  "SELECT position, xid FROM replp2p.table_changes WHERE relation = $1",
						  SPI_OK_SELECT, &relation, 1);

	for (uint64 i = 0; i < n; i++)
	{
		(void) accumArrayResult(positions, rp_column(i, 1), false, INT8OID, CurrentMemoryContext);
		*waits |= rp_commit_is_waiting((TransactionId) DatumGetInt64(rp_column(i, 2)));
	}
	return makeArrayResult(positions, CurrentMemoryContext);
}

void
rp_table_unaltered_required(Oid table, Snapshot snapshot)
{
	static const char kinds[] = {COLUMN_CHANGES, RP_TABLE_REWRITTEN, '\0'};
	static const char later[] = "SELECT FROM replp2p.table_changes WHERE relation = $1"
								" AND " IS_OF_KIND " AND position <> ALL ($3)";
	RpArg args[] = {rp_arg_oid(table), rp_arg_text(kinds), {INT8ARRAYOID}};
	bool waits = false;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	args[2].value = positions_seen(table, snapshot, &waits);
	if (waits ||
		rp_catalog_run_in(GetLatestSnapshot(), later, SPI_OK_SELECT, args, lengthof(args)) > 0)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("table \"%s\" or one of its types was altered while its rows were read",
					   get_rel_name(table)),
				errhint("Try again. A join does that automatically."));
	rp_catalog_close(&catalog);
}

bool
rp_table_is_altered_after(Oid table, const P2pVector *seen)
{
	static const char kinds[] = {COLUMN_CHANGES, RP_TABLE_RENAMED, RP_TABLE_DROPPED, '\0'};
	/* the name can have denoted another table */
	static const char changes[] =
		"SELECT node_id, epoch, seq FROM replp2p.table_changes"
		" WHERE (relation = $1 OR (schema_name, table_name) = ($3, $4)) AND " IS_OF_KIND;
	RpArg args[] = {rp_arg_oid(table), rp_arg_text(kinds),
					rp_arg_name(get_namespace_name(get_rel_namespace(table))),
					rp_arg_name(get_rel_name(table))};
	bool is_altered = false;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run_in(GetLatestSnapshot(), changes, SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		P2pDot dot = {.seq = (uint64) rp_column_int8_or_zero(i, 3)};

		rp_column_bytes(i, 1, &dot.origin.id, P2P_ID_SIZE);
		dot.origin.epoch = (uint32) DatumGetInt32(rp_column(i, 2));
		/* a change that a client has just made has no seq yet */
		is_altered |= dot.seq == 0 || !p2p_vector_covers_dot(seen, &dot);
	}
	rp_catalog_close(&catalog);
	return is_altered;
}

char *
rp_forgotten_state(void)
{
	return rp_catalog_text("SELECT concat(sum(seq)) FROM replp2p.forgotten_seqs", NULL, 0);
}
