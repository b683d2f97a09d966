/*
 * numbers.h
 *	  Which member owns which sequence numbers. core/p2p_numbers.c has the rules.
 *
 * Owners follow from the membership log. Each member computes only its own part: the numbers that
 * it uses, and those that it must give or take.
 */
#ifndef RP_NUMBERS_H
#define RP_NUMBERS_H

#include "p2p_numbers.h"

#include "node/identity.h"
#include "node/shmem.h"

/*
 * Find the number and the step that this node uses for its sequences. Returns false if this
 * database is not a node, or not admitted yet. Call in a transaction.
 *
 * The result is valid until the end of the transaction: a sponsor that must increase the step waits
 * for this transaction.
 */
bool rp_numbers_own(uint32 *number, uint32 *step);
/*
 * Define all sequences of this database for this node: at the end of create_group() or of a join.
 * after_rows: skip the values that are stored in tables. Call in a transaction.
 */
void rp_numbers_use(bool after_rows);
/*
 * Choose the numbers that this node gives to the member that it is about to admit. If that requires
 * a greater step, this node's sequences are altered in this transaction. ERROR if a sequence is in
 * use for more than a second. The caller has locked replp2p.members.
 */
void rp_numbers_share(P2pNumbers *set);
/*
 * Give all numbers of this node to another member, in the transaction in which this node announces
 * its leave.
 */
void rp_numbers_hand_over(RpNode *node, const RpIdentity *me);
/*
 * Take the numbers of former members whose heir this node is, and give free ones to a member that
 * has none. Gossip only, outside of a transaction. Returns false if the caller must try again: an
 * eviction is not settled, or a user's transaction that changes the membership is still open.
 */
bool rp_numbers_follow(RpNode *node, const RpIdentity *me);

#endif /* RP_NUMBERS_H */
