/*
 * acked.h
 *	  Which transactions of a node enough other members have acknowledged.
 */
#ifndef RP_SYNC_ACKED_H
#define RP_SYNC_ACKED_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "node/shmem.h"
#include "node/sync_state.h"

/*
 * Return the LSN before which no commit of this server must wait for the members of a node, or
 * InvalidXLogRecPtr if that is not known yet. The result is at most `flushed`, the server's flush
 * position.
 */
XLogRecPtr rp_acked_lsn(RpNode *node, RpAckKind kind, XLogRecPtr flushed);

/*
 * Append what the commits of a node lack: "1 of 2 nodes; missing: "b"". Appends nothing if they
 * lack nothing. awaited: capture must have read the WAL up to here; InvalidXLogRecPtr = no such
 * condition.
 */
void rp_acked_explain(RpNode *node, RpAckKind kind, XLogRecPtr awaited, StringInfo out);

/*
 * Return whether replp2p.synchronous_nodes asks for more members than the group has. *needed is the
 * number that it asks for, *others the number of members that count.
 */
bool rp_acked_is_impossible(RpNode *node, RpAckKind kind, int *needed, int *others);

#endif /* RP_SYNC_ACKED_H */
