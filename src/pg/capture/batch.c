/*
 * batch.c
 *	  Turns decoded transactions into batches, and appends them to this node's change log.
 *
 *	  changes --> body --seal--> log --write or fsync--> published
 *
 * For example, capture reads the commits of three small transactions, which get the seqs 41 to 43.
 * Then the WAL ends. The body with all three becomes one batch, which has the hash of the batch
 * that ended with seq 40, and this node's signature. Capture appends the batch, flushes the log,
 * and publishes seq 43. Now other nodes can pull the three transactions.
 *
 * Called by decode.c and spool.c (inside decoding callbacks), and by capture.c.
 *
 * The body collects whole transactions. Capture seals it
 *
 *	 - when there is no more WAL to read;
 *	 - when it reaches about replp2p.batch_max_size, after replp2p.batch_delay of reading, or when
 *	   it describes RP_BODY_RELATIONS_SOFT tables;
 *	 - when an origin is added to the captured vector, because the transactions of one body refer to
 *	   the entries of their deps by index.
 *
 * Large transactions. A large transaction goes into the log in parts, either while it is being
 * decoded, or from its spool if it was decoded before it committed (spool.c):
 *
 *	  body:	   [ whole transactions | BEGIN, items of the large one ... ]
 *	  becomes  [ whole transactions ]				   sealed, flushed
 *			   [ descriptions, BEGIN, items ]		   part 0
 *			   [ BEGIN, items ] ...					   parts 1, 2, ...
 *			   [ BEGIN, items, COMMIT ]				   the last part
 *
 * Parts are appended without fsync. No reader sees them before the last part is durable and
 * published, and recovery removes them if the last part is missing. Table numbers are valid within
 * one body. The first part therefore starts with the descriptions of all tables that were described
 * in the body so far, and these tables keep their numbers.
 *
 * Publishing without fsync. A batch that is "repeatable" is published and served before it is
 * durable. Repeatable means: if a crash or a power failure removes the batch from the log, decoding
 * the same WAL again from the last durable position produces the same bytes. The commits in the
 * batch are flushed before it is published, and their WAL is kept, because the slot is confirmed
 * up to durable positions only. So a repeatable batch is as durable as the WAL.
 *
 * Recovery removes everything after the last position, and capture then produces it again.
 *
 * The contents of a batch, why they are the same the second time, and when they may not be ("not
 * repeatable"):
 *
 *	 transactions	 Exactly one, whole. Batches of several transactions are durable before they are
 *					 published. So after a start, capture seals transactions one by one until it has
 *					 produced everything again that peers may have.
 *	 previous hash,	 Continue from the last durable batch and position, one repeatable batch after
 *	 seq			 the other.
 *	 stamp			 Depends on the WAL only (capture.c, "Stamps"). Commit time and xid are those of
 *					 the commit record.
 *	 deps			 The captured vector: that of the position, raised by the remote commits after
 *					 it. Not repeatable if the members have changed since the position, while the
 *					 node is not active (required_seq does not come from the WAL), and after a
 *					 commit under a replication origin that belongs to no member yet
 *					 (rp_capture_origin_slot).
 *	 rows			 Come from the WAL. So do references to large values. Not repeatable if an
 *					 unchanged value was read, or looked up by capture (decode_toast.c).
 *	 hold			 That of the position. It changes only with a position (anchors.c).
 *	 tables, keys,	 Come from the catalogs and our rules, read with the historic snapshot. Not
 *	 columns		 repeatable if the transaction has changed catalogs, if another transaction
 *					 has done so while it ran, or if the caches may still hold entries of an older
 *					 snapshot (decode.c: catalog_changes_check). Each table is described once,
 *					 whichever invalidations arrive meanwhile (decode_relation.c).
 *	 values			 Are produced by binary send functions of the server's own types. No setting
 *					 changes their result, since the client encoding is that of the database. Not
 *					 repeatable if a value is sent as text: that depends on settings and catalogs.
 *	 order, numbers	 The changes in WAL order, without aborted subtransactions. Not repeatable if
 *	 of tables		 the transaction was spooled: its chunks may describe tables that only aborted
 *					 subtransactions have changed, and whether it is spooled depends on all other
 *					 running transactions. Nor if it could be spooled the second time (memory.c).
 *	 parts			 A repeatable batch has at most RP_PLAIN_MAX_BODY bytes. No value of
 *					 replp2p.batch_max_size splits that.
 *	 compression	 None up to that size, so a new version of the compression library changes
 *					 nothing.
 *	 signature		 Ed25519 gives the same signature for the same bytes.
 *	 protocol		 That of the position. A new version starts with a position record of its own
 *	 version		 (capture.c: protocol_follow).
 *
 * Code that puts anything else into a batch must clear RpCapture.repeatable; the next durable
 * position sets it again. A release that encodes the same WAL differently must start with a log
 * that is durable up to everything that peers have. After a shutdown this is the case (capture.c:
 * sync_at_end).
 *
 * An error terminates the worker, and nothing has to be undone here: recovery of the log starts at
 * the last durable position, and everything that other processes and nodes have seen after it is
 * produced again.
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "capture/batch.h"
#include "capture/publish.h"
#include "node/progress/leadership.h"
#include "node/progress/progress.h"
#include "node/subjects/stats.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "p2p_batch.h"
#include "p2p_stamp.h"

#define BODY_START_SIZE ((size_t) 256 * 1024)
/* A body with more memory than this frees it after it is sealed. */
#define BODY_KEEP_SIZE ((size_t) 32 * 1024 * 1024)
/* The greatest size of a BEGIN item, in bytes. */
#define BEGIN_MAX_SIZE (1 + 10 + 8 + 8 + 8 + 10 + P2P_MAX_MEMBERS * 20)

static void body_make(RpCapture *capture, RpBody *body);
static void body_check(RpCapture *capture);
static void vector_copy(P2pVector *to, const P2pVector *from);
static P2pStamp stamp_assign(RpCapture *capture, TimestampTz commit_time);
static void put_begin(RpCapture *capture, const P2pVector *previous);
static bool part_is_full(RpCapture *capture);
static void part_end(RpCapture *capture, bool final);
static void body_split(RpCapture *capture);
static void body_append(RpBody *body, const uint8_t *bytes, size_t start, size_t end);
static void batch_append(RpCapture *capture, P2pSpan span, P2pStamp last_stamp,
						 const P2pVector *deps);
static const void *body_pack(RpCapture *capture, bool plain, uint8 *compression, uint32 *length);

/* Create the body of batches, and the one for the chunks of spools. Both are empty. */
void
rp_body_init(RpCapture *capture)
{
	body_make(capture, &capture->body);
	body_make(capture, &capture->chunk);
	capture->out = &capture->body;
}

/* Allocate one body, in the memory of the worker. */
static void
body_make(RpCapture *capture, RpBody *body)
{
	body->relations =
		MemoryContextAlloc(capture->memory, P2P_MAX_BODY_RELATIONS * sizeof(RpBodyRange));
	p2p_writer_init(&body->writer, MemoryContextAlloc(capture->memory, BODY_START_SIZE),
					BODY_START_SIZE);
	rp_body_reset(capture, body);
}

/* Empty a body. It gets a new number, so every table must be described in it again. */
void
rp_body_reset(RpCapture *capture, RpBody *body)
{
	P2pWriter *writer = &body->writer;

	if (writer->capacity > BODY_KEEP_SIZE)
	{
		pfree(writer->data);
		p2p_writer_init(writer, MemoryContextAlloc(capture->memory, BODY_START_SIZE),
						BODY_START_SIZE);
	}
	else
		p2p_writer_init(writer, writer->data, writer->capacity);
	body->number = ++capture->bodies;
	body->nrelations = 0;
	body->first_seq = 0;
	body->last_seq = 0;
	body->is_placeholder = false;
}

/* Make room for this many more bytes in capture->out. */
void
rp_body_reserve(RpCapture *capture, size_t bytes)
{
	P2pWriter *writer = &capture->out->writer;
	size_t capacity = writer->capacity;

	if (capacity - writer->length >= bytes)
		return;
	if (bytes > P2P_BATCH_MAX_BODY || writer->length > P2P_BATCH_MAX_BODY - bytes)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("changed row is too large to be replicated"),
				errdetail("The row and the changes before it in the batch need %zu bytes, but the "
						  "limit is %u.",
						  writer->length + bytes, P2P_BATCH_MAX_BODY));
	while (capacity - writer->length < bytes)
		capacity *= 2;
	writer->data = repalloc_huge(writer->data, capacity);
	writer->capacity = capacity;
}

/* Write the description of a table, and give it the next relno. */
uint32
rp_body_describe(RpCapture *capture, P2pRelation *relation, size_t size)
{
	RpBody *body = capture->out;
	RpBodyRange *range = &body->relations[body->nrelations];

	if (body->nrelations >= P2P_MAX_BODY_RELATIONS)
		elog(ERROR, "too many tables in one batch");
	rp_body_reserve(capture, size + 10);
	relation->relno = body->nrelations++;
	range->start = body->writer.length;
	p2p_body_put_relation(&body->writer, relation);
	range->end = body->writer.length;
	body_check(capture);
	return relation->relno;
}

/*
 * Raise an error if the writer has overflowed. Callers reserve room first, so an overflow is a bug
 * of ours, or a limit of the format was exceeded.
 */
static void
body_check(RpCapture *capture)
{
	if (capture->out->writer.overflow)
		elog(ERROR, "could not encode a change for table or transaction");
}

/* Copy the entries of a vector that are in use. */
static void
vector_copy(P2pVector *to, const P2pVector *from)
{
	to->count = from->count;
	memcpy(to->entries, from->entries, from->count * sizeof(from->entries[0]));
}

/* Prepare for a replicated change: begin the transaction, or a new part of a large one. */
void
rp_transaction_change_prepare(RpCapture *capture)
{
	if (!capture->tx.open)
		rp_transaction_begin(capture);
	else if (part_is_full(capture))
		part_end(capture, false);
}

/* Give the transaction of the current commit record its seq, stamp and deps. */
void
rp_transaction_begin(RpCapture *capture)
{
	RpOpenTransaction *tx = &capture->tx;
	RpBody *body = &capture->body;
	const RpCommitRecord *commit = &capture->commit;

	Assert(!tx->open && commit->known);
	Assert(capture->out == body);
	Assert(body->first_seq != 0 || body->writer.length == 0);
	tx->open = true;
	tx->partial = false;
	tx->part = 0;
	tx->changes = 0;
	tx->nitems = 0;
	tx->changes_schema = false;
	tx->begin.seq = capture->seq + 1;
	tx->begin.stamp = stamp_assign(capture, commit->commit_time);
	tx->begin.commit_time = commit->commit_time;
	tx->begin.xid = commit->full_xid;
	vector_copy(&tx->deps, &capture->vector);
	tx->start = body->writer.length;
	Assert(body->first_seq == 0 || body->tenure == commit->tenure);
	body->tenure = commit->tenure;
	/* a BEGIN encodes only how its deps differ from the previous ones in the batch */
	if (body->first_seq == 0)
	{
		vector_copy(&body->deps, &tx->deps);
		body->since_us = rp_monotonic_us();
		put_begin(capture, &tx->deps);
	}
	else
		put_begin(capture, &body->last_deps);
}

/*
 * Return the next stamp. It depends only on the WAL read so far, never on shared memory, which is
 * updated here for other processes to read. The head of capture.c explains why capture's own floor
 * is sufficient.
 */
static P2pStamp
stamp_assign(RpCapture *capture, TimestampTz commit_time)
{
	RpNode *node = capture->node;
	P2pStamp stamp = p2p_stamp_next(commit_time, capture->stamp, capture->floor);

	rp_progress_write_begin(node);
#ifdef RP_CRASH_POINTS
	/* Only for t/versions/clock_behind.pl, which shows that writes are lost without this rule. */
	if (rp_raw_stamps)
		stamp = node->progress->capture.last_stamp = commit_time;
#endif
	node->progress->capture.last_stamp = Max(node->progress->capture.last_stamp, stamp);
	if (stamp == commit_time)
		node->progress->capture.own_time = Max(node->progress->capture.own_time, stamp);
	rp_progress_write_end(node);
	return stamp;
}

/* Write the open transaction's BEGIN. */
static void
put_begin(RpCapture *capture, const P2pVector *previous)
{
	RpOpenTransaction *tx = &capture->tx;

	rp_body_reserve(capture, BEGIN_MAX_SIZE);
	p2p_body_put_begin(&capture->body.writer, &tx->begin, previous, &tx->deps);
	tx->items = capture->body.writer.length;
	body_check(capture);
}

/* End the open transaction: write its COMMIT, and count its seq and stamp as given. */
void
rp_transaction_commit(RpCapture *capture)
{
	RpOpenTransaction *tx = &capture->tx;
	RpBody *body = &capture->body;
	RpNodeStats *stats = capture->node->stats;

	Assert(tx->open && tx->begin.seq == capture->seq + 1);
	Assert(capture->out == body);
	rp_body_reserve(capture, 1);
	p2p_body_put_commit(&body->writer);
	body_check(capture);
	if (tx->partial)
		part_end(capture, true);
	else
	{
		if (body->first_seq == 0)
			body->first_seq = tx->begin.seq;
		body->last_seq = tx->begin.seq;
		body->last_stamp = tx->begin.stamp;
		vector_copy(&body->last_deps, &tx->deps);
	}
	tx->open = false;

	capture->seq = tx->begin.seq;
	if (tx->changes_schema)
		capture->schema_seq = tx->begin.seq;
	if (body->tenure != 0)
	{
		capture->led_seq = tx->begin.seq;
		capture->led_tenure = body->tenure;
	}
	capture->awaits_flush |= body->tenure != capture->early_tenure;
	capture->stamp = tx->begin.stamp;
	capture->last_commit_time = tx->begin.commit_time;
	capture->captured[RP_SELF] = capture->seq;
	(void) p2p_vector_set(&capture->vector, &capture->identity.self, capture->seq);
	pg_atomic_fetch_add_u64(&stats->captured_transactions, 1);
	pg_atomic_fetch_add_u64(&stats->captured_changes, tx->changes);
}

/* Is it time to start a new part of the open transaction? Never before its first change. */
static bool
part_is_full(RpCapture *capture)
{
	RpBody *body = &capture->body;

	return body->writer.length != capture->tx.items && rp_body_is_part(body);
}

/* Return whether a body has reached the size of one part of a large transaction. */
bool
rp_body_is_part(const RpBody *body)
{
	return body->writer.length >= (size_t) rp_batch_max_kb * 1024 * RP_PART_BATCHES ||
		   body->nrelations >= RP_BODY_RELATIONS_SOFT;
}

/* Append the body as a part of the open transaction, and begin the next part. */
void
rp_transaction_end_part(RpCapture *capture)
{
	part_end(capture, false);
}

/* Append the body as a part of the open transaction. Unless it is the final one, begin the next. */
static void
part_end(RpCapture *capture, bool final)
{
	RpOpenTransaction *tx = &capture->tx;
	P2pSpan span = {0};

	Assert(tx->open && capture->out == &capture->body);
	if (!tx->partial)
	{
		/* a part contains no other transaction */
		if (capture->body.first_seq != 0 || capture->appended)
			body_split(capture);
		tx->partial = true;
	}
	span.first_seq = tx->begin.seq;
	span.last_seq = tx->begin.seq;
	span.part = tx->part++;
	span.partial = true;
	span.final = final;
	batch_append(capture, span, tx->begin.stamp, &tx->deps);
	rp_body_reset(capture, &capture->body);
	if (!final)
		put_begin(capture, &tx->deps);
}

/*
 * Separate the open transaction from the whole transactions before it in the body: flush these, and
 * leave a body that begins with the open transaction. The tables keep their numbers, and the body
 * keeps its number.
 */
static void
body_split(RpCapture *capture)
{
	RpOpenTransaction *tx = &capture->tx;
	RpBody *body = &capture->body;
	size_t length = body->writer.length;
	size_t items = tx->items;
	uint32 nranges = body->nrelations;
	uint64 number = body->number;
	RpBodyRange *ranges = MemoryContextAlloc(capture->memory, nranges * sizeof(RpBodyRange));
	uint8_t *copy = MemoryContextAllocHuge(capture->memory, length);

	memcpy(ranges, body->relations, nranges * sizeof(RpBodyRange));
	memcpy(copy, body->writer.data, length);

	/* Flush the whole transactions, as if the open one had not begun. */
	body->writer.length = tx->start;
	tx->open = false;
	rp_capture_flush(capture);
	tx->open = true;

	/* Write all descriptions in their order, a new BEGIN, then the other items. */
	rp_body_reserve(capture, length + BEGIN_MAX_SIZE);
	body->number = number;
	body->nrelations = nranges;
	for (uint32 i = 0; i < nranges; i++)
		body_append(body, copy, ranges[i].start, ranges[i].end);
	put_begin(capture, &tx->deps);
	for (uint32 i = 0; i < nranges; i++)
	{
		if (ranges[i].start < items)
			continue;
		body_append(body, copy, items, ranges[i].start);
		items = ranges[i].end;
	}
	body_append(body, copy, items, length);
	body_check(capture);
	pfree(copy);
	pfree(ranges);
}

/* Append the bytes from start to end of another body. */
static void
body_append(RpBody *body, const uint8_t *bytes, size_t start, size_t end)
{
	p2p_put_bytes(&body->writer, bytes + start, end - start);
}

/* Seal the whole transactions in the body, if any, and append the batch. */
void
rp_capture_seal(RpCapture *capture)
{
	RpBody *body = &capture->body;
	P2pSpan span = {0};

	Assert(!capture->tx.open);
	if (body->first_seq == 0)
		return;
	span.first_seq = body->first_seq;
	span.last_seq = body->last_seq;
	span.final = true;
	batch_append(capture, span, body->last_stamp, &body->deps);
	rp_body_reset(capture, &capture->body);
}

void
rp_capture_flush(RpCapture *capture)
{
	rp_capture_seal(capture);
	rp_capture_write(capture);
}

void
rp_placeholder_append(RpCapture *capture, uint64 tenure)
{
	Assert(!capture->commit.known && capture->body.first_seq == 0);
	capture->commit =
		(RpCommitRecord) {.known = true, .commit_time = capture->stamp, .tenure = tenure};
	rp_transaction_begin(capture);
	rp_transaction_commit(capture);
	capture->commit.known = false;
	capture->body.is_placeholder = true;
	capture->repeatable = false;
	rp_capture_seal(capture);
}

/*
 * Compress, sign and append the body as the batch of this span. The batch is durable only after the
 * next fsync.
 */
static void
batch_append(RpCapture *capture, P2pSpan span, P2pStamp last_stamp, const P2pVector *deps)
{
	static P2pBatch batch;
	static uint8 header[P2P_BATCH_MAX_HEADER];
	RpNodeStats *stats = capture->node->stats;
	MemoryContext old = MemoryContextSwitchTo(capture->step_memory);
	const void *stored;
	uint32 stored_length;
	bool plain = !span.partial && span.first_seq == span.last_seq &&
				 capture->body.writer.length <= RP_PLAIN_MAX_BODY;
	P2pStatus status;

	memset(&batch, 0, sizeof(batch));
	batch.protocol = capture->protocol;
	batch.group = capture->identity.group;
	batch.origin = capture->identity.self;
	batch.span = span;
	batch.tenure = capture->body.tenure;
	batch.is_placeholder = capture->body.is_placeholder;
	batch.held = p2p_hold_distance(&capture->hold, span.first_seq);
	batch.last_stamp = last_stamp;
	batch.raw_length = (uint32) capture->body.writer.length;
	memcpy(batch.previous_hash, capture->cursor.hash, P2P_HASH_SIZE);
	vector_copy(&batch.deps, deps);
	stored = body_pack(capture, plain, &batch.compression, &stored_length);

	status = p2p_batch_seal(&batch, stored, stored_length, capture->identity.secret_key, header,
							sizeof(header));
	if (status != P2P_OK)
		elog(ERROR, "could not seal a batch: %s", p2p_status_text(status));
	if (p2p_cursor_judge(&capture->cursor, &span) != P2P_ARRIVAL_NEXT)
		elog(ERROR, "batch " UINT64_FORMAT " does not follow " UINT64_FORMAT, span.first_seq,
			 capture->cursor.seq);

	rp_log_append_batch(capture->writer, &batch, header, batch.header_length, stored,
						stored_length);
	p2p_batch_append(&batch, &capture->cursor);
	/* only a single small transaction is sure to give the same batch again */
	if (!plain || capture->unsynced == RP_UNSYNCED_BATCHES)
		capture->repeatable = false;
	else if (capture->unsynced++ == 0)
		capture->unsynced_us = rp_monotonic_us();
	capture->appended = true;
	capture->appended_bytes += batch.header_length + stored_length;
	rp_liveness_report(capture->node, &capture->node->leadership->capture_us);
	if (capture->oldest_seq == 0)
		capture->oldest_seq = span.first_seq;
	pg_atomic_fetch_add_u64(&stats->captured_bytes, batch.raw_length);
	pg_atomic_fetch_add_u64(&stats->captured_batches, 1);
	MemoryContextSwitchTo(old);
}

/*
 * Compress the body, unless it is plain, and return the bytes to store. They are in memory that
 * belongs to capture: valid until the next call or change of the body.
 */
static const void *
body_pack(RpCapture *capture, bool plain, uint8 *compression, uint32 *length)
{
	P2pWriter *writer = &capture->body.writer;
	uint32 raw_length = (uint32) writer->length;
	size_t bound = rp_log_pack_bound(raw_length);
	const void *stored;

	if (plain)
	{
		*compression = P2P_COMPRESSION_NONE;
		*length = raw_length;
		return writer->data;
	}
	if (capture->packed_size < bound || capture->packed_size > BODY_KEEP_SIZE)
	{
		if (capture->packed != NULL)
			pfree(capture->packed);
		capture->packed = MemoryContextAllocHuge(capture->memory, bound);
		capture->packed_size = bound;
	}
	*compression = rp_log_pack(writer->data, raw_length, capture->packed, &stored, length);
	return stored;
}
