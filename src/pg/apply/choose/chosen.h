/*
 * chosen.h
 *	  The transactions of other nodes that apply has chosen for one local commit.
 */
#ifndef RP_APPLY_CHOSEN_H
#define RP_APPLY_CHOSEN_H

#include "postgres.h"

#include "p2p_body.h"

#include "apply/choose/ready.h"
#include "rows/transaction.h"
#include "wal/commit_group_note.h"

/* What a local transaction has applied of one origin. */
typedef struct RpCommitPart
{
	RpApplyOrigin *origin;
	uint64 seq; /* seq and stamp of the origin's last transaction */
	P2pStamp stamp;
	int transactions;
	uint64 changes;
	uint64 superseded; /* those of the changes that were not written (commit_group.c) */
	uint64 conflicts;
} RpCommitPart;

/* The local transaction that apply is working on, and will commit. */
typedef struct RpCommit
{
	RpApplyOrigin *origin; /* of the current transaction */
	bool grouped;          /* it applies several transactions, each in a subtransaction */
	bool early;            /* apply began it before all parts of a large transaction had arrived */
	int64 began_us;        /* when apply began it, by the monotonic clock */
	int n;                 /* number of transactions that it contains so far */
	uint64 seq;            /* of the current transaction */
	/* one for each origin; the commit record names the first */
	RpCommitPart parts[RP_COMMIT_GROUP_MAX];
	int nparts;
	RpCommitPart *part; /* that of `origin` */
	bool reads_ahead;   /* so an error is not caused by the last change that was read */
	/* for the error context: the stream that has the changes; NULL if they are in a change set */
	RpStream *stream;
	const P2pRelation *set_table; /* else the table of the change that is being written, or NULL */
	P2pTag set_tag;               /* and its operation */
	/* the origin's transaction that was begun last; its counters cover the whole commit */
	RpApplyTransaction txn;
	/* if grouped, lists the subtransactions and the transactions that they apply */
	RpCommitGroupNote note;
} RpCommit;

#endif /* RP_APPLY_CHOSEN_H */
