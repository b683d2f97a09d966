/*
 * p2p_awaited.h
 *	  Recent batches of this node, for commits that wait until other members acknowledge them.
 */
#ifndef P2P_AWAITED_H
#define P2P_AWAITED_H

#include "p2p_types.h"

/* The number of recent batches that a P2pAwaited remembers. */
#ifndef P2P_AWAITED_BATCHES
#define P2P_AWAITED_BATCHES 1024
#endif

/* One batch in a P2pAwaited: local transactions that capture has published together. */
typedef struct P2pAwaitedBatch
{
	uint64_t last_seq;
	P2pStamp stamp; /* of the last transaction */
	uint64_t begin; /* WAL position before the commit record of the first transaction */
} P2pAwaitedBatch;

/*
 * The state that a caller of p2p_awaited_reached() keeps between calls. Initialize it with zeros.
 *
 * The target is the newest local transaction at some moment. When that transaction is
 * acknowledged, the target moves to the transaction that is newest then. So the caller makes
 * progress even if acknowledgements always lag behind the oldest remembered batch.
 */
typedef struct P2pAwaitedTarget
{
	uint64_t seq;      /* the target transaction */
	uint64_t position; /* WAL position that capture had reached when seq became the target */
	uint64_t reached;  /* all commits before this WAL position are acknowledged */
} P2pAwaitedTarget;

/*
 * A ring buffer of this node's recent batches. It translates the seqs that members acknowledge into
 * WAL positions, for synchronous commits. All zeros means that there is no transaction yet.
 */
typedef struct P2pAwaited
{
	uint64_t before_seq; /* transactions up to this seq are in no remembered batch */
	uint64_t last_seq;   /* the last transaction that was added */
	uint32_t first;      /* index of the oldest batch */
	uint32_t n;          /* number of remembered batches */
	P2pAwaitedBatch batches[P2P_AWAITED_BATCHES];
} P2pAwaited;

/*
 * Remember a batch that ends with transaction last_seq. Does nothing if last_seq was added before.
 * stamp is the stamp of the last transaction. begin is the WAL position before the first commit
 * record of the batch. It is 0 if the position is unknown, because the transactions are older than
 * this process.
 */
void p2p_awaited_add(P2pAwaited *awaited, uint64_t last_seq, P2pStamp stamp, uint64_t begin);

/*
 * Translate acked_seq, the last acknowledged local transaction, into a WAL position. All commits
 * before the returned position are acknowledged. captured is the WAL position up to which all
 * transactions have been added. Returns 0 if acked_seq is older than the remembered batches.
 */
uint64_t p2p_awaited_position(const P2pAwaited *awaited, uint64_t acked_seq, uint64_t captured);

/*
 * Return the WAL position before which all local commits are acknowledged. acked_seq and captured
 * are as for p2p_awaited_position(). Unlike that function, this one keeps state in *target, so its
 * result never decreases. The result eventually advances even if acked_seq is always older than the
 * remembered batches.
 */
uint64_t p2p_awaited_reached(const P2pAwaited *awaited, P2pAwaitedTarget *target,
							 uint64_t acked_seq, uint64_t captured);

/*
 * Return the stamp of the last batch that a synchronous commit waits for. position is the WAL
 * position at which the commit ends. If the commit is in a batch, the result is the stamp of that
 * batch. Returns 0 if the commit waits for no batch.
 */
P2pStamp p2p_awaited_stamp(const P2pAwaited *awaited, uint64_t position);

/*
 * Return the last local seq that a yielding member acknowledges, or 0 if there is none. To avoid a
 * deadlock of synchronous commits, a yielding member acknowledges batches that it stores but has
 * not applied (p2p_awaited.c). It does so for batches with stamps up to yields_to. The member
 * stores this node's transactions up to stored_seq.
 */
uint64_t p2p_awaited_yielded(const P2pAwaited *awaited, P2pStamp yields_to, uint64_t stored_seq);

/*
 * Return the greatest seq that at least `needed` of the n entries of seqs have reached. Returns
 * UINT64_MAX if `needed` is 0, and 0 if it exceeds n. May reorder seqs.
 */
uint64_t p2p_awaited_quorum(uint64_t *seqs, uint32_t n, uint32_t needed);

#endif /* P2P_AWAITED_H */
