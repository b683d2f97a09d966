/*
 * others.c
 *	  The members with which this node compares, and the COMPARE requests to all of them at once.
 *
 * Asking and waiting are separate steps, so that this node can read its own rows meanwhile.
 */
#include "postgres.h"

#include "utils/snapmgr.h"

#include "compare/others.h"

/*
 * The other node sends something every few seconds (link/answer.h). This timeout must cover
 * the local scan, during which nothing is read.
 */
#define REPLY_TIMEOUT_MS (24 * 3600 * INT64CONST(1000))
/*
 * Timeout for the next reply after the local scan. The other node may wait for a lock, for capture
 * or for apply.
 */
#define REPLY_MS (600 * INT64CONST(1000))

StaticAssertDecl(offsetof(RpOther, call) == 0, "an RpOther must be usable as an RpPeerCall");

void
rp_other_set(const RpNode *node, int slot, RpOther *other)
{
	*other = (RpOther) {.slot = slot};
	rp_peer_call_set(node, slot, &other->call);
	rp_member_label(node, slot, other->name);
}

void
rp_others_open(const List *others, const RpIdentity *me, MemoryContext sessions)
{
	MemoryContext old = MemoryContextSwitchTo(sessions);

	rp_peers_open(others, me, "replp2p verify");
	MemoryContextSwitchTo(old);
}

void
rp_others_ask(const List *others, const P2pCompare *request)
{
	uint8 *bytes = palloc(P2P_COMPARE_MAX_SIZE);
	const ListCell *cell;
	P2pWriter w;

	p2p_writer_init(&w, bytes, P2P_COMPARE_MAX_SIZE);
	p2p_put_compare(&w, request);
	if (w.overflow)
		elog(ERROR, "a request to compare a table does not fit");
	foreach(cell, others)
	{
		RpOther *other = lfirst(cell);

		if (other->call.session != NULL)
			rp_peer_session_ask(other->call.session, bytes, w.length, REPLY_TIMEOUT_MS);
	}
	pfree(bytes);
}

void
rp_others_wait(const List *others, bool renews)
{
	if (renews)
	{
		PopActiveSnapshot();
		InvalidateCatalogSnapshot();
	}
	rp_peers_collect(others, REPLY_MS, P2P_COMPARE_MAX_ANSWER);
	if (renews)
		PushActiveSnapshot(GetTransactionSnapshot());
}
