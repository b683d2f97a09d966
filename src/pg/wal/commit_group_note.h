/*
 * commit_group_note.h
 *	  Commit group notes: WAL records that list the origin transactions in one local commit.
 */
#ifndef RP_COMMIT_GROUP_NOTE_H
#define RP_COMMIT_GROUP_NOTE_H

#include "postgres.h"

#include "access/xlogreader.h"

#include "node/slot_version.h"
#include "server/compat_origins.h"

/*
 * Maximum number of subtransactions in one local commit of apply. Each remote transaction needs
 * one. With more than PGPROC_MAX_CACHED_SUBXIDS, the snapshots of other sessions would overflow.
 */
#define RP_COMMIT_GROUP_MAX 60

/* A subtransaction of a commit group, and the remote transaction whose changes it writes. */
typedef struct RpGroupedTransaction
{
	TransactionId xid;
	/* the replication origin; after reading a note, InvalidRepOriginId means that of the commit */
	RepOriginId origin;
	RpSlotVersion version; /* a note does not store the slot */
} RpGroupedTransaction;

/*
 * The subtransactions of one local commit, in the order of their xids. Apply writes this list to
 * the WAL, so that capture can give each of them its version.
 */
typedef struct RpCommitGroupNote
{
	TransactionId xid; /* the local top-level transaction */
	int n;             /* 0: there is no note */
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
 * Return the entry of a note to which xid belongs. xid can be the entry's own subtransaction, or
 * one nested in it. Returns NULL if xid precedes the first entry.
 */
const RpGroupedTransaction *rp_commit_group_note_find(const RpCommitGroupNote *note,
													  TransactionId xid);

#endif /* RP_COMMIT_GROUP_NOTE_H */
