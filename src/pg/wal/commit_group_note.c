/*
 * commit_group_note.c
 *	  Writes and reads commit group notes, which list the origin transactions in one local commit.
 *
 * Apply may commit several transactions of other nodes in one local transaction
 * (apply/group/commit.c). The version of a row is found by its xmin, so each origin transaction
 * needs an xid of its own. It therefore runs in a subtransaction. The commit record lists the xids
 * of the subtransactions, but has only one origin, seq and stamp. Capture must give each
 * subtransaction its own version, also after a crash, and from the WAL alone. So apply writes a
 * note right before the commit record (wal_note.c). A logical message would not do, because code of
 * users can write one in the same transaction. The note has one of two forms:
 *
 *	  COMMIT_GROUP	Consecutive transactions of the commit's origin. 0.1.0 knows only this form.
 *					8 bytes seq of the first one; n times 4 bytes xid, 8 bytes stamp
 *	  MIXED_GROUP	Any transactions. One that has two subtransactions appears twice.
 *					n times 4 bytes xid, 8 bytes stamp, 8 bytes seq, 2 bytes replication origin
 *
 * The entries are in the order of their xids. A function that an index calls may open another
 * subtransaction inside a grouped transaction. Its xid is between the xid of that entry and that of
 * the next one.
 *
 * Capture always reads the note before the commit record, also after a restart: it starts at
 * the slot's restart_lsn, which is not after the first record of any transaction that commits
 * later. If the commit record never follows, the next note replaces this one.
 *
 * Written by apply, read by capture.
 */
#include "postgres.h"

#include "access/transam.h"

#include "wal/commit_group_note.h"
#include "wal/wal_note.h"

#define SHORT_ENTRY (sizeof(TransactionId) + sizeof(P2pStamp))
#define MIXED_ENTRY (SHORT_ENTRY + sizeof(uint64) + sizeof(RepOriginId))

#define PUT(at, field) (memcpy((at), &(field), sizeof(field)), (at) += sizeof(field))
#define GET(at, field) (memcpy(&(field), (at), sizeof(field)), (at) += sizeof(field))

/* Return whether the short form cannot describe a note. */
static bool
is_mixed(const RpCommitGroupNote *note)
{
	const RpSlotVersion *first = &note->transactions[0].version;

	for (int i = 1; i < note->n; i++)
	{
		const RpSlotVersion *version = &note->transactions[i].version;

		if (version->slot != first->slot || version->seq != first->seq + i)
			return true;
	}
	return false;
}

void
rp_commit_group_note_write(const RpCommitGroupNote *note)
{
	char bytes[RP_COMMIT_GROUP_MAX * MIXED_ENTRY];
	char *at = bytes;
	bool mixed = is_mixed(note);

	Assert(note->n > 0 && note->n <= RP_COMMIT_GROUP_MAX);
	if (!mixed)
		PUT(at, note->transactions[0].version.seq);
	for (int i = 0; i < note->n; i++)
	{
		const RpGroupedTransaction *grouped = &note->transactions[i];

		Assert(i == 0 || TransactionIdFollows(grouped->xid, grouped[-1].xid));
		PUT(at, grouped->xid);
		PUT(at, grouped->version.stamp);
		if (!mixed)
			continue;
		PUT(at, grouped->version.seq);
		PUT(at, grouped->origin);
	}
	rp_wal_note_commit_group(mixed ? RP_WAL_NOTE_MIXED_GROUP : RP_WAL_NOTE_COMMIT_GROUP, bytes,
							 at - bytes);
}

bool
rp_commit_group_note_read(XLogReaderState *reader, RpCommitGroupNote *note)
{
	RpWalNote found;
	const char *at;
	uint64 first_seq = 0;
	size_t n;
	bool mixed;

	if (!rp_wal_note_parse(reader, &found) ||
		(found.kind != RP_WAL_NOTE_COMMIT_GROUP && found.kind != RP_WAL_NOTE_MIXED_GROUP))
		return false;
	mixed = found.kind == RP_WAL_NOTE_MIXED_GROUP;
	n = mixed ? found.length / MIXED_ENTRY : (found.length - sizeof(first_seq)) / SHORT_ENTRY;
	if (n == 0 || n > RP_COMMIT_GROUP_MAX)
		elog(ERROR, "commit group note has an invalid length of %u bytes", found.length);
	at = found.bytes;
	note->xid = XLogRecGetXid(reader);
	note->n = (int) n;
	if (!mixed)
		GET(at, first_seq);
	for (int i = 0; i < note->n; i++)
	{
		RpGroupedTransaction *grouped = &note->transactions[i];

		*grouped = (RpGroupedTransaction) {.version.seq = first_seq + i};
		GET(at, grouped->xid);
		GET(at, grouped->version.stamp);
		if (!mixed)
			continue;
		GET(at, grouped->version.seq);
		GET(at, grouped->origin);
	}
	return true;
}

const RpGroupedTransaction *
rp_commit_group_note_find(const RpCommitGroupNote *note, TransactionId xid)
{
	int low = 0;
	int high = note->n;

	/* Find the first entry with a greater xid. The entry before it is the result. */
	while (low < high)
	{
		int middle = (low + high) / 2;

		if (TransactionIdFollows(note->transactions[middle].xid, xid))
			high = middle;
		else
			low = middle + 1;
	}
	return low > 0 ? &note->transactions[low - 1] : NULL;
}
