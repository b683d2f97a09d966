/*
 * progress.h
 *	  How far each origin is stored, applied and stable on this node, and how far capture has read.
 */
#ifndef RP_NODE_PROGRESS_PROGRESS_H
#define RP_NODE_PROGRESS_PROGRESS_H

#include "postgres.h"

#include "access/xlogdefs.h"

#include "node/shmem.h"
#include "p2p_awaited.h"
#include "p2p_reserve.h"

/*
 * Whether conflict resolution on this node still needs data that is already stable. It does while
 * there are displaced rows, or touched keys that apply has not checked again (rp_droppable_seq).
 * The value is unknown until apply has read the tables.
 */
typedef enum RpDisplaced
{
	RP_DISPLACED_UNKNOWN = 0,
	RP_DISPLACED_NONE,
	RP_DISPLACED_SOME
} RpDisplaced;

/* How far the transactions of one origin are stored, applied and stable on this node. */
typedef struct RpOriginProgress
{
	/* Positions in the change log. Capture writes them for this node, gossip for other origins. */
	uint64 stored_seq;      /* durable, or reproducible from the WAL: capture/batch.c */
	uint64 written_seq;     /* verified and in the file; of this node, with early batches */
	uint32 written_parts;   /* parts written of the large transaction after written_seq */
	P2pStamp written_stamp; /* of written_seq */
	uint64 durable_seq;     /* flushed to disk */
	uint64 oldest_seq;      /* first seq in the log, 0 = empty; gossip writes it for self, too */
	uint64 needless_seq;    /* trimming may remove the batches up to this seq; writer: gossip */
	/* Number of times that the log was opened for writing. Opening can truncate it. */
	uint64 opened;
	/*
	 * Batches up to this seq may be durable only in the WAL (wal/batch_note.h). Apply also writes
	 * this field.
	 */
	uint64 noted_seq;

	/* Positions in the tables. */
	uint64 applied_seq;     /* visible; writers: apply, rp_members_load, capture for self */
	P2pStamp applied_stamp; /* of applied_seq; writers: apply, capture for self */
	uint64 captured_seq;    /* applied, and read from the flushed WAL; writer: capture */
	uint64 stable_seq;      /* applied by all members; writer: gossip */
	uint64 rechecked_seq;   /* limit for rp_droppable_seq(); writer: apply */
	/*
	 * The copy of this node's join or rewind includes the transactions up to this seq. Apply waits
	 * until the change log has them, too.
	 */
	uint64 required_seq;
	/*
	 * No applied transaction after this seq has changed the schema; 0 = unknown. See
	 * placement/serve.c.
	 */
	uint64 applied_schema_seq;
} RpOriginProgress;

/* How far capture has read. Writer: capture. */
typedef struct RpCaptureProgress
{
	bool ready; /* the replication slot exists, and capture has started */
	/*
	 * Capture has processed every commit record that ends at or before this LSN. Those transactions
	 * are in the change log, the version index and the vectors.
	 */
	XLogRecPtr captured_lsn;
	XLogRecPtr confirmed_lsn;     /* confirmed position of the replication slot */
	TransactionId captured_below; /* all commits of earlier xids are captured; may be invalid */
	uint64 schema_seq;            /* no local transaction after this seq has changed the schema */
	uint64 led_seq;               /* last local transaction that names a tenure, or 0 */
	uint64 led_tenure;
	bool sends_early;    /* a crash would leave a reserve */
	P2pReserve reserve;  /* gossip writes its regained_seq */
	P2pStamp last_stamp; /* greatest stamp that capture has assigned */
	P2pStamp own_time;   /* greatest stamp that was taken from this node's own clock */
	/*
	 * Greatest stamp of any transaction that apply has begun, or a join has copied. New local
	 * stamps exceed it. Apply and the join also write it, after they have put the value into the
	 * WAL (rp_floor_raise).
	 */
	P2pStamp floor;
} RpCaptureProgress;

/* The progress of capture and of all origins, in shared memory. `origins` is indexed by slot. */
typedef struct RpProgress
{
	/* For all fields that are not atomic. Writers take it with rp_progress_write_begin(). */
	LWLock lock;
	/*
	 * Odd while a writer is at work, and increased by each writer (a sequence lock). Apply reads
	 * positions several times for each transaction, and this lets it do so without the lock.
	 */
	pg_atomic_uint32 change_count;
	/*
	 * Apply holds this lock while it copies a batch into the WAL (wal/batch_note.h). Gossip holds
	 * it while it increments RpOriginProgress.opened. Take it before any other lock.
	 */
	LWLock notes_lock;
	ConditionVariable captured_cv; /* captured_lsn has changed */
	ConditionVariable applied_cv;  /* an applied_seq or RpNode.apply_generation has changed */

	RpCaptureProgress capture;
	/*
	 * True once the batches that were copied into the WAL before the server started are all in
	 * their change logs. Writer: gossip.
	 */
	bool notes_known;
	RpDisplaced displaced; /* writer: apply */
	P2pAwaited awaited;    /* this node's transactions, for the sync worker; writer: capture */
	/*
	 * The stamp of a local commit that waits for other members while it blocks apply; 0 = none. See
	 * sync/waits.c.
	 */
	P2pStamp yields_to;

	/* The end LSN of the latest commit record of a local transaction. See rp_commit_publish(). */
	pg_atomic_uint64 commit_lsn;
	/* A client has woken capture for a commit record that it is about to insert after this LSN. */
	pg_atomic_uint64 committing_lsn;
	/*
	 * Capture sleeps until a commit that ends after this LSN wakes it. PG_UINT64_MAX = capture will
	 * read the WAL soon without a wakeup. Writer: capture.
	 */
	pg_atomic_uint64 capture_listens;
	/* 1 if capture must also wake apply after it has read local transactions. Writer: apply. */
	pg_atomic_uint32 apply_listens;
	/*
	 * 1 if no sequence has advanced since the health worker last renewed the marks
	 * (sequences/marks.c). Writers: that worker sets it, and capture clears it.
	 */
	pg_atomic_uint32 marks_current;
	/*
	 * The rows of tracked tables that the own transactions up to this seq have written are merged
	 * (conflict/tracked_follow.c). Writer: apply.
	 */
	pg_atomic_uint64 remerged_seq;
	/* The number of xids in the newest catalog snapshot of decoding. Writer: capture. */
	pg_atomic_uint32 snapshot_xids;
	/*
	 * A recent record, while capture reads much WAL; otherwise the LSN is invalid. The xid is that
	 * of its top-level transaction, if there is one. Writer: capture.
	 */
	pg_atomic_uint64 reading_lsn;
	pg_atomic_uint32 reading_xid;
	pg_atomic_uint32 reading_subxacts;

	RpOriginProgress origins[RP_MAX_MEMBERS];
} RpProgress;

/* How much of a change log can be read: rp_log_extent(). */
typedef struct RpLogExtent
{
	/*
	 * How often the log was opened for writing. A reader that sees this number increase must seek
	 * again, because the log may have been truncated and rewritten.
	 */
	uint64 opened;
	uint64 readable_seq; /* includes batches that are written but not durable */
	uint64 durable_seq;  /* missing data after this seq is not damage */
} RpLogExtent;

/* Take RpProgress.lock exclusively, in order to change fields. */
static inline void
rp_progress_write_begin(RpNode *node)
{
	pg_atomic_uint32 *count = &node->progress->change_count;

	LWLockAcquire(&node->progress->lock, LW_EXCLUSIVE);
	/* it is odd already if an ERROR has interrupted the last writer */
	pg_atomic_write_u32(count, pg_atomic_read_u32(count) | 1);
	pg_write_barrier();
}

/* Release the lock that rp_progress_write_begin() has taken. */
static inline void
rp_progress_write_end(RpNode *node)
{
	pg_atomic_uint32 *count = &node->progress->change_count;

	Assert(LWLockHeldByMeInMode(&node->progress->lock, LW_EXCLUSIVE));
	Assert(pg_atomic_read_u32(count) % 2 == 1);
	pg_write_barrier();
	pg_atomic_write_u32(count, pg_atomic_read_u32(count) + 1);
	LWLockRelease(&node->progress->lock);
}

/* Copy a part of RpProgress consistently. This takes the lock only if a writer is at work. */
static inline void
rp_progress_read(RpNode *node, void *copy, const void *part, size_t size)
{
	uint32 before;

	Assert(!LWLockHeldByMe(&node->progress->lock));
	/* as a lock would: the caller may just have announced that it waits for a change */
	pg_memory_barrier();
	before = pg_atomic_read_u32(&node->progress->change_count);
	pg_read_barrier();
	memcpy(copy, part, size);
	pg_read_barrier();
	if (likely(before % 2 == 0 && before == pg_atomic_read_u32(&node->progress->change_count)))
		return;
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	memcpy(copy, part, size);
	LWLockRelease(&node->progress->lock);
}

/*
 * Return a consistent copy of the progress of the origin in `slot`. The caller must not hold
 * RpProgress.lock.
 */
static inline RpOriginProgress
rp_origin_progress(RpNode *node, int slot)
{
	RpOriginProgress copy;

	Assert(slot >= 0 && slot < RP_MAX_MEMBERS);
	rp_progress_read(node, &copy, &node->progress->origins[slot], sizeof(copy));
	return copy;
}

/* Return a consistent copy of the progress of capture. The caller must not hold RpProgress.lock. */
static inline RpCaptureProgress
rp_capture_progress(RpNode *node)
{
	RpCaptureProgress copy;

	rp_progress_read(node, &copy, &node->progress->capture, sizeof(copy));
	return copy;
}

/*
 * Return the seq up to which batches, versions and tombstones of the origin in `slot` may be
 * dropped. The caller holds RpProgress.lock.
 *
 * This is usually the stable seq. But stable data is kept until displaced rows have been compared
 * with it. It is also kept while apply cannot yet check a touched key (conflict/tracked_follow.c).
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

/*
 * Set *v to the stored, captured, applied, stable or oldest seq of every origin, including former
 * members. All seqs are read at the same moment. See the fields of RpOriginProgress.
 */
void rp_vector_stored(RpNode *node, P2pVector *v);
void rp_vector_captured(RpNode *node, P2pVector *v);
void rp_vector_applied(RpNode *node, P2pVector *v);
void rp_vector_stable(RpNode *node, P2pVector *v);
void rp_vector_oldest(RpNode *node, P2pVector *v);
/* Set *v to rp_droppable_seq() of every origin. Only the apply worker calls this. */
void rp_vector_droppable(RpNode *node, P2pVector *v);
/* Set *v to the transactions after which apply has judged all displaced rows. */
void rp_vector_judged(RpNode *node, P2pVector *v);

/*
 * Publish `end`, the end LSN of a local commit record, and wake capture if it is waiting for a
 * commit. This is cheap enough for commit paths: it takes no lock, scans nothing, and rarely makes
 * a system call.
 */
void rp_commit_publish(RpNode *node, XLogRecPtr end);
/* Return the LSN up to which capture has processed all commit records. */
XLogRecPtr rp_captured_lsn(RpNode *node);

/*
 * Return how much of a member's change log can be read now. This includes batches that are not
 * durable yet, because apply commits from them (wal/batch_note.h), but no early ones of this node.
 */
RpLogExtent rp_log_extent(RpNode *node, int slot);

#endif /* RP_NODE_PROGRESS_PROGRESS_H */
