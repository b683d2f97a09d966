/*
 * p2p_stamp.h
 *	  Stamps, and the total order of versions.
 *
 * Stamps are a hybrid logical clock (Kulkarni, Demirbas, Madappa, Avva, Leone: "Logical Physical
 * Clocks", OPODIS 2014). The origin's capture gives each transaction its stamp once, in commit
 * order, when it reads the WAL.
 */
#ifndef P2P_STAMP_H
#define P2P_STAMP_H

#include "p2p_types.h"

/*
 * Return the stamp for the next local transaction: the greatest of commit_time, previous + 1 and
 * floor + 1. previous is the stamp of the previous local transaction. floor is the greatest stamp
 * of any transaction that apply has begun on this node.
 */
P2pStamp p2p_stamp_next(P2pStamp commit_time, P2pStamp previous, P2pStamp floor);

/*
 * Compare two row versions by (stamp, node id, epoch, seq). Returns < 0, 0 or > 0, like strcmp().
 */
int p2p_version_compare(const P2pVersion *a, const P2pVersion *b);

/*
 * Return whether a version is ancient, that is, all zeros. An ancient version is older than every
 * other version.
 */
bool p2p_version_is_ancient(const P2pVersion *v);

#endif /* P2P_STAMP_H */
