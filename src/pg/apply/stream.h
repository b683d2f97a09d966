/*
 * stream.h
 *	  The transactions of one origin, read from its change log one after the other.
 */
#ifndef RP_APPLY_STREAM_H
#define RP_APPLY_STREAM_H

#include "postgres.h"

#include "node/shmem.h"
#include "rows/relation.h"

typedef struct RpStream RpStream;

/* Create the stream of an origin. */
RpStream *rp_stream_create(RpNode *node, int slot);
/*
 * Move to transaction after_seq + 1 and return its BEGIN, with its deps in *deps, valid until the
 * next call. Return false if it is not here yet. Repeating the call is cheap. The first part of a
 * large transaction is enough; rp_stream_has() tells whether all of it is here. ERROR if the log
 * cannot be read.
 */
bool rp_stream_peek(RpStream *stream, uint64 after_seq, P2pBegin *begin, const P2pVector **deps);

/* One change of a transaction. */
typedef struct RpStreamItem
{
	P2pTag tag;
	uint64 change;              /* its number in the transaction, from 1 */
	bool awaited;               /* the next part is not here yet; nothing else is set */
	bool skipped;               /* to be skipped (rp_stream_skip); nothing below is set */
	RpRelationMap *map;         /* NULL: the table was dropped, and the change does not count */
	const P2pValue *old_values; /* NULL if there are none */
	const P2pValue *new_values;
	List *truncated; /* RpRelationMap * */
	uint8 truncate_flags;
} RpStreamItem;

/*
 * Read the next item of the transaction that was peeked. Return false at its COMMIT. Call in a
 * transaction.
 *
 * For INSERT, UPDATE and DELETE, map and the values are set. For TRUNCATE, truncated lists the
 * tables that exist here. The tables are locked as the change requires. ERROR (rp_relation_busy) if
 * a lock is not free and may_wait is false.
 */
bool rp_stream_next(RpStream *stream, bool may_wait, RpStreamItem *item);
/*
 * Make sure that the log up to seq, the last transaction of the next commit, is durable if the
 * commit is. Call before each commit, because a stream reads what is not durable yet. For large
 * batches, this waits until the log is flushed. ERROR (serialization failure, to be retried) if
 * that takes too long.
 */
void rp_stream_secure(RpStream *stream, uint64 seq);
/* Return whether the transaction that was peeked is spread over several batches. */
bool rp_stream_is_large(RpStream *stream);
/* Return whether the log has at least n whole transactions after after_seq. */
bool rp_stream_has(RpStream *stream, uint64 after_seq, uint64 n);
/* Raise an ERROR: the transaction should be here as a whole, but the log ends before its COMMIT. */
pg_noreturn void rp_stream_has_no_end(RpStream *stream);
/* After an awaited item: return whether the part is here now. */
bool rp_stream_part_has_come(RpStream *stream);
/*
 * Skip these changes of the transaction that was peeked. They are given by their numbers,
 * ascending, in an array that must remain valid until the transaction ends.
 */
void rp_stream_skip(RpStream *stream, const uint64 *changes, int n);
/* Look up the tables of the current transaction again, because it has changed the schema. */
void rp_stream_tables_changed(RpStream *stream);
/* Forget the position. Call after an error. */
void rp_stream_reset(RpStream *stream);

/* The change that was read last, as it is in the log. It points into memory of the stream. */
typedef struct RpStreamChange
{
	uint64 change; /* its number in the transaction, from 1 */
	P2pTag tag;
	const P2pRelation *relation; /* for a TRUNCATE, the first one; see rp_stream_truncated */
	const P2pValue *old_values;  /* NULL if there are none */
	const P2pValue *new_values;
} RpStreamChange;

/* Return the change that was read last. False: there is none, or the stream was reset. */
bool rp_stream_change(RpStream *stream, RpStreamChange *change);
/* Return the n-th table of that change, from 0, if it is a TRUNCATE. NULL: there are no more. */
const P2pRelation *rp_stream_truncated(RpStream *stream, uint32 n);
/* Return the stamp of the transaction that was peeked; 0: none since the last reset. */
P2pStamp rp_stream_stamp(RpStream *stream);

#endif /* RP_APPLY_STREAM_H */
