/*
 * group_note.c
 *	  Writes and reads group notes: WAL messages that list the origin transactions in one local
 *	  commit.
 *
 * Apply may commit several transactions of one origin in one local transaction (apply/commit.c).
 * The version of a row is found by its xmin, so each origin transaction needs an xid of its own.
 * It therefore runs in a subtransaction. The commit record lists the xids of the subtransactions,
 * but has only one origin_lsn and one origin_timestamp. Capture must give each subtransaction its
 * own seq and stamp, also after a crash, and from the WAL alone. So apply writes a logical message
 * right before the commit record. It is transactional, and has the replication origin of the group:
 *
 *	  1 byte	 version of this format: 1
 *	  1 byte	 n, number of members
 *	  8 bytes	 seq of the first; the others follow it without a gap
 *	  n times	 4 bytes xid of the subtransaction, 8 bytes stamp
 *
 * Numbers are in the machine's byte order, because only this server reads them. ONLY APPEND to the
 * version.
 *
 * The transactions of the group are its members. They are in the order of their xids, because each
 * xid is assigned when its transaction begins. A function that an index calls may open another
 * subtransaction inside a member. Its xid is between that member's xid and the next one's.
 *
 * Capture always reads the message before the commit record, also after a restart: it starts at
 * the slot's restart_lsn, which is not after the first record of any transaction that commits
 * later. If the commit record never follows, the next message replaces this one.
 *
 * Written by apply, read by capture.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xlogrecord.h"
#include "miscadmin.h"
#include "replication/message.h"
#include "replication/origin.h"

#include "support/compat.h"
#include "wal/group_note.h"

#define PREFIX "replp2p group"
#define VERSION 1
#define HEAD_SIZE (2 + sizeof(uint64))
#define MEMBER_SIZE (sizeof(uint32) + sizeof(int64))

/* Write a group note into the WAL. */
void
rp_group_note_write(const RpGroupNote *note)
{
	char bytes[HEAD_SIZE + RP_GROUP_MAX * MEMBER_SIZE];
	char *at = bytes + HEAD_SIZE;

	Assert(note->n > 0 && note->n <= RP_GROUP_MAX);
	Assert(replorigin_session_origin != InvalidRepOriginId);
	bytes[0] = VERSION;
	bytes[1] = (char) note->n;
	memcpy(bytes + 2, &note->first_seq, sizeof(uint64));
	for (int i = 0; i < note->n; i++, at += MEMBER_SIZE)
	{
		Assert(i == 0 || TransactionIdFollows(note->members[i].xid, note->members[i - 1].xid));
		memcpy(at, &note->members[i].xid, sizeof(uint32));
		memcpy(at + sizeof(uint32), &note->members[i].stamp, sizeof(int64));
	}
	rp_wal_message(PREFIX, bytes, at - bytes, true);
}

/* Parse the current record; false: it is not a group note of this database. */
bool
rp_group_note_read(XLogReaderState *reader, RpGroupNote *note)
{
	const xl_logical_message *message;
	const char *bytes;

	/*
	 * Any client can write logical messages. But only code that runs in apply can write one under a
	 * replication origin of ours: see is_group() in capture/capture.c.
	 */
	if (XLogRecGetRmid(reader) != RM_LOGICALMSG_ID ||
		XLogRecGetOrigin(reader) == InvalidRepOriginId)
		return false;
	message = (const xl_logical_message *) XLogRecGetData(reader);
	if (message->dbId != MyDatabaseId || !message->transactional ||
		message->prefix_size != sizeof(PREFIX) || strcmp(message->message, PREFIX) != 0)
		return false;
	bytes = message->message + message->prefix_size;
	if (message->message_size < HEAD_SIZE || bytes[0] != VERSION || bytes[1] < 1 ||
		bytes[1] > RP_GROUP_MAX || message->message_size != HEAD_SIZE + bytes[1] * MEMBER_SIZE)
		return false; /* of another program that uses our prefix */

	note->xid = XLogRecGetXid(reader);
	note->n = bytes[1];
	memcpy(&note->first_seq, bytes + 2, sizeof(uint64));
	bytes += HEAD_SIZE;
	for (int i = 0; i < note->n; i++, bytes += MEMBER_SIZE)
	{
		memcpy(&note->members[i].xid, bytes, sizeof(uint32));
		memcpy(&note->members[i].stamp, bytes + sizeof(uint32), sizeof(int64));
	}
	return true;
}

/* Return the index of the member to which an xid belongs, or -1. */
int
rp_group_note_find(const RpGroupNote *note, TransactionId xid)
{
	int low = 0;
	int high = note->n;

	/* Find the first member with a greater xid. The member before it is the result. */
	while (low < high)
	{
		int middle = (low + high) / 2;

		if (TransactionIdFollows(note->members[middle].xid, xid))
			high = middle;
		else
			low = middle + 1;
	}
	return low - 1;
}
