/*
 * invites.c
 *	  Creates invites: for create_invite(), and for a member that has lost its state.
 *
 * A member that was restored from a backup, for example, cannot continue as the node that it was,
 * and sends REJOIN to another member (rejoin/steps.c). The receiver evicts the sender, as
 * evict_node() does, and stores the hash of an invite that the sender has created. So the sender
 * has its invite even if the answer is lost. This grants no new privilege: any member can admit
 * nodes itself, and a member can always leave. A node that was evicted before gets no invite in
 * this way, since an administrator did not want it in the group any more. A clone of a member that
 * is still running gets no invite, either.
 */
#include "postgres.h"

#include "executor/spi.h"

#include "p2p_crypto.h"
#include "p2p_message.h"

#include "join/invites.h"
#include "link/session.h"
#include "membership/clones.h"
#include "membership/members.h"
#include "membership/membership.h"
#include "node/contacts.h"
#include "support/catalog.h"
#include "support/monotonic.h"
#include "transfer/dump.h"
#include "wal/barrier.h"
#include "support/own_lock.h"

/* Limit of rows in replp2p.invites, including used and expired invites. */
#define INVITES_MAX 1000
/* How long the invite for REJOIN can be used. The node may have to be repaired first. */
#define REJOIN_LIFE_US USECS_PER_DAY
#define EVICTION_TIMEOUT_MS 60000

/* Store the hash of an invite's secret, and delete old invites. */
static void
invite_insert(const uint8 hash[P2P_HASH_SIZE], TimestampTz expires_at)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	rp_catalog_run(
		"DELETE FROM replp2p.invites"
		" WHERE coalesce(used_at, expires_at) < pg_catalog.clock_timestamp() - interval '30 days'",
		SPI_OK_DELETE, NULL, 0);
	rp_catalog_run("SELECT count(*) FROM replp2p.invites", SPI_OK_SELECT, NULL, 0);
	if (DatumGetInt64(rp_column(0, 1)) >= INVITES_MAX)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("cannot create more than %d invites", INVITES_MAX),
				errhint("Try again later. Invites are deleted 30 days after they were used or "
						"have expired."));
	{
		RpArg args[] = {rp_arg_bytes(hash, P2P_HASH_SIZE), rp_arg_time(expires_at)};

		rp_catalog_run("INSERT INTO replp2p.invites (secret_hash, expires_at) VALUES ($1, $2)",
					   SPI_OK_INSERT, args, lengthof(args));
	}
	rp_catalog_close(&catalog);
}

void
rp_invite_make(RpNode *node, TimestampTz expires_at, char text[P2P_INVITE_TEXT_SIZE])
{
	P2pInvite invite;
	uint8 hash[P2P_HASH_SIZE];

	memset(&invite, 0, sizeof(invite));
	LWLockAcquire(&node->lock, LW_SHARED);
	invite.group = node->group;
	invite.sponsor = node->members[RP_SELF].origin.id;
	strlcpy(invite.dsn, node->members[RP_SELF].dsn, sizeof(invite.dsn));
	LWLockRelease(&node->lock);
	rp_random(invite.secret, sizeof(invite.secret));
	p2p_hash(invite.secret, P2P_SECRET_SIZE, NULL, 0, hash);
	invite_insert(hash, expires_at);
	if (p2p_invite_to_text(&invite, text, P2P_INVITE_TEXT_SIZE) != P2P_OK)
		elog(ERROR, "an invite does not fit");
	p2p_wipe(&invite, sizeof(invite));
}

/*
 * Return whether this node follows another incarnation of the member, and has recently heard from
 * it.
 */
static bool
runs_elsewhere(RpNode *node, int slot, uint64 incarnation)
{
	int64 heard_us;

	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	heard_us = node->contacts->members[slot].alive_us;
	LWLockRelease(&node->contacts->lock);
	return node->members[slot].incarnation.id != incarnation && heard_us != 0 &&
		   heard_us > rp_monotonic_us() - RP_CLONE_ENDED_US;
}

/* Return whether this node has been running long enough to have noticed a clone of a member. */
static bool
knows_clones(RpNode *node)
{
	int64 started_us;

	LWLockAcquire(&node->lock, LW_SHARED);
	started_us = node->workers[RP_WORKER_GOSSIP].started_us;
	LWLockRelease(&node->lock);
	return started_us != 0 && rp_monotonic_us() - started_us > RP_CLONE_ENDED_US;
}

/* Describe the eviction of the member with this key. Returns NULL, or why it gets no invite. */
static const char *
eviction_begin(RpNode *node, const uint8 *key, uint64 incarnation, RpMembershipRow *row,
			   bool *is_clone)
{
	const char *refusal = "you are not a member of the group";

	if (!knows_clones(node))
		return "this node was started less than replp2p.dead_after ago";
	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];

		if (member->status != RP_MEMBER_ADMITTED ||
			memcmp(member->public_key, key, P2P_PUBLIC_KEY_SIZE) != 0)
			continue;
		*is_clone = runs_elsewhere(node, slot, incarnation);
		refusal = *is_clone
					  ? "another server runs as this node, or has done so within replp2p.dead_after"
					  : NULL;
		rp_membership_row_begin(row, RP_MEMBERSHIP_EVICT, member);
		break;
	}
	LWLockRelease(&node->lock);
	return refusal;
}

void
rp_serve_rejoin(RpNode *node, const RpIdentity *me, const uint8 key[P2P_PUBLIC_KEY_SIZE],
				uint64 incarnation, const uint8 secret_hash[P2P_HASH_SIZE], StringInfo reply)
{
	RpMembershipRow row;
	RpCatalog catalog;
	bool is_clone = false;
	const char *refusal = rp_node_status(node) != RP_NODE_ACTIVE || rp_node_is_relay(node)
							  ? "this node cannot invite nodes now"
							  : eviction_begin(node, key, incarnation, &row, &is_clone);

	if (refusal == NULL)
		/* without pg_dump, the member could not join after its eviction */
		refusal = rp_dump_check();
	if (refusal != NULL)
	{
		rp_serve_error(reply, is_clone ? P2P_ERROR_NAME_TAKEN : P2P_ERROR_NOT_READY, refusal);
		return;
	}
	if (SPI_connect_ext(SPI_OPT_NONATOMIC) != SPI_OK_CONNECT)
		elog(ERROR, "could not connect to SPI");
	rp_catalog_open(&catalog);
	rp_own_lock(RP_LOCK_MEMBERS, RP_EXCLUSIVE);
	rp_membership_add(node, me, &row);
	invite_insert(secret_hash, GetCurrentTimestamp() + REJOIN_LIFE_US);
	rp_catalog_close(&catalog);
	SPI_commit();
	rp_barrier(node, EVICTION_TIMEOUT_MS);
	(void) rp_members_load(node);
	SPI_commit();
	if (SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "could not finish SPI");
	ereport(LOG,
			errmsg("evicted node \"%s\", which has lost its state, and invited its database to "
				   "join again",
				   row.name));
	appendStringInfoChar(reply, (char) P2P_MSG_REJOIN);
}
