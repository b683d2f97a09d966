/*
 * membership_row.h
 *	  A row of replp2p.membership: its fields, and the bytes that its author signs.
 */
#ifndef RP_MEMBERSHIP_MEMBERSHIP_ROW_H
#define RP_MEMBERSHIP_MEMBERSHIP_ROW_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "p2p_message.h"
#include "p2p_numbers.h"

#include "node/names.h"

/*
 * The kind of a row of replp2p.membership. The author is the member that has signed the row. The
 * subject is the node that the row is about.
 */
typedef enum RpMembershipChange
{
	RP_MEMBERSHIP_CREATE = 'c', /* the first node creates the group */
	RP_MEMBERSHIP_ADMIT = 'a',
	RP_MEMBERSHIP_LEAVE = 'l',
	RP_MEMBERSHIP_DSN = 'd',
	RP_MEMBERSHIP_EVICT = 'e',
	/* the author accepts nothing from the subject any more: evict.h */
	RP_MEMBERSHIP_FREEZE = P2P_MEMBERSHIP_FREEZE,
	RP_MEMBERSHIP_GIVE = 'g',    /* the author gives sequence numbers to the subject */
	RP_MEMBERSHIP_TAKE = 't',    /* the author takes a former member's sequence numbers */
	RP_MEMBERSHIP_DONE = 'o',    /* the author no longer needs a former member: release.c */
	RP_MEMBERSHIP_RELEASE = 'x', /* no member does */
	RP_MEMBERSHIP_ROLE = 'r'     /* the author gives another role to the subject */
} RpMembershipChange;

/*
 * A row of replp2p.membership. In it, one member (the author) publishes a change that concerns one
 * node (the subject).
 */
typedef struct RpMembershipRow
{
	RpMembershipChange change;
	P2pOrigin subject;
	P2pOrigin author;
	int64 serial; /* increases with each row of the author */
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	uint8 public_key[P2P_PUBLIC_KEY_SIZE]; /* of the subject */
	TimestampTz made_at; /* rp_membership_add() sets it to at least the current time */
	int64 frozen_seq;    /* freeze: the last seq that the author stores; see also release.c */
	P2pNumbers numbers;  /* the sequence numbers that an admit, give or take transfers */
	char role[RP_ROLE_NAME_SIZE];     /* the new role in a role change; else '' */
	uint8 invite_hash[P2P_HASH_SIZE]; /* of an eviction with a role: join/admission/successor.c */
	const char *reason;               /* of an eviction, for its event; neither stored nor sent */
	uint8 signature[P2P_SIGNATURE_SIZE]; /* by the author, tag "replp2p membership 1" */
} RpMembershipRow;

#define RP_MEMBERSHIP_MESSAGE_SIZE \
	(P2P_ID_SIZE + 1 + 2 * (P2P_ID_SIZE + 4) + 8 + 4 + NAMEDATALEN + P2P_DSN_SIZE + \
	 P2P_PUBLIC_KEY_SIZE + 8 + 8 + P2P_NUMBERS_SIZE)

/* Read a row of replp2p.membership from a tuple slot; ERROR if it is malformed. */
void rp_membership_row_read(TupleTableSlot *slot, RpMembershipRow *row);
/* Write the bytes that a row's signature covers. Return their number. */
size_t rp_membership_message(const P2pId *group, const RpMembershipRow *row,
							 uint8 message[RP_MEMBERSHIP_MESSAGE_SIZE]);
/*
 * Refuse a row. The error stops the stream that contains it. The subject is named by its id,
 * because its name in the row may be anything.
 */
void rp_membership_refuse(const RpMembershipRow *row, const char *why);
/* Insert a signed row. Needs an open catalog. */
void rp_membership_insert(const RpMembershipRow *row);

#endif /* RP_MEMBERSHIP_MEMBERSHIP_ROW_H */
