/*
 * first_held.h
 *	  The definition of a sequence on the node that holds its first ids (first_ids.c).
 */
#ifndef RP_SEQUENCES_FIRST_HELD_H
#define RP_SEQUENCES_FIRST_HELD_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Return whether this node holds the first ids of a sequence. */
bool rp_first_ids_are_held(Oid relation);
/* Return the other sequences of a list. rp_sequences_divide() would end the first ids. */
List *rp_first_ids_omit(const List *sequences);
/* Give an undivided sequence the holder's definition, unless it is past its first ids. */
void rp_first_ids_hold(Oid relation);
/* Return whether a locked sequence has used half of the first ids that this node holds. */
bool rp_first_ids_run_out(Oid relation);

#endif /* RP_SEQUENCES_FIRST_HELD_H */
