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
 */
#ifndef P2P_SEQUENCE_H
#define P2P_SEQUENCE_H

#include <stdbool.h>
#include <stdint.h>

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
} P2pSequence;

/* Return true if a node has divided the sequence, and false if this is a user's own definition. */
bool p2p_sequence_is_divided(const P2pSequence *sequence);
/* Is the sequence divided by giving the node a range of values? */
bool p2p_sequence_is_range(const P2pSequence *sequence);
/*
 * Can the nodes divide the values of a sequence among them? This requires a user's definition
 * without CYCLE and with enough values. An increment above 1 also requires the default limits, and
 * an increment below -1 is not supported. A sequence that cannot be divided is left unchanged.
 */
bool p2p_sequence_can_be_divided(const P2pSequence *sequence);
/* Return the definition for a node, or with step 1 for a database that is not a node. */
P2pSequence p2p_sequence_divide(const P2pSequence *sequence, uint32_t number, uint32_t step);
/*
 * Find the first value of a sequence that is not before `from`. Returns false if the sequence ends
 * before `from`.
 */
bool p2p_sequence_next(const P2pSequence *sequence, int64_t from, int64_t *value);

#endif /* P2P_SEQUENCE_H */
