/*
 * commit_group_note.h
 *	  Commit group notes: WAL records that list the origin transactions in one local commit.
 */
#ifndef RP_COMMIT_GROUP_NOTE_H
#define RP_COMMIT_GROUP_NOTE_H

#include "postgres.h"

#include "access/xlogreader.h"

#include "p2p_types.h"

/*
 * Maximum number of remote transactions that apply combines in one local commit. Each needs a
 * subtransaction. With more than PGPROC_MAX_CACHED_SUBXIDS subtransactions, the snapshots of other
 * sessions would overflow.
 */
#define RP_COMMIT_GROUP_MAX 60

/* One of several remote transactions that apply combines in one local commit. */
typedef struct RpGroupedTransaction
{
	TransactionId xid; /* the local subtransaction in which it is applied */
	P2pStamp stamp;
} RpGroupedTransaction;

/*
 * A list of the remote transactions in one local commit. Apply writes it to the WAL, so that
 * capture can give each subtransaction its seq and stamp. All of them have the same origin, and
 * transactions[i] has the seq first_seq + i.
 */
typedef struct RpCommitGroupNote
{
	TransactionId xid; /* the local top-level transaction */
	uint64 first_seq;
	int n; /* number of transactions; 0: there is no note */
	RpGroupedTransaction transactions[RP_COMMIT_GROUP_MAX];
} RpCommitGroupNote;

/*
 * Write a commit group note into the WAL, at the top level of a transaction. note->xid is not used.
 */
void rp_commit_group_note_write(const RpCommitGroupNote *note);
/*
 * Parse the reader's current WAL record into *note. Returns false, and leaves *note unchanged, if
 * the record is not a commit group note of this database.
 */
bool rp_commit_group_note_read(XLogReaderState *reader, RpCommitGroupNote *note);
/*
 * Return the index of the entry in note->members to which xid belongs. xid can be the entry's own
 * subtransaction, or one nested in it. Returns -1 if xid precedes the first entry.
 */
int rp_commit_group_note_find(const RpCommitGroupNote *note, TransactionId xid);

#endif /* RP_COMMIT_GROUP_NOTE_H */
