/*
 * next_id.c
 *	  next_id(): unique, time-ordered ids, as an alternative to sequences.
 *
 *	  bits	 63	  62 ... 22		21 ... 12		11 ... 0
 *			  0	  milliseconds	number of node	counter
 *
 * The milliseconds begin with the year 2000, and end in 2069. The number is that of the node's
 * sequences (core/p2p_numbers.h), so no two members have the same number.
 *
 * Milliseconds and counter together only increase. If the clock goes back, or if more than 4096 ids
 * are wanted in one millisecond, they continue from the last one, ahead of the clock. The last id
 * is in shared memory, and is lost in a crash. So the sequence replp2p.id_limit stores a time that
 * no id has reached yet. A new limit is flushed before it is used. After a restart, the ids
 * continue from the limit.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "catalog/pg_sequence.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/fmgroids.h"
#include "utils/timestamp.h"

#include "node/shmem.h"
#include "query/catalog.h"
#include "sequences/next_id.h"
#include "sequences/numbers.h"

PG_FUNCTION_INFO_V1(rp_next_id);

#define COUNTER_BITS 12
#define NUMBER_BITS 10
/* The limit is raised by this much at a time, which costs a flush of the WAL. */
#define LIMIT_MS 10000

StaticAssertDecl(P2P_NUMBERS == 1 << NUMBER_BITS, "ids have room for each number");

/* Return this node's number. Each process reads it once for each node. */
static uint32
node_number(RpNode *node)
{
	static P2pOrigin known;
	static uint32 number;
	P2pOrigin self;

	LWLockAcquire(&node->lock, LW_SHARED);
	self = node->members[RP_SELF].origin;
	LWLockRelease(&node->lock);
	if (p2p_origin_equal(&known, &self))
		return number;
	if (!rp_numbers_own(&number, NULL))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("cannot execute replp2p.next_id(): this node has not joined yet"),
				errhint("Call replp2p.wait_for_ready() first."));
	known = self;
	return number;
}

/* Let the next id have at least this time, in milliseconds. */
static void
last_id_raise(RpNode *node, uint64 ms)
{
	uint64 last = pg_atomic_read_u64(&node->last_id->id);

	while (last < ms << COUNTER_BITS &&
		   !pg_atomic_compare_exchange_u64(&node->last_id->id, &last, ms << COUNTER_BITS))
		continue;
}

/* Store a limit beyond a time, in milliseconds. After a start, ids continue from the old limit. */
static void
limit_store(RpNode *node, Oid sequence, uint64 ms)
{
	uint64 limit;

	rp_catalog_run("SELECT last_value FROM replp2p.id_limit", SPI_OK_SELECT, NULL, 0);
	limit = (uint64) DatumGetInt64(rp_column(0, 1));
	if (pg_atomic_read_u64(&node->last_id->limit_ms) == 0)
		last_id_raise(node, limit);
	limit = Max(ms, limit) + LIMIT_MS;
	(void) OidFunctionCall2(F_SETVAL_REGCLASS_INT8, ObjectIdGetDatum(sequence),
							Int64GetDatum((int64) limit));
	XLogFlush(XactLastRecEnd);
	Assert(limit > pg_atomic_read_u64(&node->last_id->limit_ms));
	pg_atomic_write_u64(&node->last_id->limit_ms, limit);
}

/*
 * Raise the limit, unless another session has done so. The lock is released before the client gets
 * any message or error, because the client need not read it.
 */
static void
limit_raise(RpNode *node, uint64 ms)
{
	Oid sequence = rp_catalog_table("id_limit");
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	LockDatabaseObject(SequenceRelationId, sequence, 0, ExclusiveLock);
	PG_TRY();
	{
		if (pg_atomic_read_u64(&node->last_id->limit_ms) <= ms)
			limit_store(node, sequence, ms);
	}
	PG_FINALLY();
	{
		UnlockDatabaseObject(SequenceRelationId, sequence, 0, ExclusiveLock);
	}
	PG_END_TRY();
	rp_catalog_close(&catalog);
}

/* SQL: next_id() -> bigint. */
Datum
rp_next_id(PG_FUNCTION_ARGS)
{
	RpNode *node = rp_node_required();
	uint64 now = (uint64) (GetCurrentTimestamp() / 1000) << COUNTER_BITS;
	uint64 number;
	uint64 last;
	uint64 next;

	(void) fcinfo;
	PreventCommandIfReadOnly("replp2p.next_id()");
	PreventCommandDuringRecovery("replp2p.next_id()");
	number = node_number(node);
	do
	{
		last = pg_atomic_read_u64(&node->last_id->id);
		next = Max(last + 1, now);
		while (next >> COUNTER_BITS >= pg_atomic_read_u64(&node->last_id->limit_ms))
		{
			limit_raise(node, next >> COUNTER_BITS);
			last = pg_atomic_read_u64(&node->last_id->id);
			next = Max(last + 1, now);
		}
	} while (!pg_atomic_compare_exchange_u64(&node->last_id->id, &last, next));
	PG_RETURN_INT64((int64) ((next >> COUNTER_BITS) << (COUNTER_BITS + NUMBER_BITS) |
							 number << COUNTER_BITS | (next & ((1 << COUNTER_BITS) - 1))));
}
