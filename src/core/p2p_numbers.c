/*
 * p2p_numbers.c
 *	  The rules by which numbers change their owner.
 *
 * All transfers are rows of the membership log. Each names the set that it moves. So no node has to
 * compute what another node has decided, and nodes with the same rows know the same owners:
 *
 *	  create	the first member owns all numbers.
 *	  admit		A sponsor gives half of its free numbers to the member that it admits. If it has
 *				none, it gives half of those that it uses.
 *	  give		A member that leaves gives everything to another member, its heir. A member with
 *				many free numbers gives half of them to a member that has none.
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
 */
#include "p2p_numbers.h"

#include <assert.h>
#include <string.h>

static bool class_overlaps(const P2pNumbers *set, uint32_t number, uint32_t step);
static bool class_is_within(const P2pNumbers *set, uint32_t number, uint32_t step);
static P2pNumbers free_numbers(const P2pNumberOwner *member);
static uint32_t half_of(const P2pNumbers *from, bool keep_one, P2pNumbers *half);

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
			member->step = step;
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
p2p_numbers_share(const P2pNumberOwner *sponsor, P2pNumbers *set)
{
	P2pNumbers free = free_numbers(sponsor);

	if (half_of(&free, false, set) > 0)
		return true;
	if (sponsor->step == 0 || sponsor->step >= P2P_NUMBERS)
		return false;
	class_toggle(set, sponsor->number + sponsor->step, 2 * sponsor->step);
	return true;
}

/*
 * Decide whether `self` should give free numbers to another member.
 *
 * Only the member with the most free numbers gives, and it keeps some. So each gift reduces the
 * number of members that have none, and gifts end. Members that do not know of one another's gifts
 * give more than necessary, which does no harm.
 */
bool
p2p_numbers_balance(const P2pNumberOwner *owners, const bool *is_member, uint32_t n, uint32_t self,
					uint32_t *to, P2pNumbers *set)
{
	P2pNumbers free;
	P2pNumbers unused;
	uint32_t own;

	for (*to = 0; *to < n; (*to)++)
	{
		free = free_numbers(&owners[*to]);
		if (*to != self && is_member[*to] && p2p_numbers_is_empty(&free))
			break;
	}
	if (*to == n)
		return false;

	free = free_numbers(&owners[self]);
	own = half_of(&free, true, set);
	for (uint32_t i = 0; i < n && own > 0; i++)
	{
		uint32_t theirs;

		if (i == self || !is_member[i])
			continue;
		free = free_numbers(&owners[i]);
		theirs = half_of(&free, true, &unused);
		if (theirs > own || (theirs == own && i < self))
			return false;
	}
	return own > 0;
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

/*
 * Choose half of a set: the upper half of the parts that allow the smallest step. If the count of
 * parts is odd, round up, or down if keep_one is set. Returns how many numbers the half contains.
 */
static uint32_t
half_of(const P2pNumbers *from, bool keep_one, P2pNumbers *half)
{
	memset(half, 0, sizeof(*half));
	if (p2p_numbers_is_empty(from))
		return 0;
	for (uint32_t step = P2P_NUMBERS_LEAST_STEP; step <= P2P_NUMBERS; step *= 2)
	{
		uint32_t parts = 0;
		uint32_t wanted;

		for (uint32_t number = 0; number < step; number++)
			parts += class_is_within(from, number, step);
		wanted = keep_one ? parts / 2 : (parts + 1) / 2;
		if (wanted == 0)
			continue;
		for (uint32_t number = step, given = 0; given < wanted;)
		{
			number--;
			if (!class_is_within(from, number, step))
				continue;
			class_toggle(half, number, step);
			given++;
		}
		return wanted * (P2P_NUMBERS / step);
	}
	return 0;
}
