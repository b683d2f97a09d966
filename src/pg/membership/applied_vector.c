/*
 * applied_vector.c
 *	  Stores the progress of several origins in one commit.
 *
 * A commit record advances only one replication origin. Assume that a commit group applies
 * transaction 41 of node A, then 9 of node C, and then 42 of A. Its commit record says "A is at
 * 42". The same local transaction stores the vector {A: 42, C: 9} in the only row of
 * replp2p.applied_vector. So rows and progress still commit together, and standbys and backups have
 * both. After a crash, the replication origin of C is at 8, but the vector says 9.
 *
 * Written by apply/group/commit.c. Read when the members are loaded, and when a node joins again.
 */
#include "postgres.h"

#include "catalog/pg_type.h"

#include "membership/applied_vector.h"
#include "node/progress/apply_status.h"
#include "node/progress/progress.h"
#include "query/catalog.h"

bool
rp_applied_vector_exists(void)
{
	return OidIsValid(rp_catalog_table("applied_vector"));
}

/*
 * Write the row, and remember its place. While an old snapshot keeps the dead versions of the row,
 * any other search would read all of them. The place is wrong after an abort or a restart.
 */
static void
row_write(RpArg vector, ItemPointer place)
{
	static RpStatement update = {
		"UPDATE replp2p.applied_vector SET vector = $1 WHERE ctid = $2 RETURNING ctid",
		SPI_OK_UPDATE_RETURNING, .is_generic = true};
	RpArg args[] = {vector, {TIDOID, PointerGetDatum(place)}};

	if (!ItemPointerIsValid(place) || rp_statement_run(&update, args, lengthof(args)) == 0)
		(void) rp_catalog_run("INSERT INTO replp2p.applied_vector (vector) VALUES ($1) ON CONFLICT"
							  " (singleton) DO UPDATE SET vector = $1 RETURNING ctid",
							  SPI_OK_INSERT_RETURNING, args, 1);
	*place = *(ItemPointer) DatumGetPointer(rp_column(0, 1));
}

void
rp_applied_vector_store(RpNode *node, const P2pVector *committing)
{
	uint8 bytes[P2P_VECTOR_MAX_SIZE];
	P2pVector vector;
	P2pWriter writer;
	RpCatalog catalog;

	rp_vector_applied(node, &vector);
	if (!p2p_vector_merge(&vector, committing))
		elog(ERROR, "too many members in the applied vector");
	p2p_writer_init(&writer, bytes, sizeof(bytes));
	p2p_put_vector(&writer, &vector);
	rp_catalog_open(&catalog);
	row_write(rp_arg_bytes(bytes, writer.length), &node->applying->vector_place);
	rp_catalog_close(&catalog);
}

void
rp_applied_vector_read(P2pVector *vector)
{
	const bytea *bytes;
	P2pReader reader;

	p2p_vector_clear(vector);
	if (!rp_applied_vector_exists() ||
		rp_catalog_run("SELECT vector FROM replp2p.applied_vector", SPI_OK_SELECT, NULL, 0) == 0)
		return;
	bytes = DatumGetByteaPP(rp_column(0, 1));
	p2p_reader_init(&reader, VARDATA_ANY(bytes), VARSIZE_ANY_EXHDR(bytes));
	p2p_get_vector(&reader, vector);
	if (reader.bad)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("the row of replp2p.applied_vector is damaged"),
				errhint(RP_DAMAGED_ROW_HINT));
}

void
rp_applied_vector_clear(void)
{
	if (rp_applied_vector_exists())
		rp_catalog_run("DELETE FROM replp2p.applied_vector", SPI_OK_DELETE, NULL, 0);
}
