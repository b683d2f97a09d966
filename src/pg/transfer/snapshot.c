/*
 * snapshot.c
 *	  Computes the vector of a snapshot: which transactions of each origin the snapshot sees.
 *
 * A joining node copies tables in one snapshot, and must know exactly which transactions it sees. A
 * snapshot knows transactions by their xids, a vector by their seqs, which capture assigns in the
 * order of the commit records. Transactions can become visible in a different order. So there may
 * be no seq up to which the snapshot sees everything of an origin, and nothing after it. Such a
 * snapshot has no vector, and the caller (serve.c) takes another one.
 *
 *	  1  Take the snapshot S.
 *	  2  Wait until capture has processed every commit that S can see (a barrier).
 *
 *	  Then, for each origin:
 *
 *	  3  H = the captured seq. S sees no transaction after H.
 *	  4  Scan the version index, from S's xmin on, for the first seq up to H that S does not see.
 *	     If there is none, the vector has H.
 *	  5  Otherwise call this seq B. If S sees no seq from B to H, the vector has B - 1. If S sees
 *	     one of them, S has no vector.
 *
 * For step 5, count the seqs from B to H that have an entry with an xid that S does not see. S sees
 * none of the seqs if all H - B + 1 are counted. A seq that S sees is not counted: its xid is
 * visible, or its entry is not found, because the xid is older than xmin or the transaction is
 * stable.
 *
 * An apply transaction that failed has left an entry, too. Its retry has the same seq and a later
 * xid, and began when the failed one had ended. So if S sees the retry, the failed xid does not
 * count as running in S either, and the seq is not counted. If S does not see the retry, the seq is
 * counted, and only once.
 *
 * A displaced row returns in a transaction of its own, with an old seq
 * (conflict/displaced_follow.c). S sees this seq, even if it does not see the return: the row is
 * then still displaced in the copy. So the entries of such transactions are left out.
 *
 * Synchronous commits. A commit that waits for other nodes (sync/sync.c) is invisible on this node,
 * while later commits become visible. The admission of a joining node is always such a later
 * commit. So no snapshot would have a vector before that commit returns, and it may wait for the
 * joining node. Nothing can undo such a commit, and other members show it already. So a snapshot
 * that is taken here sees it, too, if it was committed before. Then the snapshot also sees
 * everything on which that commit depends, because only what has returned can be read or
 * overwritten. The rows have to be read by scan.c. A leader's commit can be undone, so there the
 * snapshot is used only when these commits are chosen.
 *
 * Stamps. What the joining node writes over copied rows must get greater stamps than these rows. So
 * the vector is sent with a stamp that no row in the snapshot exceeds: the greater of this node's
 * last stamp and its floor. If this stamp is too far ahead of group time, no node may copy from
 * this one. The joining node would continue with such stamps, and all other members would delay
 * applying its changes. That does not apply to stamps that an operator has accepted here.
 *
 *	  encoded: p2p_put_vector, i64 stamp
 *
 * The backend has to keep the snapshot while it waits for capture. It holds no lock during the
 * scan.
 */
#include "postgres.h"

#include "access/subtrans.h"
#include "access/transam.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "storage/procarray.h"
#include "utils/builtins.h"
#include "utils/snapmgr.h"

#include "p2p_follow.h"
#include "p2p_vector.h"

#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "support/settings.h"
#include "transfer/snapshot.h"
#include "versions/xid_versions.h"
#include "wal/barrier.h"

#define BARRIER_TIMEOUT_MS 60000
/* With more seqs from B to H, a snapshot counts as having no vector. This limits the memory. */
#define MAX_UNSEEN (UINT64CONST(1) << 26)

/* One origin in steps 3 to 5. */
typedef struct OriginCoverage
{
	uint64 captured;     /* H */
	uint64 first_unseen; /* B; 0 = S sees all seqs up to H */
	uint64 unseen;       /* number of seqs from B to H that S does not see */
	uint8 *seen_not;     /* bit i: S does not see seq B + i */
} OriginCoverage;

/* Which transactions of each origin the snapshot S sees. */
typedef struct Coverage
{
	Snapshot snapshot;
	int nmembers;
	bool unclean; /* S sees a seq after B, and so has no vector */
	P2pOrigin origins[RP_MAX_MEMBERS];
	OriginCoverage of[RP_MAX_MEMBERS];
	P2pStamp stamp;
} Coverage;

static void donor_check(RpNode *node, P2pStamp stamp);
static void captured_read(RpNode *node, Coverage *coverage);
static bool coverage_is_clean(Coverage *coverage);
static char *coverage_encode(const Coverage *coverage);

char *
rp_snapshot_vector(RpNode *node, Snapshot snapshot)
{
	Coverage *coverage = palloc0(sizeof(Coverage));

	Assert(snapshot->snapshot_type == SNAPSHOT_MVCC);
	coverage->snapshot = snapshot;
	rp_barrier(node, BARRIER_TIMEOUT_MS);
	captured_read(node, coverage);
	rp_chosen_await(node);
	if (!rp_election_runs(node)) /* all members follow the stamps of a leader */
		donor_check(node, coverage->stamp);
	return coverage_is_clean(coverage) ? coverage_encode(coverage) : NULL;
}

/* Return the transactions that count as running, but are committed: palloc'd, and *n of them. */
static TransactionId *
committed_find(uint32 *n)
{
	Snapshot now;
	TransactionId *committed;

	InvalidateCatalogSnapshot();
	now = GetCatalogSnapshot(RelationRelationId);
	committed = palloc(Max(now->xcnt, 1) * sizeof(TransactionId));
	*n = 0;
	for (uint32 i = 0; i < now->xcnt; i++)
	{
		if (TransactionIdDidCommit(now->xip[i]))
			committed[(*n)++] = now->xip[i];
	}
	return committed;
}

static bool
is_among(TransactionId xid, const TransactionId *xids, uint32 n)
{
	uint32 i = 0;

	while (i < n && xids[i] != xid)
		i++;
	return i < n;
}

Snapshot
rp_snapshot_take(Snapshot (*take)(void))
{
	uint32 n;
	TransactionId *committed = committed_find(&n); /* before the snapshot is taken */
	Snapshot snapshot = take();
	uint32 xcnt = 0;
	int32 subxcnt = 0;

	for (uint32 i = 0; i < snapshot->xcnt; i++)
	{
		if (!is_among(snapshot->xip[i], committed, n))
			snapshot->xip[xcnt++] = snapshot->xip[i];
	}
	/*
	 * a snapshot with too many subtransactions has no list of them: the server looks for their
	 * parents
	 */
	for (int32 i = 0; i < snapshot->subxcnt && !snapshot->suboverflowed; i++)
	{
		if (n == 0 || !is_among(SubTransGetTopmostTransaction(snapshot->subxip[i]), committed, n))
			snapshot->subxip[subxcnt++] = snapshot->subxip[i];
	}
	snapshot->xcnt = xcnt;
	snapshot->subxcnt = subxcnt;
	snapshot->snapXactCompletionCount = 0; /* the server must not use it again as an ordinary one */
	pfree(committed);
	return snapshot;
}

bool
rp_commit_is_waiting(TransactionId xid)
{
	/* a very old xid seems to be in the future, and the server takes those for running */
	return TransactionIdPrecedes(xid, ReadNextTransactionId()) && TransactionIdIsInProgress(xid) &&
		   TransactionIdDidCommit(xid);
}

/* ERROR if the stamps of this node are too far ahead of group time to copy from it. */
static void
donor_check(RpNode *node, P2pStamp stamp)
{
	P2pStamp accepted = 0;
	int64 offset;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		accepted = Max(accepted, node->members[slot].accepted_stamp);
	offset = rp_group_offset_us(node);
	LWLockRelease(&node->lock);
	if (p2p_follow_is_held(stamp, GetCurrentTimestamp() + offset, accepted,
						   (int64) rp_max_clock_skew_s * USECS_PER_SEC))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the stamps of this node are too far ahead of group time to copy from it"),
				errhint("Join with an invite of another member, or wait until group time has "
						"reached the stamps."));
}

/* Read H of each origin, and the greatest stamp, at one moment. */
static void
captured_read(RpNode *node, Coverage *coverage)
{
	LWLockAcquire(&node->lock, LW_SHARED);
	coverage->nmembers = node->nmembers;
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	for (int slot = 0; slot < coverage->nmembers; slot++)
		coverage->of[slot].captured = node->progress->origins[slot].captured_seq;
	coverage->stamp = Max(node->progress->capture.last_stamp, node->progress->capture.floor);
	LWLockRelease(&node->progress->lock);
	for (int slot = 0; slot < coverage->nmembers; slot++)
		coverage->origins[slot] = node->members[slot].origin;
	LWLockRelease(&node->lock);
}

/* Return the snapshot's xmin as a 64-bit xid. It is less than 2^32 before next. */
static uint64
snapshot_first_xid(Snapshot snapshot, FullTransactionId next)
{
	uint32 behind = XidFromFullTransactionId(next) - snapshot->xmin;

	return U64FromFullTransactionId(next) - behind;
}

/*
 * Return the origin of an entry. NULL if its seq is after H, or the origin is no member, or the xid
 * has only returned a displaced row.
 */
static OriginCoverage *
entry_origin(Coverage *coverage, const RpVersionEntry *entry)
{
	if (entry->slot >= coverage->nmembers || entry->seq > coverage->of[entry->slot].captured ||
		entry->returned)
		return NULL;
	return &coverage->of[entry->slot];
}

/* Callback of the scan for step 4: find B of each origin. */
static void
find_first_unseen(uint64 xid, const RpVersionEntry *entry, void *arg)
{
	Coverage *coverage = arg;
	OriginCoverage *of = entry_origin(coverage, entry);

	if (of == NULL || (of->first_unseen != 0 && of->first_unseen <= entry->seq))
		return;
	if (XidInMVCCSnapshot((TransactionId) xid, coverage->snapshot))
		of->first_unseen = entry->seq;
}

/*
 * Callback of the scan for step 5: count the seqs from B on that S does not see. If S sees one of
 * this node's own, it has no vector. For another origin that is not certain: the xid may be that of
 * an apply transaction that failed.
 */
static void
count_unseen(uint64 xid, const RpVersionEntry *entry, void *arg)
{
	Coverage *coverage = arg;
	OriginCoverage *of = entry_origin(coverage, entry);
	uint64 i;

	if (of == NULL || of->first_unseen == 0 || entry->seq < of->first_unseen)
		return;
	if (!XidInMVCCSnapshot((TransactionId) xid, coverage->snapshot))
	{
		coverage->unclean |= entry->slot == RP_SELF;
		return;
	}
	i = entry->seq - of->first_unseen;
	Assert(of->seen_not != NULL && i <= of->captured - of->first_unseen);
	if ((of->seen_not[i / 8] & (1 << (i % 8))) == 0)
	{
		of->seen_not[i / 8] |= 1 << (i % 8);
		of->unseen++;
	}
}

/* Do steps 4 and 5 for all origins. Return whether the snapshot has a vector. */
static bool
coverage_is_clean(Coverage *coverage)
{
	FullTransactionId next = ReadNextFullTransactionId();
	uint64 first = snapshot_first_xid(coverage->snapshot, next);
	uint64 end = U64FromFullTransactionId(next);
	bool anything = false;

	rp_versions_scan(first, end, find_first_unseen, coverage);
	for (int slot = 0; slot < coverage->nmembers; slot++)
	{
		OriginCoverage *of = &coverage->of[slot];

		if (of->first_unseen == 0)
			continue;
		anything = true;
		if (of->captured - of->first_unseen >= MAX_UNSEEN)
			return false;
		of->seen_not = palloc0((of->captured - of->first_unseen) / 8 + 1);
	}
	if (!anything)
		return true;

	rp_versions_scan(first, end, count_unseen, coverage);
	for (int slot = 0; slot < coverage->nmembers && !coverage->unclean; slot++)
	{
		OriginCoverage *of = &coverage->of[slot];

		if (of->first_unseen != 0 && of->unseen != of->captured - of->first_unseen + 1)
			coverage->unclean = true;
	}
	return !coverage->unclean;
}

/* Return the vector and the stamp as hex digits. */
static char *
coverage_encode(const Coverage *coverage)
{
	size_t capacity = P2P_VECTOR_MAX_SIZE + sizeof(int64);
	char *bytes = palloc(capacity);
	char *hex = palloc(2 * capacity + 1);
	P2pVector *vector = palloc(sizeof(P2pVector));
	P2pWriter w;

	p2p_vector_clear(vector);
	for (int slot = 0; slot < coverage->nmembers; slot++)
	{
		const OriginCoverage *of = &coverage->of[slot];
		uint64 seq = of->first_unseen != 0 ? of->first_unseen - 1 : of->captured;

		if (seq > 0 && !p2p_vector_set(vector, &coverage->origins[slot], seq))
			elog(ERROR, "too many members in a vector");
	}
	p2p_writer_init(&w, bytes, capacity);
	p2p_put_vector(&w, vector);
	p2p_put_i64(&w, coverage->stamp);
	if (w.overflow)
		elog(ERROR, "a vector does not fit");
	hex[hex_encode(bytes, w.length, hex)] = '\0';
	return hex;
}

bool
rp_snapshot_vector_read(const char *hex, P2pVector *vector, P2pStamp *stamp)
{
	size_t length = strlen(hex);
	char *bytes = palloc(length / 2 + 1);
	P2pReader r;

	if (length % 2 != 0 || strspn(hex, "0123456789abcdef") != length)
		return false;
	p2p_reader_init(&r, bytes, (size_t) hex_decode(hex, length, bytes));
	p2p_get_vector(&r, vector);
	*stamp = p2p_get_i64(&r);
	return !r.bad && p2p_reader_left(&r) == 0;
}
