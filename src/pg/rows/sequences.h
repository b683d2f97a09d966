/*
 * sequences.h
 *	  Defines the sequences of this database so that each node uses values of its own.
 *	  core/p2p_sequence.c says which definitions these are.
 */
#ifndef RP_SEQUENCES_H
#define RP_SEQUENCES_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "p2p_sequence.h"

/* In a query: pg_class c is a permanent sequence, and does not belong to this extension. */
#define RP_IS_USER_SEQUENCE \
	"c.relkind = 'S' AND c.relpersistence = 'p' AND c.oid >= 16384 AND NOT EXISTS" \
	" (SELECT FROM pg_catalog.pg_namespace o WHERE o.oid = c.relnamespace" \
	" AND o.nspname = 'replp2p')"

/* Read the definition of a sequence. Returns false if there is no such sequence. */
bool rp_sequence_read(Oid relation, P2pSequence *sequence);

/*
 * Read the state of a sequence: its last value, and whether that was used. Reads it by its OID,
 * since a view could have taken its name. Needs a snapshot.
 */
void rp_sequence_state(Oid relation, int64 *last, bool *called);

/*
 * Raise a value to the greatest one that is stored in the columns which use an ascending sequence,
 * if the sequence has values after that. Returns whether the value, or a greater one, is stored.
 */
bool rp_sequence_skip_rows(Oid relation, int64 *value);

/*
 * Define sequences for a node that uses this number and step, and move each to its next value that
 * belongs to the node. Each is locked in SHARE ROW EXCLUSIVE mode until the transaction ends.
 *
 * which: a list of OIDs, also of relations that are not sequences; NIL = all. after_rows: also skip
 * the values that are stored in columns which use the sequence.
 */
void rp_sequences_divide(const List *which, uint32 number, uint32 step, bool after_rows);

/* What ALTER SEQUENCE sets. */
typedef struct RpSequenceChange
{
	int64 increment;  /* 0: none */
	bool restarts;    /* the next value */
	bool sets_limits; /* START, MINVALUE or MAXVALUE */
	bool sets_min;
	bool cycles;
	int64 min; /* the values that it allows, also by AS; else those of bigint */
	int64 max;
} RpSequenceChange;

/*
 * Restore the user's definition of a divided sequence before a command alters it, because the
 * command refers to that definition. The sequence must be divided again after the command.
 */
void rp_sequence_open(Oid relation, const RpSequenceChange *change);
/* Return whether a sequence that is not a pool is exhausted. */
bool rp_sequence_has_ended(Oid relation);
/*
 * Move the start and the current value of a sequence into its new limits. Call before running
 * another node's ALTER SEQUENCE, since these values differ between nodes. A sequence that is past
 * the new end becomes exhausted.
 */
void rp_sequence_fit(Oid relation, const RpSequenceChange *change);
/*
 * Handle the value with which another node continues a sequence. If the value is past the end of
 * the local sequence, return true, and mark the sequence as exhausted unless it is a pool.
 */
bool rp_sequence_pass(Oid relation, int64 value);
/*
 * Adjust a value that a user sets for a pool, so that it lies in this node's range. A value outside
 * of the range does not set the sequence back: the sequence continues after the values that are
 * stored. Returns false if the node has no range, or if no node could set this value. called is as
 * in setval(). With forwards, the sequence is never set back.
 */
bool rp_pool_set(Oid relation, bool forwards, int64 *value, bool *called);
/*
 * Restore the user's definition of every sequence. Waits no more than a second for each, and skips
 * those that are in use for longer.
 */
void rp_sequences_restore(void);

#endif /* RP_SEQUENCES_H */
