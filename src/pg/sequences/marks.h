/*
 * marks.h
 *	  Tells the other members how far the sequences of this node have come.
 */
#ifndef RP_SEQUENCES_MARKS_H
#define RP_SEQUENCES_MARKS_H

#include "postgres.h"

#include "executor/tuptable.h"

/*
 * Publish a new mark for each sequence that is close to its last one. `number` is this node's
 * sequence number. Return false if a sequence was locked, so that the caller must retry. Call in a
 * transaction that can write.
 */
bool rp_marks_publish(uint32 number);
/* Keep the mark in a row of replp2p.sent_sequence_marks that another member has sent. */
void rp_mark_receive(TupleTableSlot *row);
/* Move the sequences with these OIDs beyond the marks of all members. */
void rp_marks_skip(const List *sequences);

#endif /* RP_SEQUENCES_MARKS_H */
