/*
 * pull_refill.c
 *	  Restore batches that a change log has lost but the WAL still has.
 *
 * When a log is opened, everything up to its last flush is there. Batches that were written later
 * may be lost, if the machine or an fsync failed. Apply may already have committed transactions
 * from them; but before such a commit it puts the batch into the WAL, as a note. wal/batch_note.c
 * explains why the WAL has every such batch, and is retained.
 *
 *	  log     ... 9 10            as recovered
 *	  WAL         10 11 12 14     noted, in the order of their commits
 *	  log     ... 9 10 11 12      restored, without 14: batch 13 was large, so its commit waited for
 *								  the flush. If the log has lost 13, the disk is damaged.
 *
 * One pass over the WAL serves all logs. A note is trusted no more than a reply of a peer: its
 * batch must be the next one of its log, continue the hash chain, and carry its origin's signature.
 * An empty log accepts only the origin's first batch. The log of a joined node may begin later, but
 * the tables alone do not tell where (core/p2p_member.c). Everything else that is missing is pulled
 * from peers as usual.
 *
 * Gossip does this before it exchanges anything with peers, so the gap is never visible. Meanwhile
 * no freeze is published (membership/evict.c), and nothing is pulled. After a start of the server,
 * apply has not begun.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "gossip/pull.h"
#include "gossip/pull_refill.h"
#include "gossip/pull_store.h"
#include "node/progress/pollers.h"
#include "support/monotonic.h"
#include "wal/batch_note.h"

/* One pass over the WAL. */
typedef struct Refill
{
	RpPull *pull;
	uint64 batches; /* batches that were restored */
} Refill;

static bool refill_is_needed(const RpPull *pull, const RpSlotSet *opened);
static void noted_batch_restore(const void *bytes, size_t length, void *arg);

/* Copy the batches that only the WAL still has to their logs, which were just opened. */
void
rp_pull_refill(RpPull *pull, const RpSlotSet *opened)
{
	Refill refill = {pull, 0};

	if (refill_is_needed(pull, opened))
	{
		rp_batch_notes_read(pull->node, noted_batch_restore, &refill);
		rp_pull_commit(pull);
	}
	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		if (rp_slots_has(opened, slot))
			rp_batch_notes_set_restored(pull->node, slot, pull->logs[slot].cursor.seq);
	}
	rp_batch_notes_set_searched(pull->node);
	if (refill.batches > 0)
		ereport(LOG,
				errmsg_plural("restored %llu batch from the WAL to its change log",
							  "restored %llu batches from the WAL to their change logs",
							  (unsigned long) refill.batches, (unsigned long long) refill.batches));
}

/* Return whether the WAL may have batches that one of these logs lacks. */
static bool
refill_is_needed(const RpPull *pull, const RpSlotSet *opened)
{
	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		if (rp_slots_has(opened, slot) &&
			rp_batch_notes_are_wanted(pull->node, slot, pull->logs[slot].cursor.seq))
			return true;
	}
	return false;
}

/* Append a noted batch if it is the next one of its log. */
static void
noted_batch_restore(const void *bytes, size_t length, void *arg)
{
	Refill *refill = arg;
	RpPull *pull = refill->pull;
	P2pBlock block = {bytes, length};
	P2pBatch batch;
	PulledLog *log;
	int slot;

	if (p2p_batch_parse(bytes, length, &batch) != P2P_OK)
		return;
	slot = rp_member_by_origin(pull->node, &batch.origin);
	if (slot <= RP_SELF || slot >= pull->nslots)
		return;
	log = &pull->logs[slot];
	if (log->writer == NULL || rp_pull_is_complete(log) ||
		(!log->cursor.started && batch.span.first_seq != 1) ||
		p2p_cursor_judge(&log->cursor, &batch.span) != P2P_ARRIVAL_NEXT ||
		p2p_batch_verify(&batch, bytes, &pull->me->group, log->public_key) != P2P_OK ||
		rp_pull_judge_place(log, &log->cursor, &batch) != NULL)
		return;
	rp_pull_append(pull, log, &batch, &block);
	refill->batches++;
}

/*
 * Close and reopen the logs that a reader has marked. Opening truncates them before the damage.
 * This also lowers the published end of the log. A peer that expects more asks another node.
 */
void
rp_pull_repair(RpPull *pull)
{
	for (int slot = RP_SELF + 1; slot < pull->nslots; slot++)
	{
		PulledLog *log = &pull->logs[slot];
		RpSlotSet reopened = {0};

		if (log->writer == NULL || !rp_log_is_suspect(MyDatabaseId, &log->origin))
			continue;
		ereport(LOG,
				errmsg("change log of origin \"%s\" is damaged; checking all of it", log->name),
				errdetail("The log is truncated before the damage, and the missing part is fetched "
						  "from another node."));
		rp_log_close_writer(log->writer);
		log->writer = NULL;
		rp_pull_open_log(pull, slot);
		for (int peer = 0; peer < RP_MAX_MEMBERS; peer++)
			log->asked_after[peer] = RP_TRUNCATED_SINCE;
		pull->stale_us = rp_monotonic_us();
		rp_slots_add(&reopened, slot);
		rp_pull_refill(pull, &reopened);
		rp_pull_announce(pull, &reopened);
	}
}
