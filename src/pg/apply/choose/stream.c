/*
 * stream.c
 *	  Reads the transactions of one origin from its change log, one after the other.
 *
 * A stream unpacks the body of one batch at a time and returns its items one by one. A large
 * transaction is spread over several batches, its parts. Each part has its own table descriptions
 * and repeats the BEGIN. A stream also reads the first parts of a transaction whose last part is
 * not here yet (early.c). That is safe because the origin has signed the bytes, and they are the
 * same whichever node sends them. After an error, or when the log has been opened again for
 * writing, the stream is reset and the next peek seeks its place again.
 *
 * A stream reads what gossip has written, even if it is not flushed yet. But a batch must not be
 * less durable than the commit that applies it. So rp_stream_make_durable() runs before each
 * commit, and handles each batch from which the local transaction has applied changes:
 *
 *	  already durable					nothing to do
 *	  one small transaction				its bytes go into the WAL before the commit record, which
 *										is durable only after them (wal/batch_note.c)
 *	  anything else						the commit waits for the flush of the log, which gossip
 *										begins at once (gossip/pull_store.c). Writing all that
 *										to the WAL, too, would cost as much
 *
 * A stream passes over the changes of a void transaction, and those that a rewind copies. Such a
 * transaction still commits, so that all vectors advance as usual.
 *
 * A commit group may continue in the next batch. A stream keeps the bytes of one batch
 * only, so it secures a batch before it reads the next one.
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/latch.h"
#include "utils/memutils.h"

#include "apply/choose/stream.h"
#include "log/changelog.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/workers/worker.h"
#include "schema/closure/gate.h"
#include "schema/late_rows/translate.h"
#include "support/monotonic.h"
#include "support/wait.h"
#include "tables/replicated.h"
#include "wal/batch_note.h"
#include "wal/wal_note.h"

/*
 * How long a commit waits for the log to be flushed. It holds locks meanwhile, so after this time
 * the transaction is rolled back. It is applied again once the log is durable.
 */
#define STORED_TIMEOUT_US ((int64) 2000000)

/*
 * Hint of errors that end when gossip has completed the log from another member, or the file is
 * restored. Only if both are impossible must the node join again.
 */
#define RESTORE_HINT \
	"The transaction is retried automatically, and other members are asked for it. " \
	"If the error persists, restore the files of the change log from a backup of this data " \
	"directory. If there is none, and no member has the transaction any more (oldest_seq in " \
	"replp2p.stat_log there), save what only this node has, call replp2p.leave_group(), and join " \
	"again with an empty database."

struct RpStream
{
	RpNode *node;
	int slot;
	P2pOrigin origin;
	MemoryContext context;      /* for the life of the stream */
	MemoryContext body_context; /* reset with each body */
	RpLogReader *log;
	uint64 opened; /* RpLogExtent.opened, as it was before we began to read */
	P2pBatch batch;
	P2pBlock bytes;     /* the current batch as in the log; NULL: no longer in memory */
	bool in_use;        /* a transaction that ends in the batch is part of the next commit */
	uint64 noted_seq;   /* batches up to this seq that were not durable are in the WAL */
	uint64 secured_seq; /* up to here all is durable or noted, or awaited_seq covers it */
	uint64 awaited_seq; /* the commit waits until the log is durable up to here */
	P2pBodyReader body;
	void *body_memory;
	P2pItem item;
	P2pRelation *described; /* by relno of the current body */
	uint64 descriptions;    /* plus a relno: a number that no other body uses */
	RpRelationMap **maps;   /* by relno; looked up on first use in each transaction */
	uint64 *maps_generation;
	bool has_altered;  /* the transaction has changed the schema */
	Oid *tables;       /* by relno, since then */
	uint64 generation; /* counts transactions; tells which of maps are current */
	uint64 unsure_seq; /* read only what is durable until that reaches this seq */
	bool positioned;   /* the log reader has a position */
	bool in_body;
	bool peeked; /* item is the BEGIN of transaction peeked_seq */
	uint64 peeked_seq;
	P2pBegin begin;         /* of the peeked transaction */
	size_t begin_end;       /* position after its BEGIN in the body */
	uint32 begin_relations; /* number of table descriptions before that position */
	P2pStamp stamp;         /* of the peeked transaction; 0 after a reset */
	uint64 change;          /* number of the last change read of that transaction, from 1 */
	bool is_passed;         /* most of its changes are left out */
	bool at_change;         /* item is that change */
	const uint64 *skips;    /* numbers of further changes to skip, ascending */
	int nskips;
	P2pVector deps;
};

bool rp_apply_rewinds = false;

static bool stream_next_body(RpStream *stream);
static P2pItem *stream_next_item(RpStream *stream);
static RpRelationMap *stream_map(RpStream *stream, uint32 relno, LOCKMODE lock, bool may_wait);
static uint64 stored_seq(RpStream *stream);
static RpLogLimit stream_read_limit(RpStream *stream);
static void batch_secure(RpStream *stream);
static void wait_stored(RpStream *stream, uint64 seq);

RpStream *
rp_stream_create(RpNode *node, int slot)
{
	MemoryContext context =
		AllocSetContextCreate(TopMemoryContext, "replp2p stream", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(context);
	RpStream *stream = palloc0(sizeof(RpStream));

	Assert(slot > RP_SELF && slot < RP_MAX_MEMBERS);
	stream->node = node;
	stream->slot = slot;
	stream->origin = node->members[slot].origin;
	stream->context = context;
	stream->body_context =
		AllocSetContextCreate(context, "replp2p stream body", ALLOCSET_DEFAULT_SIZES);
	stream->body_memory = palloc(p2p_body_reader_memory());
	stream->described = palloc0(sizeof(P2pRelation) * P2P_MAX_BODY_RELATIONS);
	stream->maps = palloc0(sizeof(RpRelationMap *) * P2P_MAX_BODY_RELATIONS);
	stream->tables = palloc0_array(Oid, P2P_MAX_BODY_RELATIONS);
	stream->maps_generation = palloc0(sizeof(uint64) * P2P_MAX_BODY_RELATIONS);
	MemoryContextSwitchTo(old);
	return stream;
}

void
rp_stream_reset(RpStream *stream)
{
	if (stream->log)
		rp_log_close_reader(stream->log);
	stream->log = NULL;
	stream->bytes.bytes = NULL;
	stream->in_use = false;
	stream->awaited_seq = 0;
	stream->positioned = false;
	stream->in_body = false;
	stream->peeked = false;
	stream->stamp = 0;
	stream->change = 0;
	stream->at_change = false;
	stream->nskips = 0;
}

/* Return the seq up to which the log is durable. */
static uint64
stored_seq(RpStream *stream)
{
	return rp_origin_progress(stream->node, stream->slot).stored_seq;
}

/*
 * Return how far the log can be read. This includes what is still being flushed, unless a commit
 * has waited too long for that.
 */
static RpLogLimit
stream_read_limit(RpStream *stream)
{
	RpOriginProgress log;

	/* this runs several times for each transaction, so copy only the first fields */
	rp_progress_read(stream->node, &log, &stream->node->progress->origins[stream->slot],
					 offsetof(RpOriginProgress, written_stamp));
	if (log.stored_seq >= stream->unsure_seq && log.written_seq >= log.stored_seq)
		return (RpLogLimit) {log.written_seq, log.written_parts};
	return (RpLogLimit) {log.stored_seq, 0};
}

void
rp_stream_make_durable(RpStream *stream, uint64 seq)
{
	Assert(IsTransactionState());
	if (stream->in_use)
		batch_secure(stream);
	if (stream->awaited_seq > 0)
		wait_stored(stream, stream->awaited_seq);
	stream->awaited_seq = 0;
	stream->in_use = false;
	Assert(stream->secured_seq >= seq);
}

/*
 * Make sure that the current batch is durable if our next commit is: write it to the WAL, or set
 * awaited_seq so that the commit waits.
 */
static void
batch_secure(RpStream *stream)
{
	uint64 last_seq = stream->batch.span.last_seq;

	stream->secured_seq = last_seq;
	if (stored_seq(stream) >= last_seq)
		return;
	if (!rp_wal_note_takes(&stream->batch))
	{
		stream->awaited_seq = last_seq;
		return;
	}
	if (stream->noted_seq >= last_seq &&
		rp_log_extent(stream->node, stream->slot).opened == stream->opened)
		return;
	if (!rp_batch_note(stream->node, stream->slot, stream->opened, last_seq, &stream->bytes))
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("change log was reopened while it was being read"));
	stream->noted_seq = last_seq;
}

/* Wait until the log is durable up to seq. ERROR after STORED_TIMEOUT_US. */
static void
wait_stored(RpStream *stream, uint64 seq)
{
	int64 until = rp_monotonic_us() + STORED_TIMEOUT_US;

	while (stored_seq(stream) < seq)
	{
		int64 left_us = until - rp_monotonic_us();

		ResetLatch(MyLatch);
		if (stored_seq(stream) >= seq)
			break;
		if (left_us <= 0)
		{
			stream->unsure_seq = seq;
			ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
					errmsg("timed out while waiting for the change log to be synced"));
		}
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH,
						 rp_timeout_ms(left_us), rp_wait_event(RP_WAIT_BATCHES));
		CHECK_FOR_INTERRUPTS();
	}
}

bool
rp_stream_peek(RpStream *stream, uint64 after_seq, P2pBegin *begin, const P2pVector **deps)
{
	RpLogLimit limit = stream_read_limit(stream);
	uint64 opened = rp_log_extent(stream->node, stream->slot).opened;

	if (limit.seq < after_seq || (limit.seq == after_seq && limit.parts == 0))
		return false;
	if (stream->peeked && stream->peeked_seq != after_seq + 1)
		rp_stream_reset(stream);
	/* rp_batch_note() would refuse bytes that were read before the log was opened again */
	if (stream->opened != opened && !stream->in_use && stream->awaited_seq == 0)
		rp_stream_reset(stream);
	if (!stream->positioned)
	{
		MemoryContext old = MemoryContextSwitchTo(stream->context);

		if (stream->opened != opened)
			stream->noted_seq = 0;
		stream->opened = opened;
		stream->log = rp_log_open_reader(stream->node->dboid, &stream->origin);
		MemoryContextSwitchTo(old);
		if (!rp_log_seek(stream->log, after_seq, 0, false))
		{
			rp_stream_reset(stream);
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("transaction " UINT64_FORMAT " is missing from the change log",
						   after_seq + 1),
					errhint(RESTORE_HINT));
		}
		stream->positioned = true;
	}
	while (!stream->peeked)
	{
		P2pItem *item = stream_next_item(stream);

		if (item == NULL)
			return false;
		if (item->tag != P2P_TAG_BEGIN || item->begin.seq <= after_seq)
			continue;
		if (item->begin.seq != after_seq + 1)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("expected transaction " UINT64_FORMAT
						   " in the change log, found " UINT64_FORMAT,
						   after_seq + 1, item->begin.seq),
					errhint(RESTORE_HINT));
		stream->peeked = true;
		stream->peeked_seq = item->begin.seq;
		stream->begin = item->begin;
		stream->begin_end = stream->body.reader.pos;
		stream->begin_relations = stream->body.nrelations;
		if (stream->batch.span.partial)
			stream->deps = stream->body.deps; /* a copy, since each part replaces the body */
		stream->generation++;
		stream->stamp = item->begin.stamp;
		stream->change = 0;
		stream->nskips = 0;
		stream->has_altered = false;
	}
	*begin = stream->begin;
	*deps = stream->batch.span.partial ? &stream->deps : &stream->body.deps;
	return true;
}

/* Unpack the next batch. Return false if there is none yet. */
static bool
stream_next_body(RpStream *stream)
{
	RpLogLimit limit = stream_read_limit(stream);
	P2pBlock body;
	P2pStatus status;

	if (stream->in_use)
		batch_secure(stream);
	stream->bytes.bytes = NULL;
	status = rp_log_read_to(stream->log, &limit, &stream->bytes, &stream->batch);
	if (status == P2P_END)
		return false;
	stream->in_use = false;
	if (status == P2P_OK)
		status = rp_log_unpack(stream->log, &stream->batch, &body);
	if (status != P2P_OK)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("could not read change log: %s", p2p_status_text(status)));
	MemoryContextReset(stream->body_context);
	stream->descriptions += P2P_MAX_BODY_RELATIONS;
	p2p_body_reader_init(&stream->body, stream->body_memory, body.bytes, body.length,
						 &stream->batch.deps);
	stream->in_body = true;
	return true;
}

/*
 * Return the next item that is not a table description, from further batches if need be. NULL:
 * there is none yet.
 */
static P2pItem *
stream_next_item(RpStream *stream)
{
	for (;;)
	{
		P2pStatus status;

		stream->at_change = false;
		if (!stream->in_body && !stream_next_body(stream))
			return NULL;
		status = p2p_body_next(&stream->body, &stream->item);
		if (status == P2P_END)
		{
			stream->in_body = false;
			continue;
		}
		if (status != P2P_OK)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("malformed batch in change log: %s", p2p_status_text(status)));
		if (stream->item.tag == P2P_TAG_RELATION)
		{
			P2pRelation *copy = &stream->described[stream->item.relation.relno];
			Size size = sizeof(P2pColumn) * Max(stream->item.relation.ncolumns, 1);

			*copy = stream->item.relation;
			copy->columns = MemoryContextAlloc(stream->body_context, size);
			memcpy(copy->columns, stream->item.relation.columns, size);
			stream->maps_generation[copy->relno] = 0;
			stream->tables[copy->relno] = InvalidOid;
			continue;
		}
		return &stream->item;
	}
}

/*
 * Return the map of a table of the current body, and lock the table. Both are done once for each
 * transaction, except that a stronger lock is always taken.
 */
static RpRelationMap *
stream_map(RpStream *stream, uint32 relno, LOCKMODE lock, bool may_wait)
{
	if (stream->maps_generation[relno] != stream->generation || lock != RowExclusiveLock)
	{
		RpSlotVersion version = {(uint16) stream->slot, stream->peeked_seq, stream->stamp};
		const P2pVector *deps = stream->batch.span.partial ? &stream->deps : &stream->body.deps;

		if (stream->has_altered)
			stream->tables[relno] = rp_translate_table(&stream->described[relno], &version, deps);
		stream->maps[relno] =
			rp_translate_map(&stream->described[relno], &version, deps, lock, may_wait);
		stream->maps_generation[relno] = stream->generation;
	}
	return stream->maps[relno];
}

void
rp_stream_tables_changed(RpStream *stream)
{
	stream->generation++;
	stream->has_altered = true;
	memset(stream->tables, 0, sizeof(Oid) * P2P_MAX_BODY_RELATIONS);
}

void
rp_stream_skip(RpStream *stream, const uint64 *changes, int n)
{
	Assert(stream->peeked && stream->change == 0);
	stream->skips = changes;
	stream->nskips = n;
}

/* Return whether to skip the change that was just read. Changes and skips are both ascending. */
static bool
change_is_skipped(RpStream *stream)
{
	while (stream->nskips > 0 && stream->skips[0] < stream->change)
	{
		stream->skips++;
		stream->nskips--;
	}
	return stream->nskips > 0 && stream->skips[0] == stream->change;
}

bool
rp_stream_change(RpStream *stream, RpStreamChange *out)
{
	uint32 relno;

	if (!stream->at_change)
		return false;
	relno = stream->item.tag == P2P_TAG_TRUNCATE ? stream->body.relnos[0] : stream->item.relno;
	out->change = stream->change;
	out->tag = stream->item.tag;
	out->insert_kind = stream->item.insert_kind;
	out->relation = &stream->described[relno];
	out->description = stream->descriptions + relno;
	out->old_values = stream->item.has_old ? stream->body.old_values : NULL;
	out->new_values = stream->item.tag != P2P_TAG_DELETE && stream->item.tag != P2P_TAG_TRUNCATE
						  ? stream->body.new_values
						  : NULL;
	return true;
}

List *
rp_stream_tables(RpStream *stream, P2pVector *deps)
{
	bool truncates = stream->item.tag == P2P_TAG_TRUNCATE;
	List *tables = NIL;

	Assert(stream->at_change);
	*deps = stream->batch.span.partial ? stream->deps : stream->body.deps;
	for (uint32 i = 0; i < (truncates ? stream->item.nrelnos : 1); i++)
	{
		uint32 relno = truncates ? stream->body.relnos[i] : stream->item.relno;
		RpStreamTable *table = palloc_object(RpStreamTable);

		*table = (RpStreamTable) {stream->described[relno], stream->has_altered,
								  stream->has_altered ? stream->tables[relno] : InvalidOid};
		table->described.columns = NULL;
		tables = lappend(tables, table);
	}
	return tables;
}

P2pStamp
rp_stream_stamp(RpStream *stream)
{
	return stream->stamp;
}

bool
rp_stream_is_large(RpStream *stream)
{
	return stream->batch.span.partial;
}

bool
rp_stream_has(RpStream *stream, uint64 after_seq, uint64 n)
{
	return stream_read_limit(stream).seq >= after_seq + n;
}

bool
rp_stream_part_has_come(RpStream *stream)
{
	RpLogLimit limit = stream_read_limit(stream);

	Assert(stream->peeked && !stream->in_body && !stream->batch.span.final);
	return limit.seq >= stream->peeked_seq ||
		   (limit.seq == stream->peeked_seq - 1 && limit.parts > stream->batch.span.part + 1);
}

void
rp_stream_fail_incomplete(RpStream *stream)
{
	ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
			errmsg("transaction " UINT64_FORMAT " is incomplete in the change log",
				   stream->peeked_seq),
			errhint(RESTORE_HINT));
}

static bool
item_is_passed(const RpStream *stream, const P2pItem *item)
{
	if (item->tag == P2P_TAG_BEGIN)
		return true; /* each further part repeats it */
	if (!stream->is_passed || item->tag == P2P_TAG_COMMIT)
		return false;
	return item->tag == P2P_TAG_TRUNCATE ||
		   !rp_table_is_never_void(stream->described[item->relno].schema,
								   stream->described[item->relno].name);
}

RpStreamStep
rp_stream_step(RpStream *stream)
{
	P2pItem *item;

	Assert(stream->peeked);
	if (stream->change == 0)
		stream->is_passed =
			rp_apply_rewinds || rp_fate(stream->node, &stream->origin, stream->peeked_seq,
										stream->batch.tenure) == P2P_FATE_VOID;
	while ((item = stream_next_item(stream)) != NULL && item_is_passed(stream, item))
		CHECK_FOR_INTERRUPTS();
	if (item == NULL && !stream->batch.span.final)
		return RP_STREAM_AWAITED;
	if (item == NULL)
		rp_stream_fail_incomplete(stream);
	if (item->tag == P2P_TAG_COMMIT)
	{
		stream->peeked = false;
		return RP_STREAM_COMMIT;
	}
	stream->change++;
	stream->at_change = true;
	return RP_STREAM_CHANGE;
}

void
rp_stream_rewind(RpStream *stream)
{
	Assert(stream->peeked && !stream->batch.span.partial);
	stream->body.reader.pos = stream->begin_end;
	stream->body.nrelations = stream->begin_relations;
	stream->change = 0;
	stream->at_change = false;
}

/* Before a TRUNCATE locks its tables. Its origin has closed them, so writers can wait for them. */
static void
waiting_writers_overtake(RpStream *stream)
{
	RpNode *node = rp_this_node();
	RpSlotVersion version = {(uint16) stream->slot, stream->peeked_seq, stream->stamp};
	const P2pVector *deps = stream->batch.span.partial ? &stream->deps : &stream->body.deps;
	List *tables = NIL;

	for (uint32 i = 0; i < stream->item.nrelnos && node->closure->gate_has_locks; i++)
		tables = lappend_oid(tables, rp_translate_table(&stream->described[stream->body.relnos[i]],
														&version, deps));
	rp_closure_gate_overtake(node, tables);
}

bool
rp_stream_next(RpStream *stream, bool may_wait, RpStreamItem *out)
{
	RpStreamStep step = rp_stream_step(stream);
	const P2pItem *item = &stream->item;

	Assert(IsTransactionState());
	*out = (RpStreamItem) {.awaited = step == RP_STREAM_AWAITED};
	stream->in_use |= step == RP_STREAM_COMMIT;
	if (step != RP_STREAM_CHANGE)
		return out->awaited;
	out->tag = item->tag;
	out->change = stream->change;
	out->skipped = change_is_skipped(stream);
	if (out->skipped)
		return true; /* its table may not exist here */
	if (item->tag == P2P_TAG_TRUNCATE)
	{
		out->truncate_flags = item->truncate_flags;
		waiting_writers_overtake(stream);
		for (uint32 i = 0; i < item->nrelnos; i++)
		{
			RpRelationMap *map =
				stream_map(stream, stream->body.relnos[i], AccessExclusiveLock, may_wait);

			if (map != NULL && OidIsValid(map->relid))
				out->truncated = lappend(out->truncated, map);
		}
		return true;
	}
	out->is_loaded = item->is_loaded;
	out->insert_kind = item->insert_kind;
	out->map = stream_map(stream, item->relno, RowExclusiveLock, may_wait);
	if (item->has_old)
		out->old_values = stream->body.old_values;
	if (item->tag != P2P_TAG_DELETE)
		out->new_values = stream->body.new_values;
	return true;
}

uint64
rp_stream_tenure(const RpStream *stream)
{
	return stream->batch.tenure;
}
