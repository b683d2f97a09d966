/*
 * p2p_sequence.h
 *	  How a sequence has to be defined on a node, so that it returns only values that belong to the
 *	  node's numbers (p2p_numbers.h).
 *
 * Value v belongs to number (v - 1) mod P2P_NUMBERS. A node with number n and step s uses the
 * values n + 1, n + 1 + s, n + 1 + 2s, ... So the first member begins with 1, as usual.
 *
 * A sequence with an increment above 1 keeps its increment. Each node then uses its own range of
 * values.
 *
 * The *first ids* of a sequence are an exception: they all belong to the node that has created it.
 */
#ifndef P2P_SEQUENCE_H
#define P2P_SEQUENCE_H

#include <stdbool.h>
#include <stdint.h>

/* The values first + 1 to first + P2P_NUMBERS * part of a pool are divided among the numbers. */
typedef struct P2pPoolBlock
{
	int64_t first;
	int64_t part; /* 0: there is no block */
} P2pPoolBlock;

/* The user's definition of a sequence, if it cannot be computed from the divided one. */
typedef struct P2pRecord
{
	int64_t increment; /* 0: no definition is recorded; there can still be a block */
	int64_t start;
	int64_t min;
	int64_t max;
	P2pPoolBlock block;
} P2pRecord;

/* What all nodes know about a sequence, such as its first ids. Its definition does not tell this.
 */
typedef struct P2pFirstIds
{
	bool exist;    /* only with increment 1 or -1; the next three fields need this */
	int64_t last;  /* no node but the creator generates this value, or one before it */
	int64_t start; /* the user's START */
	int64_t end;   /* the user's MAXVALUE, or MINVALUE if the sequence descends */
	uint32_t swap; /* in a pool, number n has the range of number n ^ swap */
	P2pRecord record;
} P2pFirstIds;

/* The definition of a sequence, as in pg_sequence. */
typedef struct P2pSequence
{
	int64_t start;
	int64_t increment;
	int64_t min;
	int64_t max;
	int64_t type_min; /* limits of its data type */
	int64_t type_max;
	bool cycle;
	P2pFirstIds first;
} P2pSequence;

/*
 * Return whether the definition is a result of p2p_sequence_divide(), so that the sequence
 * generates only one node's share of the values. Returns false for a user's own definition.
 */
bool p2p_sequence_is_divided(const P2pSequence *sequence);

/*
 * Return whether p2p_sequence_divide() has restricted the sequence to one node's contiguous range
 * of values. Sequences with an increment above 1 are divided in this way.
 */
bool p2p_sequence_is_range(const P2pSequence *sequence);

/*
 * Return whether p2p_sequence_divide() can divide a user's definition. It must have a record, or be
 * a usual one: with many values, far more with CYCLE, no increment below -1, and the default limits
 * if its increment is above 1.
 */
bool p2p_sequence_can_be_divided(const P2pSequence *sequence);
/* Return whether a user's definition has at least n values that the nodes could share. */
bool p2p_sequence_has_values(const P2pSequence *user, uint32_t n);
/* Return the record with which a user's definition can be divided. A usual one gets none. */
P2pRecord p2p_sequence_record(const P2pSequence *user);
/* Return whether a definition is divided according to its record. */
bool p2p_sequence_is_recorded(const P2pSequence *sequence);

/*
 * Return a block that begins at the position of a user's pool, or none if the pool needs none or
 * is too small. is_new: setval() may still move it, so the ranges must be large.
 */
P2pPoolBlock p2p_pool_block_choose(const P2pSequence *user, int64_t position, bool is_new);
/* Return whether the nodes keep their ranges if a divided pool gets this user's definition. */
bool p2p_pool_keeps_ranges(const P2pSequence *range, const P2pSequence *user);

/*
 * Return the definition with which a sequence generates only the values of one node. number and
 * step are those of the node's P2pNumberOwner. *sequence may be a user's definition, or may already
 * be divided. With step 1, the result is the undivided definition, for a database that is not a
 * node. With any other step, it has none of the first ids.
 */
P2pSequence p2p_sequence_divide(const P2pSequence *sequence, uint32_t number, uint32_t step);

/* Return whether value a comes after b, in the direction of a sequence. */
bool p2p_sequence_is_after(const P2pSequence *sequence, int64_t a, int64_t b);
/* Return the limit towards which a sequence moves. */
int64_t p2p_sequence_end(const P2pSequence *sequence);

/*
 * Return the first ids of a user's definition for its creator, which has this number. position is
 * the first value that the sequence has not given out.
 */
P2pFirstIds p2p_first_ids_choose(const P2pSequence *user, int64_t position, uint32_t number);
/*
 * Return the definition with which the creator generates the first ids of a user's definition. It
 * counts as divided. These ids must exist, and end after the start.
 */
P2pSequence p2p_first_ids_define(const P2pSequence *user);
/* Return whether a definition is a result of p2p_first_ids_define(). */
bool p2p_first_ids_are_held(const P2pSequence *sequence);
/* Return the value in the middle between the start of a sequence and a later value. */
int64_t p2p_sequence_middle(const P2pSequence *sequence, int64_t end);

/*
 * Set *value to the first value that the sequence generates at or after `from`, in the direction of
 * the sequence. Returns false if the sequence ends before reaching such a value.
 */
bool p2p_sequence_next(const P2pSequence *sequence, int64_t from, int64_t *value);

#endif /* P2P_SEQUENCE_H */
