/*
 * progress.h
 *	  How far each origin is stored, applied and stable on this node, and how far capture has read.
 */
#ifndef RP_NODE_PROGRESS_H
#define RP_NODE_PROGRESS_H

#include "postgres.h"

#include "access/xlogdefs.h"

#include "node/shmem.h"
#include "p2p_awaited.h"

/*
 * Whether this node has displaced rows, or touched keys that are yet to be judged
 * (rp_droppable_seq). Unknown until apply has read the tables.
 */
typedef enum RpDisplaced
{
	RP_DISPLACED_UNKNOWN = 0,
	RP_DISPLACED_NONE,
	RP_DISPLACED_SOME
} RpDisplaced;

/* The transactions of one origin on this node. */
typedef struct RpOriginProgress
{
	/* The change log. Writers: capture for this node's own, gossip for all others. */
	uint64 stored_seq;      /* durable, or reproducible from the WAL: capture/batch.c */
	uint64 written_seq;     /* verified and in the file: peers and apply can read it */
	uint32 written_parts;   /* parts in the file of a large transaction after written_seq */
	P2pStamp written_stamp; /* of written_seq */
	uint64 durable_seq;     /* flushed to disk */
	uint64 oldest_seq;      /* first seq in the log, 0 = empty; gossip writes it for self, too */
	/* Number of times that the log was opened for writing. Opening can truncate it. */
	uint64 opened;
	/*
	 * Batches up to this seq may be durable only in the WAL (wal/batch_note.h). Apply also writes
	 * this field.
	 */
	uint64 noted_seq;

	/* The tables. */
	uint64 applied_seq;     /* visible; writers: apply, rp_members_load, capture for self */
	P2pStamp applied_stamp; /* of applied_seq; writers: apply, capture for self */
	uint64 captured_seq;    /* applied, and read from the flushed WAL; writer: capture */
	uint64 stable_seq;      /* applied by all members; writer: gossip */
	uint64 rechecked_seq;   /* see rp_droppable_seq(); writer: apply */
	/* the copy of a join covers up to this seq; apply waits until the log does, too */
	uint64 required_seq;
	/* No applied change after this seq has changed the schema; 0 = unknown: placement/serve.c. */
	uint64 applied_schema_seq;
} RpOriginProgress;

/* How far capture has read. Writer: capture. */
typedef struct RpCaptureProgress
{
	bool ready; /* the replication slot exists, and capture has started */
	/* Each commit record that ends at or before this is in the log, version index and vectors. */
	XLogRecPtr captured_lsn;
	XLogRecPtr confirmed_lsn;     /* confirmed position of the replication slot */
	TransactionId captured_below; /* all commits of earlier xids are captured; may be invalid */
	uint64 schema_seq;            /* no later local transaction has changed the schema */
	P2pStamp last_stamp;          /* greatest stamp that capture has assigned */
	P2pStamp own_time;            /* greatest stamp that was taken from this node's own clock */
	/*
	 * Greatest stamp of any transaction that apply has begun, or a join has copied. New local
	 * stamps exceed it. Apply and the join also write it, after they have put the value into the
	 * WAL (rp_floor_raise).
	 */
	P2pStamp floor;
} RpCaptureProgress;

typedef struct RpProgress
{
	LWLock lock; /* for all fields that are not atomic */
	/*
	 * Apply holds this while it notes a batch in the WAL, and gossip while it counts the opening of
	 * a log (wal/batch_note.h). Take it before any other lock.
	 */
	LWLock notes_lock;
	ConditionVariable captured_cv; /* captured_lsn has changed */
	ConditionVariable applied_cv;  /* an applied_seq or RpNode.apply_generation has changed */

	RpCaptureProgress capture;
	/* batches noted in the WAL before the start are in the logs; writer: gossip */
	bool notes_known;
	RpDisplaced displaced; /* writer: apply */
	P2pAwaited awaited;    /* this node's transactions, for the sync worker; writer: capture */
	/* Stamp of a commit that waits for other members, and blocks apply; 0 = none: sync/waits.c. */
	P2pStamp yields_to;

	/* Greatest end of the commit record of a local transaction: rp_commit_publish(). */
	pg_atomic_uint64 commit_lsn;
	/*
	 * Capture sleeps until a commit that ends after this LSN wakes it. PG_UINT64_MAX = capture will
	 * read the WAL soon without a wakeup. Writer: capture.
	 */
	pg_atomic_uint64 capture_listens;
	/* 1 = capture must wake apply after local transactions, too. Writer: apply. */
	pg_atomic_uint32 apply_listens;

	RpOriginProgress origins[RP_MAX_MEMBERS];
} RpProgress;

/* How much of a change log can be read: rp_log_extent(). */
typedef struct RpLogExtent
{
	/*
	 * A reader that sees this increase must seek again: the log may have been truncated and
	 * rewritten.
	 */
	uint64 opened;
	uint64 readable_seq; /* includes batches that are written but not durable */
	uint64 durable_seq;  /* missing data after this seq is not damage */
} RpLogExtent;

/* Return a consistent copy. The caller does not hold RpProgress.lock. */
RpOriginProgress rp_origin_progress(RpNode *node, int slot);
RpCaptureProgress rp_capture_progress(RpNode *node);

/*
 * Return the seq up to which stable data of a slot may be dropped. The caller holds
 * RpProgress.lock.
 *
 * Data is kept until displaced rows have been compared with it. It is also kept while a key that a
 * local write has touched cannot be judged (conflict/tracked_follow.c).
 */
static inline uint64
rp_droppable_seq(const RpNode *node, int slot)
{
	const RpOriginProgress *origin = &node->progress->origins[slot];

	Assert(LWLockHeldByMe(&node->progress->lock));
	switch (node->progress->displaced)
	{
		case RP_DISPLACED_UNKNOWN:
			return 0;
		case RP_DISPLACED_NONE:
			return origin->stable_seq;
		case RP_DISPLACED_SOME:
			break;
	}
	return Min(origin->stable_seq, origin->rechecked_seq);
}

/* Copy a vector as it is at one moment. Former members are included. */
void rp_vector_stored(RpNode *node, P2pVector *v);
void rp_vector_captured(RpNode *node, P2pVector *v);
void rp_vector_applied(RpNode *node, P2pVector *v);
void rp_vector_stable(RpNode *node, P2pVector *v);
void rp_vector_oldest(RpNode *node, P2pVector *v);
/* Build the vector of rp_droppable_seq() of all members. Only for the apply worker. */
void rp_vector_droppable(RpNode *node, P2pVector *v);

/*
 * Publish the end of the commit record of a local transaction, and wake capture if it is waiting
 * for a commit. For commit paths: takes no lock, scans nothing, and rarely makes a system call.
 */
void rp_commit_publish(RpNode *node, XLogRecPtr end);
/* Return the position up to which capture has accounted for all commits. */
XLogRecPtr rp_captured_lsn(RpNode *node);

/*
 * Return how much of a member's change log can be read now. This includes batches that are not
 * durable yet, because apply commits from them (wal/batch_note.h).
 */
RpLogExtent rp_log_extent(RpNode *node, int slot);

#endif /* RP_NODE_PROGRESS_H */
