/*
 * p2p_reserve.h
 *	  The seqs that a leader may have sent before a crash, although its WAL lacks them.
 */
#ifndef P2P_RESERVE_H
#define P2P_RESERVE_H

#include "p2p_vote_message.h"

/* The number of seqs in a reserve. It is a part of the format of the own log. Models use less. */
#ifndef P2P_RESERVE_SEQS
#define P2P_RESERVE_SEQS 128
#endif

/* The last reserve of a node. All zeros: it has none. */
typedef struct P2pReserve
{
	uint64_t last_seq;
	uint64_t tenure;       /* in which the leader has crashed */
	uint64_t regained_seq; /* members have returned its early batches up to this one; or 0 */
} P2pReserve;

/*
 * Return whether a leader may send the transaction `seq` while its WAL is flushed only up to the
 * transaction flushed_seq. The last seq of a reserve stays a placeholder on all nodes, because the
 * next batch has its hash.
 */
static inline bool
p2p_reserve_covers(uint64_t flushed_seq, uint64_t seq)
{
	return seq < flushed_seq + P2P_RESERVE_SEQS;
}

/* Return the last transaction that the crash has left in the WAL, and so in the tables. */
static inline uint64_t
p2p_reserve_kept_seq(const P2pReserve *reserve)
{
	return reserve->last_seq - P2P_RESERVE_SEQS;
}

/* Return whether the tables of the node may still differ from what counts of its tenure. */
bool p2p_reserve_is_open(const P2pReserve *reserve, const P2pTermRecord *record);
/*
 * Return the seq up to which the node may serve its own log, and count it as stored. UINT64_MAX
 * means that there is no limit: each placeholder that is left is void.
 */
uint64_t p2p_reserve_limit(const P2pReserve *reserve, const P2pTermRecord *record,
						   const P2pOrigin *self);

#endif /* P2P_RESERVE_H */
