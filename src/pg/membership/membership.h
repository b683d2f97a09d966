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

#include "executor/tuptable.h"
#include "lib/stringinfo.h"

#include "p2p_message.h"
#include "p2p_numbers.h"

#include "node/identity.h"
#include "node/names.h"
#include "node/shmem.h"

typedef enum RpMembershipChange
{
	RP_MEMBERSHIP_CREATE = 'c', /* the first node creates the group */
	RP_MEMBERSHIP_ADMIT = 'a',
	RP_MEMBERSHIP_LEAVE = 'l',
	RP_MEMBERSHIP_DSN = 'd',
	RP_MEMBERSHIP_EVICT = 'e',
	/* the author accepts nothing from the subject any more: evict.h */
	RP_MEMBERSHIP_FREEZE = P2P_MEMBERSHIP_FREEZE,
	RP_MEMBERSHIP_GIVE = 'g', /* the author gives sequence numbers to the subject: numbers.h */
	RP_MEMBERSHIP_TAKE = 't', /* the author takes those of the subject, a former member */
	RP_MEMBERSHIP_ROLE = 'r'  /* the author gives another role to the subject */
} RpMembershipChange;

/* A row of replp2p.membership: the author publishes a change of the subject. */
typedef struct RpMembershipRow
{
	RpMembershipChange change;
	P2pOrigin subject;
	P2pOrigin author;
	int64 serial; /* increases with each row of the author */
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	uint8 public_key[P2P_PUBLIC_KEY_SIZE]; /* of the subject */
	TimestampTz made_at;                   /* rp_membership_add() raises it to the current time */
	int64 frozen_seq;   /* freeze: the author stores the subject's log up to this; else 0 */
	P2pNumbers numbers; /* admit, give, take: the sequence numbers that change owners */
	char role[RP_ROLE_NAME_SIZE];        /* role: the new one; else '' */
	uint8 signature[P2P_SIGNATURE_SIZE]; /* by the author, tag "replp2p membership 1" */
} RpMembershipRow;

/*
 * Sign the row as this node, insert it, and register its effect here. The caller sets change,
 * subject, name, dsn, public_key, and as needed frozen_seq, numbers or role. Call in a transaction
 * that can write. node may be NULL if its entry is not claimed yet.
 */
void rp_membership_add(RpNode *node, const RpIdentity *identity, RpMembershipRow *row);

/* Publish that the member in a slot has another role. Call in a transaction that can write. */
void rp_membership_add_role(RpNode *node, const RpIdentity *identity, int slot, RpRole role);

/*
 * Return whether rp_membership_add() would succeed without waiting for a user's transaction. Call
 * in a transaction.
 */
bool rp_membership_is_free(void);
/* Return whether this node has published that it leaves. Call in a transaction. */
bool rp_membership_has_left(void);
/*
 * ERROR unless a row that has arrived in the stream of a node may be stored: see "Who may publish
 * what" in membership.c. Call before the row is stored, and rp_membership_register() after that.
 */
void rp_membership_accept(const RpMembershipRow *row, const P2pOrigin *stream);
/*
 * Verify a row that apply or a join has just stored, and register its effect here (membership.c).
 * For a leave, seq is that of the transaction which contains the row. Idempotent.
 */
void rp_membership_register(RpNode *node, const RpMembershipRow *row, uint64 seq);
/*
 * Like rp_membership_register(), for all rows that a join has copied, in any order. left_seq of
 * former members remains 0.
 */
void rp_membership_register_all(RpNode *node);
/*
 * Append this node's latest freeze of a former member, as it was signed. Returns false if there is
 * none yet. Call in a transaction.
 */
bool rp_membership_freeze_write(const RpIdentity *me, const P2pOrigin *former, StringInfo out);
/* Initialize a row whose subject is this member. The caller holds RpNode.lock. */
void rp_membership_row_begin(RpMembershipRow *row, RpMembershipChange change,
							 const RpMember *member);
/* Does a change of this kind move sequence numbers? */
bool rp_membership_moves_numbers(RpMembershipChange change);
/* Read a row of replp2p.membership from a tuple slot; ERROR if it is malformed. */
void rp_membership_row_read(TupleTableSlot *slot, RpMembershipRow *row);

#endif /* RP_MEMBERSHIP_MEMBERSHIP_H */
