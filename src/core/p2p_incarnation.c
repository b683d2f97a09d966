/*
 * p2p_incarnation.c
 *	  Which server counts as the node when a node and its clone both run.
 *
 * p2p_incarnation.h has the rules.
 *
 * An incarnation lists only its most recent ancestors. A member that has missed more starts than
 * the list holds compares the start numbers instead. So it can mistake a clone for a restarted
 * node, but never a restarted node for a clone. After so many starts the clone has already given
 * up, unless it could reach no other member.
 *
 * The format is: u64 id, u64 decided, u64 denied, u32 number, u8 stage, u8 n, n * u64 earlier.
 */
#include "p2p_incarnation.h"

#include <assert.h>
#include <string.h>

typedef enum Kinship
{
	SAME,
	EARLIER,
	LATER,
	UNRELATED,       /* neither descends from the other */
	UNKNOWN_EARLIER, /* too far apart: only the numbers say so */
	UNKNOWN_LATER
} Kinship;

static bool
descends_from(const P2pIncarnation *incarnation, uint64_t id)
{
	for (int i = 0; i < P2P_INCARNATION_EARLIER; i++)
		if (incarnation->earlier[i] == id)
			return true;
	return false;
}

/* Does an incarnation deny `other`, or an ancestor of `other`? */
static bool
denies(const P2pIncarnation *incarnation, const P2pIncarnation *other)
{
	return incarnation->denied != 0 &&
		   (incarnation->denied == other->id || descends_from(other, incarnation->denied));
}

/* Return how b is related to a. LATER means that b descends from a. */
static Kinship
kinship(const P2pIncarnation *a, const P2pIncarnation *b)
{
	if (a->id == b->id)
		return SAME;
	if (descends_from(b, a->id))
		return LATER;
	if (descends_from(a, b->id))
		return EARLIER;
	if (b->number > a->number && b->number - a->number > P2P_INCARNATION_EARLIER)
		return UNKNOWN_LATER;
	if (a->number > b->number && a->number - b->number > P2P_INCARNATION_EARLIER)
		return UNKNOWN_EARLIER;
	return UNRELATED;
}

void
p2p_incarnation_next(P2pIncarnation *incarnation, uint64_t id)
{
	assert(id != 0); /* 0 means no incarnation */
	if (incarnation->id != 0)
	{
		memmove(&incarnation->earlier[1], &incarnation->earlier[0],
				sizeof(incarnation->earlier) - sizeof(incarnation->earlier[0]));
		incarnation->earlier[0] = incarnation->id;
	}
	if (incarnation->stage == P2P_INCARNATION_ESTABLISHED)
		incarnation->stage = P2P_INCARNATION_YOUNG;
	incarnation->id = id;
	incarnation->denied = 0;
	incarnation->number++;
	if (incarnation->number == 1)
		incarnation->stage = P2P_INCARNATION_ESTABLISHED; /* no clone can exist yet */
}

P2pIncarnationHeard
p2p_incarnation_hear(const P2pIncarnation *followed, const P2pIncarnation *heard)
{
	Kinship kin = kinship(followed, heard);
	P2pIncarnationHeard otherwise = kin == EARLIER ? P2P_HEARD_PAST : P2P_HEARD_CLONE;
	bool has_given_up = heard->stage == P2P_INCARNATION_NEWCOMER;

	if (followed->id == 0 || heard->id == 0 || kin == SAME)
		return P2P_HEARD_FOLLOW;
	if (heard->decided != followed->decided)
		return heard->decided > followed->decided ? P2P_HEARD_FOLLOW : otherwise;
	if (has_given_up != (followed->stage == P2P_INCARNATION_NEWCOMER))
		return has_given_up ? otherwise : P2P_HEARD_FOLLOW;
	if (denies(heard, followed) && followed->stage == P2P_INCARNATION_YOUNG)
		return P2P_HEARD_FOLLOW;
	if (denies(followed, heard))
		return P2P_HEARD_CLONE;
	return kin == LATER || kin == UNKNOWN_LATER ? P2P_HEARD_FOLLOW : otherwise;
}

P2pIncarnationAct
p2p_incarnation_act(const P2pIncarnation *self, const P2pIncarnation *other, bool followed)
{
	Kinship kin = kinship(self, other);

	if (kin == SAME || !p2p_incarnation_counts(self))
		return P2P_ACT_NOTHING;
	if (other->decided != self->decided)
		return other->decided > self->decided ? P2P_ACT_GIVE_UP : P2P_ACT_NOTHING;
	if (other->stage == P2P_INCARNATION_NEWCOMER)
		return P2P_ACT_NOTHING;
	if (kin == LATER && !denies(self, other))
		return P2P_ACT_DENY;
	/*
	 * `other` is out of date. Members follow the greater start number, so no member that knows
	 * `self` follows `other`.
	 */
	if ((kin == EARLIER || kin == UNKNOWN_EARLIER) && !denies(other, self))
		return P2P_ACT_NOTHING;
	if (self->stage == P2P_INCARNATION_YOUNG)
		return kin == EARLIER || (kin != LATER && followed) ? P2P_ACT_GIVE_UP : P2P_ACT_NOTHING;
	return followed ? P2P_ACT_GIVE_UP_LATER : P2P_ACT_NOTHING;
}

void
p2p_incarnation_give_up(P2pIncarnation *incarnation, bool by_decision)
{
	incarnation->stage = incarnation->stage == P2P_INCARNATION_ESTABLISHED && !by_decision
							 ? P2P_INCARNATION_DISPUTED
							 : P2P_INCARNATION_NEWCOMER;
}

bool
p2p_incarnation_counts(const P2pIncarnation *incarnation)
{
	return incarnation->stage == P2P_INCARNATION_YOUNG ||
		   incarnation->stage == P2P_INCARNATION_ESTABLISHED;
}

void
p2p_put_incarnation(P2pWriter *w, const P2pIncarnation *incarnation)
{
	uint8_t n = 0;

	while (n < P2P_INCARNATION_EARLIER && incarnation->earlier[n] != 0)
		n++;
	p2p_put_u64(w, incarnation->id);
	p2p_put_u64(w, incarnation->decided);
	p2p_put_u64(w, incarnation->denied);
	p2p_put_u32(w, incarnation->number);
	p2p_put_u8(w, (uint8_t) incarnation->stage);
	p2p_put_u8(w, n);
	for (int i = 0; i < n; i++)
		p2p_put_u64(w, incarnation->earlier[i]);
}

void
p2p_get_incarnation(P2pReader *r, P2pIncarnation *incarnation)
{
	uint8_t stage;
	uint8_t n;

	memset(incarnation, 0, sizeof(*incarnation));
	incarnation->id = p2p_get_u64(r);
	incarnation->decided = p2p_get_u64(r);
	incarnation->denied = p2p_get_u64(r);
	incarnation->number = p2p_get_u32(r);
	stage = p2p_get_u8(r);
	n = p2p_get_u8(r);
	if (stage > P2P_INCARNATION_DISPUTED || n > P2P_INCARNATION_EARLIER)
	{
		p2p_reader_fail(r);
		return;
	}
	incarnation->stage = (P2pIncarnationStage) stage;
	for (int i = 0; i < n; i++)
	{
		incarnation->earlier[i] = p2p_get_u64(r);
		if (incarnation->earlier[i] == 0)
			p2p_reader_fail(r);
	}
}
