/*
 * successor.c
 *	  Answers REJOIN: whether a database may take the place of the member that it was.
 *
 * The database first asks each member whether it finds the node silent (rejoin/ask.c). A member
 * that says yes promises the place to that server for replp2p.dead_after. So two promoted standbys
 * cannot both get a majority. Then one member evicts the node, and stores the hash of an invite
 * that the database has created. So it has its invite even if the answer is lost.
 *
 * In a group with spokes, the database cannot ask all members. A majority of those that it asks can
 * be a small part of the group. So without an operator, a member says yes only if it hears a
 * majority of all.
 *
 * The eviction also contains that hash. If the sponsor is evicted before the invite is used, its
 * heir accepts the invite. There is only one heir, and it has all transactions of the sponsor
 * (core/p2p_numbers.c). So the invite still admits only once.
 *
 * The members that have replaced each other in this way form a line. The key of an earlier member,
 * from a backup, may replace the last one, but only at an operator's call. Any other eviction, and
 * a leave, end the line: no key of it gets an invite afterwards.
 */
#include "postgres.h"

#include "executor/spi.h"
#include "utils/timestamp.h"

#include "join/admission/invites.h"
#include "join/admission/successor.h"
#include "link/linkage.h"
#include "link/session.h"
#include "membership/clones.h"
#include "membership/evict.h"
#include "membership/majority.h"
#include "membership/members.h"
#include "membership/membership.h"
#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "node/status/faults.h"
#include "node/subjects/copying.h"
#include "query/catalog.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/settings.h"
#include "support/wait.h"
#include "transfer/dump.h"
#include "wal/barrier.h"

/* How long the invite can be used in any case. See also rp_place_is_vacant(). */
#define INVITE_LIFE_US USECS_PER_DAY
#define EVICTION_TIMEOUT_MS 60000
/* How long the answer waits until this node has all transactions of the evicted member. */
#define FINAL_EVICTIONS_TIMEOUT_US (5 * USECS_PER_SEC)
#define LOOK_MS 20

/* The field `role` of an eviction that its subject has asked for. */
#define BY_REJOIN "rejoin"

/* Why a request is refused; code 0 if it is not. */
typedef struct Refusal
{
	P2pErrorCode code;
	const char *text;
} Refusal;

/* The members that have replaced one member, and each other. */
typedef struct Line
{
	int64 length; /* 0: the key was never admitted */
	bool is_ended;
	int slot; /* of its present member, or -1 */
} Line;

bool
rp_member_is_awaited(const uint8 key[P2P_PUBLIC_KEY_SIZE])
{
	RpArg args[] = {rp_arg_bytes(key, P2P_PUBLIC_KEY_SIZE)};

	return rp_catalog_execute("SELECT FROM replp2p.awaited_members WHERE public_key = $1"
							  " AND expires_at > clock_timestamp()"
							  " AND node_name NOT IN (SELECT node_name FROM replp2p.membership)",
							  SPI_OK_SELECT, args, lengthof(args)) > 0;
}

/* Find the line that begins with a key. */
static Line
line_find(const uint8 *key)
{
	RpArg args[] = {rp_arg_bytes(key, P2P_PUBLIC_KEY_SIZE)};
	RpCatalog catalog;
	Line line;

	rp_catalog_open(&catalog);
	(void) rp_catalog_run("SELECT * FROM replp2p._member_line($1)", SPI_OK_SELECT, args,
						  lengthof(args));
	line = (Line) {DatumGetInt64(rp_column(0, 1)), DatumGetBool(rp_column(0, 2)),
				   DatumGetInt32(rp_column(0, 3))};
	rp_catalog_close(&catalog);
	return line;
}

bool
rp_place_is_vacant(const uint8 key[P2P_PUBLIC_KEY_SIZE])
{
	Line line = line_find(key);

	return line.length > 0 && !line.is_ended && line.slot < 0;
}

void
rp_invite_inherit(const uint8 hash[P2P_HASH_SIZE])
{
	RpArg arg = rp_arg_bytes(hash, P2P_HASH_SIZE);
	uint8 key[P2P_PUBLIC_KEY_SIZE];

	/* an heir has taken the sequence numbers */
	if (rp_catalog_run("WITH RECURSIVE invitees (node_id, asked_by, is_heir) AS ("
					   " SELECT author_id, public_key, false FROM replp2p.membership"
					   " WHERE change = 'e' AND invite_hash = $1"
					   " UNION SELECT author_id, asked_by, true FROM invitees"
					   " JOIN replp2p.membership ON change = 't' AND subject_id = node_id)"
					   " SELECT asked_by FROM invitees JOIN replp2p.local_node USING (node_id)"
					   " WHERE is_heir AND $1 NOT IN (SELECT secret_hash FROM replp2p.invites)",
					   SPI_OK_SELECT, &arg, 1) == 0)
		return;
	rp_column_bytes(0, 1, key, sizeof(key));
	/* It is stored as expired, so that it lasts only while the place is vacant. */
	if (line_find(key).length == 1)
		rp_invite_insert(hash, GetCurrentTimestamp() - INVITE_LIFE_US, key);
}

static bool
is_recent(int64 at_us)
{
	return at_us != 0 && at_us > rp_monotonic_us() - RP_CLONE_ENDED_US;
}

/*
 * Return whether a member copies from this node. It sends no states before its copy is complete.
 * The keeper of its snapshot does not count, because that outlives a lost server
 * (transfer/keeper.c).
 */
static bool
is_copying(RpNode *node, const P2pId *id)
{
	bool found = false;

	LWLockAcquire(&node->copying->lock, LW_SHARED);
	for (int i = 0; i < RP_MAX_COPYING; i++)
	{
		const RpCopying *entry = &node->copying->entries[i];

		found |= entry->pid != 0 && !entry->one_table && !entry->keeps &&
				 p2p_id_compare(&entry->peer, id) == 0;
	}
	LWLockRelease(&node->copying->lock);
	return found;
}

/* Promise a member's place to the asking server, unless another server has it. */
static Refusal
place_promise(RpNode *node, int slot, const P2pRejoin *request)
{
	RpContact *contact = &node->contacts->members[slot];
	Refusal refusal = {0};
	bool runs;

	LWLockAcquire(&node->lock, LW_SHARED);
	runs = slot == RP_SELF || slot >= node->nmembers ||
		   is_copying(node, &node->members[slot].origin.id);
	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	runs |=
		node->members[slot].incarnation.id != request->incarnation && is_recent(contact->heard_us);
	if (runs || (contact->requester != request->requester && is_recent(contact->requested_us)))
		refusal = (Refusal) {
			P2P_ERROR_NAME_TAKEN,
			"another server runs as this node, or has done so within replp2p.dead_after"};
	else if (node->workers[RP_WORKER_GOSSIP].pid == 0 ||
			 is_recent(node->workers[RP_WORKER_GOSSIP].started_us))
		refusal = (Refusal) {P2P_ERROR_NOT_READY,
							 "this node was started less than replp2p.dead_after ago"};
	else
	{
		contact->requester = request->requester;
		contact->requested_us = rp_monotonic_us();
	}
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return refusal;
}

static bool
group_has_spokes(RpNode *node)
{
	bool has = false;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = 0; slot < node->nmembers; slot++)
		has |= node->members[slot].status == RP_MEMBER_ADMITTED && node->members[slot].is_spoke;
	LWLockRelease(&node->lock);
	return has;
}

/* Decide about a request. *slot is set to the member that must be evicted, or to -1. */
static Refusal
request_judge(RpNode *node, const uint8 *key, const P2pRejoin *request, int *slot)
{
	Line line = line_find(key);
	Refusal refusal;

	*slot = line.slot;
	if (rp_member_is_awaited(key))
		return (Refusal) {request->only_asks || request->is_automatic ? P2P_ERROR_RESTORED : 0,
						  RP_RESTORED_TEXT};
	if (line.length == 0)
		return (Refusal) {P2P_ERROR_UNKNOWN_NODE, "you are not a member of the group"};
	if (line.is_ended)
		return (Refusal) {P2P_ERROR_EVICTED, "you were evicted from the group"};
	if (request->is_automatic && (line.length > 1 || line.slot < 0))
		return (Refusal) {P2P_ERROR_NAME_TAKEN, "another server has taken the place of this node"};
	refusal = line.slot >= 0 ? place_promise(node, line.slot, request) : (Refusal) {0};
	if (refusal.code == 0 && request->is_automatic && group_has_spokes(node) &&
		!rp_majority_misses(node, line.slot))
		return (Refusal) {P2P_ERROR_NOT_READY,
						  "this node does not hear a majority of the other members"};
	return refusal;
}

/* Return why this node cannot be a sponsor. The member could not join after its eviction. */
static Refusal
sponsor_judge(RpNode *node)
{
	const char *failure;

	if (rp_node_faults(node) != 0 || rp_must_hide_tables(node, rp_election(node)))
		return (Refusal) {P2P_ERROR_LOST, "this node has lost its state, too"};
	failure = rp_node_is_relay(node)   ? "a relay has no tables to copy"
			  : rp_node_is_spoke(node) ? "a spoke cannot sponsor a join"
									   : rp_dump_check();
	return (Refusal) {failure != NULL ? P2P_ERROR_NOT_READY : 0, failure};
}

/*
 * Wait a little for the freezes of the other members, so that the snapshot of the join has all
 * transactions of the evicted one. resend.c checks that, and publishes nothing otherwise.
 */
static void
final_evictions_await(RpNode *node)
{
	int64 until_us = rp_monotonic_us() + FINAL_EVICTIONS_TIMEOUT_US;
	bool evictions_are_final;
	int members;
	int contacts = rp_majority_contacts(node, &members);

	do
	{
		LWLockAcquire(&node->lock, LW_SHARED);
		evictions_are_final = rp_evictions_are_final(node);
		LWLockRelease(&node->lock);
	} while (!evictions_are_final && contacts == members &&
			 rp_sleep_on(&node->status_cv, until_us, LOOK_MS, RP_WAIT_NODE_STATUS));
	ConditionVariableCancelSleep();
}

static void
member_evict(RpNode *node, const RpIdentity *me, int slot, const P2pRejoin *request)
{
	RpMembershipRow row;

	LWLockAcquire(&node->lock, LW_SHARED);
	rp_membership_row_begin(&row, RP_MEMBERSHIP_EVICT, &node->members[slot]);
	LWLockRelease(&node->lock);
	strlcpy(row.role, BY_REJOIN, sizeof(row.role));
	memcpy(row.invite_hash, request->secret_hash, P2P_HASH_SIZE);
	row.reason = "it has asked for that, in order to join again after losing its state";
	rp_membership_add(node, me, &row);
	ereport(
		LOG,
		errmsg(
			"evicted node \"%s\", which has lost its state, and invited its database to join again",
			row.name));
}

/* Decide again under the lock, evict the member, and store the invite. */
static Refusal
request_grant(RpNode *node, const RpIdentity *me, const uint8 *key, const P2pRejoin *request)
{
	RpCatalog catalog;
	Refusal refusal;
	int slot;

	if (SPI_connect_ext(SPI_OPT_NONATOMIC) != SPI_OK_CONNECT)
		elog(ERROR, "could not connect to SPI");
	rp_catalog_open(&catalog);
	rp_own_lock(RP_LOCK_MEMBERS, RP_EXCLUSIVE);
	refusal = request_judge(node, key, request, &slot);
	if (refusal.code == 0 && slot >= 0)
		member_evict(node, me, slot, request);
	if (refusal.code == 0)
		rp_invite_insert(request->secret_hash, GetCurrentTimestamp() + INVITE_LIFE_US, key);
	rp_catalog_close(&catalog);
	SPI_commit();
	rp_barrier(node, EVICTION_TIMEOUT_MS);
	(void) rp_members_load(node);
	SPI_commit();
	if (SPI_finish() != SPI_OK_FINISH)
		elog(ERROR, "could not finish SPI");
	final_evictions_await(node);
	return refusal;
}

void
rp_serve_rejoin(RpNode *node, const RpIdentity *me, const uint8 key[P2P_PUBLIC_KEY_SIZE],
				const P2pRejoin *request, StringInfo reply)
{
	int slot;
	Refusal refusal = request_judge(node, key, request, &slot);

	/* a lost node can vote in a failover, but restore_group() must not take it for sound */
	if (request->only_asks ? !request->is_automatic && rp_node_faults(node) != 0
						   : refusal.code == 0)
		refusal = sponsor_judge(node);
	if (refusal.code == 0 && !request->only_asks)
		refusal = request_grant(node, me, key, request);
	if (refusal.code != 0)
		rp_serve_error(reply, refusal.code, refusal.text);
	else
		appendStringInfoChar(reply, (char) P2P_MSG_REJOIN);
}
