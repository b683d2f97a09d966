/*
 * first_ids.h
 *	  Lets the node that has created a sequence count 1, 2, 3.
 */
#ifndef RP_SEQUENCES_FIRST_IDS_H
#define RP_SEQUENCES_FIRST_IDS_H

#include "postgres.h"

#include "sequences/marks.h"

/* Take the first ids of a sequence that this transaction has created. Needs an open catalog. */
void rp_first_ids_claim(Oid relation, uint32 number);
/*
 * On the holder, give up the first ids after `last`, and tell the other nodes. If the sequence is
 * past that value, give up all that are left.
 */
void rp_first_ids_shorten(Oid relation, int64 last);
/* Follow the message RP_MARK_FIRST_IDS about a sequence. is_new: it waits for the commit. */
void rp_first_ids_receive(Oid relation, const RpSentMark *mark, bool is_new);

/* If this node holds the first ids, continue after them, with the values of its numbers. */
void rp_first_ids_end(Oid relation);
/* Do that if the sequence is about to be set to a value after them. */
void rp_first_ids_pass(Oid relation, int64 value);
/* Like rp_first_ids_end(), for a worker. Return false if the sequence is busy. */
bool rp_first_ids_try_end(Oid relation);

#endif /* RP_SEQUENCES_FIRST_IDS_H */
