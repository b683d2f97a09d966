/*
 * p2p_awaited.h
 *	  The transactions of this node whose acknowledgements commits may wait for.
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
	P2pStamp stamp; /* of the last one */
	uint64_t begin; /* WAL position before the commit record of the first one */
} P2pAwaitedBatch;

/*
 * How far acknowledgements have come, for one reader. All zeros at first. The last transaction of
 * some moment is marked. When it is acknowledged, the next one is marked. So there is progress even
 * if acknowledgements are always behind all batches that are remembered.
 */
typedef struct P2pAwaitedMark
{
	uint64_t seq;
	uint64_t position; /* up to which all transactions were known at that moment */
	uint64_t reached;  /* all commits before this WAL position are acknowledged */
} P2pAwaitedMark;

/* All zeros: no transaction yet. */
typedef struct P2pAwaited
{
	uint64_t before_seq; /* the transactions up to this one are in no batch here */
	uint64_t last_seq;
	uint32_t first; /* index of the oldest batch */
	uint32_t n;
	P2pAwaitedBatch batches[P2P_AWAITED_BATCHES];
} P2pAwaited;

/*
 * Add the transactions after the last known one, up to last_seq. Does nothing if these are known.
 * begin 0: it is not known where they are in the WAL, since they are older than this process.
 */
void p2p_awaited_add(P2pAwaited *awaited, uint64_t last_seq, P2pStamp stamp, uint64_t begin);

/*
 * Return the WAL position before which every transaction is acknowledged, if those up to acked_seq
 * are. captured: the position up to which all transactions are known. 0: it is too far back to be
 * known.
 */
uint64_t p2p_awaited_position(const P2pAwaited *awaited, uint64_t acked_seq, uint64_t captured);

/*
 * The same for a reader that asks again and again: never less than before, and never too far back
 * to be known for good.
 */
uint64_t p2p_awaited_reached(const P2pAwaited *awaited, P2pAwaitedMark *mark, uint64_t acked_seq,
							 uint64_t captured);

/*
 * Return the stamp of the last batch that a commit waits for which ends at this WAL position. That
 * is its own batch, if it is in one. 0: it waits for none.
 */
P2pStamp p2p_awaited_stamp(const P2pAwaited *awaited, uint64_t position);

/*
 * Return the last transaction that a member which yields to this stamp acknowledges, if it stores
 * those up to stored_seq. 0: none.
 */
uint64_t p2p_awaited_yielded(const P2pAwaited *awaited, P2pStamp yields_to, uint64_t stored_seq);

/* Return the seq that at least `needed` of n seqs have reached. Sorts them. */
uint64_t p2p_awaited_quorum(uint64_t *seqs, uint32_t n, uint32_t needed);

#endif /* P2P_AWAITED_H */
