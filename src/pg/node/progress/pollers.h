/*
 * pollers.h
 *	  Long polls of peers that wait at this node. A new batch wakes only the polls that wait for its
 *	  change log. An acknowledgement wakes only the poll of the origin.
 */
#ifndef RP_POLLERS_H
#define RP_POLLERS_H

#include "postgres.h"

#include "storage/latch.h"
#include "storage/lwlock.h"

#include "node/slot_set.h"
#include "p2p_message.h"

struct RpNode;

/*
 * Maximum number of waiting PULL requests. Each member may have two, because it can reconnect
 * before this node notices that the old connection is lost.
 */
#define RP_MAX_POLLERS (2 * P2P_MAX_MEMBERS)

/*
 * The backends that wait for new batches on behalf of a peer's PULL request (a long poll). Each
 * backend writes and removes its own entry, and the entries are never reset otherwise. A process
 * may take RpContacts.lock and RpProgress.lock while it holds `lock`.
 */
typedef struct RpPollers
{
	LWLock lock;
	int used; /* all entries from this number on are free */
	struct
	{
		Latch *latch;     /* NULL = free entry; the process may have exited */
		RpSlotSet wanted; /* the origins whose batches the peer waits for */
		int peer;         /* slot of the peer */
		P2pAcks told;     /* the last acknowledgements sent to the peer */
	} entry[RP_MAX_POLLERS];
} RpPollers;

/*
 * Register this backend as waiting on behalf of the member in slot `peer`. The backend's latch is
 * set when the change log of an origin in `wanted` has grown. It is also set when this node can
 * acknowledge more to the peer than `told`.
 *
 * Return the number of the entry, for rp_poller_leave(). Return -1 if too many backends wait
 * already.
 */
int rp_poller_enter(struct RpNode *node, const RpSlotSet *wanted, int peer, const P2pAcks *told);

/*
 * Remove the entry that rp_poller_enter() has returned. Call this also after an ERROR and on exit.
 */
void rp_poller_leave(struct RpNode *node, int number);
/*
 * Wake the backends that wait for new batches of an origin in `grown`. If grown is NULL, wake all
 * waiting backends. The caller has already published the new batches.
 */
void rp_pollers_wake(struct RpNode *node, const RpSlotSet *grown);

/*
 * Return whether an ACKS message should be sent to the member in slot `peer`. That is so if members
 * wait for acknowledgements, and this node has more to report than `told`, the last message. In any
 * case, fill *acks with the current values, except for the incarnation.
 */
bool rp_acks_are_news(struct RpNode *node, int peer, const P2pAcks *told, P2pAcks *acks);
/* Wake each backend that has new acknowledgements to send to its peer (rp_acks_are_news()). */
void rp_pollers_acknowledge(struct RpNode *node);

#endif /* RP_POLLERS_H */
