/*
 * commit_group_note.c
 *	  Writes and reads commit group notes, which list the origin transactions in one local commit.
 *
 * Apply may commit several transactions of one origin in one local transaction (apply/commit.c).
 * The version of a row is found by its xmin, so each origin transaction needs an xid of its own.
 * It therefore runs in a subtransaction. The commit record lists the xids of the subtransactions,
 * but has only one origin_lsn and one origin_timestamp. Capture must give each subtransaction its
 * own seq and stamp, also after a crash, and from the WAL alone. So apply writes a note right
 * before the commit record (wal_note.c). A logical message would not do, because code of users can
 * write one in the same transaction. The note contains
 *
 *	  8 bytes	 seq of the first transaction; the others follow it without a gap
 *	  n times	 4 bytes xid of the subtransaction, 8 bytes stamp
 *
 * The grouped transactions are in the order of their xids, because each
 * xid is assigned when its transaction begins. A function that an index calls may open another
 * subtransaction inside a grouped transaction. Its xid is between the xid of that transaction and
 * that of the next one.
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

#define HEAD_SIZE sizeof(uint64)
#define ENTRY_SIZE (sizeof(uint32) + sizeof(int64))

/* Write a commit group note into the WAL. */
void
rp_commit_group_note_write(const RpCommitGroupNote *note)
{
	char bytes[HEAD_SIZE + RP_COMMIT_GROUP_MAX * ENTRY_SIZE];
	char *at = bytes + HEAD_SIZE;

	Assert(note->n > 0 && note->n <= RP_COMMIT_GROUP_MAX);
	memcpy(bytes, &note->first_seq, sizeof(uint64));
	for (int i = 0; i < note->n; i++, at += ENTRY_SIZE)
	{
		Assert(i == 0 ||
			   TransactionIdFollows(note->transactions[i].xid, note->transactions[i - 1].xid));
		memcpy(at, &note->transactions[i].xid, sizeof(uint32));
		memcpy(at + sizeof(uint32), &note->transactions[i].stamp, sizeof(int64));
	}
	rp_wal_note_commit_group(bytes, at - bytes);
}

/* Parse the current record; false: it is not a commit group note of this database. */
bool
rp_commit_group_note_read(XLogReaderState *reader, RpCommitGroupNote *note)
{
	RpWalNote found;
	const char *bytes;

	if (!rp_wal_note_parse(reader, &found) || found.kind != RP_WAL_NOTE_COMMIT_GROUP)
		return false;
	if (found.length <= HEAD_SIZE || found.length > HEAD_SIZE + RP_COMMIT_GROUP_MAX * ENTRY_SIZE)
		elog(ERROR, "commit group note has an invalid length of %u bytes", found.length);
	bytes = found.bytes;
	note->xid = XLogRecGetXid(reader);
	note->n = (int) ((found.length - HEAD_SIZE) / ENTRY_SIZE);
	memcpy(&note->first_seq, bytes, sizeof(uint64));
	bytes += HEAD_SIZE;
	for (int i = 0; i < note->n; i++, bytes += ENTRY_SIZE)
	{
		memcpy(&note->transactions[i].xid, bytes, sizeof(uint32));
		memcpy(&note->transactions[i].stamp, bytes + sizeof(uint32), sizeof(int64));
	}
	return true;
}

/* Return the index of the transaction to which an xid belongs, or -1. */
int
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
	return low - 1;
}
