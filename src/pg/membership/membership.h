/*
 * membership.h
 *	  The signed log of changes of the membership: the table replp2p.membership, which is
 *	  replicated.
 *
 * To admit a node, its sponsor inserts a row into this table. This is an ordinary transaction of
 * the sponsor's stream. Each node that applies it registers the new member in the same local
 * transaction: slot, replication origin and a row in replp2p.members.
 */
#ifndef RP_MEMBERSHIP_MEMBERSHIP_H
#define RP_MEMBERSHIP_MEMBERSHIP_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "membership/membership_row.h"
#include "node/identity.h"
#include "node/names.h"
#include "node/shmem.h"

/*
 * Sign `row` with this node as its author, insert it into replp2p.membership, and update
 * replp2p.members accordingly. The caller sets the fields change, subject, name, dsn and
 * public_key, and as needed frozen_seq, numbers or role. node may be NULL if the node has no entry
 * in shared memory yet. Call in a transaction that can write.
 */
void rp_membership_add(RpNode *node, const RpIdentity *identity, RpMembershipRow *row);

/*
 * Give the member in `slot` a new role, by adding a row to replp2p.membership. Call in a
 * transaction that can write.
 */
void rp_membership_add_role(RpNode *node, const RpIdentity *identity, int slot, RpRole role);

/*
 * Return whether rp_membership_add() would succeed without waiting for a user's transaction. Call
 * in a transaction.
 */
bool rp_membership_is_free(void);
/*
 * Return whether replp2p.membership has the row in which this node announces that it leaves. Call
 * in a transaction.
 */
bool rp_membership_has_left(void);
/*
 * Check that a row of replp2p.membership from another node may be stored, and raise an ERROR if
 * not. `stream` is the origin of the transaction that contains the row. The head comment of
 * membership.c has the rules. Call this before storing the row, and rp_membership_register()
 * afterwards.
 */
void rp_membership_accept(const RpMembershipRow *row, const P2pOrigin *stream);
/*
 * Verify a row that apply or a join has just stored in replp2p.membership, and update
 * replp2p.members accordingly. If the row announces a leave, `seq` is the seq of the transaction
 * that contains it. Idempotent.
 */
void rp_membership_register(RpNode *node, const RpMembershipRow *row, uint64 seq);
/*
 * Verify all rows of replp2p.membership that a join has copied, and update replp2p.members
 * accordingly. The rows can be in any order. left_seq of former members remains 0.
 */
void rp_membership_register_all(RpNode *node);
/*
 * Append to `out` the signed bytes and the signature of this node's latest freeze of the member
 * `former`. Return false if this node has published no such freeze yet. Call in a transaction.
 */
bool rp_membership_freeze_write(const RpIdentity *me, const P2pOrigin *former, StringInfo out);
/*
 * Initialize *row as a change of the given kind, with `member` as its subject. The caller holds
 * RpNode.lock.
 */
void rp_membership_row_begin(RpMembershipRow *row, RpMembershipChange change,
							 const RpMember *member);
/* Set the name, dsn and key in `row` to those of its subject, which may be a released member. */
void rp_membership_subject_read(RpMembershipRow *row);

#endif /* RP_MEMBERSHIP_MEMBERSHIP_H */
