/*
 * p2p_sequence.h
 *	  How a sequence has to be defined on a node, so that it returns only values that belong to the
 *	  node's numbers (p2p_numbers.h).
 *
 * Value v belongs to number (v - 1) mod P2P_NUMBERS. A node with number n and step s uses the
 * values n + 1, n + 1 + s, n + 1 + 2s, ... So the first member begins with 1, as usual.
 *
 * A sequence with an increment above 1 keeps it. There a node uses a range of values.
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

/* Is this the definition that a node has given to a sequence? Or did a user define it? */
bool p2p_sequence_is_divided(const P2pSequence *sequence);
/* Has a node got a range of the values of this sequence? */
bool p2p_sequence_is_range(const P2pSequence *sequence);
/*
 * Can the nodes divide the values of a sequence among them? Only if a user has defined it without
 * CYCLE, and with enough values. With an increment above 1 also the limits must be the usual ones,
 * and below -1 it is impossible. Others stay as they are.
 */
bool p2p_sequence_can_be_divided(const P2pSequence *sequence);
/* Return the definition for a node, or for a database that is none (step 1). */
P2pSequence p2p_sequence_divide(const P2pSequence *sequence, uint32_t number, uint32_t step);
/*
 * Find the first value of a sequence that is not before a given one. Returns false if the
 * sequence ends before it.
 */
bool p2p_sequence_next(const P2pSequence *sequence, int64_t from, int64_t *value);

#endif /* P2P_SEQUENCE_H */
