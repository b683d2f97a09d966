/*
 * group_note.h
 *	  Group notes: WAL messages that list the origin transactions in one local commit.
 */
#ifndef RP_GROUPNOTE_H
#define RP_GROUPNOTE_H

#include "postgres.h"

#include "access/xlogreader.h"

#include "p2p_types.h"

/*
 * Maximum number of members, that is, of origin transactions in one local commit. Each needs a
 * subtransaction, and with more than PGPROC_MAX_CACHED_SUBXIDS the snapshots of other sessions
 * overflow.
 */
#define RP_GROUP_MAX 60

typedef struct RpGroupMember
{
	TransactionId xid; /* of its subtransaction */
	P2pStamp stamp;
} RpGroupMember;

/* Member i is the transaction first_seq + i of the commit's origin. */
typedef struct RpGroupNote
{
	TransactionId xid; /* of the local transaction */
	uint64 first_seq;
	int n; /* number of members; 0: there is no note */
	RpGroupMember members[RP_GROUP_MAX];
} RpGroupNote;

/* Write a note into the WAL, as a part of the running transaction. note->xid is not used. */
void rp_group_note_write(const RpGroupNote *note);
/* Parse the reader's current record; false: it is not a group note of this database. */
bool rp_group_note_read(XLogReaderState *reader, RpGroupNote *note);
/*
 * Return the index of the member to which xid belongs, or -1. xid can also be that of a
 * subtransaction inside the member.
 */
int rp_group_note_find(const RpGroupNote *note, TransactionId xid);

#endif /* RP_GROUPNOTE_H */
