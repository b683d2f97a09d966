/*
 * p2p_awaited.h
 *	  Recent batches of this node, for commits that wait until other members acknowledge them.
 */
#ifndef P2P_AWAITED_H
#define P2P_AWAITED_H

#include "p2p_types.h"

/* The number of batches that are remembered. */
#ifndef P2P_AWAITED_BATCHES
#define P2P_AWAITED_BATCHES 1024
#endif

/* Transactions that were published together. */
typedef struct P2pAwaitedBatch
{
	uint64_t last_seq;
	P2pStamp stamp; /* of the last transaction */
	uint64_t begin; /* WAL position before the commit record of the first transaction */
} P2pAwaitedBatch;

/*
 * The progress of acknowledgements, as one caller of p2p_awaited_reached() tracks it. Starts as
 * zeros. The mark records the newest transaction at some moment. When that transaction is
 * acknowledged, the mark moves to the transaction that is newest then. So the caller makes progress
 * even if acknowledgements always lag behind the oldest remembered batch.
 */
typedef struct P2pAwaitedMark
{
	uint64_t seq;
	uint64_t position; /* WAL position that capture had reached when seq was marked */
	uint64_t reached;  /* all commits before this WAL position are acknowledged */
} P2pAwaitedMark;

/* All zeros: no transaction yet. */
typedef struct P2pAwaited
{
	uint64_t before_seq; /* transactions up to this seq are in no remembered batch */
	uint64_t last_seq;
	uint32_t first; /* index of the oldest batch */
	uint32_t n;
	P2pAwaitedBatch batches[P2P_AWAITED_BATCHES];
} P2pAwaited;

/*
 * Add the transactions after the last known one, up to last_seq. Does nothing if they are already
 * known. begin is 0 if their WAL position is unknown, because they are older than this process.
 */
void p2p_awaited_add(P2pAwaited *awaited, uint64_t last_seq, P2pStamp stamp, uint64_t begin);

/*
 * Return the WAL position before which every transaction is acknowledged, given that all
 * transactions up to acked_seq are. captured is the WAL position up to which all transactions are
 * known. Returns 0 if acked_seq is older than the remembered batches.
 */
uint64_t p2p_awaited_position(const P2pAwaited *awaited, uint64_t acked_seq, uint64_t captured);

/*
 * Like p2p_awaited_position(), for a caller that asks repeatedly. The result never decreases. It
 * eventually advances even if acked_seq is always older than the remembered batches.
 */
uint64_t p2p_awaited_reached(const P2pAwaited *awaited, P2pAwaitedMark *mark, uint64_t acked_seq,
							 uint64_t captured);

/*
 * Return the stamp of the last batch that a commit waits for, given the WAL position at which the
 * commit ends. If the commit is in a batch, this is the stamp of that batch. Returns 0 if the
 * commit waits for no batch.
 */
P2pStamp p2p_awaited_stamp(const P2pAwaited *awaited, uint64_t position);

/*
 * Return the last seq that a member acknowledges by yielding (p2p_awaited.c), or 0 if there is
 * none. The member yields to the stamp yields_to, and stores our transactions up to stored_seq.
 */
uint64_t p2p_awaited_yielded(const P2pAwaited *awaited, P2pStamp yields_to, uint64_t stored_seq);

/* Return the greatest seq that at least `needed` of the n seqs have reached. Sorts seqs. */
uint64_t p2p_awaited_quorum(uint64_t *seqs, uint32_t n, uint32_t needed);

#endif /* P2P_AWAITED_H */
