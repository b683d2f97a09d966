/*
 * p2p_elector.c
 *	  Questions about the state of an election. Nothing here changes it.
 *
 * Called by p2p_terms.c, p2p_election_state.c and src/pg/leader.
 */
#include "p2p_elector.h"

#include "p2p_awaited.h"

P2pFate
p2p_fate(const P2pTermRecord *record, const P2pOrigin *origin, uint64_t seq, uint64_t tenure)
{
	if (tenure == 0)
		return P2P_FATE_CHOSEN;
	if (seq > p2p_vector_get(&record->chosen, origin))
		return tenure < record->chosen_tenure ? P2P_FATE_VOID : P2P_FATE_OPEN;
	return p2p_voids_have(&record->chosen_voids, tenure, seq) ? P2P_FATE_VOID : P2P_FATE_CHOSEN;
}

void
p2p_elector_facts_limit(P2pElector *e)
{
	P2pTermFacts *facts = &e->facts;
	uint64_t limit = p2p_reserve_limit(&facts->reserve, &e->record, &e->self);

	if (limit == UINT64_MAX)
		return;
	(void) p2p_vector_set(&facts->stored, &e->self, limit);
	(void) p2p_vector_set(&facts->applied, &e->self, p2p_reserve_kept_seq(&facts->reserve));
}

bool
p2p_elector_owes_voids(const P2pElector *e, const P2pConfiguration *config)
{
	/* an entry that the configuration has forgotten is before its end */
	return (e->record.rewound_seq == e->facts.led_seq ||
			p2p_reserve_is_open(&e->facts.reserve, &e->record)) &&
		   e->facts.led_seq > p2p_vector_get(&config->ends, &e->self) &&
		   !p2p_voids_have(&config->voids, e->facts.led_tenure, e->facts.led_seq);
}

P2pFate
p2p_elector_fate(const P2pElector *e)
{
	const P2pReserve *reserve = &e->facts.reserve;

	if (e->facts.led_seq <= e->record.rewound_seq)
		return P2P_FATE_CHOSEN;
	if (!p2p_reserve_is_open(reserve, &e->record))
		return p2p_fate(&e->record, &e->self, e->facts.led_seq, e->facts.led_tenure);
	if (p2p_reserve_limit(reserve, &e->record, &e->self) != UINT64_MAX)
		return P2P_FATE_OPEN;
	return p2p_vector_get(&e->record.chosen, &e->self) == p2p_reserve_kept_seq(reserve)
			   ? P2P_FATE_CHOSEN
			   : P2P_FATE_VOID;
}

bool
p2p_record_is_chosen(const P2pTermRecord *record)
{
	return record->config.term == record->chosen_term;
}

bool
p2p_record_is_off(const P2pTermRecord *record)
{
	return record->config.mode == P2P_MODE_OFF && p2p_record_is_chosen(record);
}

bool
p2p_record_has_voter(const P2pTermRecord *record, const P2pOrigin *member)
{
	return p2p_voters_have(&record->config.voters, member) ||
		   (!p2p_record_is_chosen(record) && p2p_voters_have(&record->config.old_voters, member));
}

bool
p2p_voters_have(const P2pVoters *voters, const P2pOrigin *member)
{
	return p2p_vector_get(voters, member) != 0;
}

int64_t
p2p_elector_lease_us(const P2pElector *e)
{
	return INT64_C(1000) * (p2p_record_is_off(&e->record) || e->record.config.term == 0
								? e->facts.lease_ms
								: e->record.config.lease_ms);
}

bool
p2p_elector_is_established(const P2pElector *e)
{
	return e->leads && p2p_record_is_chosen(&e->record) && e->facts.now_us < e->lease_until_us;
}

bool
p2p_elector_has_cut_reserve(const P2pElector *e)
{
	return p2p_vector_get(&e->record.config.cuts, &e->self) >= e->facts.reserve.last_seq;
}

/*
 * After a crash, the leader needs an entry in the list of voids to lead again. That list does not
 * shrink while a member is off, and its last quarter is kept for commits that are really void.
 */
bool
p2p_elector_may_send_early(const P2pElector *e)
{
	const P2pConfiguration *config = &e->record.config;

	return e->state == P2P_ELECTION_LEADING && config->voters.count > 1 &&
		   config->voids.count < P2P_MAX_VOIDS - P2P_MAX_VOIDS / 4;
}

bool
p2p_elector_is_outrun(const P2pElector *e)
{
	bool is_outrun = false;

	for (uint32_t i = 0; i < e->npeers && e->leads; i++)
		is_outrun |= e->peers[i].term == e->record.config.term &&
					 e->peers[i].length > p2p_vector_get(&e->reach, &e->self);
	return is_outrun;
}

bool
p2p_elector_must_yield(const P2pElector *e)
{
	return e->order == P2P_ORDER_OFF ||
		   (e->order == P2P_ORDER_LEADER && !p2p_origin_equal(&e->ordered, &e->self));
}

/* Return whether this node would propose the cut at which a crash has ended its WAL. */
static bool
cuts_before_reserve(const P2pElector *e)
{
	const P2pConfiguration *config = &e->record.config;
	uint64_t kept_seq = p2p_reserve_kept_seq(&e->facts.reserve);

	return p2p_vector_get(&e->record.chosen, &e->self) <= kept_seq &&
		   (config->tenure == e->facts.reserve.tenure ||
			p2p_vector_get(&config->ends, &e->self) == kept_seq);
}

/*
 * Return whether the configuration that this node would propose has just the commits in its tables.
 */
static bool
keeps_own_commits(const P2pElector *e)
{
	const P2pConfiguration *config = &e->record.config;
	bool has_reserve = p2p_reserve_is_open(&e->facts.reserve, &e->record);

	if (e->state == P2P_ELECTION_ENDING || e->state == P2P_ELECTION_VOID ||
		(has_reserve && !cuts_before_reserve(e)))
		return false;
	/* it can enter void transactions only in a list that is current, and has room */
	if (p2p_elector_owes_voids(e, config))
		return config->term >= e->record.chosen_term &&
			   (config->voids.count < P2P_MAX_VOIDS ||
				p2p_vector_covers(&e->facts.stable, &config->cuts));
	return e->facts.led_tenure == config->tenure || e->facts.led_seq <= e->record.rewound_seq ||
		   e->facts.led_seq <= p2p_vector_get(&config->ends, &e->self) || has_reserve;
}

static P2pTermPeer
self_describe(const P2pElector *e)
{
	const P2pConfiguration *config = &e->record.config;

	return (P2pTermPeer) {
		.origin = e->self,
		.promised = e->record.promised,
		.promised_to = e->record.promised_to,
		.term = config->term,
		.tenure = config->tenure,
		.length = config->mode == P2P_MODE_ON ? p2p_vector_get(&e->reach, &config->leader) : 0,
		.applied = p2p_vector_get(&e->facts.applied, &config->leader),
		.closed_seq = e->closed_seq,
		.state = e->state,
		.obstacle = keeps_own_commits(e) ? e->facts.obstacle : P2P_OBSTACLE_COMMITS,
		.priority = e->facts.priority,
		.readiness = e->readiness,
		.is_bound = e->facts.now_us < (e->leads ? e->lease_until_us : e->bound_until_us),
		.fresh_until_us = INT64_MAX,
		.lease_until_us = INT64_MAX,
	};
}

P2pTermPeer
p2p_elector_peer(const P2pElector *e, const P2pOrigin *member)
{
	if (p2p_origin_equal(member, &e->self))
		return self_describe(e);
	for (uint32_t i = 0; i < e->npeers; i++)
	{
		if (p2p_origin_equal(member, &e->peers[i].origin))
			return e->peers[i];
	}
	return (P2pTermPeer) {0};
}

bool
p2p_peer_is_fresh(const P2pElector *e, const P2pTermPeer *peer)
{
	return e->facts.now_us < peer->fresh_until_us;
}

static uint64_t
reach_of(const P2pElector *e, const P2pVoters *set, uint32_t needed, P2pMeasure measure)
{
	uint64_t values[P2P_MAX_MEMBERS];

	for (uint32_t i = 0; i < set->count; i++)
	{
		P2pTermPeer peer = p2p_elector_peer(e, &set->entries[i].origin);

		values[i] = measure(e, &peer);
	}
	return p2p_awaited_quorum(values, set->count, needed);
}

uint64_t
p2p_majority_reach(const P2pElector *e, const P2pVoters *voters, P2pMeasure measure)
{
	return voters->count == 0 ? UINT64_MAX : reach_of(e, voters, voters->count / 2 + 1, measure);
}

uint64_t
p2p_quorum_reach(const P2pElector *e, P2pMeasure measure)
{
	uint64_t reached = p2p_majority_reach(e, &e->record.config.voters, measure);
	uint64_t by_old;

	if (p2p_record_is_chosen(&e->record))
		return reached;
	by_old = p2p_majority_reach(e, &e->record.config.old_voters, measure);
	return by_old < reached ? by_old : reached;
}

uint64_t
p2p_all_reach(const P2pElector *e, const P2pVoters *set, P2pMeasure measure)
{
	return reach_of(e, set, set->count, measure);
}
