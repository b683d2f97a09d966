/*
 * led.c
 *	  Passes a sequence from all nodes to the leader, and back.
 *
 *	  divided --CLAIM--> claimed --REPORT of each member, then BOUND--> whole
 *		 ^					|											 |
 *		 +------------------+------------------RELEASE-------------------+
 *
 * A claimed or whole sequence is *led*: only the leader draws from it. A claimed one is still
 * divided, because a member may not know of the claim yet. Each member reports its position when it
 * has stopped drawing. The leader continues after all of them, with the user's definition. Another
 * leader may have drawn after its report, so a claim counts only in its tenure. A sequence that the
 * leader creates is whole at once. bounds.c sends the state of a whole sequence.
 *
 * The leader releases a sequence when a table that is writable anywhere begins to use it. When the
 * leader is switched off, each node does so, after it has applied the last bound. It tells the
 * others, so that no later leader takes the sequence for whole.
 *
 * The messages travel like marks (marks.c). Only the first one needs the name of the sequence, so
 * a concurrent change of a name loses no bound. contrib/sim/ids tries these rules.
 *
 * Called by apply, leader/ids.c and leader/ids_work.c.
 */
#include "postgres.h"

#include "catalog/pg_sequence.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"

#include "membership/evict.h"
#include "node/progress/leadership.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "sequences/bounds.h"
#include "sequences/created.h"
#include "sequences/divide.h"
#include "sequences/first_table.h"
#include "sequences/led.h"
#include "sequences/marks.h"
#include "sequences/numbers.h"
#include "sequences/unusual.h"
#include "support/random.h"
#include "tables/placement_label.h"
#include "tables/writable_label.h"

static RpNode *noted = NULL; /* by rp_led_work_note() */

/* A row can get its default from a partitioned table, and from a domain. */
List *
rp_sequences_shared(void)
{
	if (rp_catalog_execute("SELECT FROM pg_seclabel LIMIT 1", SPI_OK_SELECT, NULL, 0) == 0)
		return NIL;
	return rp_catalog_oids(
		"WITH RECURSIVE below AS (SELECT objoid FROM pg_seclabel"
		"  WHERE classoid = 'pg_class'::regclass"
		"  AND provider IN ('" RP_WRITABLE_PROVIDER "', '" RP_LABEL_PROVIDER "')"
		"  UNION SELECT inhrelid FROM pg_inherits JOIN below ON inhparent = objoid),"
		" tables AS (TABLE below UNION SELECT pg_partition_ancestors(objoid) FROM below)"
		" SELECT seqrelid FROM pg_sequence WHERE seqrelid IN ("
		"  SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass"
		"  AND refclassid = classid AND refobjid IN (TABLE tables)"
		"  UNION ALL SELECT refobjid FROM pg_depend WHERE refclassid = 'pg_class'::regclass"
		"  AND (classid, objid) IN ("
		"   SELECT tableoid, oid FROM pg_attrdef WHERE adrelid IN (TABLE tables) UNION ALL"
		"   SELECT 'pg_type'::regclass, atttypid FROM pg_attribute"
		"   WHERE attrelid IN (TABLE tables))) ORDER BY 1");
}

List *
rp_led_shared(void)
{
	List *found = NIL;
	ListCell *cell;
	RpLed led;

	foreach(cell, rp_led_exist() ? rp_sequences_shared() : NIL)
	{
		if (rp_led_read(lfirst_oid(cell), &led))
			found = lappend_oid(found, led.relation);
	}
	return found;
}

List *
rp_led_wanted(void)
{
	List *found = list_difference_oid(
		rp_catalog_oids("SELECT c.oid FROM pg_sequence JOIN pg_class c ON c.oid = seqrelid"
						" WHERE " RP_IS_USER_SEQUENCE " EXCEPT"
						" SELECT relation FROM replp2p.led_sequences WHERE is_whole ORDER BY 1"),
		rp_sequences_shared());
	ListCell *cell;

	foreach(cell, found)
	{
		if (rp_sequence_is_local(lfirst_oid(cell)))
			found = foreach_delete_current(found, cell);
	}
	return found;
}

void
rp_led_create(Oid relation)
{
	RpLed led = {.relation = relation, .is_whole = true};

	/* bounds.c finds it by these locks */
	LockRelationOid(relation, RowExclusiveLock);
	LockRelationOid(relation, ShareRowExclusiveLock);
	rp_random(&led.claim, sizeof(led.claim));
	rp_led_store(&led);
}

/*
 * A member can answer a claim before the commit of that claim has returned on the leader, and is
 * visible there. This lock lets apply wait for it. bounds.c uses the other values of objsubid.
 */
static void
claim_lock(int64 claim, LOCKMODE mode)
{
	LockDatabaseObject(SequenceRelationId, (Oid) claim, 0, mode);
}

void
rp_led_claim(Oid relation, uint64 tenure)
{
	RpLed led;

	LockRelationOid(relation, AccessShareLock);
	if (rp_sequence_is_local(relation) ||
		(rp_led_read(relation, &led) && (led.is_whole || led.tenure == tenure)))
		return;
	led = (RpLed) {.relation = relation, .tenure = tenure};
	rp_random(&led.claim, sizeof(led.claim));
	claim_lock(led.claim, ExclusiveLock);
	rp_led_store(&led);
	rp_mark_send_led(&led, RP_MARK_CLAIM);
}

/*
 * Return the first value that this node has left to the leader. If it has not moved, that can be
 * the user's start: the node which owns that value tells whether it was used before the division.
 */
static int64
position_own(Oid relation, const P2pSequence *sequence)
{
	int64 position = rp_sequence_position(relation, sequence);
	int64 start = p2p_sequence_divide(sequence, 0, 1).start;

	return position == sequence->start &&
				   (start == 1 || sequence->first.exist || p2p_sequence_is_range(sequence))
			   ? start
			   : position;
}

/* All nodes keep the positions of a pool, because each one returns to its range later. */
static void
report_store(const RpLed *led, int slot, int64 position)
{
	RpArg args[] = {rp_arg_int8(led->claim), rp_arg_int4(slot), rp_arg_int8(position)};

	rp_position_store(led->relation, position);
	(void) rp_catalog_execute("INSERT INTO replp2p.sequence_reports VALUES ($1, $2, $3)"
							  " ON CONFLICT DO NOTHING",
							  SPI_OK_INSERT, args, lengthof(args));
}

void
rp_led_report(const RpLed *led)
{
	RpLed report = *led;
	P2pSequence sequence;

	if (!rp_sequence_read(led->relation, &sequence))
		return;
	report.bound = position_own(led->relation, &sequence);
	report_store(led, RP_SELF, report.bound);
	rp_mark_send_led(&report, RP_MARK_REPORT);
}

/* Read the positions that were reported. Return their number, or -1 if a member is missing. */
static int
reports_read(RpNode *node, int64 claim, int64 *positions)
{
	bool has_reported[RP_MAX_MEMBERS] = {0};
	RpArg arg = rp_arg_int8(claim);
	RpCatalog catalog;
	bool is_complete;
	int members = 0;
	int n;

	rp_catalog_open(&catalog);
	n = (int) rp_catalog_run("SELECT slot, value FROM replp2p.sequence_reports WHERE claim = $1",
							 SPI_OK_SELECT, &arg, 1);
	for (int i = 0; i < n; i++)
	{
		has_reported[DatumGetInt32(rp_column(i, 1))] = true;
		positions[i] = DatumGetInt64(rp_column(i, 2));
	}
	rp_catalog_close(&catalog);
	LWLockAcquire(&node->lock, LW_SHARED);
	is_complete = rp_evictions_are_final(node);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		if (node->members[slot].status != RP_MEMBER_ADMITTED)
			continue;
		members++;
		is_complete &= has_reported[slot] || node->members[slot].role == RP_ROLE_RELAY;
	}
	LWLockRelease(&node->lock);
	/* shared memory learns of an admission after its commit */
	return is_complete && members == rp_numbers_count(false) ? n : -1;
}

/* Give a locked sequence the user's definition, and let it continue after these positions. */
static void
positions_follow(Oid relation, const P2pSequence *sequence, const int64 *positions, int n)
{
	bool is_divided = p2p_sequence_is_divided(sequence);
	int64 own = position_own(relation, sequence);

	rp_sequences_divide(list_make1_oid(relation), 0, 1, false);
	rp_first_table_clear(relation);
	if (is_divided)
		rp_sequence_state_set(relation, own, false);
	for (int i = 0; i < n; i++)
	{
		/* a user can give each node its own range of a sequence that cannot be divided */
		if (is_divided || (positions[i] >= sequence->min && positions[i] <= sequence->max))
			rp_sequence_raise(relation, positions[i]);
	}
	if (is_divided)
		rp_marks_pass(relation, rp_numbers_count(true) > 0);
}

/* Former members report nothing. Their values are in the marks, or in the rows. */
void
rp_led_undivide(RpNode *node, Oid relation)
{
	int64 positions[RP_MAX_MEMBERS + 1];
	P2pSequence sequence;
	RpLed led;
	int n;

	if (!rp_led_read(relation, &led) || led.is_whole || !rp_sequence_read(relation, &sequence) ||
		(n = reports_read(node, led.claim, positions)) < 0)
		return;
	positions[n] = position_own(relation, &sequence);
	if (sequence.increment > 0 && !sequence.cycle && rp_sequence_skip_rows(relation, &positions[n]))
		positions[n++]++;
	LockRelationOid(relation, ShareRowExclusiveLock);
	LockRelationOid(relation, RowExclusiveLock);
	rp_led_report(&led);
	positions_follow(relation, &sequence, positions, n);
	led.is_whole = true;
	rp_led_store(&led);
}

/* Divide a locked sequence on this node, after its bound. */
static void
release_follow(const RpLed *led)
{
	Oid relation = led->relation;
	P2pSequence sequence;
	uint32 number;
	uint32 step;

	rp_led_delete(relation);
	if (!led->is_whole || !rp_sequence_read(relation, &sequence) || !rp_numbers_own(&number, &step))
		return;
	rp_bound_take(led);
	/* a usual pool returns to its ranges */
	if (!p2p_sequence_can_be_divided(&sequence) || sequence.first.record.block.part != 0)
		rp_unusual_block_choose(relation, sequence.first.swap);
	rp_unusual_record(relation);
	if (sequence.increment > 1)
	{
		int64 position = rp_sequence_position(relation, &sequence);

		/* so a node whose range of a pool is before the bound returns to its reported position */
		rp_position_store(relation, position);
		rp_sequence_raise(relation, position);
	}
	rp_sequences_divide(list_make1_oid(relation), number, step, false);
	rp_positions_skip(list_make1_oid(relation));
}

void
rp_led_release(Oid relation, bool leads)
{
	RpLed led;

	LockRelationOid(relation, ShareRowExclusiveLock);
	if (!rp_led_read(relation, &led))
		return;
	if (leads)
		rp_sequence_state(relation, &led.bound, &led.is_called);
	rp_mark_send_led(&led, RP_MARK_RELEASE);
	release_follow(&led);
}

/* A division blurs the start of a sequence, so all nodes take that of the leader. */
static void
bound_follow(const RpLed *led, bool was_whole, int64 start)
{
	if (!was_whole && rp_created_find(led->relation) == NULL)
		rp_sequences_divide(list_make1_oid(led->relation), 0, 1, false);
	if (!was_whole)
	{
		rp_first_table_clear(led->relation);
		rp_sequence_start_set(led->relation, start);
	}
	rp_led_store(led);
	rp_bound_take(led);
}

bool
rp_led_receive(RpNode *node, int slot, TupleTableSlot *row)
{
	RpSentMark mark = rp_mark_decode(row);
	RpLed sent = {.claim = mark.claim, .bound = mark.value, .is_called = mark.is_called};
	RpLed led;
	bool is_known;

	if (mark.number > RP_MARK_CLAIM)
		return false;
	if (mark.number == RP_MARK_REPORT)
		claim_lock(mark.claim, ShareLock);
	is_known = rp_led_read_claim(mark.claim, &led);
	if (!is_known && (mark.number == RP_MARK_REPORT || mark.number == RP_MARK_RELEASE))
		return true;
	sent.relation = is_known ? led.relation : rp_mark_relation(row);
	if (!OidIsValid(sent.relation))
		return true;
	LockRelationOid(sent.relation,
					mark.number == RP_MARK_RELEASE ? ShareRowExclusiveLock : RowExclusiveLock);
	is_known = rp_led_read(sent.relation, &led);
	sent.is_whole = mark.number == RP_MARK_BOUND ||
					(mark.number == RP_MARK_RELEASE && is_known && led.is_whole);
	if (mark.number == RP_MARK_CLAIM)
		rp_led_store(&sent);
	else if (mark.number == RP_MARK_BOUND)
		bound_follow(&sent, is_known && led.is_whole, mark.start);
	else if (mark.number == RP_MARK_REPORT && is_known)
		report_store(&led, slot, mark.value);
	else if (mark.number == RP_MARK_RELEASE && is_known)
		release_follow(&sent);
	if (!is_known || !led.is_whole)
		rp_led_work_note(node);
	return true;
}

void
rp_led_work_note(RpNode *node)
{
	noted = node;
}

void
rp_led_xact_event(XactEvent event)
{
	if (event == XACT_EVENT_COMMIT && noted != NULL)
		rp_ids_wake(noted);
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT)
		noted = NULL;
}
