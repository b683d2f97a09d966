/*
 * pull_fragments.c
 *	  Assembles batches that arrive in fragments.
 *
 * A batch can be longer than what a connection carries before it breaks: one row may have hundreds
 * of megabytes. So the gossip worker keeps the beginning of each log's next batch in memory, and a
 * request says how long that beginning is. All members have the same bytes, so any of them can
 * continue. For example, B sends 900 kB of a batch of A before the link fails. The next PULL goes
 * to C, with that offset.
 *
 * Nothing of a batch is trusted or written before it is complete. Then pull.c verifies it like any
 * other. If one peer has sent all of an invalid batch, that peer is at fault. If several have, it
 * is unknown which one is. The batch is then discarded, and the last peer is asked for all of it.
 * That peer gets no penalty. Otherwise a faulty peer would be asked in its place, and could spoil
 * the beginning again.
 *
 * A peer can contribute only to its own log, and to those that it was asked for. Memory grows with
 * the bytes that arrive, up to one batch for each origin.
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "gossip/link_errors.h"
#include "gossip/pull_fragments.h"
#include "node/progress/contacts.h"

static void
partial_drop(PartialBatch *partial)
{
	if (partial->context != NULL)
		MemoryContextDelete(partial->context);
	*partial = (PartialBatch) {0};
}

static void
partial_begin(RpPull *pull, PartialBatch *partial, int peer, const P2pFragment *fragment)
{
	MemoryContext old;

	partial_drop(partial);
	partial->context = AllocSetContextCreate(pull->context, "replp2p batch", ALLOCSET_SMALL_SIZES);
	old = MemoryContextSwitchTo(partial->context);
	initStringInfo(&partial->bytes);
	MemoryContextSwitchTo(old);
	partial->span = fragment->span;
	partial->batch_length = fragment->batch_length;
	partial->peer = peer;
}

/* Return whether a fragment belongs to the batch that has begun to arrive. */
static bool
partial_matches(const PartialBatch *partial, const P2pFragment *fragment)
{
	return partial->batch_length == fragment->batch_length &&
		   partial->span.first_seq == fragment->span.first_seq &&
		   partial->span.part == fragment->span.part;
}

static bool
partial_is_genuine(const RpPull *pull, const PulledLog *log)
{
	const StringInfoData *bytes = &log->partial.bytes;
	P2pBatch batch;

	return p2p_batch_parse(bytes->data, (size_t) bytes->len, &batch) == P2P_OK &&
		   p2p_batch_verify(&batch, bytes->data, &pull->me->group, log->public_key) == P2P_OK;
}

/* Discard a batch on which peers disagree, and make the request to `peer` stale. */
static RpFragmentFate
partial_request_again(RpPull *pull, PulledLog *log, int peer)
{
	partial_drop(&log->partial);
	log->skip = true;
	log->asked_after[peer] = RP_TRUNCATED_SINCE;
	rp_peer_error_record(
		pull->node, peer,
		psprintf("a batch of origin \"%s\" does not match its beginning from another member",
				 log->name));
	return RP_FRAGMENT_IGNORED;
}

/* Append what is new in a fragment that begins within the partial batch, or at its end. */
static RpFragmentFate
partial_extend(RpPull *pull, PulledLog *log, int peer, const P2pFragment *fragment, P2pBlock *batch)
{
	PartialBatch *partial = &log->partial;
	size_t known = (size_t) partial->bytes.len - fragment->offset;

	if (known >= fragment->bytes.length)
		return RP_FRAGMENT_IGNORED;
	appendBinaryStringInfo(&partial->bytes, (const char *) fragment->bytes.bytes + known,
						   (int) (fragment->bytes.length - known));
	if (partial->peer != peer)
		partial->peer = -1;
	if ((uint32) partial->bytes.len < partial->batch_length)
		return RP_FRAGMENT_KEPT;
	if (partial->peer != peer && !partial_is_genuine(pull, log))
		return partial_request_again(pull, log, peer);
	*batch = (P2pBlock) {(const uint8 *) partial->bytes.data, partial->batch_length};
	MemoryContextSetParent(partial->context, CurrentMemoryContext);
	*partial = (PartialBatch) {0};
	return RP_FRAGMENT_COMPLETES;
}

RpFragmentFate
rp_fragment_add(RpPull *pull, int peer, int slot, const P2pFragment *fragment, P2pBlock *batch)
{
	PulledLog *log;
	P2pArrival arrival;
	bool matches;

	if (slot <= RP_SELF || slot >= pull->nslots || pull->logs[slot].writer == NULL ||
		(slot != peer && !rp_slots_has(&pull->asked[peer], slot)))
		return RP_FRAGMENT_IGNORED;
	log = &pull->logs[slot];
	/* only a full reply may end within a batch, and such a reply proves nothing anyway */
	if (fragment->offset + fragment->bytes.length == fragment->batch_length &&
		fragment->span.last_seq > log->asked_after[peer])
		log->delivered = true;
	arrival = p2p_cursor_judge(&log->run_end, &fragment->span);
	if (log->skip || arrival == P2P_ARRIVAL_DUPLICATE)
		return RP_FRAGMENT_IGNORED;

	matches = partial_matches(&log->partial, fragment);
	if (arrival == P2P_ARRIVAL_NEXT && !matches && fragment->offset == 0)
		partial_begin(pull, &log->partial, peer, fragment);
	else if (arrival == P2P_ARRIVAL_NEXT && !matches && rp_fragments_length(log) > 0 &&
			 log->partial.peer != peer)
		return partial_request_again(pull, log, peer);
	else if (arrival == P2P_ARRIVAL_GAP || !matches ||
			 fragment->offset > (uint32) log->partial.bytes.len)
	{
		/* for example, the peer has trimmed the batch with which it began an empty log here */
		if (arrival == P2P_ARRIVAL_NEXT && !matches)
			partial_drop(&log->partial);
		log->skip = true;
		return RP_FRAGMENT_MISPLACED;
	}
	return partial_extend(pull, log, peer, fragment, batch);
}

uint32
rp_fragments_length(const PulledLog *log)
{
	return log->partial.context != NULL &&
				   p2p_cursor_judge(&log->cursor, &log->partial.span) == P2P_ARRIVAL_NEXT
			   ? (uint32) log->partial.bytes.len
			   : 0;
}

void
rp_fragments_publish(RpPull *pull)
{
	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		PulledLog *log = &pull->logs[slot];
		RpContact *contact = &pull->node->contacts->members[slot];
		uint32 length = rp_fragments_length(log);
		int64 arrived = (int64) (log->parts_bytes + length);

		if (length == 0)
			partial_drop(&log->partial);
		if (contact->arrived_bytes == arrived) /* only this process writes it */
			continue;
		LWLockAcquire(&pull->node->contacts->lock, LW_EXCLUSIVE);
		contact->arrived_bytes = arrived;
		LWLockRelease(&pull->node->contacts->lock);
	}
}
