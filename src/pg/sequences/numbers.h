/*
 * numbers.h
 *	  Which member owns which sequence numbers. core/p2p_numbers.c has the rules.
 *
 * Owners follow from the membership log. Each member computes only its own part: the numbers that
 * it uses, and those that it must give or take.
 */
#ifndef RP_SEQUENCES_NUMBERS_H
#define RP_SEQUENCES_NUMBERS_H

#include "p2p_numbers.h"

#include "node/identity.h"
#include "node/shmem.h"

/* The state of one admission's wait for sequence numbers. Starts as zeros. */
typedef struct RpNumbersWait
{
	int64 began_us; /* both in monotonic time */
	int64 until_us;
	uint32 nnodes; /* members and former members at the last call */
} RpNumbersWait;

/*
 * Set *number and *step, which keep this node's sequence values apart from those of other nodes.
 * Each value of a sequence belongs to one "sequence number" (core/p2p_numbers.h). This node uses
 * the sequence numbers *number, *number + *step, and so on. Return false if this database is not a
 * node, or is not admitted yet.
 *
 * Call in a transaction. The result is valid until the transaction ends, because an admission that
 * must increase the step waits for it. The number never changes, so with step = NULL this takes no
 * lock.
 */
bool rp_numbers_own(uint32 *number, uint32 *step);
/* Return how many other members the membership log has, or how many former ones. */
int rp_numbers_count(bool former);
/* Return whether the membership log has a member other than this node. */
bool rp_numbers_have_peers(void);
/*
 * Return whether this node must divide sequences, because there may be another member. If
 * rp_numbers_own() has taken its lock, none is admitted to a group of one until the transaction
 * ends.
 */
bool rp_numbers_are_shared(void);
/*
 * Call this in the transaction that creates a group. It changes only the sequences that are divided
 * already, because they come from the dump of a node.
 */
void rp_numbers_begin(void);
/*
 * Alter all sequences of this database so that they generate only this node's values. If after_rows
 * is true, they also skip the values that are stored in tables. Call in a transaction, at the end
 * of a join, or when a group with several members is restored.
 */
void rp_numbers_use(bool after_rows);
/*
 * Publish the marks that are due for this node's number (marks.h). Call in a transaction, after the
 * sequences have skipped values and before clients may write.
 */
void rp_numbers_publish_marks(void);
/*
 * Return whether an admission should wait, because this node will soon get better sequence numbers
 * for the new member than it has. If so, this may have published a request: the caller commits,
 * and calls again with the same `wait`. The caller holds RP_LOCK_MEMBERS.
 */
bool rp_numbers_request(RpNode *node, const RpIdentity *me, RpNumbersWait *wait);
/*
 * Choose the sequence numbers (shares of all sequences' values, core/p2p_numbers.h) that this node
 * gives to a member that it is about to admit. Store them in *set. If this node needs a greater
 * step then, its sequences are altered in the current transaction. Raise an ERROR if a sequence
 * stays locked for more than a second. The caller has locked replp2p.members.
 */
void rp_numbers_share(RpNode *node, P2pNumbers *set);
/*
 * Give all sequence numbers of this node (its share of all sequences' values) to another member.
 * Call this in the transaction in which this node announces that it leaves.
 */
void rp_numbers_hand_over(RpNode *node, const RpIdentity *me);
/*
 * Transfer sequence numbers (shares of all sequences' values) as a change of membership requires.
 * This node takes over the numbers of former members if it is their heir (core/p2p_numbers.c). It
 * also gives free numbers to sponsors that have asked for some. Only the gossip worker calls this,
 * outside of a transaction.
 *
 * Return false if the caller must retry later. That happens if an eviction is not final
 * (membership/evict.h), or if a user's transaction that changes the membership is still open.
 */
bool rp_numbers_follow(RpNode *node, const RpIdentity *me);

#endif /* RP_SEQUENCES_NUMBERS_H */
