/*
 * group_note.h
 *	  Group notes: WAL records that list the origin transactions in one local commit.
 */
#ifndef RP_GROUPNOTE_H
#define RP_GROUPNOTE_H

#include "postgres.h"

#include "access/xlogreader.h"

#include "p2p_types.h"

/*
 * Maximum number of remote transactions that apply combines in one local commit. Each needs a
 * subtransaction. With more than PGPROC_MAX_CACHED_SUBXIDS subtransactions, the snapshots of other
 * sessions would overflow.
 */
#define RP_GROUP_MAX 60

/* One of several remote transactions that apply combines in one local commit. */
typedef struct RpGroupMember
{
	TransactionId xid; /* the local subtransaction in which it is applied */
	P2pStamp stamp;
} RpGroupMember;

/*
 * A list of the remote transactions in one local commit. Apply writes it to the WAL, so that
 * capture can give each subtransaction its seq and stamp. All members have the same origin, and
 * members[i] has the seq first_seq + i.
 */
typedef struct RpGroupNote
{
	TransactionId xid; /* the local top-level transaction */
	uint64 first_seq;
	int n; /* number of members; 0: there is no note */
	RpGroupMember members[RP_GROUP_MAX];
} RpGroupNote;

/* Write a group note into the WAL, at the top level of a transaction. note->xid is not used. */
void rp_group_note_write(const RpGroupNote *note);
/*
 * Parse the reader's current WAL record into *note. Returns false, and leaves *note unchanged, if
 * the record is not a group note of this database.
 */
bool rp_group_note_read(XLogReaderState *reader, RpGroupNote *note);
/*
 * Return the index of the entry in note->members to which xid belongs. xid can be the member's own
 * subtransaction, or one nested in it. Returns -1 if xid precedes the first member.
 */
int rp_group_note_find(const RpGroupNote *note, TransactionId xid);

#endif /* RP_GROUPNOTE_H */
