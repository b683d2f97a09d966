/*
 * numbers.c
 *	  Ownership of sequence numbers, as it follows from the membership log, and the transfers that
 *	  this node makes. core/p2p_numbers.c has the rules and their proof.
 *
 *	  'c' create	the author owns all numbers
 *	  'a' admit		the author gives some to the subject
 *	  'g' give		the same, later. The last gift of a node that leaves names its heir.
 *					A gift of no numbers is a sponsor's request for some
 *	  't' take		the author, as heir of the subject, takes what that one still owned
 *	  'e' evict		the author can be the heir of the subject
 *
 * The whole log is read each time. It has a few rows for each member, and is needed only when the
 * membership changes, and when a user creates or alters a sequence. It is read with the latest
 * snapshot, because a REPEATABLE READ transaction may be older than an admission.
 *
 * Locks. A transaction that divides a sequence by this node's step takes RP_LOCK_NUMBERS in shared
 * mode. A sponsor that must increase the step takes it in exclusive mode, before it searches for
 * sequences. So it sees all sequences that were divided by the old step, and later ones get the new
 * step. The same holds for a sponsor that was the only member, and has left sequences undivided.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tableam.h"
#include "access/xact.h"
#include "executor/tuptable.h"
#include "miscadmin.h"
#include "utils/guc.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "membership/detector.h"
#include "membership/evict.h"
#include "membership/members.h"
#include "membership/membership.h"
#include "node/progress/contacts.h"
#include "node/workers/worker.h"
#include "query/catalog.h"
#include "sequences/bounds.h"
#include "sequences/divide.h"
#include "sequences/first_held.h"
#include "sequences/marks.h"
#include "sequences/numbers.h"
#include "server/compat_tables.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/settings.h"

/* How long an admission waits for a lock on a sequence. */
#define SHARE_TIMEOUT "1s"
/* How long an admission waits for the numbers of a member that seems to be up, without progress. */
#define DONOR_TIMEOUT_US (30 * USECS_PER_SEC)

/*
 * What the membership log says about sequence numbers. Nodes are in ascending order of their ids.
 */
typedef struct NumbersLog
{
	uint32 nnodes;
	P2pOrigin *nodes;
	P2pNumberOwner *owners;
	P2pNumberPeer *peers; /* is_down is set only by peers_observe() */
	int64 *transfer;      /* serial of the last gift or admission */
	uint32 *given_to;     /* by the last gift */
	int64 *gift;          /* serial of the last gift */
	uint32 *evicted_by;
	bool *has_left;
	bool *is_released;
} NumbersLog;

static int
origin_compare(const void *a, const void *b)
{
	return p2p_origin_compare(a, b);
}

/* Return the index of a node, or P2P_NO_HEIR. */
static uint32
node_find(const NumbersLog *log, const P2pOrigin *origin)
{
	const P2pOrigin *found =
		bsearch(origin, log->nodes, log->nnodes, sizeof(P2pOrigin), origin_compare);

	return found != NULL ? (uint32) (found - log->nodes) : P2P_NO_HEIR;
}

/* Read all rows that can concern numbers, as a list of RpMembershipRow. */
static List *
rows_read(void)
{
	Relation table = table_open(rp_catalog_table("membership"), AccessShareLock);
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	TableScanDesc scan = rp_table_scan_begin(table, snapshot);
	TupleTableSlot *slot = table_slot_create(table, NULL);
	List *rows = NIL;

	while (table_scan_getnextslot(scan, ForwardScanDirection, slot))
	{
		RpMembershipRow *row = palloc(sizeof(RpMembershipRow));

		rp_membership_row_read(slot, row);
		if (row->change == RP_MEMBERSHIP_FREEZE || row->change == RP_MEMBERSHIP_DSN ||
			row->change == RP_MEMBERSHIP_DONE)
			pfree(row);
		else
			rows = lappend(rows, row);
	}
	ExecDropSingleTupleTableSlot(slot);
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
	table_close(table, AccessShareLock);
	return rows;
}

/* Register the effect of a row, other than that its subject is a member. */
static void
row_follow(NumbersLog *log, const RpMembershipRow *row)
{
	uint32 author = node_find(log, &row->author);
	uint32 subject = node_find(log, &row->subject);
	P2pNumbers all = p2p_numbers_all();

	if (author == P2P_NO_HEIR || subject == P2P_NO_HEIR)
		return;
	if (row->change == RP_MEMBERSHIP_GIVE && row->serial > log->gift[author])
	{
		log->gift[author] = row->serial;
		log->given_to[author] = subject;
	}
	if ((row->change == RP_MEMBERSHIP_GIVE || row->change == RP_MEMBERSHIP_ADMIT) &&
		row->serial > log->transfer[author])
	{
		log->transfer[author] = row->serial;
		log->peers[author].asked = p2p_numbers_is_empty(&row->numbers) ? subject + 1 : 0;
	}
	switch (row->change)
	{
		case RP_MEMBERSHIP_CREATE:
			p2p_numbers_move(NULL, &log->owners[subject], &all);
			break;
		case RP_MEMBERSHIP_GIVE:
		case RP_MEMBERSHIP_ADMIT:
			p2p_numbers_move(&log->owners[author], &log->owners[subject], &row->numbers);
			break;
		case RP_MEMBERSHIP_TAKE:
			p2p_numbers_move(&log->owners[subject], &log->owners[author], &row->numbers);
			break;
		case RP_MEMBERSHIP_EVICT:
			log->evicted_by[subject] = Min(log->evicted_by[subject], author);
			break;
		case RP_MEMBERSHIP_LEAVE:
			log->has_left[subject] = true;
			break;
		case RP_MEMBERSHIP_RELEASE:
			log->is_released[subject] = true;
			break;
		case RP_MEMBERSHIP_DONE:
		case RP_MEMBERSHIP_DSN:
		case RP_MEMBERSHIP_FREEZE:
		case RP_MEMBERSHIP_ROLE:
			break;
	}
}

/* Allocate a log with room for n nodes. Former members count, so n has no limit. */
static NumbersLog *
log_make(int n)
{
	NumbersLog *log = palloc0_object(NumbersLog);

	log->nodes = palloc0_array(P2pOrigin, n);
	log->owners = palloc0_array(P2pNumberOwner, n);
	log->peers = palloc0_array(P2pNumberPeer, n);
	log->transfer = palloc0_array(int64, n);
	log->given_to = palloc0_array(uint32, n);
	log->gift = palloc0_array(int64, n);
	log->evicted_by = palloc0_array(uint32, n);
	log->has_left = palloc0_array(bool, n);
	log->is_released = palloc0_array(bool, n);
	return log;
}

static void
log_free(NumbersLog *log)
{
	pfree(log->nodes);
	pfree(log->owners);
	pfree(log->peers);
	pfree(log->transfer);
	pfree(log->given_to);
	pfree(log->gift);
	pfree(log->evicted_by);
	pfree(log->has_left);
	pfree(log->is_released);
	pfree(log);
}

/* Read the owners of all numbers, in the current memory context. */
static NumbersLog *
log_read(void)
{
	P2pNumbers all = p2p_numbers_all();
	List *rows = rows_read();
	NumbersLog *log = log_make(list_length(rows) + 1);
	ListCell *cell;

	foreach(cell, rows)
	{
		const RpMembershipRow *row = lfirst(cell);

		if (row->change == RP_MEMBERSHIP_CREATE || row->change == RP_MEMBERSHIP_ADMIT)
			log->nodes[log->nnodes++] = row->subject;
	}
	qsort(log->nodes, log->nnodes, sizeof(P2pOrigin), origin_compare);
	for (uint32 i = 0; i < log->nnodes; i++)
		log->given_to[i] = log->evicted_by[i] = P2P_NO_HEIR;
	foreach(cell, rows)
	{
		const RpMembershipRow *row = lfirst(cell);
		uint32 subject = node_find(log, &row->subject);

		if (subject == P2P_NO_HEIR)
			continue;
		if (row->change == RP_MEMBERSHIP_CREATE)
			p2p_numbers_admit(&log->owners[subject], &all);
		else if (row->change == RP_MEMBERSHIP_ADMIT)
			p2p_numbers_admit(&log->owners[subject], &row->numbers);
	}
	foreach(cell, rows)
		row_follow(log, lfirst(cell));
	for (uint32 i = 0; i < log->nnodes; i++)
		log->peers[i].is_member = !log->has_left[i] && log->evicted_by[i] == P2P_NO_HEIR;
	list_free_deep(rows);
	return log;
}

/* Return the log as the rules take it. The result follows later changes of the log. */
static P2pNumberGroup
log_group(const NumbersLog *log)
{
	return (P2pNumberGroup) {.n = log->nnodes, .owners = log->owners, .peers = log->peers};
}

/*
 * Add to the log which members are down. A node that has just started or joined has
 * not heard of all members yet. They count as down only if unheard_are_down is set.
 */
static void
peers_observe(RpNode *node, NumbersLog *log, bool unheard_are_down)
{
	for (uint32 i = 0; i < log->nnodes; i++)
	{
		int slot = log->peers[i].is_member ? rp_member_by_origin(node, &log->nodes[i]) : -1;

		if (slot <= RP_SELF)
			continue;
		LWLockAcquire(&node->contacts->lock, LW_SHARED);
		log->peers[i].is_down =
			unheard_are_down && node->contacts->swim.members[slot].state == P2P_SWIM_DEAD;
		LWLockRelease(&node->contacts->lock);
		log->peers[i].is_down |= rp_detector_has_died(node, slot);
	}
}

/* Find this node in the log. Returns P2P_NO_HEIR if the database is not a node, or not admitted. */
static uint32
self_find(const NumbersLog *log)
{
	RpCatalog catalog;
	P2pOrigin self;
	bool there;

	rp_catalog_open(&catalog);
	there =
		rp_catalog_run("SELECT node_id, epoch FROM replp2p.local_node", SPI_OK_SELECT, NULL, 0) > 0;
	if (there)
	{
		rp_column_bytes(0, 1, &self.id, P2P_ID_SIZE);
		self.epoch = (uint32) DatumGetInt32(rp_column(0, 2));
	}
	rp_catalog_close(&catalog);
	return there ? node_find(log, &self) : P2P_NO_HEIR;
}

bool
rp_numbers_own(uint32 *number, uint32 *step)
{
	NumbersLog *log;
	uint32 self;

	if (!OidIsValid(rp_catalog_table("membership")))
		return false;
	if (step != NULL)
		rp_own_lock(RP_LOCK_NUMBERS, RP_SHARED);
	log = log_read();
	self = self_find(log);
	if (self != P2P_NO_HEIR)
		*number = log->owners[self].number;
	if (self != P2P_NO_HEIR && step != NULL)
		*step = log->owners[self].step;
	log_free(log);
	return self != P2P_NO_HEIR;
}

/* Return whether a former member has used some of the numbers that this node uses. */
static bool
numbers_were_used(void)
{
	NumbersLog *log = log_read();
	P2pNumberGroup group = log_group(log);
	uint32 self = self_find(log);
	bool were_used = self != P2P_NO_HEIR && p2p_numbers_were_used(&group, self);

	log_free(log);
	return were_used;
}

void
rp_numbers_begin(void)
{
	uint32 number;
	uint32 step;
	ListCell *cell;

	if (!rp_numbers_own(&number, &step))
		return;
	foreach(cell, rp_sequences_find(NIL))
	{
		if (rp_sequence_is_divided(lfirst_oid(cell)))
			rp_sequences_divide(list_make1_oid(lfirst_oid(cell)), number, step, false);
	}
}

void
rp_numbers_use(bool after_rows)
{
	uint32 number;
	uint32 step;
	ListCell *cell;

	/* wait for transactions that create sequences and do not know of this node yet */
	rp_own_lock(RP_LOCK_NUMBERS, RP_EXCLUSIVE);
	if (!rp_numbers_own(&number, &step))
		return;
	rp_led_copied();
	foreach(cell, rp_led_all())
		rp_bound_resume(lfirst_oid(cell));
	rp_sequences_divide(NIL, number, step, after_rows);
	/* these can become permanent again */
	foreach(cell, rp_catalog_oids("SELECT oid FROM pg_catalog.pg_class"
								  " WHERE relkind = 'S' AND relpersistence = 'u'"))
	{
		if (rp_first_ids_are_held(lfirst_oid(cell)))
			rp_sequence_divide(lfirst_oid(cell), number, step);
	}
	rp_positions_skip(rp_sequences_find(NIL));
	if (numbers_were_used())
		rp_marks_skip(rp_sequences_find(NIL));
}

void
rp_numbers_publish_marks(void)
{
	uint32 number;

	if (rp_numbers_own(&number, NULL))
		(void) rp_marks_publish(number, NULL);
}

void
rp_numbers_share(RpNode *node, P2pNumbers *set)
{
	NumbersLog *log = log_read();
	P2pNumberGroup group = log_group(log);
	uint32 self = self_find(log);
	P2pNumberOwner *owner = &log->owners[self != P2P_NO_HEIR ? self : 0];
	P2pNumberOwner joiner = {0};
	uint32 step = owner->step;

	peers_observe(node, log, true);
	if (self == P2P_NO_HEIR || !p2p_numbers_share(&group, self, set))
		ereport(ERROR, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				errmsg("this node has no sequence values left for another member"),
				errhint("Start or evict the members that are down, or create the invite on "
						"another member."));
	p2p_numbers_move(owner, &joiner, set);
	if (owner->step > step)
	{
		int settings_level = NewGUCNestLevel();
		List *sequences;

		/* clients that need a sequence wait behind us */
		(void) set_config_option("lock_timeout", SHARE_TIMEOUT, PGC_USERSET, PGC_S_SESSION,
								 GUC_ACTION_SAVE, true, 0, false);
		rp_own_lock(RP_LOCK_NUMBERS, RP_EXCLUSIVE);
		sequences = rp_first_ids_omit(rp_sequences_find(NIL));
		if (sequences != NIL)
			rp_sequences_divide(sequences, owner->number, owner->step, false);
		AtEOXact_GUC(true, settings_level);
	}
	log_free(log);
}

/* Publish a transfer in this node's stream. Call in a transaction. */
static void
transfer_add(RpNode *node, const RpIdentity *me, RpMembershipChange change,
			 const P2pOrigin *subject, const P2pNumbers *set)
{
	RpMembershipRow row = {.change = change, .subject = *subject, .numbers = *set};

	rp_membership_subject_read(&row);
	rp_membership_add(node, me, &row);
}

/*
 * Concurrent admissions get one share after another. So each admission restarts the timeout of the
 * others. Otherwise the last ones of many would halve this node's share although the donor answers.
 */
bool
rp_numbers_request(RpNode *node, const RpIdentity *me, RpNumbersWait *wait)
{
	int64 now_us = rp_monotonic_us();
	NumbersLog *log = log_read();
	P2pNumberGroup group = log_group(log);
	uint32 self = node_find(log, &me->self);
	uint32 donor = P2P_NO_DONOR;

	if (wait->began_us == 0)
		wait->began_us = now_us;
	if (wait->nnodes != log->nnodes)
		wait->until_us = now_us + DONOR_TIMEOUT_US;
	wait->nnodes = log->nnodes;
	peers_observe(node, log, now_us - wait->began_us > rp_dead_after_s * USECS_PER_SEC);
	if (self != P2P_NO_HEIR && now_us < wait->until_us)
		donor = p2p_numbers_donor(&group, self);
	if (donor != P2P_NO_DONOR && log->peers[donor].is_member && log->peers[self].asked != donor + 1)
		transfer_add(node, me, RP_MEMBERSHIP_GIVE, &log->nodes[donor], &(P2pNumbers) {0});
	log_free(log);
	return donor != P2P_NO_DONOR;
}

/*
 * Find the local slot of each node in the log, or -1, and its state. Returns whether all evictions
 * are final. The log must be read after this: it may know more of the nodes, which does no harm.
 */
static bool
states_find(RpNode *node, P2pOrigin *origins, RpMemberStatus *statuses, int *nslots)
{
	bool is_final;

	LWLockAcquire(&node->lock, LW_SHARED);
	is_final = rp_evictions_are_final(node);
	*nslots = node->nmembers;
	for (int slot = 0; slot < node->nmembers; slot++)
	{
		origins[slot] = node->members[slot].origin;
		statuses[slot] = node->members[slot].status;
	}
	LWLockRelease(&node->lock);
	return is_final;
}

int
rp_numbers_count(bool former)
{
	NumbersLog *log = log_read();
	uint32 self = self_find(log);
	int n = 0;

	for (uint32 i = 0; i < log->nnodes; i++)
		n += i != self && log->peers[i].is_member != former;
	log_free(log);
	return n;
}

bool
rp_numbers_have_peers(void)
{
	return rp_numbers_count(false) > 0;
}

bool
rp_numbers_are_shared(void)
{
	RpNode *node = rp_node_current();
	P2pOrigin origins[RP_MAX_MEMBERS];
	RpMemberStatus statuses[RP_MAX_MEMBERS];
	int nslots = 0;
	/* until its eviction is final, a member's admission of another one can still arrive */
	bool found = node != NULL && !states_find(node, origins, statuses, &nslots);

	for (int slot = RP_SELF + 1; slot < nslots; slot++)
		found |= statuses[slot] == RP_MEMBER_ADMITTED;
	/* shared memory learns of an admission after its commit */
	return found || rp_numbers_have_peers();
}

void
rp_numbers_hand_over(RpNode *node, const RpIdentity *me)
{
	P2pOrigin origins[RP_MAX_MEMBERS];
	RpMemberStatus statuses[RP_MAX_MEMBERS];
	NumbersLog *log;
	uint32 self;
	uint32 heir = P2P_NO_HEIR;
	int best_rank = -1;
	int nslots;

	/* no admission is in progress that still gives some of them away */
	rp_own_lock(RP_LOCK_MEMBERS, RP_EXCLUSIVE);
	(void) states_find(node, origins, statuses, &nslots);
	log = log_read();
	self = node_find(log, &me->self);
	if (self != P2P_NO_HEIR)
	{
		(void) rp_marks_publish(log->owners[self].number, NULL);
		rp_last_positions_publish();
	}
	/* prefer a member that is up and no spoke, since sponsors will ask it for numbers */
	peers_observe(node, log, true);
	for (int slot = RP_SELF + 1; slot < nslots; slot++)
	{
		uint32 i = node_find(log, &origins[slot]);
		int rank;

		if (statuses[slot] != RP_MEMBER_ADMITTED || i == P2P_NO_HEIR)
			continue;
		rank = 2 * !log->peers[i].is_down + !node->members[slot].is_spoke;
		if (rank > best_rank)
		{
			best_rank = rank;
			heir = i;
		}
	}
	if (self != P2P_NO_HEIR && heir != P2P_NO_HEIR)
		transfer_add(node, me, RP_MEMBERSHIP_GIVE, &log->nodes[heir], &log->owners[self].owned);
	log_free(log);
}

/*
 * Take what former members own whose heir this node is. slots: by index in the log. Returns false
 * if a user's transaction that changes the membership is still open.
 */
static bool
inherit(RpNode *node, const RpIdentity *me, NumbersLog *log, const int *slots,
		const P2pHeirState *states)
{
	uint32 *heirs = palloc_array(uint32, log->nnodes);

	for (uint32 i = 0; i < log->nnodes; i++)
		heirs[i] = log->has_left[i] ? log->given_to[i] : log->evicted_by[i];
	for (uint32 i = 0; i < log->nnodes; i++)
	{
		P2pNumbers set = log->owners[i].owned;
		uint32 heir;

		if (states[i] != P2P_HEIR_GONE || p2p_numbers_is_empty(&set))
			continue;
		heir = p2p_numbers_heir(heirs, states, log->nnodes, i);
		if (heir == P2P_NO_HEIR || slots[heir] != RP_SELF)
			continue;
		if (!rp_membership_is_free())
			return false;
		transfer_add(node, me, RP_MEMBERSHIP_TAKE, &log->nodes[i], &set);
		p2p_numbers_move(&log->owners[i], &log->owners[heir], &set);
	}
	return true;
}

/* Give numbers to the sponsors that have asked this node. Returns false like inherit(). */
static bool
requests_answer(RpNode *node, const RpIdentity *me, NumbersLog *log)
{
	P2pNumberGroup group = log_group(log);
	uint32 self = node_find(log, &me->self);
	P2pNumbers set;

	peers_observe(node, log, true);
	for (uint32 to = 0; to < log->nnodes && self != P2P_NO_HEIR; to++)
	{
		if (!p2p_numbers_answer(&group, self, to, &set))
			continue;
		if (!rp_membership_is_free())
			return false;
		transfer_add(node, me, RP_MEMBERSHIP_GIVE, &log->nodes[to], &set);
		p2p_numbers_move(&log->owners[self], &log->owners[to], &set);
	}
	return true;
}

/* Make all transfers that are due. Call in a transaction. Returns false like inherit(). */
static bool
transfers_make(RpNode *node, const RpIdentity *me, const P2pOrigin *origins,
			   const RpMemberStatus *statuses, int nslots)
{
	NumbersLog *log = log_read();
	int *slots = palloc_array(int, log->nnodes);
	P2pHeirState *states = palloc_array(P2pHeirState, log->nnodes);
	bool done;

	/* a node that is not loaded yet has just been admitted */
	for (uint32 i = 0; i < log->nnodes; i++)
	{
		slots[i] = -1;
		states[i] = log->is_released[i] ? P2P_HEIR_GONE : P2P_HEIR_MEMBER;
	}
	for (int slot = 0; slot < nslots; slot++)
	{
		uint32 i = node_find(log, &origins[slot]);

		if (i == P2P_NO_HEIR)
			continue;
		slots[i] = slot;
		states[i] = statuses[slot] == RP_MEMBER_ADMITTED ? P2P_HEIR_MEMBER : P2P_HEIR_GONE;
	}
	done = inherit(node, me, log, slots, states) && requests_answer(node, me, log);
	log_free(log);
	return done;
}

/*
 * An eviction is not final while any member is down. That must not hold up a join, so requests are
 * answered meanwhile. The log is then read only when it has changed.
 */
bool
rp_numbers_follow(RpNode *node, const RpIdentity *me)
{
	static uint64 answered_generation = 0;
	uint64 generation = pg_atomic_read_u64(&node->wanted_generation);
	P2pOrigin origins[RP_MAX_MEMBERS];
	RpMemberStatus statuses[RP_MAX_MEMBERS];
	int nslots;
	bool is_final = states_find(node, origins, statuses, &nslots);
	bool done;

	Assert(rp_worker_is(RP_WORKER_GOSSIP) && !IsTransactionState());
	if (!is_final && generation == answered_generation)
		return false;
	StartTransactionCommand();
	PushActiveSnapshot(GetTransactionSnapshot());
	/* a sponsor must not give the same numbers away */
	done = rp_own_lock_try(RP_LOCK_MEMBERS, RP_EXCLUSIVE) &&
		   (is_final ? transfers_make(node, me, origins, statuses, nslots)
					 : requests_answer(node, me, log_read()));
	PopActiveSnapshot();
	CommitTransactionCommand();
	if (done)
		answered_generation = generation;
	return done && is_final;
}
