/*
 * p2p_numbers.c
 *	  The rules by which numbers change their owner.
 *
 * All transfers are rows of the membership log. Each names the set that it moves. So no node has to
 * compute what another node has decided, and nodes with the same rows know the same owners:
 *
 *	  create	the first member owns all numbers.
 *	  admit		A sponsor gives a share of its free numbers to the member that it admits. If it has
 *				none, it gives half of those that it uses.
 *	  give		A member that leaves gives everything to another member, its heir. A sponsor asks
 *				for a share by giving the empty set to a member, the donor, which then gives it one.
 *	  take		The heir of a former member takes the numbers that the former member still owns.
 *
 * Why no number has two owners. Only its owner can give it away, and only once: its transfers are
 * in the order of its own transactions. Only an heir takes a number without being given it. It does
 * so when all transactions of the former member that count are applied here. So it knows everything
 * that the former member has given away.
 *
 * Why there is only one heir. Each former member has one successor, and nothing changes it later:
 * a member that leaves names its successor, and the successor of an evicted member is the evictor
 * with the lowest id. (A member evicts a node before it freezes it, and the heir has the freezes of
 * all members: p2p_evict.c.) If the successor is gone, too, its own successor follows, and so on.
 * Each of them either has taken the numbers in a transaction that counts, which the next successor
 * then knows, or will never take them.
 *
 * Owners are computed by XOR. Each transfer adds its set to both sides. A member owns a number if
 * it has received the number once more often than it has given the number away. That is the case if
 * the number occurs in an odd number of the member's transfers. So the order does not matter, and
 * an heir can be given numbers again later.
 *
 * A member's own number, and the step to the next number that it uses, are also functions of the
 * transfers. The step only grows. If a member gets back numbers that it once gave away, they count
 * as free.
 *
 * Who gets how much. A share is the numbers n, n + step, ..., and `sizes` says which step a new
 * member gets. Free numbers are of no use on a member that is switched off. So they stay with the
 * first member or its heir, and move only on request. The exception is one spare share each for
 * the second and third member, so that a small group keeps its step if the first member is down.
 * With 50 members, 8 * 64 + 42 * 8 = 848 numbers are in use, and 128 are spare.
 *
 * None of these choices affects who owns a number. So the owners and steps that an
 * earlier release has chosen stay valid.
 */
#include "p2p_numbers.h"

#include <assert.h>
#include <string.h>

/* A new member gets a spare share if the group has fewer members than this before its admission. */
#define SPARE_MEMBERS 3

/* Greater than each step: there is no share. */
#define NO_STEP (2 * P2P_NUMBERS)

/*
 * A new member gets the step of the first row that is not full. A row is full if `members` members
 * have a smaller step than that of the next row.
 */
static const struct
{
	uint32_t step;
	uint32_t members;
} sizes[] = {
	{P2P_NUMBERS_LEAST_STEP, 8},
	{128, 50},
	{512, UINT32_MAX},
};

/* The numbers number, number + step, ... */
typedef struct Share
{
	uint32_t number;
	uint32_t step;
} Share;

static uint32_t step_wanted(const P2pNumberGroup *group, uint32_t sponsor);
static Share share_find(const P2pNumberOwner *member, uint32_t least_step);
static void spare_add(const P2pNumberOwner *sponsor, Share given, P2pNumbers *set);
static bool class_overlaps(const P2pNumbers *set, uint32_t number, uint32_t step);
static bool class_is_within(const P2pNumbers *set, uint32_t number, uint32_t step);
static P2pNumbers free_numbers(const P2pNumberOwner *member);
static uint32_t free_count(const P2pNumberOwner *member);

static bool
has_number(const P2pNumbers *set, uint32_t number)
{
	return (set->bytes[number / 8] >> (number % 8) & 1) != 0;
}

/* Add number, number + step, ... to a set, or remove them. */
static void
class_toggle(P2pNumbers *set, uint32_t number, uint32_t step)
{
	for (uint32_t i = number % step; i < P2P_NUMBERS; i += step)
		set->bytes[i / 8] ^= (uint8_t) (1 << i % 8);
}

bool
p2p_numbers_is_empty(const P2pNumbers *set)
{
	static const P2pNumbers empty;

	return memcmp(set, &empty, sizeof(empty)) == 0;
}

P2pNumbers
p2p_numbers_all(void)
{
	P2pNumbers all;

	memset(&all, 0xff, sizeof(all));
	return all;
}

/* Choose the smallest step that the set allows, and the first number that allows this step. */
void
p2p_numbers_admit(P2pNumberOwner *member, const P2pNumbers *set)
{
	for (uint32_t step = P2P_NUMBERS_LEAST_STEP; step <= P2P_NUMBERS; step *= 2)
	{
		for (uint32_t number = 0; number < step; number++)
		{
			if (!class_is_within(set, number, step))
				continue;
			member->number = number;
			member->step = member->first_step = step;
			return;
		}
	}
}

void
p2p_numbers_move(P2pNumberOwner *from, P2pNumberOwner *to, const P2pNumbers *set)
{
	for (uint32_t i = 0; i < P2P_NUMBERS_SIZE; i++)
	{
		if (from != NULL)
			from->owned.bytes[i] ^= set->bytes[i];
		to->owned.bytes[i] ^= set->bytes[i];
	}
	while (from != NULL && from->step != 0 && from->step < P2P_NUMBERS &&
		   class_overlaps(set, from->number, from->step))
		from->step *= 2;
}

bool
p2p_numbers_share(const P2pNumberGroup *group, uint32_t sponsor, P2pNumbers *set)
{
	const P2pNumberOwner *owner = &group->owners[sponsor];
	Share share = share_find(owner, step_wanted(group, sponsor));
	uint32_t members = 0;

	memset(set, 0, sizeof(*set));
	if (share.step == NO_STEP)
	{
		if (owner->step == 0 || owner->step >= P2P_NUMBERS)
			return false;
		/*
		 * Exactly half, so that no used number becomes free. Only a node that copies the sponsor's
		 * sequences continues after the sponsor's values.
		 */
		class_toggle(set, owner->number + owner->step, 2 * owner->step);
		return true;
	}
	class_toggle(set, share.number, share.step);
	for (uint32_t i = 0; i < group->n; i++)
		members += group->peers[i].is_member;
	if (members < SPARE_MEMBERS)
		spare_add(owner, share, set);
	return true;
}

/* Can a node be expected to answer a request soon? */
static bool
answers(const P2pNumberPeer *peer)
{
	return peer->is_member && !peer->is_down;
}

/*
 * A donor must have a greater share than the sponsor has. The richest one is asked, so that the
 * spare shares stay where they are. An eviction becomes final only if all members take part, so
 * only then is an heir worth waiting for.
 */
uint32_t
p2p_numbers_donor(const P2pNumberGroup *group, uint32_t sponsor)
{
	uint32_t wanted = step_wanted(group, sponsor);
	uint32_t own = share_find(&group->owners[sponsor], wanted).step;
	uint32_t best = own;
	uint32_t donor = P2P_NO_DONOR;
	uint32_t former = P2P_NO_DONOR;
	bool all_answer = true;

	for (uint32_t i = 0; i < group->n && own > wanted; i++)
	{
		const P2pNumberPeer *peer = &group->peers[i];
		uint32_t step = share_find(&group->owners[i], wanted).step;

		all_answer &= !peer->is_member || answers(peer);
		if (!peer->is_member && own == NO_STEP && !p2p_numbers_is_empty(&group->owners[i].owned))
			former = i;
		if (!answers(peer) || step >= own)
			continue;
		if (group->peers[sponsor].asked == i + 1)
			return i;
		if (step < best ||
			(step == best && free_count(&group->owners[i]) > free_count(&group->owners[donor])))
		{
			best = step;
			donor = i;
		}
	}
	return donor == P2P_NO_DONOR && all_answer ? former : donor;
}

/* No row says that a request is answered. The share that the sponsor then has shows it. */
bool
p2p_numbers_answer(const P2pNumberGroup *group, uint32_t self, uint32_t to, P2pNumbers *set)
{
	uint32_t wanted;
	Share share;

	if (group->peers[to].asked != self + 1 || !group->peers[to].is_member ||
		!group->peers[self].is_member)
		return false;
	wanted = step_wanted(group, to);
	share = share_find(&group->owners[self], wanted);
	if (share.step >= share_find(&group->owners[to], wanted).step)
		return false;
	memset(set, 0, sizeof(*set));
	class_toggle(set, share.number, share.step);
	return true;
}

/* The present step of a former member says nothing: it has grown when its numbers were moved. */
bool
p2p_numbers_were_used(const P2pNumberGroup *group, uint32_t self)
{
	const P2pNumberOwner *own = &group->owners[self];

	for (uint32_t i = 0; i < group->n; i++)
	{
		const P2pNumberOwner *other = &group->owners[i];
		uint32_t common = own->step < other->first_step ? own->step : other->first_step;

		if (!group->peers[i].is_member && common > 0 &&
			other->number % common == own->number % common)
			return true;
	}
	return false;
}

/* Reverse the bits. */
uint32_t
p2p_numbers_place(uint32_t number)
{
	uint32_t reversed = 0;

	for (uint32_t bit = 1; bit < P2P_NUMBERS; bit *= 2)
		reversed = reversed * 2 + ((number & bit) != 0);
	return reversed;
}

uint32_t
p2p_numbers_heir(const uint32_t *heirs, const P2pHeirState *states, uint32_t n, uint32_t gone)
{
	uint32_t heir = gone;

	/* more steps than nodes: they have evicted one another, and there is no heir */
	for (uint32_t steps = 0; steps <= n; steps++)
	{
		if (heir == P2P_NO_HEIR || states[heir] == P2P_HEIR_NOT_FINAL)
			return P2P_NO_HEIR;
		if (states[heir] == P2P_HEIR_MEMBER)
			return heir;
		heir = heirs[heir];
	}
	return P2P_NO_HEIR;
}

/*
 * Return the step that the next member of a sponsor should get.
 *
 * Shares are counted, not members, so that the successor of a member with a large share gets a
 * large one. The request of another sponsor counts as a large share. Otherwise concurrent joins
 * would each take the last one.
 */
static uint32_t
step_wanted(const P2pNumberGroup *group, uint32_t sponsor)
{
	size_t size = 0;

	for (; sizes[size].members != UINT32_MAX; size++)
	{
		uint32_t taken = 0;

		for (uint32_t i = 0; i < group->n; i++)
		{
			if (!group->peers[i].is_member)
				continue;
			taken += group->owners[i].step < sizes[size + 1].step;
			taken += size == 0 && i != sponsor && group->peers[i].asked != 0;
		}
		if (taken < sizes[size].members)
			break;
	}
	return sizes[size].step;
}

/*
 * Find the greatest share among the free numbers of a member whose step is at least least_step.
 * The search is in the order of places, so that small shares break up few large ones.
 */
static Share
share_find(const P2pNumberOwner *member, uint32_t least_step)
{
	P2pNumbers free = free_numbers(member);

	for (uint32_t step = least_step; step <= P2P_NUMBERS && !p2p_numbers_is_empty(&free); step *= 2)
	{
		for (uint32_t place = 0; place < P2P_NUMBERS; place += P2P_NUMBERS / step)
		{
			if (class_is_within(&free, p2p_numbers_place(place), step))
				return (Share) {p2p_numbers_place(place), step};
		}
	}
	return (Share) {0, NO_STEP};
}

/*
 * Add a second share of the same size to a set, if the sponsor has one. Its number must be the
 * greater one, because a member uses the first number that it gets.
 */
static void
spare_add(const P2pNumberOwner *sponsor, Share given, P2pNumbers *set)
{
	P2pNumbers free = free_numbers(sponsor);

	for (uint32_t number = given.step - 1; number > given.number; number--)
	{
		if (class_is_within(&free, number, given.step))
		{
			class_toggle(set, number, given.step);
			return;
		}
	}
}

/* Does a set have any of number, number + step, ...? */
static bool
class_overlaps(const P2pNumbers *set, uint32_t number, uint32_t step)
{
	for (uint32_t i = number % step; i < P2P_NUMBERS; i += step)
	{
		if (has_number(set, i))
			return true;
	}
	return false;
}

/* Does a set have all of number, number + step, ...? */
static bool
class_is_within(const P2pNumbers *set, uint32_t number, uint32_t step)
{
	for (uint32_t i = number % step; i < P2P_NUMBERS; i += step)
	{
		if (!has_number(set, i))
			return false;
	}
	return true;
}

/* Return what a member owns and does not use. */
static P2pNumbers
free_numbers(const P2pNumberOwner *member)
{
	P2pNumbers free = member->owned;

	for (uint32_t i = member->number; member->step != 0 && i < P2P_NUMBERS; i += member->step)
		free.bytes[i / 8] &= (uint8_t) ~(1 << i % 8);
	return free;
}

static uint32_t
free_count(const P2pNumberOwner *member)
{
	P2pNumbers free = free_numbers(member);
	uint32_t count = 0;

	for (uint32_t i = 0; i < P2P_NUMBERS; i++)
		count += has_number(&free, i);
	return count;
}
