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

#include "p2p_message.h"

struct RpNode;

/*
 * Each member may have two polls: it can reconnect before this node notices that the old connection
 * is lost.
 */
#define RP_MAX_POLLERS (2 * P2P_MAX_MEMBERS)

typedef struct RpSlotSet
{
	uint64 bits[P2P_MAX_MEMBERS / 64];
} RpSlotSet;

static inline void
rp_slots_add(RpSlotSet *set, int slot)
{
	set->bits[slot / 64] |= UINT64CONST(1) << (slot % 64);
}

static inline bool
rp_slots_has(const RpSlotSet *set, int slot)
{
	return (set->bits[slot / 64] & (UINT64CONST(1) << (slot % 64))) != 0;
}

/*
 * The waiting polls. Writer: the backend that waits. A process may take RpContacts.lock and
 * RpProgress.lock while it holds this lock. The entries are never reset: each backend removes its
 * own.
 */
typedef struct RpPollers
{
	LWLock lock;
	int used; /* all entries from this number on are free */
	struct
	{
		Latch *latch; /* NULL = free entry; the process may have exited */
		RpSlotSet wanted;
		int peer;     /* its slot */
		P2pAcks told; /* what it knows of this node's acknowledgements */
	} entry[RP_MAX_POLLERS];
} RpPollers;

/*
 * Register this process: its latch is set when one of the wanted logs has grown, or when this node
 * can acknowledge more than `told` to the member in slot `peer`. Returns a number for
 * rp_poller_leave(), which must be called also after an ERROR and on exit. Returns -1 if too many
 * polls wait already.
 */
int rp_poller_enter(struct RpNode *node, const RpSlotSet *wanted, int peer, const P2pAcks *told);
void rp_poller_leave(struct RpNode *node, int number);
/*
 * Wake the polls that wait for one of these logs. The caller has already published the new batches.
 * grown = NULL: wake all polls.
 */
void rp_pollers_wake(struct RpNode *node, const RpSlotSet *grown);

/*
 * Set *acks to what this node acknowledges of a member's transactions, without the incarnation.
 * Return whether members wait for acknowledgements, and *acks contains something that `told` does
 * not.
 */
bool rp_acks_are_news(struct RpNode *node, int peer, const P2pAcks *told, P2pAcks *acks);
/* Wake the polls of all members for which rp_acks_are_news() is true. */
void rp_pollers_acknowledge(struct RpNode *node);

#endif /* RP_POLLERS_H */
