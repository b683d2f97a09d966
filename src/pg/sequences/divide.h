/*
 * divide.h
 *	  Defines the sequences of this database so that each node uses values of its own.
 *	  core/p2p_sequence.c says which definitions these are.
 */
#ifndef RP_SEQUENCES_DIVIDE_H
#define RP_SEQUENCES_DIVIDE_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "p2p_sequence.h"

/* An SQL condition that is true if pg_class c is a permanent sequence outside of schema replp2p. */
#define RP_IS_USER_SEQUENCE \
	"c.relkind = 'S' AND c.relpersistence = 'p' AND c.oid >= 16384 AND NOT EXISTS" \
	" (SELECT FROM pg_catalog.pg_namespace o WHERE o.oid = c.relnamespace" \
	" AND o.nspname = 'replp2p')"

/*
 * A start beyond the range of integer, as text. A pool that starts there gets a range of bigint
 * values that a node cannot use up (core/p2p_sequence.c).
 */
#define RP_BIGINT_POOL_START "3000000001"

/* Return the OIDs of those relations in `which` that are sequences of users. NIL means all. */
List *rp_sequences_find(const List *which);

/*
 * Read the definition of a sequence from pg_sequence into *sequence. Return false if there is no
 * such sequence. The field `first` can be missing if the sequence is not divided.
 */
bool rp_sequence_read(Oid relation, P2pSequence *sequence);
/* Return whether a sequence exists, and has the definition of a node. */
bool rp_sequence_is_divided(Oid relation);
/* Return whether a definition is a divided one, and does not only look like it at first sight. */
bool rp_sequence_is_of_node(Oid relation);
/* Like rp_sequence_read(), but return whether the sequence is undivided, and could be divided. */
bool rp_sequence_awaits_division(Oid relation, P2pSequence *sequence);

/*
 * The lock for reading the state of a sequence. A weaker one would not exclude ALTER SEQUENCE,
 * whose commit removes the file that is being read.
 */
#define RP_SEQUENCE_READ_LOCK RowExclusiveLock

/*
 * Set *last and *called to the last_value and is_called of a sequence. The sequence is read by its
 * OID, since a view could have taken its name.
 */
void rp_sequence_state(Oid relation, int64 *last, bool *called);
/* Return the first value after those that a sequence has given out. */
int64 rp_sequence_position(Oid relation, const P2pSequence *sequence);

/* Return how much of the values between its limits a sequence has used, in percent. */
int32 rp_sequence_used_percent(const P2pSequence *sequence, int64 last);

/*
 * Raise *value to the greatest value that is stored in the columns which use an ascending sequence,
 * and return true. Return false and leave *value unchanged if all stored values are less than
 * *value. Also do so if the sequence has no values after the greatest stored one.
 */
bool rp_sequence_skip_rows(Oid relation, int64 *value);
/* Likewise for the holder of the first ids, which ignores the values after them. */
bool rp_sequence_skip_first_rows(Oid relation, int64 *value);

/*
 * *value and *called are the arguments of setval() for a divided sequence. If they would set it
 * back to values that its columns contain, replace them by its present state.
 */
void rp_sequence_spare_rows(Oid relation, int64 *value, bool *called);

/*
 * Alter sequences so that they return only values that belong to this node ("divide" them), and
 * move each to its next such value. number and step determine the node's values
 * (core/p2p_sequence.c). `which` lists the OIDs of the sequences, and may include other relations;
 * NIL means all sequences. If after_rows is true, also skip the values that are stored in the
 * columns which use a sequence. Each altered sequence is locked in SHARE ROW EXCLUSIVE mode until
 * the transaction ends. This node no longer holds their first ids afterwards.
 */
void rp_sequences_divide(const List *which, uint32 number, uint32 step, bool after_rows);
/* Likewise for one sequence, even if it is unlogged. */
void rp_sequence_divide(Oid relation, uint32 number, uint32 step);
/* Change a definition, and continue with a value. If that is after its end, the sequence ends. */
void rp_sequence_continue(Oid relation, const P2pSequence *to, int64 next);

/*
 * The options of an ALTER SEQUENCE command that matter for dividing the sequence among the nodes.
 */
typedef struct RpSequenceChange
{
	int64 increment;  /* INCREMENT BY; 0 if the command does not set it */
	bool restarts;    /* the command sets the next value (RESTART) */
	bool sets_limits; /* the command sets START, MINVALUE or MAXVALUE */
	bool sets_min;
	bool sets_start;
	bool sets_type;
	bool cycles;
	int64 start;
	/*
	 * min and max are the limits that the command sets, directly or by AS. They default to the
	 * limits of bigint.
	 */
	int64 min;
	int64 max;
} RpSequenceChange;

/*
 * Undo rp_sequences_divide() for one sequence before ALTER SEQUENCE runs, if the command needs the
 * user's own definition. change describes the command. The caller must divide the sequence again
 * after the command.
 */
void rp_sequence_undivide_for_alter(Oid relation, const RpSequenceChange *change);
/*
 * Return whether a sequence has no values left. Always false for a pool, which is a sequence that
 * the user has defined with an increment above 1.
 */
bool rp_sequence_has_ended(Oid relation);
/*
 * Move the start and the current value of a sequence into the new limits in change. Call before
 * running another node's ALTER SEQUENCE, since the start and the current value differ between
 * nodes. A sequence that is past the new end becomes exhausted.
 */
void rp_sequence_fit(Oid relation, const RpSequenceChange *change);
/*
 * Return whether value, with which another node continues an ascending sequence, is past the end of
 * the local sequence. If so, also mark the local sequence as exhausted, unless it is a pool. A pool
 * is a sequence that the user has defined with an increment above 1.
 */
bool rp_sequence_exhaust_if_passed(Oid relation, int64 value);
/*
 * Adjust *value and *called, the arguments of a user's setval() on a pool, so that the value lies
 * in this node's range. A pool is a sequence that the user has defined with an increment above 1;
 * each node has its own range of its values. A value outside of the range does not set the sequence
 * back. The sequence then continues after the values that are stored in tables. If forwards is
 * true, the sequence is never set back. Return false if the node has no range, or if no node could
 * set this value.
 */
bool rp_pool_set(Oid relation, bool forwards, int64 *value, bool *called);
/*
 * Let a sequence skip the values before `value`. A pool is treated as by rp_pool_set().
 * Checks no right, and a rollback does not undo it. Needs only the lock that nextval() takes.
 */
void rp_sequence_raise(Oid relation, int64 value);
/* Likewise, but set exactly this state. Does nothing if the value is outside of the limits. */
void rp_sequence_state_set(Oid relation, int64 last, bool called);
/* Set START WITH, unless the value is outside of the limits. */
void rp_sequence_start_set(Oid relation, int64 start);
/* Let all sessions forget the values that they have cached. */
void rp_sequence_caches_drop(Oid relation);
/*
 * Undo rp_sequences_divide() for every sequence, which restores the user's own definitions. Waits
 * at most a second for the lock on each sequence, and skips the sequence with a warning after that.
 */
void rp_sequences_restore(void);

#endif /* RP_SEQUENCES_DIVIDE_H */
