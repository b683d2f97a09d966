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
 * Return the LSN before which no commit of this server must wait for the members of a node;
 * Invalid: that is not known yet. flushed: what the server has flushed; the result is at most that.
 */
XLogRecPtr rp_acked_lsn(RpNode *node, RpAckKind kind, XLogRecPtr flushed);

/*
 * Append what the commits of a node lack: "1 of 2 nodes; missing: "b"". Appends nothing if they
 * lack nothing. awaited: capture must have read the WAL up to here; Invalid: that does not matter.
 */
void rp_acked_explain(RpNode *node, RpAckKind kind, XLogRecPtr awaited, StringInfo out);

/*
 * Return whether replp2p.synchronous_nodes asks for more members than the group has, and for how
 * many.
 */
bool rp_acked_is_impossible(RpNode *node, RpAckKind kind, int *needed, int *others);

#endif /* RP_SYNC_ACKED_H */
