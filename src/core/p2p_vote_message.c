/*
 * p2p_vote_message.c
 *	  Encode and decode vote messages. The fields follow each other in the order of their structs,
 *	  with integers as in p2p_buf.h. An enum or a bool takes one byte.
 */
#include "p2p_vote_message.h"

#include "p2p_message.h"

static uint8_t
get_enum(P2pReader *r, uint8_t last)
{
	uint8_t value = p2p_get_u8(r);

	if (value <= last)
		return value;
	p2p_reader_fail(r);
	return 0;
}

void
p2p_put_term_record(P2pWriter *w, const P2pTermRecord *record)
{
	const P2pConfiguration *config = &record->config;

	p2p_put_u64(w, record->promised);
	p2p_put_origin(w, &record->promised_to);
	p2p_put_u64(w, config->term);
	p2p_put_u64(w, config->tenure);
	p2p_put_origin(w, &config->leader);
	p2p_put_u8(w, (uint8_t) config->mode);
	p2p_put_u32(w, config->lease_ms);
	p2p_put_vector(w, &config->cuts);
	p2p_put_vector(w, &config->ends);
	p2p_put_voids(w, &config->voids);
	p2p_put_vector(w, &config->voters);
	p2p_put_vector(w, &config->old_voters);
	p2p_put_u64(w, record->chosen_term);
	p2p_put_u64(w, record->chosen_tenure);
	p2p_put_vector(w, &record->chosen);
	p2p_put_voids(w, &record->chosen_voids);
	p2p_put_u64(w, record->rewound_seq);
	p2p_put_u8(w, record->has_led);
}

void
p2p_get_term_record(P2pReader *r, P2pTermRecord *record)
{
	P2pConfiguration *config = &record->config;

	record->promised = p2p_get_u64(r);
	p2p_get_origin(r, &record->promised_to);
	config->term = p2p_get_u64(r);
	config->tenure = p2p_get_u64(r);
	p2p_get_origin(r, &config->leader);
	config->mode = (P2pLeaderMode) get_enum(r, P2P_MODE_ON);
	config->lease_ms = p2p_get_u32(r);
	p2p_get_vector(r, &config->cuts);
	p2p_get_vector(r, &config->ends);
	p2p_get_voids(r, &config->voids);
	p2p_get_vector(r, &config->voters);
	p2p_get_vector(r, &config->old_voters);
	record->chosen_term = p2p_get_u64(r);
	record->chosen_tenure = p2p_get_u64(r);
	p2p_get_vector(r, &record->chosen);
	p2p_get_voids(r, &record->chosen_voids);
	record->rewound_seq = p2p_get_u64(r);
	record->has_led = p2p_get_bool(r);
	if (config->tenure > config->term || config->term > record->promised ||
		(config->mode == P2P_MODE_OFF) != (config->voters.count == 0))
		p2p_reader_fail(r);
}

static void
put_reports(P2pWriter *w, const P2pVoteMessage *vote_message)
{
	p2p_put_u32(w, vote_message->nreports);
	for (uint32_t i = 0; i < vote_message->nreports; i++)
	{
		const P2pSpokeReport *report = &vote_message->reports[i];

		p2p_put_origin(w, &report->origin);
		p2p_put_u64(w, report->promised);
		p2p_put_origin(w, &report->promised_to);
		p2p_put_u64(w, report->term);
		p2p_put_u64(w, report->tenure);
		p2p_put_u64(w, report->length);
		p2p_put_u64(w, report->closed_seq);
		p2p_put_u8(w, (uint8_t) report->state);
	}
}

static void
get_reports(P2pReader *r, P2pVoteMessage *vote_message)
{
	uint32_t n = p2p_get_u32(r);

	if (n == 0 || n > P2P_MAX_MEMBERS)
		p2p_reader_fail(r);
	while (!r->bad && vote_message->nreports < n)
	{
		P2pSpokeReport *report = &vote_message->reports[vote_message->nreports++];

		p2p_get_origin(r, &report->origin);
		report->promised = p2p_get_u64(r);
		p2p_get_origin(r, &report->promised_to);
		report->term = p2p_get_u64(r);
		report->tenure = p2p_get_u64(r);
		report->length = p2p_get_u64(r);
		report->closed_seq = p2p_get_u64(r);
		report->state = (P2pElectionState) get_enum(r, P2P_ELECTION_VOID);
	}
}

void
p2p_put_vote_message(P2pWriter *w, const P2pVoteMessage *vote_message)
{
	p2p_put_u8(w, P2P_MSG_VOTE);
	p2p_put_term_record(w, &vote_message->record);
	p2p_put_u64(w, vote_message->length);
	p2p_put_u64(w, vote_message->applied);
	p2p_put_u64(w, vote_message->closed_seq);
	p2p_put_u64(w, vote_message->ended);
	p2p_put_origin(w, &vote_message->successor);
	p2p_put_u8(w, (uint8_t) vote_message->state);
	p2p_put_u8(w, (uint8_t) vote_message->obstacle);
	p2p_put_u32(w, vote_message->priority);
	p2p_put_u8(w, (uint8_t) vote_message->readiness);
	p2p_put_u8(w, vote_message->asks);
	p2p_put_u8(w, vote_message->leads);
	p2p_put_u8(w, vote_message->is_bound);
	p2p_put_u32(w, vote_message->wait_ms);
	p2p_put_u64(w, vote_message->known_length);
	p2p_put_u8(w, (uint8_t) vote_message->order);
	p2p_put_origin(w, &vote_message->ordered);
	p2p_put_u64(w, vote_message->granted);
	if (vote_message->nreports > 0)
		put_reports(w, vote_message);
}

P2pStatus
p2p_get_vote_message(P2pReader *r, P2pVoteMessage *vote_message)
{
	p2p_get_term_record(r, &vote_message->record);
	vote_message->length = p2p_get_u64(r);
	vote_message->applied = p2p_get_u64(r);
	vote_message->closed_seq = p2p_get_u64(r);
	vote_message->ended = p2p_get_u64(r);
	p2p_get_origin(r, &vote_message->successor);
	vote_message->state = (P2pElectionState) get_enum(r, P2P_ELECTION_VOID);
	vote_message->obstacle = (P2pObstacle) get_enum(r, P2P_OBSTACLE_SPOKE);
	vote_message->priority = p2p_get_u32(r);
	vote_message->readiness = (P2pReadiness) get_enum(r, P2P_READINESS_PROVEN);
	vote_message->asks = p2p_get_bool(r);
	vote_message->leads = p2p_get_bool(r);
	vote_message->is_bound = p2p_get_bool(r);
	vote_message->wait_ms = p2p_get_u32(r);
	vote_message->known_length = p2p_get_u64(r);
	vote_message->order = (P2pOrder) get_enum(r, P2P_ORDER_FORCE);
	p2p_get_origin(r, &vote_message->ordered);
	vote_message->granted = p2p_get_u64(r);
	vote_message->nreports = 0;
	if (p2p_reader_left(r) > 0)
		get_reports(r, vote_message);
	return r->bad || p2p_reader_left(r) > 0 ? P2P_CORRUPT : P2P_OK;
}
