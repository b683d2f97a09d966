/*
 * former.h
 *	  What a database remembers of the member that it was, until it has joined again.
 */
#ifndef RP_TRANSFER_FORMER_H
#define RP_TRANSFER_FORMER_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "membership/sent_position.h"
#include "rows/row_decode.h"

/* An entry of the former member's version index. */
typedef struct RpFormerVersion
{
	uint64 xid;
	uint64 seq; /* 0: a transaction of another origin */
	P2pStamp stamp;
} RpFormerVersion;

/* The row of replp2p.former_node. All fields are zero if nothing is known about the rows here. */
typedef struct RpFormer
{
	P2pOrigin origin;
	RpSentPosition sent_position;
	const RpFormerVersion *versions; /* in the order of their xids */
	int nversions;
	uint64 next_xid; /* 0: clients may have written what capture has not seen */
	List *origins;   /* OIDs: its replication origins */
	List *included;  /* OIDs: tables whose old rows may be nowhere else */
	List *unclear;   /* OIDs: RP_UNCLEAR_TABLES */
	List *tracked;   /* OIDs: tables with a conflict handler or a merge */
	bool discards;
	bool is_all_sent; /* it has left only when all members had its writes */
} RpFormer;

/*
 * Record the node in the transaction in which it leaves. Apply must not run. With is_known = false,
 * the group's change logs say nothing about the rows here. node is NULL after pg_upgrade.
 */
void rp_former_record(RpNode *node, bool discards, bool is_known);
/* Likewise for a node that has left in order, so that all members have its writes. */
void rp_former_record_sent(RpNode *node);
/* Keep the tables hidden until a copy has removed their void rows. In the same transaction. */
void rp_former_hide(void);

/* Read what rp_former_record() has recorded, into CurrentMemoryContext. Call in a transaction. */
RpFormer rp_former_read(void);

/* Return whether the former member had a displaced row with this key. In a transaction. */
bool rp_former_was_displaced(Oid relid, RpKeyHash key);

/*
 * How long a rejoin waits for a member that runs, but is behind. It then takes its unsent writes
 * back, so that one stuck member does not keep a second node from accepting writes.
 */
#define RP_LAGGING_TIMEOUT_US (2 * USECS_PER_MINUTE)

/* SQL, after FROM: the other members that have tables. */
#define RP_OTHERS_WITH_TABLES \
	"replp2p.members WHERE slot > 0 AND status = 'admitted' AND role <> 'relay'"

/* A member from which this database can copy. */
typedef struct RpSponsor
{
	P2pId id;
	char dsn[P2P_DSN_SIZE];
} RpSponsor;

/*
 * Return the members by which this database could join, as a JSON object of ids and dsns. They have
 * tables, and this node connects to them. Needs an open catalog.
 */
const char *rp_possible_sponsors(void);
/*
 * Return the members that can replace a lost sponsor, as a list of RpSponsor *. It is empty unless
 * this database has been a member. Call outside of a transaction.
 */
List *rp_former_sponsors(const P2pId *lost);
/* Make a member the sponsor of the next attempt. In a transaction. */
void rp_sponsor_record(const RpSponsor *sponsor);

#endif /* RP_TRANSFER_FORMER_H */
