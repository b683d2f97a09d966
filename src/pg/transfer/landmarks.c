/*
 * landmarks.c
 *	  Transactions whose stamps a node remembers after its logs are gone.
 *
 * A feed may compare, and so delete rows at the receiver, only if the sender has all transactions
 * that the receiver has seen (feeds/position.c). The logs usually tell that. The table
 * replp2p.landmarks tells it in two more cases:
 *
 *	  - A node is restored from a disk snapshot with seq 100, while its partner has seen 120. It
 *		uses these seqs again, and trims its log before the partner returns. But it has stored the
 *		first transaction after each start, here 101. The stamps of an origin rise with its seqs,
 *		and that of the partner's 120 is older than that of 101.
 *	  - The last node of a group leaves it for pg_upgrade, and the group begins again with another
 *		lineage. The node has stored the last transaction of each origin. A position that needs no
 *		later one has lost nothing.
 *
 * The rows describe the tables of this database. So a join replaces them by those of its sponsor.
 */
#include "postgres.h"

#include "utils/timestamp.h"

#include "node/progress/progress.h"
#include "query/catalog.h"
#include "support/settings.h"
#include "transfer/landmarks.h"
#include "versions/log_pass.h"

/* The node keeps the landmarks of so many starts. */
#define MAX_STARTS 1000

/* The SQL objects of release 0.2.0 lack the table. */
static bool
landmarks_are_kept(void)
{
	return OidIsValid(rp_catalog_table("landmarks")) &&
		   OidIsValid(rp_table_of(RP_FEEDS_SCHEMA, "positions"));
}

/* restore_group() keeps the id of the group, but creates it with another origin. */
void
rp_lineage_read(P2pId *lineage)
{
	static RpStatement query = {"SELECT substr(sha256(group_id || subject_id"
								" || int4send(subject_epoch)), 1, 16)"
								" FROM replp2p.local_node, replp2p.membership WHERE change = 'c'",
								SPI_OK_SELECT};
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_statement_run(&query, NULL, 0) != 1)
		elog(ERROR, "the membership log does not have one creation of the group");
	rp_column_bytes(0, 1, lineage, sizeof(*lineage));
	rp_catalog_close(&catalog);
}

/* `ended` is the lineage whose last transaction of the origin this is, or NULL. */
static void
landmark_store(const P2pOrigin *origin, P2pFeedPoint point, const P2pId *ended)
{
	RpArg args[] = {rp_arg_bytes(&origin->id, P2P_ID_SIZE), rp_arg_int4((int32) origin->epoch),
					rp_arg_int8((int64) point.seq), rp_arg_int8(point.stamp),
					rp_arg_bytes(ended, sizeof(*ended))};

	Assert(point.seq > 0);
	(void)
		rp_catalog_execute("INSERT INTO replp2p.landmarks"
						   " SELECT $1, $2, $3, nullif($4, 0), $5 EXCEPT TABLE replp2p.landmarks",
						   SPI_OK_INSERT, args, lengthof(args));
}

/* Each transaction is a true landmark. So a wrong clock only makes this one less useful. */
void
rp_landmark_start_store(RpNode *node)
{
	static uint64 earlier_seq = 0; /* it precedes the start, or is trimmed */
	static bool is_stored = false;
	P2pFeedPoint first = {rp_origin_progress(node, RP_SELF).captured_seq};

	if (is_stored || first.seq <= earlier_seq || !landmarks_are_kept())
		return;
	first.stamp = rp_log_stamp(node, RP_SELF, first.seq);
	if (first.stamp < PgStartTime)
	{
		earlier_seq = first.seq;
		return;
	}
	while (earlier_seq + 1 < first.seq)
	{
		uint64 seq = earlier_seq + (first.seq - earlier_seq) / 2;
		P2pStamp stamp = rp_log_stamp(node, RP_SELF, seq);

		if (stamp < PgStartTime)
			earlier_seq = seq;
		else
			first = (P2pFeedPoint) {seq, stamp};
	}
	/* a transaction that rolls back leaves no row, so the next call looks again */
	is_stored = rp_catalog_execute("SELECT FROM replp2p.landmarks WHERE stamp = $1", SPI_OK_SELECT,
								   (RpArg[]) {rp_arg_int8(first.stamp)}, 1) > 0;
	if (is_stored)
		return;
	landmark_store(&node->members[RP_SELF].origin, first, NULL);
	(void) rp_catalog_execute(
		"DELETE FROM replp2p.landmarks WHERE ended_lineage IS NULL AND stamp < (SELECT stamp"
		" FROM replp2p.landmarks WHERE ended_lineage IS NULL ORDER BY 1 DESC"
		" OFFSET " CppAsString2(MAX_STARTS) " - 1 LIMIT 1)",
		SPI_OK_DELETE, NULL, 0);
}

void
rp_landmarks_last_store(RpNode *node)
{
	P2pVector *applied = palloc_object(P2pVector);
	P2pId lineage;

	if (!landmarks_are_kept())
		return;
	rp_lineage_read(&lineage);
	rp_vector_applied(node, applied);
	for (uint32 i = 0; i < applied->count; i++)
	{
		const P2pVectorEntry *last = &applied->entries[i];
		int slot = rp_member_by_origin(node, &last->origin);

		landmark_store(&last->origin,
					   (P2pFeedPoint) {last->seq,
									   slot >= 0 ? rp_log_stamp(node, slot, last->seq) : 0},
					   &lineage);
	}
}

bool
rp_landmarks_contradict(const P2pOrigin *origin, P2pFeedPoint point)
{
	static RpStatement query = {"SELECT FROM replp2p.landmarks WHERE node_id = $1 AND epoch = $2"
								" AND (seq <= $3 AND stamp > $4 OR seq >= $3 AND stamp < $4)",
								SPI_OK_SELECT, true};
	RpArg args[] = {rp_arg_bytes(&origin->id, P2P_ID_SIZE), rp_arg_int4((int32) origin->epoch),
					rp_arg_int8((int64) point.seq), rp_arg_int8(point.stamp)};

	return point.stamp != 0 && landmarks_are_kept() &&
		   rp_statement_execute(&query, args, lengthof(args)) > 0;
}

bool
rp_landmarks_cover(const P2pFeedPosition *position)
{
	RpArg lineage = rp_arg_bytes(&position->lineage, sizeof(position->lineage));

	if (!landmarks_are_kept() ||
		rp_catalog_execute("SELECT FROM replp2p.landmarks WHERE ended_lineage = $1", SPI_OK_SELECT,
						   &lineage, 1) == 0)
		return false;
	for (uint32 i = 0; i < position->count; i++)
	{
		const P2pFeedOrigin *entry = &position->origins[i];
		RpArg args[] = {lineage, rp_arg_bytes(&entry->origin.id, P2P_ID_SIZE),
						rp_arg_int4((int32) entry->origin.epoch),
						rp_arg_int8((int64) Min(entry->needed.seq, PG_INT64_MAX))};

		if (entry->needed.seq > 0 &&
			(rp_catalog_execute("SELECT FROM replp2p.landmarks WHERE ended_lineage = $1"
								" AND node_id = $2 AND epoch = $3 AND seq >= $4",
								SPI_OK_SELECT, args, lengthof(args)) == 0 ||
			 rp_landmarks_contradict(&entry->origin, entry->needed)))
			return false;
	}
	return true;
}
