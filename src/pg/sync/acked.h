/*
 * acked.h
 *	  Which transactions of a node enough other members have acknowledged.
 */
#ifndef RP_SYNC_ACKED_H
#define RP_SYNC_ACKED_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "node/progress/sync_state.h"
#include "node/shmem.h"

/*
 * Return the LSN up to which synchronous commits need not wait for the members of this node's group
 * any more. kind says whether the members must have stored or applied the transactions. The result
 * is at most `flushed`, the server's flush position. Returns InvalidXLogRecPtr if the LSN is not
 * known yet.
 */
XLogRecPtr rp_acked_lsn(RpNode *node, RpAckKind kind, XLogRecPtr flushed);

/*
 * Append to `out` which acknowledgements the node's commits still lack, for example: 1 of 2 nodes;
 * missing: "b". Appends nothing if they lack none. The text also says if capture has not read the
 * WAL up to `awaited`; pass InvalidXLogRecPtr to omit that test.
 */
void rp_acked_explain(RpNode *node, RpAckKind kind, XLogRecPtr awaited, StringInfo out);

/*
 * Return whether replp2p.synchronous_nodes asks for more members than the group has. Sets *needed
 * to the number that the setting asks for, and *others to the number of members whose
 * acknowledgements count.
 */
bool rp_acked_is_impossible(RpNode *node, RpAckKind kind, int *needed, int *others);

/*
 * Return how many acknowledgements a commit needs. Sets votes[slot] to 1 for each member that can
 * give one.
 */
int rp_acked_votes(RpNode *node, RpAckKind kind, int *votes);

/* Return whether commits wait for members to which this node is to have no link. */
bool rp_acked_needs_relays(RpNode *node, RpAckKind kind);

/* Return the LSN before which all commits of a leader are chosen, and publish it. */
XLogRecPtr rp_chosen_lsn(RpNode *node);

#endif /* RP_SYNC_ACKED_H */
