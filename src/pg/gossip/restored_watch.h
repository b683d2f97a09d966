/*
 * restored_watch.h
 *	  Detects that this node runs on a restored data directory.
 */
#ifndef RP_GOSSIP_RESTORED_WATCH_H
#define RP_GOSSIP_RESTORED_WATCH_H

#include "link/link.h"
#include "node/identity.h"
#include "node/shmem.h"

/*
 * Check whether this node was restored from a backup, by comparing its own change log with what
 * other members store of its transactions. The gossip worker calls this once in each interval.
 *
 * Return false if the result is still open. That is so if a member advertises more
 * transactions, and capture must read more WAL before that can be judged. It is also so while
 * a member is being asked on behalf of confirm_node().
 */
bool rp_restored_watch(RpNode *node, const RpIdentity *me);

/* Return whether a member that advertised more transactions was asked, and has answered. */
bool rp_restored_is_unproven(void);

/*
 * Return the link on which rp_restored_watch() is asking a member for a batch of this node, or
 * NULL. Wait for this link together with the links to all members, and then call
 * rp_restored_continue().
 */
RpLink *rp_restored_link(void);

/*
 * Advance the link that rp_restored_link() returns, and compare the member's reply with this node's
 * own change log. This may close the link. socket_ready is as for rp_link_step().
 */
void rp_restored_continue(RpNode *node, const RpIdentity *me, bool socket_ready);

#endif /* RP_GOSSIP_RESTORED_WATCH_H */
