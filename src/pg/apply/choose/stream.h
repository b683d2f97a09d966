/*
 * stream.h
 *	  The transactions of one origin, read from its change log one after the other.
 */
#ifndef RP_APPLY_STREAM_H
#define RP_APPLY_STREAM_H

#include "postgres.h"

#include "node/shmem.h"
#include "rows/relation.h"
#include "server/compat_version.h"

/* A reader that returns the transactions of one origin from its change log, change by change. */
typedef struct RpStream RpStream;

/*
 * Create a stream that reads the change log of the origin in slot. The stream lives as long as the
 * process.
 */
RpStream *rp_stream_create(RpNode *node, int slot);
/*
 * Position stream at transaction after_seq + 1, which becomes its current transaction. Return false
 * if the log does not have the transaction yet. Otherwise set *begin to its BEGIN and *deps to its
 * deps, which are valid until the next call. The first part of a large transaction is enough;
 * rp_stream_has() tells whether all parts have arrived. Repeating the call is cheap. Raises an
 * ERROR if the log cannot be read.
 */
bool rp_stream_peek(RpStream *stream, uint64 after_seq, P2pBegin *begin, const P2pVector **deps);

/* What rp_stream_step() has read. */
typedef enum RpStreamStep
{
	RP_STREAM_CHANGE, /* rp_stream_change() returns it */
	RP_STREAM_COMMIT,
	RP_STREAM_AWAITED /* nothing: the transaction's next part has not arrived yet */
} RpStreamStep;

/*
 * Read on in the stream's current transaction, without looking up a table. rp_stream_make_durable()
 * does not cover a transaction that was read in this way.
 */
RpStreamStep rp_stream_step(RpStream *stream);
/* Go back to the beginning of the current transaction. It must not be large. */
void rp_stream_rewind(RpStream *stream);

/* One change of a transaction, as rp_stream_next() returns it. */
typedef struct RpStreamItem
{
	P2pTag tag;
	uint64 change; /* number of the change in its transaction, from 1 */
	bool awaited;  /* the transaction's next part has not arrived yet; no other field is set */
	bool skipped;  /* the change is to be skipped (rp_stream_skip); the fields below are not set */
	/* the change's table; NULL if the table was dropped, so that the change is ignored */
	RpRelationMap *map;
	const P2pValue *old_values; /* the old row as it was sent; NULL if the change has none */
	const P2pValue *new_values;
	bool is_loaded; /* see P2pItem */
	P2pInsertKind insert_kind;
	List *truncated; /* for a TRUNCATE, the maps (RpRelationMap *) of its tables */
	uint8 truncate_flags;
} RpStreamItem;

/*
 * Read the next change of the stream's current transaction (rp_stream_peek) into *item. Return
 * false at the transaction's COMMIT. For INSERT, UPDATE and DELETE, item->map and the values are
 * set. For TRUNCATE, item->truncated lists the tables that exist on this node. The tables are
 * locked as the change requires. If a lock is not free and may_wait is false, raise an ERROR
 * (rp_relation_fail_busy). Call in a transaction.
 */
bool rp_stream_next(RpStream *stream, bool may_wait, RpStreamItem *item);
/*
 * Make sure that the next local commit cannot be more durable than the batches that it applies. seq
 * is the last transaction in that commit. Call before each commit, because a stream also reads
 * batches that are not flushed yet. A small batch is written to the WAL. For larger batches, this
 * waits until the log is flushed. If that takes too long, it raises a serialization failure, and
 * the transaction must be retried.
 */
void rp_stream_make_durable(RpStream *stream, uint64 seq);
/*
 * Return whether the stream's current transaction (rp_stream_peek) is spread over several batches.
 */
bool rp_stream_is_large(RpStream *stream);
/* Return whether the stream's log has at least n complete transactions after after_seq. */
bool rp_stream_has(RpStream *stream, uint64 after_seq, uint64 n);
/*
 * Raise an ERROR which says that the log ends before the COMMIT of the stream's current
 * transaction. Call this if the transaction was expected to be complete.
 */
pg_noreturn void rp_stream_fail_incomplete(RpStream *stream);
/*
 * Return whether the next part of the current transaction has arrived. Call after rp_stream_next()
 * has returned an item with awaited set.
 */
bool rp_stream_part_has_come(RpStream *stream);
/*
 * Make rp_stream_next() mark n changes of the current transaction as skipped. changes has their
 * numbers (from 1) in ascending order. The array must remain valid until the transaction ends.
 */
void rp_stream_skip(RpStream *stream, const uint64 *changes, int n);
/*
 * Make the stream look up its local tables again at their next use. Call after the current
 * transaction has changed the schema.
 */
void rp_stream_tables_changed(RpStream *stream);
/*
 * Discard the stream's position, so that the next rp_stream_peek() seeks in the log again. Call
 * after an error.
 */
void rp_stream_reset(RpStream *stream);

/*
 * The change that a stream has read last, as the origin sent it. The pointers refer to memory of
 * the stream.
 */
typedef struct RpStreamChange
{
	uint64 change; /* number of the change in its transaction, from 1 */
	P2pTag tag;
	P2pInsertKind insert_kind; /* see P2pItem */
	/*
	 * The origin's description of the table; the first one for a TRUNCATE.
	 */
	const P2pRelation *relation;
	uint64 description; /* changes of a stream with the same number have the same `relation` */
	const P2pValue *old_values; /* the old row; NULL if the change has none */
	const P2pValue *new_values;
} RpStreamChange;

/*
 * Set *change to the change that stream has read last. Return false if there is none, or if the
 * stream was reset since.
 */
bool rp_stream_change(RpStream *stream, RpStreamChange *change);

/* A table of a change, in a form that outlasts the abort of its transaction. */
typedef struct RpStreamTable
{
	P2pRelation described; /* without its columns */
	/* the transaction has changed the schema, so the names are not valid after its abort */
	bool is_resolved;
	Oid relid; /* then: the result of rp_translate_table() */
} RpStreamTable;

/*
 * Return the tables of the change that stream has read last, as a list of RpStreamTable *. Only a
 * TRUNCATE has several. Also copies the deps of its transaction.
 */
List *rp_stream_tables(RpStream *stream, P2pVector *deps);
/*
 * Return the stamp of the transaction that rp_stream_peek() found last, or 0 if it has found none
 * since the stream was reset.
 */
P2pStamp rp_stream_stamp(RpStream *stream);

/* Return the tenure that the transaction from rp_stream_peek() names, or 0. */
uint64 rp_stream_tenure(const RpStream *stream);

/* Whether this apply worker has started for a rewind (join/rewind/rewind.c). */
extern bool rp_apply_rewinds;

#endif /* RP_APPLY_STREAM_H */
