/*
 * pull_delivery.c
 *	  Compares what peers deliver with what they say that they store.
 *
 * core/p2p_delivery.c has the rule. A peer that breaks it is asked last for this log (pull.c), the
 * error is noted at the link to it, stat_links.undelivered counts it, and health() names it.
 *
 * Batches that are refused, or that leave a gap, do not break the rule. The peer may have them from
 * a third, hostile member. That peer is merely not asked for this log for some time (pull.c).
 */
#include "postgres.h"

#include "gossip/link_errors.h"
#include "gossip/pull_delivery.h"
#include "node/progress/contacts.h"
#include "support/monotonic.h"

/*
 * Return whether the next transaction of the log is known. If the copy of a join covers the
 * beginning of an empty log, the log may begin anywhere in that part (pull.c).
 */
static bool
next_is_known(const PulledLog *log)
{
	return log->cursor.started || log->covered_seq == 0;
}

bool
rp_delivery_is_possible(const PulledLog *log, const PulledLog *peer)
{
	uint64 oldest = p2p_vector_get(&peer->oldest, &log->origin);

	return !peer->heard || !next_is_known(log) ||
		   p2p_vector_get(&peer->stored, &log->origin) <= log->cursor.seq ||
		   (oldest > 0 && oldest <= log->cursor.seq + 1);
}

/* Return the seq up to which a peer has to deliver a log if it is asked now. */
static uint64
advertised_seq(const PulledLog *log, const PulledLog *peer)
{
	return peer->heard && next_is_known(log) && rp_delivery_is_possible(log, peer)
			   ? p2p_vector_get(&peer->stored, &log->origin)
			   : 0;
}

void
rp_delivery_asked(RpPull *pull, int peer, int slot)
{
	PulledLog *log = &pull->logs[slot];

	p2p_delivery_asked(&log->deliveries[peer], advertised_seq(log, &pull->logs[peer]),
					   log->cursor.seq);
	log->asked_after[peer] = log->cursor.seq;
}

bool
rp_pull_is_owed(const RpPull *pull, int peer)
{
	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		const PulledLog *log = &pull->logs[slot];

		if (rp_slots_has(&pull->asked[peer], slot) &&
			advertised_seq(log, &pull->logs[peer]) > log->cursor.seq)
			return true;
	}
	return false;
}

void
rp_delivery_received(RpPull *pull, int peer, int slot, const P2pBatch *batch)
{
	PulledLog *log = &pull->logs[slot];

	/* what we had when we asked does not count, however often it is sent again */
	if (batch->span.last_seq > log->asked_after[peer])
		log->delivered = true;
}

/* Count that the peer has not delivered what it advertises, and note it as an error of the link. */
static void
note_undelivered(RpPull *pull, int peer, const PulledLog *log)
{
	RpContact *contact = &pull->node->contacts->members[peer];
	char text[RP_ERROR_TEXT_SIZE];

	LWLockAcquire(&pull->node->contacts->lock, LW_EXCLUSIVE);
	contact->undelivered++;
	LWLockRelease(&pull->node->contacts->lock);
	snprintf(text, sizeof(text), "did not get transactions of node \"%s\" that it says it stores",
			 log->name);
	rp_peer_fault_record(pull->node, peer, text);
}

bool
rp_delivery_judge(RpPull *pull, int peer, bool complete)
{
	int64 now = rp_monotonic_us();
	bool any = false;

	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		PulledLog *log = &pull->logs[slot];

		if (!rp_slots_has(&pull->asked[peer], slot) ||
			!p2p_delivery_answered(&log->deliveries[peer], log->delivered, complete, now))
			continue;
		note_undelivered(pull, peer, log);
		any = true;
	}
	return any;
}

void
rp_pull_unanswered(RpPull *pull, int peer)
{
	int64 now = rp_monotonic_us();

	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		if (rp_slots_has(&pull->asked[peer], slot))
			p2p_delivery_unanswered(&pull->logs[slot].deliveries[peer], now);
	}
}
