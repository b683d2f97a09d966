/*
 * addresses.c
 *	  New addresses of members, from their signed states.
 *
 * A member that gets another dsn announces it twice: by a row of the membership log, which travels
 * in its stream, and in its signed state. Only the state is certain to arrive. The row waits until
 * all earlier transactions of the member are applied here, and one of them may fail because of a
 * user's table. With only the row, this node would then also be unable to fetch the member's later
 * transactions.
 *
 * The dsn in the state has the serial of that row. Of two announcements the one with the greater
 * serial counts, in whatever order and by whatever way they arrive. So replp2p.members stores the
 * serial with the dsn.
 *
 * A user's transaction may have locked the member's row. Gossip must not wait for it, and tries
 * again in the next interval.
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/lmgr.h"
#include "utils/snapmgr.h"

#include "gossip/addresses.h"
#include "gossip/link_errors.h"
#include "link/dsn_text.h"
#include "membership/member_states.h"
#include "node/lifecycle/at_commit.h"
#include "node/progress/contacts.h"
#include "query/catalog.h"

static bool address_is_new(RpNode *node, int slot);
static bool address_is_allowed(RpNode *node, int slot, const P2pNodeState *state);
static void address_store(RpNode *node, int slot, const P2pNodeState *state);

void
rp_addresses_take(RpNode *node)
{
	static uint8 memory[P2P_STATE_MAX_SIZE];
	static P2pNodeState state;

	Assert(!IsTransactionState());
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		if (address_is_new(node, slot) && rp_state_read(node, slot, memory, &state) &&
			address_is_allowed(node, slot, &state))
			address_store(node, slot, &state);
	}
}

/* Return whether the member's state has a newer dsn than the one by which this node connects. */
static bool
address_is_new(RpNode *node, int slot)
{
	const RpMember *member = &node->members[slot];
	const RpContact *contact = &node->contacts->members[slot];
	bool is_new;

	LWLockAcquire(&node->lock, LW_SHARED);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	is_new = member->status == RP_MEMBER_ADMITTED && contact->heard_dsn_serial > member->dsn_serial;
	LWLockRelease(&node->contacts->lock);
	LWLockRelease(&node->lock);
	return is_new;
}

/* Return whether this node may connect by a dsn. If not, count and log that once for each dsn. */
static bool
address_is_allowed(RpNode *node, int slot, const P2pNodeState *state)
{
	static uint64 refused_serial[RP_MAX_MEMBERS];
	char detail[RP_DSN_DETAIL_SIZE];
	RpDsnFault fault = rp_dsn_check(state->dsn, detail);

	if (fault == RP_DSN_FINE)
		return true;
	if (refused_serial[slot] != state->dsn_serial)
	{
		refused_serial[slot] = state->dsn_serial;
		rp_peer_error_record(node, slot,
							 psprintf("refused its new dsn, which %s%s%s", rp_dsn_fault_text(fault),
									  detail[0] != '\0' ? ": " : "", detail));
	}
	return false;
}

/* Store the dsn, unless another transaction has locked the member's row or a newer dsn is there. */
static void
address_store(RpNode *node, int slot, const P2pNodeState *state)
{
	RpArg args[] = {
		rp_arg_int4(slot),
		rp_arg_text(state->dsn),
		rp_arg_int8((int64) state->dsn_serial),
	};
	RpCatalog catalog;

	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	if (ConditionalLockRelationOid(rp_catalog_table("members"), RowExclusiveLock))
	{
		rp_catalog_open(&catalog);
		if (rp_catalog_run("UPDATE replp2p.members SET dsn = $2, dsn_serial = $3 WHERE slot ="
						   " (SELECT slot FROM replp2p.members WHERE slot = $1 AND dsn_serial < $3"
						   " FOR UPDATE SKIP LOCKED)",
						   SPI_OK_UPDATE, args, lengthof(args)) > 0)
			rp_members_changed(node);
		rp_catalog_close(&catalog);
	}
	PopActiveSnapshot();
	CommitTransactionCommand();
}
