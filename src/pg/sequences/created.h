/*
 * created.h
 *	  Divides a new sequence only when its transaction commits.
 */
#ifndef RP_SEQUENCES_CREATED_H
#define RP_SEQUENCES_CREATED_H

#include "postgres.h"

#include "executor/tuptable.h"
#include "nodes/pg_list.h"

/* A sequence that this transaction has created. It may have been dropped or rolled back since. */
typedef struct RpCreated
{
	Oid relation;
	bool is_set;       /* setval() was called */
	int64 moved_from;  /* a pool's furthest position near its start before it was moved, or 0 */
	int64 before_fill; /* its position before the last ADD COLUMN (fill.c) */
} RpCreated;

/* Let an undivided sequence wait for the commit. Return false if other nodes may know it. */
bool rp_created_add(Oid relation, bool was_unlogged);
/* Return the entry of a sequence that waits for the commit, or NULL. */
RpCreated *rp_created_find(Oid relation);
/* Return all entries. */
const List *rp_created_all(void);
/* Call this before setval() or ALTER SEQUENCE changes any sequence. */
void rp_created_move_note(Oid relation, bool by_setval);
/* Divide the sequences before a commit. is_sent: the transaction sends commands to other nodes. */
void rp_created_commit(bool is_sent);
/* Follow a row of replp2p.sent_sequence_marks. Return false unless it is about first ids. */
bool rp_created_receive(TupleTableSlot *row);
/* Call this at the end of a transaction. */
void rp_created_reset(void);

#endif /* RP_SEQUENCES_CREATED_H */
