/*
 * p2p_sequence.c
 *	  Definitions of sequences on nodes.
 *
 * A sequence with increment 1 or -1 differs from what its user has defined in three properties:
 *
 *	  INCREMENT BY	the node's step, with the sign of the user's increment
 *	  START WITH	the first value of the node that is not before the user's start. So RESTART and
 *					TRUNCATE RESTART IDENTITY stay among the node's values
 *	  MINVALUE		is lower by DIVIDED_SHIFT (a descending sequence: MAXVALUE is higher)
 *
 * The changed limit marks the sequence as divided. This shifted limit needs no table, and goes
 * wherever the definition goes: into dumps, and to a joining node, which copies the definitions of
 * its sponsor. The user's definition can be restored from the divided definition, except that a
 * start other than the minimum may differ by less than a step. The shift does no harm, because the
 * start is within the user's limits.
 *
 * A pool is a sequence with an increment above 1. The application, usually an ORM, uses all values
 * between two values of the sequence, and checks the increment. So each node gets a range of
 * values:
 *
 *	  MINVALUE, MAXVALUE	the limits of the range, less one increment on each side, because an
 *							application uses the values before or after the one that it gets
 *	  START WITH			the first value in the range that the user's definition also has
 *
 * A block of values has P2P_NUMBERS parts. Number n has the part at the bit-reversed place of n.
 * The numbers of a node are n, n + step, ..., where step is a power of two, so their parts are
 * neighbours. If the step doubles, the node keeps the first half of its range. There are two
 * blocks:
 *
 *	  the first		has all positive values of integer columns
 *	  the second	is for sequences that start beyond the integer range. A node cannot use it up,
 *					and its values are exact in JavaScript
 *
 * For a pool, the limits show that it is divided. A user's own limits are unlikely to be mistaken
 * for ours, because they would have to be exactly one increment away from the boundaries of a part.
 *
 * The first ids let a script count 1, 2, 3 on the node that has created a sequence. For a serial
 * column in a group of two:
 *
 *						INCREMENT	START		MINVALUE	MAXVALUE
 *	  the creator		1			1			1			134217728
 *	  the other node	16			134217737	-1023		2147483647
 *
 * The definitions alone keep the nodes apart, also after TRUNCATE RESTART IDENTITY. The creator can
 * change to an ordinary divided definition at any time, and nobody needs to know that.
 *
 * Nothing can change a definition while a statement draws from it. So there are as many first ids
 * as a node with the least step has values: no statement runs out of them that a divided sequence
 * would have served. A bigint sequence has only MAX_FIRST_IDS, because its values often go into
 * integer columns.
 *
 * A pool counts without gaps in each range. So its creator only swaps its range for the one in
 * which the sequence starts. That moves whole shares of the least step, in which no range changes
 * its place.
 *
 * These are the usual sequences. Any other one needs a record of the user's definition, which all
 * nodes store. It is divided in one of two ways:
 *
 *	  with a block	like a pool, so an ORM finds its increment. The block is the first one above, or
 *					one that begins at the position of the sequence
 *	  without one	the increment is multiplied by the step. For INCREMENT 10, the values 1 to 10
 *					belong to number 0, 11 to 20 to number 1, and so on. That depends on neither the
 *					position nor the limits. With CYCLE, MINVALUE is the node's first value
 */
#include "p2p_sequence.h"

#include "p2p_numbers.h"

#define DIVIDED_SHIFT P2P_NUMBERS

#define MAX_FIRST_IDS UINT64_C(1000000000)

/* CYCLE has no effect on a sequence with more values than this. */
#define MANY_VALUES UINT64_C(100000000000)

/* A part of a block has room for at least this many increments. */
#define LEAST_POOLS 128

/* A part of a block of its own has room for two increments, and for the margins. */
#define LEAST_OWN_POOLS 4
/* The least part for a new pool: its block has half a billion values. */
#define LEAST_NEW_PART ((int64_t) 1 << 19)

static const P2pPoolBlock blocks[] = {
	{0, (int64_t) 1 << 21},
	{(int64_t) 1 << 47, (int64_t) 1 << 37},
};

static bool
is_descending(const P2pSequence *sequence)
{
	return sequence->increment < 0;
}

bool
p2p_sequence_is_after(const P2pSequence *sequence, int64_t a, int64_t b)
{
	return is_descending(sequence) ? a < b : a > b;
}

int64_t
p2p_sequence_end(const P2pSequence *sequence)
{
	return is_descending(sequence) ? sequence->min : sequence->max;
}

/* Return how many values come after `from`, up to `to`. That can exceed the range of int64_t. */
static uint64_t
distance(const P2pSequence *sequence, int64_t from, int64_t to)
{
	return is_descending(sequence) ? (uint64_t) from - (uint64_t) to
								   : (uint64_t) to - (uint64_t) from;
}

/* Return the nth value after `from`, which must exist. */
static int64_t
value_after(const P2pSequence *sequence, int64_t from, uint64_t n)
{
	return (int64_t) (is_descending(sequence) ? (uint64_t) from - n : (uint64_t) from + n);
}

int64_t
p2p_sequence_middle(const P2pSequence *sequence, int64_t end)
{
	return value_after(sequence, sequence->start, distance(sequence, sequence->start, end) / 2);
}

/* Return whether a sequence is meant to repeat its values when it has used those in a span. */
static bool
wraps(const P2pSequence *sequence, int64_t low, int64_t high)
{
	return sequence->cycle && (uint64_t) high - (uint64_t) low < MANY_VALUES;
}

/* Return v modulo a positive m, also for a negative v. */
static int64_t
modulo(int64_t v, int64_t m)
{
	int64_t rest = v % m;

	return rest < 0 ? rest + m : rest;
}

/* Return the block of a pool that has a given value. */
static const P2pPoolBlock *
block_of(int64_t value)
{
	return &blocks[value > INT32_MAX];
}

/* Return the first value that is not less than min, and which a pool with this start has. */
static int64_t
pool_align(int64_t min, int64_t start, int64_t increment)
{
	return min + modulo(modulo(start, increment) - modulo(min, increment), increment);
}

bool
p2p_sequence_is_range(const P2pSequence *sequence)
{
	const P2pPoolBlock *block = block_of(sequence->min);
	int64_t before; /* both relative to the block */
	int64_t end;
	int64_t size;

	if (sequence->first.record.increment != 0)
		return p2p_sequence_is_recorded(sequence) && sequence->first.record.block.part != 0;
	if (wraps(sequence, 1, sequence->type_max) || sequence->increment < 2 ||
		sequence->increment > blocks[0].part / LEAST_POOLS || sequence->min < 1 ||
		sequence->max > block->first + P2P_NUMBERS * block->part)
		return false;
	before = sequence->min == 1 ? 0 : sequence->min - sequence->increment - 1 - block->first;
	end = sequence->max + sequence->increment - 1 - block->first;
	if (before < 0 || before % block->part != 0 || end % block->part != 0)
		return false;
	size = (end - before) / block->part;
	return size >= 1 && size <= P2P_NUMBERS / P2P_NUMBERS_LEAST_STEP && (size & (size - 1)) == 0 &&
		   before / block->part % size == 0;
}

/* Is this a pool as users define them? */
static bool
is_pool(const P2pSequence *sequence)
{
	return sequence->increment > 1 && sequence->increment <= blocks[0].part / LEAST_POOLS &&
		   sequence->min == 1 && sequence->max == sequence->type_max &&
		   sequence->type_max >= INT32_MAX;
}

/* Return whether a user's definition can be restored from the divided one. */
static bool
is_usual(const P2pSequence *sequence)
{
	if (is_descending(sequence) ? wraps(sequence, sequence->min, sequence->start)
								: wraps(sequence, sequence->start, sequence->max))
		return false;
	if (sequence->increment > 1)
		return is_pool(sequence);
	if (sequence->increment == 1)
		return sequence->min >= sequence->type_min + 2 * DIVIDED_SHIFT &&
			   sequence->min != 1 + DIVIDED_SHIFT && sequence->start <= sequence->max - P2P_NUMBERS;
	return sequence->increment == -1 && sequence->max <= sequence->type_max - 2 * DIVIDED_SHIFT &&
		   sequence->max != -1 - DIVIDED_SHIFT && sequence->start >= sequence->min + P2P_NUMBERS;
}

/* Return the definition of a user's pool for a node. */
static P2pSequence
pool_divide(const P2pSequence *pool, const P2pPoolBlock *block, uint32_t number, uint32_t step)
{
	P2pSequence result = *pool;
	int64_t before = block->first + p2p_numbers_place(number ^ pool->first.swap) * block->part;

	/* the first range needs no margin below it */
	result.min =
		before == pool->first.record.block.first ? before + 1 : before + 1 + pool->increment;
	result.max = before + P2P_NUMBERS / step * block->part - pool->increment + 1;
	result.start = pool->start >= result.min && pool->start <= result.max
					   ? pool->start
					   : pool_align(result.min, pool->start, pool->increment);
	return result;
}

/* Return the swap that gives a number the share of a pool in which a value is. */
static uint32_t
swap_choose(int64_t value, uint32_t number)
{
	const P2pPoolBlock *block = block_of(value);
	int64_t part = value > block->first ? (value - block->first - 1) / block->part : 0;

	return (p2p_numbers_place(part < P2P_NUMBERS ? (uint32_t) part : 0) ^ number) %
		   P2P_NUMBERS_LEAST_STEP;
}

/* Return the first ids from a value on. */
static P2pFirstIds
first_ids_from(const P2pSequence *user, int64_t from)
{
	P2pFirstIds first = {.start = user->start, .end = p2p_sequence_end(user)};
	uint64_t left = distance(user, from, first.end);
	uint64_t more = left / P2P_NUMBERS_LEAST_STEP; /* than `from` */

	if (user->increment > 1 || !p2p_sequence_is_after(user, first.end, from) || left <= P2P_NUMBERS)
		return first;
	if (more >= MAX_FIRST_IDS)
		more = MAX_FIRST_IDS - 1;
	/* each number keeps a value */
	if (more > left - P2P_NUMBERS)
		more = left - P2P_NUMBERS;
	first.last = value_after(user, from, more);
	first.exist = p2p_sequence_is_after(user, first.last, user->start);
	return first;
}

P2pFirstIds
p2p_first_ids_choose(const P2pSequence *user, int64_t position, uint32_t number)
{
	P2pFirstIds first;

	if (!is_usual(user))
		return (P2pFirstIds) {0};
	first = first_ids_from(user, user->start);
	if (first.exist && p2p_sequence_is_after(user, position, p2p_sequence_middle(user, first.last)))
		first = first_ids_from(user, position);
	first.swap = swap_choose(position, number);
	return first;
}

/* Return a definition with other limits. `begin` is the one that is not its end. */
static P2pSequence
with_limits(P2pSequence sequence, int64_t begin, int64_t end)
{
	sequence.min = is_descending(&sequence) ? end : begin;
	sequence.max = is_descending(&sequence) ? begin : end;
	return sequence;
}

static int64_t
begin_of(const P2pSequence *sequence)
{
	return is_descending(sequence) ? sequence->max : sequence->min;
}

static int64_t
type_end(const P2pSequence *sequence)
{
	return is_descending(sequence) ? sequence->type_min : sequence->type_max;
}

P2pSequence
p2p_first_ids_define(const P2pSequence *user)
{
	P2pSequence held = with_limits(*user, begin_of(user), user->first.last);

	held.first.start = user->start;
	held.first.end = p2p_sequence_end(user);
	return held;
}

bool
p2p_first_ids_are_held(const P2pSequence *sequence)
{
	return sequence->first.exist && (sequence->increment == 1 || sequence->increment == -1) &&
		   p2p_sequence_end(sequence) == sequence->first.last;
}

/* Return the first value from `from` on that is none of the first ids. */
static int64_t
first_ids_skip(const P2pSequence *sequence, int64_t from)
{
	return sequence->first.exist && !p2p_sequence_is_after(sequence, from, sequence->first.last)
			   ? value_after(sequence, sequence->first.last, 1)
			   : from;
}

/*
 * Recognize a divided sequence by its increment and its limits.
 *
 * A user's own definition can have an increment that equals a step, too. But we assume that it does
 * not also have an unusual limit on the side where the sequence begins, far from its start.
 */
bool
p2p_sequence_is_divided(const P2pSequence *sequence)
{
	int64_t step = is_descending(sequence) ? -(sequence->increment + 1) + 1 : sequence->increment;

	if (sequence->first.record.increment != 0)
		return p2p_sequence_is_recorded(sequence);
	if (p2p_sequence_is_range(sequence) || p2p_first_ids_are_held(sequence))
		return true;
	if (wraps(sequence, sequence->min, sequence->max) || step < P2P_NUMBERS_LEAST_STEP ||
		step > P2P_NUMBERS || (step & (step - 1)) != 0 ||
		distance(sequence, begin_of(sequence), sequence->start) < DIVIDED_SHIFT)
		return false;
	return is_descending(sequence) ? sequence->max != -1 && sequence->max != sequence->type_max
								   : sequence->min != 1 && sequence->min != sequence->type_min;
}

bool
p2p_sequence_can_be_divided(const P2pSequence *sequence)
{
	return sequence->first.record.increment != 0 || is_usual(sequence);
}

/* Return the distance between two values. It fits if the sequence has values. */
static int64_t
increment_size(const P2pSequence *sequence)
{
	return is_descending(sequence) ? -sequence->increment : sequence->increment;
}

bool
p2p_sequence_has_values(const P2pSequence *user, uint32_t n)
{
	const int64_t greatest = INT64_MAX / (2 * P2P_NUMBERS);
	int64_t from = user->cycle ? begin_of(user) : user->start;

	return user->increment <= greatest && user->increment >= -greatest &&
		   distance(user, from, p2p_sequence_end(user)) / (uint64_t) increment_size(user) >= n - 1;
}

static bool
block_fits(const P2pPoolBlock *block, const P2pSequence *user)
{
	int64_t last = block->first + P2P_NUMBERS * block->part - 1;

	return user->increment > 1 && user->increment <= block->part / LEAST_OWN_POOLS &&
		   user->min <= block->first + 1 && user->max >= last && user->start <= last;
}

P2pPoolBlock
p2p_pool_block_choose(const P2pSequence *user, int64_t position, bool is_new)
{
	const int64_t half_of_range = blocks[0].part * (P2P_NUMBERS / P2P_NUMBERS_LEAST_STEP / 2);
	/* its columns are probably integers, as long as its values are */
	const int64_t ends[] = {user->max < INT32_MAX ? user->max : INT32_MAX, user->max};

	if (position < 1 ||
		(is_usual(user) && (is_new || position < half_of_range || position > INT32_MAX)))
		return (P2pPoolBlock) {0};
	for (int i = 0; i < 2; i++)
	{
		P2pPoolBlock block = {position - 1, (ends[i] - position) / P2P_NUMBERS};

		if (block.part > blocks[1].part)
			block.part = blocks[1].part;
		if (block.part > (is_new ? LEAST_NEW_PART : 0) && block_fits(&block, user))
			return block;
	}
	return (P2pPoolBlock) {0};
}

/* A user has set the increment of a divided sequence, which still has the shifted limit. */
static void
shift_remove(P2pSequence *user)
{
	if (!is_descending(user) && user->min == 1 - DIVIDED_SHIFT)
		user->min = 1;
	if (is_descending(user) && user->max == -1 + DIVIDED_SHIFT)
		user->max = -1;
}

P2pRecord
p2p_sequence_record(const P2pSequence *sequence)
{
	P2pSequence user = *sequence;
	P2pPoolBlock block = user.first.record.block;

	if (user.start >= 1 || is_descending(&user))
		shift_remove(&user);
	if (!block_fits(&block, &user))
	{
		if (is_usual(&user))
			return (P2pRecord) {0};
		block = block_fits(&blocks[0], &user) ? blocks[0] : (P2pPoolBlock) {0};
	}
	return (P2pRecord) {user.increment, user.start, user.min, user.max, block};
}

bool
p2p_sequence_is_recorded(const P2pSequence *sequence)
{
	const P2pRecord *record = &sequence->first.record;

	return record->increment != 0 && (sequence->increment != record->increment ||
									  (record->block.part != 0 && (sequence->min != record->min ||
																   sequence->max != record->max)));
}

bool
p2p_pool_keeps_ranges(const P2pSequence *range, const P2pSequence *user)
{
	const P2pPoolBlock *block =
		range->first.record.increment != 0 ? &range->first.record.block : block_of(range->min);
	P2pRecord then = p2p_sequence_record(user);

	return then.increment == 0 ? user->increment > 1 && range->first.record.increment == 0
							   : then.block.first == block->first && then.block.part == block->part;
}

/* Return the first value from `from` on that is `own` modulo m, or the end of the type. */
static int64_t
own_value(const P2pSequence *user, int64_t from, int64_t own, int64_t m)
{
	int64_t ahead = modulo(own - modulo(from, m), m);
	uint64_t n = (uint64_t) (is_descending(user) ? modulo(-ahead, m) : ahead);

	return n <= distance(user, from, type_end(user)) ? value_after(user, from, n) : type_end(user);
}

/* A node that has no value gets a later end, to which p2p_sequence_next() does not lead. */
static P2pSequence
increment_multiply(const P2pSequence *user, uint32_t number, uint32_t step)
{
	int64_t size = increment_size(user);
	int64_t own = modulo(modulo(user->start, size) - 1, size) + 1 + number * size;
	int64_t begin =
		user->cycle ? own_value(user, begin_of(user), own, size * step) : begin_of(user);
	int64_t end = p2p_sequence_end(user);
	P2pSequence result = *user;

	result.increment *= step;
	result.start = own_value(user, user->start, own, size * step);
	if (user->cycle && p2p_sequence_is_after(user, result.start, end))
		result.start = begin;
	if (p2p_sequence_is_after(user, result.start, end))
		end = result.start;
	if (begin == end && end != type_end(user))
		end = value_after(user, end, 1);
	return with_limits(result, begin, end);
}

static P2pSequence
recorded_divide(const P2pSequence *sequence, uint32_t number, uint32_t step)
{
	const P2pRecord *record = &sequence->first.record;
	P2pSequence user = *sequence;

	user.increment = record->increment;
	user.start = record->start;
	user.min = record->min;
	user.max = record->max;
	if (step == 1)
		return user;
	return record->block.part != 0 ? pool_divide(&user, &record->block, number, step)
								   : increment_multiply(&user, number, step);
}

/* Return the user's definition of a divided sequence. */
static P2pSequence
sequence_undivided(const P2pSequence *divided)
{
	P2pSequence user = *divided;

	if (p2p_sequence_is_range(divided))
	{
		user.min = 1;
		user.max = user.type_max;
		if (user.start == pool_align(divided->min, user.start, user.increment))
			user.start = pool_align(block_of(divided->min)->first + 1, user.start, user.increment);
	}
	else if (is_descending(divided))
	{
		user.increment = -1;
		user.max -= DIVIDED_SHIFT;
		if (user.start > user.max + divided->increment)
			user.start = user.max;
	}
	else
	{
		user.increment = 1;
		user.min += DIVIDED_SHIFT;
		if (user.start < user.min + divided->increment)
			user.start = user.min;
	}
	if (user.first.exist)
		user.start = user.first.start;
	return user;
}

static P2pSequence
user_definition(const P2pSequence *sequence)
{
	if (p2p_first_ids_are_held(sequence))
		return with_limits(*sequence, begin_of(sequence), sequence->first.end);
	return p2p_sequence_is_divided(sequence) ? sequence_undivided(sequence) : *sequence;
}

P2pSequence
p2p_sequence_divide(const P2pSequence *sequence, uint32_t number, uint32_t step)
{
	bool descending = is_descending(sequence);
	P2pSequence result;

	if (sequence->first.record.increment != 0)
		return recorded_divide(sequence, number, step);
	result = user_definition(sequence);
	shift_remove(&result);
	if (step == 1)
		return result;
	if (is_pool(&result))
		return pool_divide(&result, block_of(result.start), number, step);
	result.first.start = result.start;
	result.first.end = p2p_sequence_end(&result);
	result.start = first_ids_skip(&result, result.start);
	if (descending)
	{
		result.start -= modulo(result.start - 1 - number, step);
		result.max += DIVIDED_SHIFT;
		result.increment = -(int64_t) step;
	}
	else
	{
		result.start += modulo(number + 1 - result.start, step);
		result.min -= DIVIDED_SHIFT;
		result.increment = step;
	}
	return result;
}

bool
p2p_sequence_next(const P2pSequence *sequence, int64_t from, int64_t *value)
{
	const P2pRecord *record = &sequence->first.record;
	int64_t step = increment_size(sequence);
	int64_t offset;

	if (step > 1)
		from = first_ids_skip(sequence, from);
	if (!is_descending(sequence) && from < sequence->min)
		from = sequence->min;
	if (is_descending(sequence) && from > sequence->max)
		from = sequence->max;
	/* both moduli first: the difference of two values may not fit */
	offset = modulo(sequence->start, step) - modulo(from, step);
	if (is_descending(sequence))
	{
		offset = modulo(-offset, step);
		if (from < INT64_MIN + offset || from - offset < sequence->min)
			return false;
		*value = from - offset;
	}
	else
	{
		offset = modulo(offset, step);
		if (from > INT64_MAX - offset || from + offset > sequence->max)
			return false;
		*value = from + offset;
	}
	return record->increment == 0 || (*value >= record->min && *value <= record->max);
}
