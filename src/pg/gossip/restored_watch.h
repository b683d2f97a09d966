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
 * Compare what other members have of this node with its own log. Called once in each interval.
 * Returns false if the result is still open. That is so if a member claims to have more, and
 * capture must read more WAL before the claim can be judged. It is also so while a member is being
 * asked on behalf of an operator's decision.
 */
bool rp_restored_watch(RpNode *node, const RpIdentity *me);

/*
 * Return the link on which a member is asked, or NULL. Wait for it with the links to all members,
 * and then call rp_restored_continue(), which may close it.
 */
RpLink *rp_restored_link(void);
void rp_restored_continue(RpNode *node, const RpIdentity *me, bool socket_ready);

#endif /* RP_GOSSIP_RESTORED_WATCH_H */
