/*
 * leadership.c
 *	  What all processes must know about the leader of the group.
 *
 * The record of the election is the file "terms" in the folder of the node: p2p_put_term_record(),
 * and then a format version and a hash (support/versioned_file.c). A group that has never had a
 * leader has no such file. No process learns of a change before it is in the file.
 */
#include "postgres.h"

#include "node/identity.h"
#include "node/progress/leadership.h"
#include "node/progress/pollers.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/progress/sync_state.h"
#include "support/monotonic.h"
#include "support/small_file.h"
#include "support/versioned_file.h"
#include "support/wait.h"

#define FILE_NAME "terms"
#define FILE_FORMAT 1
#define STATE_BITS 8
#define LOOK_MS 200
#define IDS_TIMEOUT_US (5 * USECS_PER_SEC)

uint64 rp_xact_tenure = RP_NOT_BEGUN;

static void
record_write(Oid dboid, const P2pTermRecord *record)
{
	uint8 bytes[P2P_TERM_RECORD_MAX_SIZE];
	P2pWriter w;

	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_term_record(&w, record);
	rp_versioned_file_write(dboid, FILE_NAME, FILE_FORMAT, &w);
}

/* Read the record, if there is one. Returns false if it is damaged. */
static bool
record_read(Oid dboid, P2pTermRecord *record)
{
	RpFileState state;
	P2pReader r;

	rp_crypto_required();
	state = rp_versioned_file_read(dboid, FILE_NAME, FILE_FORMAT, &r);
	if (state != RP_FILE_INTACT)
		return state == RP_FILE_MISSING;
	p2p_get_term_record(&r, record);
	return !r.bad;
}

static void
leadership_load(RpNode *node)
{
	RpLeadership *shared = node->leadership;
	P2pElector *e = &shared->elector;

	LWLockAcquire(&shared->vote_lock, LW_EXCLUSIVE);
	if (pg_atomic_read_u64(&shared->election) == 0)
	{
		shared->is_damaged = !record_read(node->dboid, &e->record);
		e->state = shared->is_damaged ? P2P_ELECTION_VOID : p2p_election_state_at_start(&e->record);
		if (shared->is_damaged)
			ereport(WARNING, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("file \"%s\" is damaged", rp_file_path(node->dboid, FILE_NAME)),
					errdetail("This node has forgotten its votes."),
					errhint("Call replp2p.rejoin()."));
		(void) rp_leadership_publish(node);
	}
	LWLockRelease(&shared->vote_lock);
}

RpElection
rp_election(RpNode *node)
{
	uint64 word;

	while (unlikely((word = pg_atomic_read_u64(&node->leadership->election)) == 0))
		leadership_load(node);
	return (RpElection) {(P2pElectionState) (word % (1 << STATE_BITS) - 1), word >> STATE_BITS};
}

bool
rp_leads_with_lease(RpNode *node, RpElection election)
{
	pg_read_barrier();
	return p2p_election_leads(election.state) &&
		   rp_monotonic_us() < (int64) pg_atomic_read_u64(&node->leadership->lease_until_us);
}

bool
rp_must_hide_tables(RpNode *node, RpElection election)
{
	return p2p_election_leads(election.state) ? !rp_leads_with_lease(node, election)
											  : p2p_election_hides(election.state);
}

bool
rp_may_have_voids(RpNode *node)
{
	return pg_atomic_read_u64(&node->leadership->election) == 0 ||
		   rp_must_hide_tables(node, rp_election(node));
}

RpOutcome *
rp_outcome(RpNode *node)
{
	RpOutcome *copy = palloc_object(RpOutcome);

	(void) rp_election(node);
	LWLockAcquire(&node->leadership->lock, LW_SHARED);
	*copy = node->leadership->outcome;
	LWLockRelease(&node->leadership->lock);
	return copy;
}

int
rp_leader_slot(RpNode *node, const RpOutcome *outcome)
{
	const P2pTermRecord *record = &outcome->record;

	if (record->config.mode != P2P_MODE_ON || record->chosen_tenure != record->config.tenure ||
		rp_monotonic_us() >= outcome->led_until_us)
		return -1;
	return rp_member_by_origin(node, &record->config.leader);
}

bool
rp_member_may_count(const RpMember *member, const RpOutcome *outcome)
{
	return !member->is_spoke || p2p_record_has_voter(&outcome->record, &member->origin);
}

uint64
rp_chosen_seq(RpNode *node)
{
	const P2pTermRecord *record = &node->leadership->outcome.record;
	uint64 seq;

	LWLockAcquire(&node->leadership->lock, LW_SHARED);
	seq = Max(p2p_vector_get(&record->chosen, &node->members[RP_SELF].origin), record->rewound_seq);
	LWLockRelease(&node->leadership->lock);
	return seq;
}

static uint64
limit_find(RpNode *node, const P2pReserve *reserve)
{
	uint64 seq;

	if (reserve->last_seq == 0)
		return PG_UINT64_MAX;
	(void) rp_election(node);
	LWLockAcquire(&node->leadership->lock, LW_SHARED);
	seq = p2p_reserve_limit(reserve, &node->leadership->outcome.record,
							&node->members[RP_SELF].origin);
	LWLockRelease(&node->leadership->lock);
	return seq;
}

uint64
rp_reserve_limit(RpNode *node)
{
	P2pReserve reserve = rp_capture_progress(node).reserve;

	return limit_find(node, &reserve);
}

uint64
rp_kept_seq(RpNode *node)
{
	P2pReserve reserve = rp_capture_progress(node).reserve;
	uint64 seq = rp_chosen_seq(node);
	RpOutcome *outcome = rp_outcome(node);

	if (p2p_reserve_is_open(&reserve, &outcome->record))
		seq = Min(seq, p2p_reserve_kept_seq(&reserve));
	pfree(outcome);
	return seq;
}

/* Capture publishes a reserve together with its seqs, so the limit is read after them. */
RpLogExtent
rp_served_extent(RpNode *node, int slot)
{
	RpOriginProgress log = rp_origin_progress(node, slot);
	uint64 limit = slot == RP_SELF ? rp_reserve_limit(node) : PG_UINT64_MAX;

	/* and `opened` after the limit: a reader must not go on in a file with replaced placeholders */
	return (RpLogExtent) {rp_origin_progress(node, slot).opened,
						  Min(Max(log.stored_seq, log.written_seq), limit), log.durable_seq};
}

P2pFate
rp_fate(RpNode *node, const P2pOrigin *origin, uint64 seq, uint64 tenure)
{
	const P2pTermRecord *record = &node->leadership->outcome.record;
	P2pFate fate;

	if (tenure == 0)
		return P2P_FATE_CHOSEN;
	(void) rp_election(node);
	LWLockAcquire(&node->leadership->lock, LW_SHARED);
	fate = p2p_fate(record, origin, seq, tenure);
	LWLockRelease(&node->leadership->lock);
	return fate;
}

bool
rp_tenure_is_forgotten(RpNode *node, uint64 tenure)
{
	bool is_forgotten;

	LWLockAcquire(&node->leadership->lock, LW_SHARED);
	is_forgotten = tenure <= node->leadership->outcome.record.chosen_voids.forgotten;
	LWLockRelease(&node->leadership->lock);
	return is_forgotten;
}

void
rp_chosen_await(RpNode *node)
{
	uint64 seq = rp_capture_progress(node).led_seq;

	for (;;)
	{
		bool leads = rp_leads_with_lease(node, rp_election(node));

		if (rp_chosen_seq(node) >= seq)
			break;
		if (!leads)
			ereport(ERROR, errcode(ERRCODE_CANNOT_CONNECT_NOW),
					errmsg("this node has commits that the group may not have chosen"),
					errhint("Use another node."));
		(void) rp_sleep_on(&node->leadership->chosen_cv, RP_NO_DEADLINE, LOOK_MS, RP_WAIT_ELECTION);
	}
	ConditionVariableCancelSleep();
}

/* Publish the election state and the tenure. Returns whether they have changed. */
static bool
election_publish(RpLeadership *shared)
{
	const P2pElector *e = &shared->elector;
	uint64 before = pg_atomic_read_u64(&shared->election);
	uint64 tenure = p2p_election_leads(e->state) ? e->record.config.tenure : before >> STATE_BITS;
	uint64 word = tenure << STATE_BITS | (1 + e->state);

	if (p2p_election_leads(e->state))
		pg_atomic_write_u64(&shared->lease_until_us, (uint64) e->lease_until_us);
	shared->awaits_capture =
		(e->leads && e->record.config.voters.count == 1) || p2p_elector_is_outrun(e);
	pg_atomic_write_u64(&shared->early_tenure, p2p_elector_may_send_early(e) ? tenure : 0);
	return word != before && pg_atomic_exchange_u64(&shared->election, word) != word;
}

bool
rp_leadership_publish(RpNode *node)
{
	RpLeadership *shared = node->leadership;
	P2pElector *e = &shared->elector;
	bool wants_worker =
		e->state != P2P_ELECTION_FREE || p2p_terms_must_send(e) || p2p_hub_must_tell(e);
	int64 follows_until_us = Max(e->bound_until_us, e->told_until_us);
	bool is_news = e->is_dirty;
	bool has_grown = !p2p_vector_covers(&shared->outcome.record.chosen, &e->record.chosen);

	Assert(LWLockHeldByMeInMode(&shared->vote_lock, LW_EXCLUSIVE));
	if (e->is_dirty)
		record_write(node->dboid, &e->record);
	e->is_dirty = false;
	LWLockAcquire(&shared->lock, LW_EXCLUSIVE);
	is_news |= !e->leads && follows_until_us < shared->outcome.led_until_us;
	shared->outcome.record = e->record;
	shared->outcome.obstacle = e->facts.obstacle;
	shared->outcome.led_until_us = e->leads ? e->lease_until_us : follows_until_us;
	shared->outcome.confirmed_us = p2p_terms_confirmed_us(e);
	LWLockRelease(&shared->lock);
	if (e->state == P2P_ELECTION_FREE &&
		(rp_election_runs(node) || pg_atomic_read_u64(&shared->election) == 0))
		rp_ids_switch(node);
	is_news |= election_publish(shared);
	if (is_news)
		rp_ids_wake(node);

	if (pg_atomic_exchange_u32(&shared->wants_worker, wants_worker) != wants_worker)
	{
		rp_liveness_report(node, &shared->capture_us);
		rp_liveness_report(node, &shared->sync_us);
		rp_launcher_wake();
	}
	if (is_news || (has_grown && e->facts.is_hub))
		rp_worker_wake(node, RP_WORKER_LEADER);
	if (is_news)
	{
		RpSlotSet self = {0};

		rp_sync_wake();
		rp_worker_wake(node, RP_WORKER_CAPTURE); /* it may send early */
		rp_slots_add(&self, RP_SELF);
		rp_pollers_wake(node, &self); /* a reserve may be settled */
	}
	if (is_news || (has_grown && !e->leads))
		rp_worker_wake(node, RP_WORKER_APPLY);
	if (is_news || has_grown || rp_majority_is_asked(node))
		ConditionVariableBroadcast(&shared->chosen_cv);
	return has_grown && e->record.has_led;
}

void
rp_ids_wake(RpNode *node)
{
	pg_atomic_write_u32(&node->leadership->ids_are_due, 1);
	rp_worker_wake(node, RP_WORKER_HEALTH);
}

void
rp_ids_switch(RpNode *node)
{
	pg_atomic_write_u64(&node->leadership->ids_until_us,
						(uint64) (rp_monotonic_us() + IDS_TIMEOUT_US));
}

bool
rp_terms_exist(Oid dboid)
{
	char byte;

	return rp_file_read(dboid, FILE_NAME, &byte, 1) >= 0;
}

void
rp_terms_begin(Oid dboid, const P2pOrigin *voter)
{
	P2pTermRecord *record = palloc0_object(P2pTermRecord);
	P2pConfiguration *config = &record->config;

	config->term = config->tenure = 1;
	config->leader = record->promised_to = *voter;
	config->mode = P2P_MODE_ON;
	config->lease_ms = (uint32) rp_leader_lease_ms;
	(void) p2p_vector_set(&config->voters, voter, 1);
	record->promised = record->chosen_term = record->chosen_tenure = config->term;
	record_write(dboid, record);
}

void
rp_leadership_resign(RpNode *node)
{
	RpLeadership *shared = node->leadership;

	LWLockAcquire(&shared->vote_lock, LW_EXCLUSIVE);
	p2p_terms_resign(&shared->elector);
	if (shared->elector.state == P2P_ELECTION_ENDING)
		(void) election_publish(shared);
	LWLockRelease(&shared->vote_lock);
}

uint64
rp_free_term(RpNode *node)
{
	RpOutcome *outcome = rp_outcome(node);
	uint64 term = p2p_record_is_off(&outcome->record) && !outcome->record.has_led
					  ? outcome->record.config.term
					  : PG_UINT64_MAX;

	pfree(outcome);
	return term;
}

bool
rp_leader_is_past(RpNode *node)
{
	RpOutcome *outcome = rp_outcome(node);
	P2pConfiguration *config = &outcome->record.config;
	P2pVector applied;
	bool is_past;

	rp_vector_captured(node, &applied);
	rp_released_strip(node, &config->cuts);
	is_past = config->term != 0 && p2p_record_is_off(&outcome->record) &&
			  p2p_vector_covers(&applied, &config->cuts);
	pfree(outcome);
	return is_past;
}
