/*
 * first_ids.c
 *	  Lets the node that has created a sequence count 1, 2, 3.
 *
 * An installer creates a table, fills it in later transactions, and expects these ids. So the
 * commit of a new sequence reserves its *first ids* for that node, the *holder*. The same
 * transaction tells the other nodes, which start after them. core/p2p_sequence.c has the
 * definitions.
 *
 * No timing can give two nodes the same value:
 *
 * - Only the commit of a new sequence makes a holder. Any division ends that, so a joining node
 *	 never is one, whichever definition it has copied.
 * - The first ids never grow. Only the holder can shorten them, while it has locked the sequence.
 * - The holder's limit is the last of them. If nothing ends them in time, nextval() fails there.
 *
 * The holder ends its first ids when it has used half of them, or when the sequence is set to a
 * later value. It is then a node like the others, which need no message. first_limits.c handles
 * commands that leave no room for the first ids.
 */
#include "postgres.h"

#include "access/xact.h"
#include "storage/lmgr.h"
#include "utils/guc.h"

#include "p2p_version.h"

#include "node/status/protocol.h"
#include "node/workers/worker.h"
#include "sequences/divide.h"
#include "sequences/first_held.h"
#include "sequences/first_ids.h"
#include "sequences/first_table.h"
#include "sequences/numbers.h"
#include "support/attempt.h"

/* How long clients wait behind the worker that ends the last quarter of the first ids. */
#define URGENT_TIMEOUT "200ms"

/*
 * The value of the message is the last of the first ids. If there are none, it is the position, at
 * which the block of a pool begins.
 */
static void
first_ids_publish(Oid relation, const P2pFirstIds *first, int64 position)
{
	rp_first_table_store(relation, first);
	rp_mark_send_led(&(RpLed) {.relation = relation,
							   .claim =
								   first->record.block.part * P2P_NUMBERS_LEAST_STEP + first->swap,
							   .bound = first->exist ? first->last : position,
							   .is_called = first->exist},
					 RP_MARK_FIRST_IDS);
}

static void
user_definition_restore(Oid relation)
{
	rp_sequence_divide(relation, 0, 1);
}

static void
own_values_use(Oid relation)
{
	uint32 number;
	uint32 step;

	if (rp_numbers_own(&number, &step))
		rp_sequence_divide(relation, number, step);
}

void
rp_first_ids_claim(Oid relation, uint32 number)
{
	P2pSequence user;
	P2pFirstIds first;
	int64 position;

	if (!rp_sequence_awaits_division(relation, &user) ||
		!rp_protocol_reached(rp_node_current(), P2P_PROTOCOL_FIRST_IDS))
		return;
	position = rp_sequence_position(relation, &user);
	first = p2p_first_ids_choose(&user, position, number);
	first.record.block = p2p_pool_block_choose(&user, position, true);
	if (first.record.block.part != 0)
		first.swap = number % P2P_NUMBERS_LEAST_STEP;
	if (first.exist || first.swap != 0 || first.record.block.part != 0)
		first_ids_publish(relation, &first, position);
	rp_first_ids_hold(relation);
}

void
rp_first_ids_shorten(Oid relation, int64 last)
{
	P2pSequence held;
	int64 position;

	LockRelationOid(relation, ShareRowExclusiveLock);
	if (!rp_sequence_read(relation, &held) || !p2p_first_ids_are_held(&held) ||
		!p2p_sequence_is_after(&held, held.first.last, last))
		return;
	position = rp_sequence_position(relation, &held);
	user_definition_restore(relation);
	held.first.last = last;
	held.first.exist = p2p_sequence_is_after(&held, last, position) &&
					   p2p_sequence_is_after(&held, last, held.start);
	first_ids_publish(relation, &held.first, position);
	if (held.first.exist)
		rp_first_ids_hold(relation);
	else
		own_values_use(relation);
}

/* A node that has not used the sequence goes back to its new start. */
void
rp_first_ids_receive(Oid relation, const RpSentMark *mark, bool is_new)
{
	P2pFirstIds first = {.exist = mark->is_called,
						 .last = mark->value,
						 .start = mark->start,
						 .swap = (uint32) ((uint64) mark->claim % P2P_NUMBERS_LEAST_STEP)};

	if (mark->claim >= P2P_NUMBERS_LEAST_STEP)
		first.record.block = (P2pPoolBlock) {mark->value - 1, mark->claim / P2P_NUMBERS_LEAST_STEP};
	LockRelationOid(relation, ShareRowExclusiveLock);
	Assert(!rp_first_ids_are_held(relation));
	if (!is_new)
		user_definition_restore(relation);
	rp_first_table_store(relation, &first);
	if (!first.exist)
		rp_position_take(relation, mark->value);
	if (!is_new)
		own_values_use(relation);
}

/* Return the value after the first ids, and after those that a restored dump has in its rows. */
static int64
stored_values_skip(Oid relation, const P2pSequence *held)
{
	int64 value = held->first.last;

	if (held->increment < 0)
		return value - 1;
	(void) rp_sequence_skip_rows(relation, &value);
	return value + 1;
}

/* Divide a sequence that still is held when its lock is granted. */
static void
first_ids_leave(Oid relation, int64 from)
{
	P2pSequence own;
	uint32 number;
	uint32 step;

	LockRelationOid(relation, ShareRowExclusiveLock);
	if (!rp_first_ids_are_held(relation) || !rp_numbers_own(&number, &step))
		return;
	rp_sequence_divide(relation, number, step);
	if (!rp_sequence_read(relation, &own))
		return;
	Assert(!p2p_first_ids_are_held(&own));
	/* at its start, the sequence would count as one that this node has never used */
	rp_sequence_state_set(relation, own.start, true);
	if (p2p_sequence_is_after(&own, from, own.start))
		rp_sequence_raise(relation, from);
}

void
rp_first_ids_end(Oid relation)
{
	P2pSequence held;

	if (rp_sequence_read(relation, &held) && p2p_first_ids_are_held(&held))
		first_ids_leave(relation, stored_values_skip(relation, &held));
}

void
rp_first_ids_pass(Oid relation, int64 value)
{
	P2pSequence held;

	if (rp_sequence_read(relation, &held) && p2p_first_ids_are_held(&held) &&
		!p2p_sequence_is_after(&held, held.first.last, value))
		rp_first_ids_end(relation);
}

/* Callback of rp_attempt_if(). A request for the lock lets clients wait, so it is the last resort.
 */
static void
end_run(void *arg)
{
	Oid relation = *(Oid *) arg;
	int level = NewGUCNestLevel();
	P2pSequence held;

	(void) set_config_option("lock_timeout", URGENT_TIMEOUT, PGC_USERSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
	LockRelationOid(relation, RP_SEQUENCE_READ_LOCK);
	if (rp_sequence_read(relation, &held) && p2p_first_ids_are_held(&held))
	{
		int64 from = stored_values_skip(relation, &held);
		int64 position = rp_sequence_position(relation, &held);

		held.start = p2p_sequence_middle(&held, held.first.last);
		UnlockRelationOid(relation, RP_SEQUENCE_READ_LOCK);
		if (ConditionalLockRelationOid(relation, ShareRowExclusiveLock) ||
			p2p_sequence_is_after(&held, position, p2p_sequence_middle(&held, held.first.last)))
			first_ids_leave(relation, from);
	}
	AtEOXact_GUC(true, level);
}

bool
rp_first_ids_try_end(Oid relation)
{
	return rp_attempt_if(end_run, &relation, rp_is_no_cancellation) == NULL &&
		   !rp_first_ids_are_held(relation);
}
