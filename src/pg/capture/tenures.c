/*
 * tenures.c
 *	  Finds the tenure of each local commit.
 *
 * A client of the leader notes the tenure in the WAL just before its commit record. The slot keeps
 * all records of a transaction, so decoding it again gives the same tenure.
 *
 * A batch has one tenure. Its transactions then have the same deps of other origins, so a voter
 * needs only the header to see whether it stores all that they depend on (leader/tail.c).
 */
#include "postgres.h"

#include "access/xact.h"

#include "capture/batch.h"
#include "capture/tenures.h"
#include "support/hash_table.h"
#include "versions/xid_versions.h"
#include "wal/wal_note.h"

/* A transaction between its note and its end. One that a crash has ended stays. */
typedef struct Noted
{
	uint64 xid;
	uint64 tenure;
} Noted;

static HTAB *noted = NULL;

static Noted *
noted_search(XLogReaderState *reader, HASHACTION action)
{
	uint64 xid = rp_versions_full_xid(XLogRecGetXid(reader));

	return hash_search(noted, &xid, action, NULL);
}

static bool
fits_into_body(const RpCapture *capture)
{
	const RpBody *body = &capture->body;

	for (uint32 i = 0; i < capture->vector.count && body->tenure != 0; i++)
	{
		const P2pVectorEntry *entry = &capture->vector.entries[i];

		if (entry->seq != p2p_vector_get(&body->deps, &entry->origin) &&
			!p2p_origin_equal(&entry->origin, &capture->identity.self))
			return false;
	}
	return body->tenure == capture->commit.tenure;
}

void
rp_capture_tenure_follow(RpCapture *capture)
{
	XLogReaderState *reader = capture->decoding->reader;
	const Noted *ended;
	RpWalNote note;

	capture->commit.tenure = 0;
	if (XLogRecGetRmid(reader) == RM_XLOG_ID && rp_wal_note_parse(reader, &note) &&
		note.kind == RP_WAL_NOTE_TENURE)
	{
		if (noted == NULL)
			noted =
				rp_hash_make("replp2p tenures", capture->memory, 64, sizeof(uint64), sizeof(Noted));
		noted_search(reader, HASH_ENTER)->tenure = note.tenure;
	}
	if (noted == NULL || XLogRecGetRmid(reader) != RM_XACT_ID ||
		!TransactionIdIsValid(XLogRecGetXid(reader)) ||
		(!capture->commit.known && (XLogRecGetInfo(reader) & XLOG_XACT_OPMASK) != XLOG_XACT_ABORT))
		ended = NULL;
	else
		ended = noted_search(reader, HASH_REMOVE);
	if (ended != NULL)
		capture->commit.tenure = ended->tenure;
	if (capture->commit.known && capture->body.first_seq != 0 && !fits_into_body(capture))
		rp_capture_flush(capture);
}
