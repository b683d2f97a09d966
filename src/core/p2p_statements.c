/*
 * p2p_statements.c
 *	  The rule of the conflict handler by_statement. The header explains its words, and
 *	  contrib/sim/exhaustive tries it in every order of events.
 *
 * The heads are merged one by one, in ascending order. Each merge has two sides: the heads so far,
 * and the next one. A side owns the updates that only it has seen. One side then runs after the
 * other, as on one server:
 *
 *	  - The second side has computed its values without the first one's writes. So an update of the
 *		first side loses if the second side reads what it writes. Of two "SET stars = stars + 1",
 *		one loses. "SET private = true" stays.
 *	  - A loser's columns fall back to the second side's row. So the updates that have read them
 *		lose, too: "SET total = qty * 10" with "SET qty = qty + 2". So do those that have written
 *		one, unless the second side overwrites it anyway.
 *
 * Both orders are tried. A later "SET email = lower(mail)" runs before "SET mail = 'new'", and both
 * stay.
 *
 * An update in a head's past may have lost in an earlier merge, and then the head's row lacks its
 * values. No node knows of the merges of another one, so two cases are treated as doubtful: see
 * side_reads() and columns_doubted(). Long chains of crossing updates can still mix a row.
 */
#include "p2p_statements.h"

#include <assert.h>
#include <string.h>

/* The bits of P2pHeads.scratch: the sides that have seen a version. */
enum : uint8_t
{
	EARLY = 1,
	LATE = 2,
	BOTH = EARLY | LATE
};

typedef struct Columns
{
	uint8_t bytes[(P2P_MAX_COLUMNS + 7) / 8];
} Columns;

typedef struct Side
{
	uint8_t bit;
	const P2pKeyVersion *last; /* of its heads, the one that ran last */
} Side;

/* The result of running one side after the other. */
typedef struct Order
{
	Side second;
	Columns written;    /* by the second side */
	Columns read;       /* by the second side */
	Columns undone;     /* written by losers, or doubted */
	uint32_t fallbacks; /* columns that are undone and not written */
	uint32_t losers;    /* different shapes */
} Order;

static Order order_choose(const P2pHeads *heads, const P2pKeyVersion *const *sources, Side early,
						  Side late);
static void sides_mark(const P2pHeads *heads, const P2pKeyVersion *late);
static Columns columns_doubted(const P2pHeads *heads, const P2pKeyVersion *const *sources,
							   const P2pKeyVersion *late);
static bool is_missed_by_an_owned(const P2pHeads *heads, const P2pKeyVersion *version);
static Order order_try(const P2pHeads *heads, uint8_t first, Side second, const Columns *doubted);
static void side_reads(const P2pHeads *heads, Order *order);
static uint32_t first_sure(const P2pHeads *heads, Side side);
static bool order_loses(const Order *order, P2pShape shape);
static bool shape_is_repeated(const P2pHeads *heads, uint32_t i);
static uint8_t update_sides(const P2pHeads *heads, uint32_t i);
static P2pShape shape_at(const P2pHeads *heads, uint32_t i);
static void columns_add(Columns *columns, P2pColumnBits bits);
static bool columns_meet(const Columns *columns, P2pColumnBits bits);
static bool columns_have(const Columns *columns, uint32_t c);
static bool bits_equal(P2pColumnBits a, P2pColumnBits b);

uint32_t
p2p_statements_heads(const P2pKeySet *set, const P2pKeyVersion **heads)
{
	const P2pKeyVersion *decider = p2p_keyset_decider(set);
	uint32_t nsiblings = p2p_keyset_siblings(set, heads, set->uncovered);
	uint32_t count = 0;

	/*
	 * A void update cannot cover a version that has seen the decider. Updates may have seen a
	 * delete that is the decider, if the insert after it was dropped first.
	 */
	for (uint32_t i = 0; i < nsiblings; i++)
	{
		if (decider == nullptr || p2p_keyversion_in_past(decider, heads[i]))
			heads[count++] = heads[i];
	}
	assert(count > 0);
	return count;
}

const P2pKeyVersion *
p2p_statements_merge(const P2pHeads *heads, const P2pKeyVersion **sources)
{
	Side early = {EARLY, heads->versions[0]};
	const P2pKeyVersion *loser = nullptr;

	assert(heads->count > 0 && heads->ncolumns <= P2P_MAX_COLUMNS);
	for (uint32_t c = 0; c < heads->ncolumns; c++)
		sources[c] = early.last;
	memset(heads->scratch, 0, heads->set->count);
	sides_mark(heads, early.last);
	for (uint32_t h = 1; h < heads->count; h++)
	{
		Side late = {LATE, heads->versions[h]};
		Order order;

		assert(late.last->has_shape);
		sides_mark(heads, late.last);
		order = order_choose(heads, sources, early, late);
		for (uint32_t c = 0; c < heads->ncolumns; c++)
		{
			bool is_undone = columns_have(&order.undone, c);

			if ((is_undone || columns_have(&order.written, c)) == (order.second.bit == LATE))
				sources[c] = late.last;
			if (is_undone)
				loser = order.second.bit == LATE ? early.last : late.last;
		}
		early.last = order.second.last;
	}
	return loser;
}

/* Prefer fewer columns that fall back, then fewer losers, then the order of the stamps. */
static Order
order_choose(const P2pHeads *heads, const P2pKeyVersion *const *sources, Side early, Side late)
{
	Columns doubted = columns_doubted(heads, sources, late.last);
	Order order = order_try(heads, EARLY, late, &doubted);
	Order reverse = order_try(heads, LATE, early, &doubted);

	if (reverse.fallbacks != order.fallbacks)
		return reverse.fallbacks < order.fallbacks ? reverse : order;
	return reverse.losers < order.losers ? reverse : order;
}

/* Make the previous late side a part of the early one, and mark the past of the next head. */
static void
sides_mark(const P2pHeads *heads, const P2pKeyVersion *late)
{
	for (uint32_t i = 0; i < heads->set->count; i++)
	{
		const P2pKeyVersion *version = &heads->set->versions[i];

		heads->scratch[i] = heads->scratch[i] != 0 ? EARLY : 0;
		if (p2p_keyversion_in_past(version, late))
			heads->scratch[i] |= LATE;
	}
}

/*
 * Return the columns of the updates that both sides have seen, but that may have lost on only one
 * of them. That takes a difference in their columns, and an owned update that had not seen them. A
 * column that differs although neither side has written it is doubted, too.
 */
static Columns
columns_doubted(const P2pHeads *heads, const P2pKeyVersion *const *sources,
				const P2pKeyVersion *late)
{
	Columns different = {};
	Columns written = {};
	Columns doubted = {};

	for (uint32_t c = 0; c < heads->ncolumns; c++)
		different.bytes[c / 8] |=
			(uint8_t) (heads->differ(sources[c], late, c, heads->arg) << c % 8);
	for (uint32_t i = 0; i < heads->set->count; i++)
	{
		uint8_t sides = update_sides(heads, i);

		if (sides == EARLY || sides == LATE)
			columns_add(&written, shape_at(heads, i).writes);
		else if (sides == BOTH && columns_meet(&different, shape_at(heads, i).writes) &&
				 is_missed_by_an_owned(heads, &heads->set->versions[i]))
			columns_add(&doubted, shape_at(heads, i).writes);
	}
	for (size_t b = 0; b < sizeof doubted.bytes; b++)
		doubted.bytes[b] |= (uint8_t) (different.bytes[b] & ~written.bytes[b]);
	return doubted;
}

static bool
is_missed_by_an_owned(const P2pHeads *heads, const P2pKeyVersion *version)
{
	for (uint32_t i = 0; i < heads->set->count; i++)
	{
		uint8_t sides = update_sides(heads, i);

		if ((sides == EARLY || sides == LATE) &&
			!p2p_keyversion_in_past(version, &heads->set->versions[i]))
			return true;
	}
	return false;
}

/* Run the second side after the first one. A doubted column is a write of the second side. */
static Order
order_try(const P2pHeads *heads, uint8_t first, Side second, const Columns *doubted)
{
	Order order = {.second = second, .written = *doubted, .undone = *doubted};
	Columns before;

	side_reads(heads, &order);
	do
	{
		before = order.undone;
		for (uint32_t i = 0; i < heads->set->count; i++)
		{
			if (update_sides(heads, i) == first && order_loses(&order, shape_at(heads, i)))
				columns_add(&order.undone, shape_at(heads, i).writes);
		}
	} while (memcmp(&before, &order.undone, sizeof before) != 0);

	for (uint32_t i = 0; i < heads->set->count; i++)
	{
		order.losers += update_sides(heads, i) == first &&
						order_loses(&order, shape_at(heads, i)) && !shape_is_repeated(heads, i);
	}
	for (uint32_t c = 0; c < heads->ncolumns; c++)
		order.fallbacks += columns_have(&order.undone, c) && !columns_have(&order.written, c);
	return order;
}

/*
 * Collect the columns that the second side writes and reads. If all its writes of a column may have
 * lost, its row may have the old value there. That is like reading the column.
 */
static void
side_reads(const P2pHeads *heads, Order *order)
{
	const P2pKeyVersion *last = order->second.last;
	uint32_t sure_from = first_sure(heads, order->second);
	Columns sure = {};

	for (uint32_t i = 0; i < heads->set->count; i++)
	{
		const P2pKeyVersion *version = &heads->set->versions[i];

		if (update_sides(heads, i) != order->second.bit)
			continue;
		columns_add(&order->written, shape_at(heads, i).writes);
		columns_add(&order->read, shape_at(heads, i).reads);
		if (i >= sure_from && p2p_keyversion_in_past(version, last))
			columns_add(&sure, shape_at(heads, i).writes);
	}
	for (size_t b = 0; b < sizeof sure.bytes; b++)
		order->read.bytes[b] |= (uint8_t) (order->written.bytes[b] & ~sure.bytes[b]);
}

/*
 * A write is sure if the node of the side's last head has made it after all versions of other nodes
 * in that head's past. Return the index of the first one. From there on, the head's past has only
 * sure writes, because stamps extend causality.
 */
static uint32_t
first_sure(const P2pHeads *heads, Side side)
{
	const P2pKeyVersion *versions = heads->set->versions;
	const P2pOrigin *origin = &side.last->version.dot.origin;
	uint32_t first = 0;

	for (uint32_t i = 0; &versions[i] < side.last; i++)
	{
		if ((heads->scratch[i] & side.bit) == 0 ||
			p2p_origin_equal(&versions[i].version.dot.origin, origin) ||
			!p2p_keyversion_in_past(&versions[i], side.last))
			continue;
		while (!p2p_origin_equal(&versions[first].version.dot.origin, origin) ||
			   !p2p_keyversion_in_past(&versions[i], &versions[first]))
			first++;
	}
	return first;
}

/* Return whether an update of the first side loses, given the columns that are undone so far. */
static bool
order_loses(const Order *order, P2pShape shape)
{
	for (uint32_t b = 0; b < shape.writes.length && b < sizeof order->undone.bytes; b++)
	{
		if ((shape.writes.bytes[b] & order->undone.bytes[b] & ~order->written.bytes[b]) != 0)
			return true;
	}
	return columns_meet(&order->read, shape.writes) || columns_meet(&order->undone, shape.reads);
}

/* Return whether an earlier update of the same side has the shape of update i. */
static bool
shape_is_repeated(const P2pHeads *heads, uint32_t i)
{
	P2pShape shape = shape_at(heads, i);

	for (uint32_t earlier = i; earlier-- > 0;)
	{
		if (update_sides(heads, earlier) == heads->scratch[i] &&
			bits_equal(shape_at(heads, earlier).writes, shape.writes) &&
			bits_equal(shape_at(heads, earlier).reads, shape.reads))
			return true;
	}
	return false;
}

/* Return the sides that have seen version i, or 0 if it has no shape. */
static uint8_t
update_sides(const P2pHeads *heads, uint32_t i)
{
	return heads->set->versions[i].has_shape ? heads->scratch[i] : 0;
}

static P2pShape
shape_at(const P2pHeads *heads, uint32_t i)
{
	return heads->shape_of(&heads->set->versions[i]);
}

static void
columns_add(Columns *columns, P2pColumnBits bits)
{
	for (uint32_t b = 0; b < bits.length && b < sizeof columns->bytes; b++)
		columns->bytes[b] |= bits.bytes[b];
}

static bool
columns_meet(const Columns *columns, P2pColumnBits bits)
{
	for (uint32_t b = 0; b < bits.length && b < sizeof columns->bytes; b++)
	{
		if ((columns->bytes[b] & bits.bytes[b]) != 0)
			return true;
	}
	return false;
}

static bool
columns_have(const Columns *columns, uint32_t c)
{
	return (columns->bytes[c / 8] >> c % 8 & 1) != 0;
}

/* Sets may differ in length, if a column was added between two updates. */
static bool
bits_equal(P2pColumnBits a, P2pColumnBits b)
{
	for (uint32_t i = 0; i < a.length || i < b.length; i++)
	{
		if ((i < a.length ? a.bytes[i] : 0) != (i < b.length ? b.bytes[i] : 0))
			return false;
	}
	return true;
}
