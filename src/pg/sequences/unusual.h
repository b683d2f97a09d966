/*
 * unusual.h
 *	  Records the sequences that cannot be divided by their definition alone.
 */
#ifndef RP_SEQUENCES_UNUSUAL_H
#define RP_SEQUENCES_UNUSUAL_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "p2p_sequence.h"

/* Return whether a sequence gives values to a unique index of a replicated table. */
bool rp_sequence_fills_key(Oid relation);
/* Like rp_sequence_awaits_division(), but also for a small sequence that fills a key. */
bool rp_unusual_is_due(Oid relation, P2pSequence *sequence);

/* Let the ranges of an undivided pool begin at its position, which all nodes must agree on. */
void rp_unusual_block_choose(Oid relation, uint32 swap);
/* Record a sequence if it needs that. Divide it afterwards. */
void rp_unusual_record(Oid relation);
/* Remove the record of an undivided sequence, because its definition is about to change. */
void rp_unusual_forget(Oid relation);
/* After a command: ERROR if one of these sequences is undivided and fills a key, else warn of it.
 */
void rp_unusual_check(const List *sequences);

#endif /* RP_SEQUENCES_UNUSUAL_H */
