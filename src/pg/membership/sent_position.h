/*
 * sent_position.h
 *	  A recent point up to which another member has this node's writes.
 */
#ifndef RP_MEMBERSHIP_SENT_POSITION_H
#define RP_MEMBERSHIP_SENT_POSITION_H

#include "postgres.h"

#include "access/xlogdefs.h"

#include "node/shmem.h"

/* Stored in the machine's byte order, since only this server and its standbys read it. */
typedef struct RpSentPosition
{
	uint64 seq;     /* another member stores this node's transactions up to this one */
	P2pStamp stamp; /* of that transaction */
	/* A later transaction of this node has */
	uint64 xid;           /* at least this full xid, */
	XLogRecPtr start_lsn; /* no WAL record before this position, */
	XLogRecPtr end_lsn;   /* and a commit record that ends after this one. */
	uint64 timeline;
	uint64 free_term; /* rp_free_term() */
} RpSentPosition;

/*
 * Advance the sent position, if that is due. The health worker calls this each second, in no
 * transaction.
 */
void rp_sent_position_advance(RpNode *node);

/* Read the column "mark" of one of our tables; zeros if it has none. Call in a transaction. */
RpSentPosition rp_sent_position_read(const char *table);

/* Write the first sent position of a node that joins, while its clients cannot write yet. */
void rp_sent_position_begin(void);

#endif /* RP_MEMBERSHIP_SENT_POSITION_H */
