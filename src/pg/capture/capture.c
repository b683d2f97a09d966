/*
 * capture.c
 *	  The capture worker: reads this server's WAL once, and writes what was committed in this
 *	  database to this node's change log.
 *
 *	  rest --> read the new records --> seal, flush, publish --> rest
 *			   |
 *			   commit record: parse, decode (decode.c writes the body), account
 *
 * For example, a client of node A commits "UPDATE items SET price = 12 WHERE id = 7". A's last seq
 * is 40, and A has applied B's transactions up to 17. When capture reads the commit record, the
 * transaction gets seq 41, its commit time as its stamp, and deps that say "B up to 17". If apply
 * has begun a transaction of B with a later stamp, the new stamp is raised above that one.
 *
 * The launcher starts one capture worker for each node. It decodes in its own process from one
 * slot, however many peers there are. While it holds the slot it runs no query and writes no
 * table, because VACUUM ignores its snapshots.
 *
 * Any ERROR terminates the worker, and the launcher starts it again. It then continues at the log's
 * last durable position, and assigns the seqs and stamps after that position again. Nodes that have
 * seen them find them unchanged (batch.c). If the cause lasts, the node refuses writes until a
 * worker has read all the WAL: see failure_note().
 *
 * Commits. Capture parses each commit record of the database, in WAL order, before the server's
 * decoding processes it. There are four kinds:
 *
 *	  local			 Gets the next seq and a stamp if it changed a replicated table. Its deps are
 *					 the captured vector at this place in the WAL.
 *	  remote		 Was committed by apply, under a replication origin of ours. origin_lsn is its
 *					 seq, origin_timestamp its stamp. It raises the captured vector, and its version
 *					 goes into the version index. A commit group does that for each of its
 *					 transactions, which a note lists (wal/commit_group_note.c).
 *	  returned row	 A displaced row has come back under its old version
 *					 (conflict/displaced_follow.c). Only the version index gets an entry. If the
 *					 version is another node's, the commit looks like a remote one, but its seq is
 *					 too old to raise the vector.
 *	  copied		 Was written by a join. It only raises the floor (see below). The versions of
 *					 its rows are entered elsewhere (join/worker/copy.c).
 *
 * A transaction under a replication origin that is not ours counts as local. Its stamp is based on
 * the time of its commit record, not on origin_timestamp.
 *
 * Stamps. The stamp of a local transaction is greater than the floor. At each place in the WAL, the
 * floor is the greatest stamp of all remote transactions that apply on this node had begun before.
 * Capture starts with the floor in the log's last position. Apply's notes (wal/wal_note.h), remote
 * commits and the commits of a join then raise it. So a stamp depends on the WAL only, and decoding
 * the same WAL again gives the same stamp.
 *
 * The floor guarantees for each key: a local transaction has a greater stamp than every version
 * that apply wrote here before the transaction committed, even if the transaction has not seen that
 * version. The reason is the order of apply's steps. Apply writes a note with the stamp of a
 * transaction T before it looks up T's rows. Let U be a local transaction that changes one of these
 * rows.
 *
 *	 - U's commit record is after the note: U gets a greater stamp than T.
 *	 - U's commit record is before the note: it was there before T's first lookup. So T finds U's
 *	   row or U's delete, or finds the row still locked and waits for U. Apply then waits until
 *	   capture has read U's commit, and compares the two versions. Any order of the stamps is
 *	   correct.
 *
 * This also holds for:
 *
 *	 commit groups, early attempts	Apply writes the note for each transaction before its first
 *									lookup, also in an attempt that it later rolls back.
 *	 rolled back transactions		Their notes stay in the WAL. The floor is then higher than
 *									necessary, and equally so each time this WAL is read.
 *	 displaced rows that return		Their versions were noted when apply first received them.
 *	 reverted conflicts				Are written again, as a client would write them.
 *	 tracked tables					Apply looks up and locks their rows as in other tables. Key sets
 *									contain what is captured, and apply waits for what is not.
 *	 joins							Before the copy becomes valid, the join worker notes the
 *									greatest stamp that a copied row can have.
 *	 prepared transactions			Commit with COMMIT PREPARED, and hold their locks until then.
 *
 * Deps. On a node that has joined, the captured vector starts at required_seq, because everything
 * in the copy counts as applied. A transaction that committed before the copy can get these deps,
 * too, although it has not seen the copy. Other nodes then apply it a little later than necessary.
 *
 * Wake-ups. A committing backend sets capture's latch if capture listens
 * (RpProgress.capture_listens). It does so before it flushes its commit record (ahead.c), and again
 * when it publishes the end of that record, unless capture has read it. Capture itself flushes the
 * WAL of asynchronous commits. When commits are frequent (core/p2p_pace.h), capture does not
 * listen. It rests after each batch instead, so that many transactions share the next one. It rests
 * for a millisecond, or for up to replp2p.batch_delay while clients need the processors. A process
 * that waits for capture (wal/barrier.c) sets the latch and ends any rest.
 *
 * A leader never rests. It sends its batches during the flush, and then waits for that (early.c).
 *
 * WAL without commits of this database (other databases, running-transactions records) sets no
 * latch. Capture reads it after a timeout of one second, so that the slot does not keep it. After
 * much WAL the timeout is 10 ms, so that most of a large transaction has been read when it
 * commits.
 *
 * Published positions. captured_lsn means: every commit up to this LSN is in the log, the version
 * index and the vectors. So it is published only when no transaction is unsealed. captured_below
 * means: every committed transaction with a lower xid is captured. See captured_below_prepare().
 *
 * The slot. Every 3 seconds or 16 MB capture confirms the slot up to a durable position of the
 * log. Before it does so, it flushes the version index, and waits until the batches of other
 * origins that are noted in the WAL before this position are durable in their logs
 * (wal/batch_note.c). The slot's restart_lsn follows as the server's decoding proposes it.
 *
 * The slot also keeps dead rows in the system catalogs, until it is confirmed beyond a record of
 * the running transactions. The server writes one every 15 seconds. Clients that create temporary
 * tables would meanwhile get slower and slower. So after many changes of the catalogs, capture
 * writes such a record itself, and confirms it at once. restart_lsn, too, advances only at these
 * records, and a join can write gigabytes in 15 seconds. So capture also writes one after much WAL.
 */
#include "postgres.h"

#include "access/rmgr.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "replication/slot.h"
#include "storage/procarray.h"
#include "storage/standby.h"
#include "utils/memutils.h"

#include "capture/ahead.h"
#include "capture/anchors.h"
#include "capture/batch.h"
#include "capture/capture.h"
#include "capture/captured.h"
#include "capture/early.h"
#include "capture/feed.h"
#include "capture/memory.h"
#include "capture/position.h"
#include "capture/publish.h"
#include "capture/tenures.h"
#include "capture/unguarded.h"
#include "node/lifecycle/shutdown.h"
#include "node/progress/progress.h"
#include "node/progress/sync_state.h"
#include "node/status/faults.h"
#include "node/status/protocol.h"
#include "node/workers/worker.h"
#include "server/callbacks.h"
#include "server/compat_sessions.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "versions/xid_versions.h"
#include "wal/wal_note.h"
#include "wal/wal_read.h"

#define TIMER_MS 1000
/*
 * If this much WAL is new in one round, flushed or not, capture soon checks for more: a large
 * transaction may be running.
 */
#define MUCH_WAL ((XLogRecPtr) 256 * 1024)
#define MUCH_TIMER_MS 10
/* The WAL of a few small transactions. */
#define LITTLE_WAL 2048
/* At most so many single transactions wait for later ones. */
#define MOST_SINGLES (P2P_RESERVE_SEQS / 2)
/* The shortest rest: a latch has timeouts of whole milliseconds. */
#define NAP_MIN_US 1000
/* The rest in a series of schema changes. */
#define SERIES_REST_MS 10
/* If no batch is fsynced, a position is written after this time, or this many remote commits. */
#define POSITION_INTERVAL_MS 1000
#define POSITION_REMOTE_COMMITS 1000
/* The slot is confirmed after this time, or this much WAL. */
#define CONFIRM_INTERVAL_MS 3000
#define CONFIRM_BYTES ((XLogRecPtr) 16 * 1024 * 1024)
/*
 * Dead rows of the catalogs are released after this many commits, but at most once in this
 * interval.
 */
#define RELEASE_COMMITS 20
#define RELEASE_INTERVAL_MS 100
/* WAL is released after this much of it. */
#define RELEASE_BYTES ((XLogRecPtr) 8 * 1024 * 1024)

static void capture_run(RpCapture *capture);
static void failure_note(const RpCapture *capture, int code);
static void sync_at_end(int code, Datum arg);
static RpCapture *capture_create(RpNode *node);
static void error_context_add(void *arg);
static XLogRecPtr capture_round(RpCapture *capture);
static void protocol_follow(RpCapture *capture);
static void capture_wait(RpCapture *capture, XLogRecPtr limit, bool much);
static void capture_sleep(RpCapture *capture, long ms);
static XLogRecPtr flush_target(RpCapture *capture);
static void captured_below_prepare(RpCapture *capture);
static XLogRecPtr insert_end(void);
static bool capture_read_ahead(RpCapture *capture);
static void capture_read_wal(RpCapture *capture, XLogRecPtr limit);
static void record_process(RpCapture *capture);
static void server_start_follow(RpCapture *capture);
static void commit_account(RpCapture *capture, XLogRecPtr end);
static void commit_refill(RpCapture *capture, int slot);
static void remote_versions_put(RpCapture *capture, int slot);
static void commit_remote(RpCapture *capture, int slot);
static void commit_local(RpCapture *capture, uint64 seq_before);
static void start_reached(RpCapture *capture);
static void commit_seal(RpCapture *capture);
static bool position_is_due(RpCapture *capture);
static void confirm_if_due(RpCapture *capture);
static bool time_is_up(int64 since_us, int ms);
static void release_if_due(RpCapture *capture);
static void series_note(RpCapture *capture, uint64 commits, uint64 catalog_commits);
static void floor_raise(RpCapture *capture, P2pStamp floor);

/* Run the capture worker of a database. */
void
rp_capture_main(Datum dboid)
{
	RpNode *node = rp_worker_open(dboid, RP_WORKER_CAPTURE);
	RpCapture *capture = capture_create(node);
	ErrorContextCallback context = {error_context_stack, error_context_add, capture};

	error_context_stack = &context;
	rp_shutdown_defer();
	PG_TRY();
	{
		capture_run(capture);
	}
	PG_CATCH();
	{
		failure_note(capture, geterrcode());
		PG_RE_THROW();
	}
	PG_END_TRY();
}

/* The main loop. */
static void
capture_run(RpCapture *capture)
{
	rp_capture_open(capture);
	rp_before_exit(sync_at_end, PointerGetDatum(capture));
	for (;;)
	{
		XLogRecPtr before = capture->decoding->reader->EndRecPtr;
		XLogRecPtr limit = capture_round(capture);

		confirm_if_due(capture);
		release_if_due(capture);
		MemoryContextReset(capture->step_memory);
		pgstat_report_stat(false);
		capture_wait(capture, limit, insert_end() - before >= MUCH_WAL);
	}
}

/*
 * Set a fault if an error will last. Such an error ends the next worker in its first round, too,
 * and its cause is in the data. A full disk or a wrong permission can be repaired, and the writes
 * reach the group then.
 */
static void
failure_note(const RpCapture *capture, int code)
{
	RpNode *node = capture->node;
	bool is_lasting = code == ERRCODE_UNDEFINED_FILE ||
					  ERRCODE_TO_CATEGORY(code) == ERRCODE_INTERNAL_ERROR ||
					  ERRCODE_TO_CATEGORY(code) == ERRCODE_PROGRAM_LIMIT_EXCEEDED;

	/* otherwise writes are refused already, with a more exact reason */
	if (MyReplicationSlot == NULL && pg_atomic_read_u32(&node->checked_by) == 0)
		return;
	LWLockReleaseAll();
	if (is_lasting && !capture->started && rp_node_faults(node) == 0)
		rp_node_fault_set(node, RP_FAULT_NO_CAPTURE, true);
}

/*
 * Fsync the log when the worker exits, so that everything published is durable. In the middle of a
 * transaction or batch this is not possible: the next worker then produces it again, as after a
 * crash.
 */
static void
sync_at_end(int code, Datum arg)
{
	RpCapture *capture = (RpCapture *) DatumGetPointer(arg);

	(void) code;
	if (!capture->tx.open && !capture->appended && capture->body.first_seq == 0 &&
		rp_log_writer_is_usable(capture->writer) && !rp_early_end(capture) && capture->unsynced > 0)
		rp_capture_log_flush(capture);
}

/* Allocate the state of this process, in a context that lives as long as the worker. */
static RpCapture *
capture_create(RpNode *node)
{
	RpCapture *capture;
	MemoryContext memory =
		AllocSetContextCreate(TopMemoryContext, "replp2p capture", ALLOCSET_DEFAULT_SIZES);

	MemoryContextSwitchTo(memory);
	capture = palloc0(sizeof(RpCapture));
	capture->node = node;
	capture->memory = memory;
	capture->step_memory =
		AllocSetContextCreate(memory, "replp2p capture step", ALLOCSET_DEFAULT_SIZES);
	capture->change_memory =
		AllocSetContextCreate(memory, "replp2p capture change", ALLOCSET_DEFAULT_SIZES);
	capture->owner = ResourceOwnerCreate(NULL, "replp2p capture");
	CurrentResourceOwner = capture->owner;
	capture->slot_of_origin = palloc(PG_UINT16_MAX + 1);
	memset(capture->slot_of_origin, RP_NO_SLOT, PG_UINT16_MAX + 1);
	capture->served_seq = capture->published_seq = PG_UINT64_MAX;
	rp_identity_read(node->dboid, &capture->identity);
	rp_body_init(capture);
	return capture;
}

/* Error context callback: add the transaction and the WAL position. */
static void
error_context_add(void *arg)
{
	RpCapture *capture = arg;

	if (capture->tx.open)
		errcontext("capturing local transaction %u as sequence " UINT64_FORMAT " of this node",
				   capture->commit.xid, capture->tx.begin.seq);
	if (capture->decoding != NULL)
		errcontext("capturing changes from WAL at %X/%X, after sequence " UINT64_FORMAT
				   " of this node",
				   LSN_FORMAT_ARGS(capture->decoding->reader->ReadRecPtr), capture->seq);
}

/* Read the WAL and publish it. Return the LSN up to which it was read. */
static XLogRecPtr
capture_round(RpCapture *capture)
{
	XLogRecPtr limit;
	int64 began_us = rp_processor_us();
	uint64 seq = capture->seq;
	uint64 commits = capture->commits;
	uint64 local_commits = capture->commits - capture->applied_commits;
	uint64 catalog_commits = capture->catalog_commits;

	RP_CRASH_POINT("capture_before_round");
	rp_capture_members_refresh(capture);
	protocol_follow(capture);
	rp_early_follow(capture);
	rp_anchors_upkeep(capture);
	rp_capture_forget_released(capture);
	captured_below_prepare(capture);
	if (capture_read_ahead(capture))
		limit = capture->done_lsn;
	else
	{
		limit = flush_target(capture);
		rp_wal_read_limit(limit);
		capture_read_wal(capture, limit);
	}
	if (capture->body.first_seq != 0 || capture->appended || position_is_due(capture))
		rp_capture_flush(capture);
	else
		rp_capture_publish(capture);
	if (!capture->started)
	{
		rp_node_fault_set(capture->node, RP_FAULT_NO_CAPTURE, false);
		rp_node_fault_set(capture->node, RP_FAULT_UNGUARDED, false);
	}
	/* All WAL that an earlier worker has sent is flushed, and has been read again. */
	capture->started = capture->has_read_start = true;
	p2p_pace_note(&capture->pace, rp_monotonic_us(),
				  capture->commits - capture->applied_commits - local_commits);
	if (capture->seq == seq + 1 && capture->unsynced > 0)
		p2p_pace_note_cost(&capture->pace, rp_processor_us() - began_us);
	if (capture->seq != seq)
		capture->round_transactions = capture->seq - seq;
	series_note(capture, capture->commits - commits, capture->catalog_commits - catalog_commits);
	return limit;
}

/*
 * Record whether this round and the previous one have read only commits that changed catalogs. Each
 * batch of such a series must be fsynced, which competes for the disk with the client's next
 * command.
 */
static void
series_note(RpCapture *capture, uint64 commits, uint64 catalog_commits)
{
	bool only_catalogs = commits > 0 && commits == catalog_commits;

	capture->in_series = only_catalogs && !time_is_up(capture->series_us, 2 * SERIES_REST_MS);
	if (commits > 0)
		capture->series_us = only_catalogs ? rp_monotonic_us() : 0;
}

/*
 * Switch to the group's protocol version if that has increased. A durable position names the new
 * version before the first batch uses it, so that decoding again gives each batch the version that
 * it had. For the same reason the switch waits until everything that was published before the start
 * of this worker has been produced again.
 */
static void
protocol_follow(RpCapture *capture)
{
	uint8 version = rp_protocol_group(capture->node);

	if (!capture->started || version <= capture->protocol)
		return;
	Assert(capture->body.first_seq == 0 && !capture->appended && !capture->tx.open);
	capture->protocol = version;
	rp_capture_log_flush(capture);
	ereport(LOG, errmsg("change log of this node now uses protocol version %d", version));
}

/*
 * Wait for WAL after limit. While commits are frequent, rest for the time that p2p_pace_delay()
 * returns, to collect more transactions for the next batch. Rest also in a series of schema
 * changes. Commits do not end this rest; a process that waits for capture does, by setting the
 * latch.
 *
 * Otherwise wait until a commit sets the latch. A backend may have published its commit before it
 * could see capture_listens, so commit_lsn is checked after capture_listens is set.
 */
static void
capture_wait(RpCapture *capture, XLogRecPtr limit, bool much)
{
	RpNode *node = capture->node;
	int timeout_ms = much ? MUCH_TIMER_MS : TIMER_MS;
	int64 max_us = rp_batch_delay_ms * INT64CONST(1000);
	int64 delay_us = capture->in_series ? Min(max_us, SERIES_REST_MS * 1000)
										: p2p_pace_delay(&capture->pace, rp_monotonic_us(), max_us);

	if (rp_ahead_next_flush_await(capture))
	{
		rp_worker_check(node, RP_WORKER_CAPTURE);
		return;
	}
	if (delay_us >= NAP_MIN_US && capture->early_tenure == 0)
	{
		capture_sleep(capture, (long) (delay_us / 1000));
		return;
	}
	pg_atomic_write_u64(&node->progress->capture_listens, limit);
	pg_memory_barrier();
	if (pg_atomic_read_u64(&node->progress->commit_lsn) > limit)
		rp_worker_check(node, RP_WORKER_CAPTURE);
	else
		rp_worker_wait(node, RP_WORKER_CAPTURE, timeout_ms);
	pg_atomic_write_u64(&node->progress->capture_listens, PG_UINT64_MAX);
}

/* Wait for ms, or until the latch is set. Record by how much the wait exceeded ms. */
static void
capture_sleep(RpCapture *capture, long ms)
{
	int64 until = rp_monotonic_us() + ms * INT64CONST(1000);
	int64 late_us;

	rp_worker_wait(capture->node, RP_WORKER_CAPTURE, ms);
	late_us = rp_monotonic_us() - until;
	if (late_us >= 0)
		p2p_pace_note_late(&capture->pace, late_us);
}

/*
 * Flush the WAL of asynchronous commits, and return the flush pointer. A synchronous commit does
 * not publish its end before it has waited. So while the sync worker runs, flush all WAL that is
 * inserted. Do the same if an earlier worker may have sent it.
 */
static XLogRecPtr
flush_target(RpCapture *capture)
{
	XLogRecPtr flushed = GetFlushRecPtr(NULL);
	XLogRecPtr committed = pg_atomic_read_u64(&capture->node->progress->commit_lsn);

	if (rp_sync_is_running() || capture->early_tenure != 0)
		committed = Max(committed, insert_end());
	if (committed > flushed)
	{
		XLogFlush(committed);
		flushed = GetFlushRecPtr(NULL);
	}
	return flushed;
}

/*
 * Prepare the next value of captured_below: read the oldest running xid, and then the end of the
 * WAL. A committed transaction with a lower xid has written its commit record before that end. So
 * when captured_lsn reaches it, all of these transactions are captured, and the xid is published.
 * Only one pair is pending at a time.
 */
static void
captured_below_prepare(RpCapture *capture)
{
	if (TransactionIdIsValid(capture->below_xid))
		return;
	capture->below_xid = rp_oldest_active_xid();
	capture->below_lsn = insert_end();
}

/*
 * Return the end of the last inserted record. At a page boundary the server returns the first byte
 * after the next page header instead, so subtract the header.
 */
static XLogRecPtr
insert_end(void)
{
	XLogRecPtr lsn = GetXLogInsertRecPtr();

	if (XLogSegmentOffset(lsn, wal_segment_size) == SizeOfXLogLongPHD)
		return lsn - SizeOfXLogLongPHD;
	if (lsn % XLOG_BLCKSZ == SizeOfXLogShortPHD)
		return lsn - SizeOfXLogShortPHD;
	return lsn;
}

/*
 * Read what a committing client is flushing (ahead.c). Return whether nothing is left unread that
 * another process waits for. Unless batches are early, the records must also give a batch.
 */
static bool
capture_read_ahead(RpCapture *capture)
{
	XLogRecPtr awaited =
		Max(GetFlushRecPtr(NULL), pg_atomic_read_u64(&capture->node->progress->commit_lsn));
	XLogRecPtr limit = insert_end();
	uint64 seq = capture->seq;
	RpGathering gathering = {seq};

	if (!rp_ahead_is_useful(capture, limit))
		return false;
	do
	{
		rp_wal_read_ahead(limit = insert_end());
		capture_read_wal(capture, limit);
	} while (rp_ahead_commit_await(capture) || rp_early_gather(capture, &gathering));
	if (capture->early_tenure != 0)
		return capture->done_lsn >= awaited;
	return capture->seq != seq && capture->done_lsn == insert_end();
}

/* Read and process all records up to the limit, which the reader has been told. */
static void
capture_read_wal(RpCapture *capture, XLogRecPtr limit)
{
	XLogReaderState *reader = capture->decoding->reader;
	uint64 records = 0;

	while (reader->EndRecPtr < limit && rp_wal_record_read(reader, capture->memory))
	{
		rp_ahead_record_admit(reader);
		record_process(capture);
		if (++records % RP_RECORDS_PER_CHECK != 0)
			continue;
		rp_feed_show(capture);
		rp_worker_check(capture->node, RP_WORKER_CAPTURE);
	}
	if (records >= RP_RECORDS_PER_CHECK || !capture->started)
		pg_atomic_write_u64(&capture->node->progress->reading_lsn, InvalidXLogRecPtr);
	if (!capture->caught_up && reader->EndRecPtr >= capture->start_lsn)
		start_reached(capture); /* there is no record after the start position yet */
}

/* Process the record that the reader has just read. */
static void
record_process(RpCapture *capture)
{
	XLogReaderState *reader = capture->decoding->reader;
	XLogRecPtr end = reader->EndRecPtr;
	uint64 seq_before = capture->seq;
	RpWalNote note;
	bool is_commit;

	/* decoding begins before the start position; the log already has the earlier commits */
	if (!capture->caught_up && reader->ReadRecPtr >= capture->start_lsn)
		start_reached(capture);
	if (rp_wal_record_is_start(reader))
		server_start_follow(capture);
	(void) rp_commit_group_note_read(reader, &capture->commit_group);
	if (capture->caught_up && rp_wal_note_parse(reader, &note) && note.kind == RP_WAL_NOTE_FLOOR)
		floor_raise(capture, note.floor);
	/* a sequence has changed, so its mark may be out of date */
	if (XLogRecGetRmid(reader) == RM_SEQ_ID &&
		pg_atomic_exchange_u32(&capture->node->progress->marks_current, 0) != 0)
		rp_worker_wake(capture->node, RP_WORKER_HEALTH);
	rp_commit_record_parse(reader, &capture->commit);
	is_commit = capture->commit.known;
	rp_capture_tenure_follow(capture);
	rp_decoding_memory_limit(capture);
	/* the server decodes the record; for a commit, it calls decode.c with each change */
	rp_feed_record(capture);
	/* The server may have decoded inside a transaction, which changes both of these. */
	CurrentResourceOwner = capture->owner;
	MemoryContextSwitchTo(capture->step_memory);
	if (is_commit)
	{
		capture->commits++;
		capture->commit_end_lsn = end;
		/* only a local transaction with replicated changes has got a seq */
		if (capture->seq != seq_before)
			commit_local(capture, seq_before);
		else
			commit_account(capture, end);
		capture->catalog_commits += capture->commit.changes_catalogs;
		capture->commit.known = false;
	}
	if (capture->commit.changes_catalogs)
		capture->catalogs_lsn = end;
	if (!capture->caught_up)
		return;
	Assert(end >= capture->done_lsn);
	capture->done_lsn = end;
	if (is_commit)
		commit_seal(capture);
}

/* Act on a record that a start of the server follows. */
static void
server_start_follow(RpCapture *capture)
{
	if (!capture->caught_up)
	{
		capture->refill_starts++;
		return;
	}
	rp_unguarded_follow(capture->decoding->reader);
	rp_early_server_start(capture);
}

/*
 * Raise the floor to at least `floor`, in capture's state and in shared memory. Local transactions
 * that are decoded later get greater stamps.
 */
static void
floor_raise(RpCapture *capture, P2pStamp floor)
{
	RpNode *node = capture->node;

	if (floor <= capture->floor)
		return;
	capture->floor = floor;
	rp_progress_write_begin(node);
	node->progress->capture.floor = Max(node->progress->capture.floor, floor);
	rp_progress_write_end(node);
}

/* Account for a commit that gave no new seq. */
static void
commit_account(RpCapture *capture, XLogRecPtr end)
{
	const RpCommitRecord *commit = &capture->commit;
	int slot = rp_capture_origin_slot(capture, commit->origin);

	if (end <= capture->start_lsn)
	{
		if (end > capture->refill_lsn && commit->origin != RP_COPY_ORIGIN)
			commit_refill(capture, slot);
		return;
	}
	/* a join records a stamp in origin_lsn */
	if (commit->origin == RP_COPY_ORIGIN)
		floor_raise(capture, (P2pStamp) commit->origin_lsn);
	if (slot > 0)
		commit_remote(capture, slot);
	/* a displaced row of this node has returned, under its old version */
	else if (slot == RP_SELF)
		remote_versions_put(capture, slot);
}

/*
 * Handle a commit before the start position. It has been accounted for, but its version entries may
 * have been lost in a crash.
 */
static void
commit_refill(RpCapture *capture, int slot)
{
	const RpCommitRecord *commit = &capture->commit;

	if (slot >= 0)
		remote_versions_put(capture, slot);
	else
		rp_capture_refill_note(capture, commit);
}

/*
 * Return whether the last commit group note describes this commit. The xid alone does not prove
 * that, because xids wrap around.
 */
static bool
is_commit_group(const RpCommitGroupNote *note, const RpCommitRecord *commit)
{
	for (int i = 0; i < note->n && note->xid == commit->xid; i++)
	{
		if (note->transactions[i].version.seq == commit->origin_lsn &&
			note->transactions[i].version.stamp == commit->origin_timestamp)
			return true;
	}
	return false;
}

/* Return the version of a grouped transaction. slot is that of the commit's origin. */
static RpVersionEntry
grouped_version(RpCapture *capture, const RpGroupedTransaction *grouped, int slot)
{
	if (grouped->origin != InvalidRepOriginId)
		slot = rp_capture_origin_slot(capture, grouped->origin);
	/* an origin is dropped only when the slot is confirmed beyond its last commit */
	if (slot < RP_SELF)
		elog(ERROR, "replication origin %u of a commit group is unknown", grouped->origin);
	return (RpVersionEntry) {(uint16) slot, grouped->version.seq, grouped->version.stamp};
}

/* Put the version entries of a remote commit, which contains one transaction or a commit group. */
static void
remote_versions_put(RpCapture *capture, int slot)
{
	const RpCommitRecord *commit = &capture->commit;
	const RpCommitGroupNote *note = &capture->commit_group;
	RpVersionEntry entry = {(uint16) slot, commit->origin_lsn, commit->origin_timestamp};
	/* release 0.2.0 cannot read this flag */
	bool may_have_merged = capture->decoding->reader->ReadRecPtr < capture->started_lsn &&
						   capture->protocol >= P2P_PROTOCOL_SHAPES;
	/* the commit has displaced rows that return (conflict/displaced_return.c) */
	bool returned = capture->caught_up && (slot == RP_SELF || entry.seq <= capture->captured[slot]);

	entry.may_have_merged = may_have_merged;
	entry.returned = returned;
	if (!is_commit_group(note, commit))
	{
		rp_capture_versions_put(commit, &entry);
		return;
	}
	rp_versions_put(commit->full_xid, &entry);
	for (int i = 0; i < commit->nsubxacts; i++)
	{
		const RpGroupedTransaction *grouped = rp_commit_group_note_find(note, commit->subxacts[i]);

		if (grouped == NULL)
			elog(ERROR, "subtransaction %u belongs to no transaction of its commit group",
				 commit->subxacts[i]);
		entry = grouped_version(capture, grouped, slot);
		entry.may_have_merged = may_have_merged;
		entry.returned = returned;
		rp_versions_put(commit->full_xid + (int32) (commit->subxacts[i] - commit->xid), &entry);
	}
}

/* Account for the transactions of other nodes that apply has committed here. */
static void
commit_remote(RpCapture *capture, int slot)
{
	const RpCommitRecord *commit = &capture->commit;
	const RpCommitGroupNote *note = &capture->commit_group;
	int ngrouped = is_commit_group(note, commit) ? note->n : 0;

	floor_raise(capture, commit->origin_timestamp);
	remote_versions_put(capture, slot);
	rp_capture_vector_raise(capture, slot, commit->origin_lsn);
	for (int i = 0; i < ngrouped; i++)
	{
		RpVersionEntry version = grouped_version(capture, &note->transactions[i], slot);

		floor_raise(capture, version.stamp);
		if (version.slot != RP_SELF)
			rp_capture_vector_raise(capture, version.slot, version.seq);
	}
	capture->remote_commits++;
	capture->applied_commits++;
}

/* Account for the local transaction that decoding has just finished. */
static void
commit_local(RpCapture *capture, uint64 seq_before)
{
	if (capture->seq != seq_before + 1 || !capture->caught_up)
		elog(ERROR, "sequence " UINT64_FORMAT " was given out of order", capture->seq);
	rp_capture_pending_add(capture);
}

/*
 * Finish the start: the start position is reached, and all following commits are new. Put the
 * missing version entries, then let the other workers begin.
 */
static void
start_reached(RpCapture *capture)
{
	RpNode *node = capture->node;
	MemoryContext old = MemoryContextSwitchTo(capture->step_memory);

	rp_capture_refill_finish(capture);
	capture->caught_up = true;
	rp_progress_write_begin(node);
	node->progress->capture.confirmed_lsn = capture->confirmed_lsn;
	rp_progress_write_end(node);
	if (XLogRecPtrIsInvalid(capture->synced_lsn))
		rp_capture_flush(capture);
	else
		rp_capture_publish(capture);

	rp_progress_write_begin(node);
	node->progress->capture.ready = true;
	rp_progress_write_end(node);
	ConditionVariableBroadcast(&node->status_cv);
	for (int kind = 0; kind < RP_WORKER_KINDS; kind++)
	{
		if (kind != RP_WORKER_CAPTURE)
			rp_worker_wake(node, kind);
	}
	MemoryContextSwitchTo(old);
}

/* Have ms passed since since_us? Both are of the monotonic clock. */
static bool
time_is_up(int64 since_us, int ms)
{
	return rp_monotonic_us() - since_us >= ms * INT64CONST(1000);
}

/* Is it cheaper to sign each of the waiting transactions than to flush a batch of them all? */
static bool
stays_single(const RpCapture *capture)
{
	uint64 left;

	if (!capture->repeatable || capture->body.first_seq != capture->body.last_seq)
		return false;
	left = insert_end() - capture->done_lsn;
	if (capture->early_tenure != 0)
		return rp_early_signs_each(capture, left);
	return left > 0 && left < LITTLE_WAL && p2p_pace_is_quiet(&capture->pace, rp_monotonic_us());
}

static bool
batch_is_full(const RpBody *body)
{
	return body->writer.length >= (size_t) rp_batch_max_kb * 1024 ||
		   body->nrelations >= RP_BODY_RELATIONS_SOFT ||
		   time_is_up(body->since_us, rp_batch_delay_ms);
}

/*
 * After a commit, seal and publish what must not wait for the end of the WAL. Single transactions
 * leave together, because a voter would flush the first of them alone.
 */
static void
commit_seal(RpCapture *capture)
{
	const RpBody *body = &capture->body;
	/* after a start, each batch has one transaction, as those that the log has lost */
	bool is_due = body->first_seq != 0 && (!capture->started || batch_is_full(body));

	if (body->first_seq != 0 && stays_single(capture))
		rp_capture_seal(capture);
	if (is_due || (capture->appended &&
				   (!capture->repeatable || capture->seq >= capture->served_seq + MOST_SINGLES)))
		rp_capture_flush(capture);
}

/* Is it time to write a position without a batch, or to fsync batches that are published? */
static bool
position_is_due(RpCapture *capture)
{
	if (capture->done_lsn == capture->synced_lsn)
		return false;
	return capture->remote_commits >= POSITION_REMOTE_COMMITS ||
		   (capture->synced_lsn < capture->release_lsn &&
			capture->release_lsn <= capture->done_lsn) ||
		   time_is_up(capture->synced_us, POSITION_INTERVAL_MS) ||
		   rp_capture_log_flush_is_due(capture);
}

/* Is it time to confirm the slot? */
static bool
confirm_is_due(const RpCapture *capture)
{
	return capture->synced_lsn > capture->confirmed_lsn &&
		   (capture->synced_lsn - capture->confirmed_lsn >= CONFIRM_BYTES ||
			(capture->confirmed_lsn < capture->release_lsn &&
			 capture->release_lsn <= capture->synced_lsn) ||
			time_is_up(capture->confirmed_us, CONFIRM_INTERVAL_MS));
}

/*
 * Confirm the slot up to a durable position of the log. If a confirmation is due, choose the last
 * durable position; confirm it as soon as no log needs a batch from the WAL before it.
 */
static void
confirm_if_due(RpCapture *capture)
{
	RpNode *node = capture->node;

	if (XLogRecPtrIsInvalid(capture->confirm_lsn) && confirm_is_due(capture))
	{
		capture->confirm_lsn = capture->synced_lsn;
		rp_batch_notes_sample(node, &capture->confirm_noted);
	}
	if (XLogRecPtrIsInvalid(capture->confirm_lsn) ||
		!rp_batch_notes_may_go(node, &capture->confirm_noted))
		return;

	Assert(capture->confirm_lsn > capture->confirmed_lsn &&
		   capture->confirm_lsn <= capture->synced_lsn);
	rp_versions_sync();
	LogicalConfirmReceivedLocation(capture->confirm_lsn);
	ReplicationSlotMarkDirty();
	ReplicationSlotSave();
	ReplicationSlotsComputeRequiredLSN();
	RP_CRASH_POINT("capture_after_confirm");
	capture->confirmed_lsn = capture->confirm_lsn;
	capture->confirm_lsn = InvalidXLogRecPtr;
	capture->confirmed_us = rp_monotonic_us();
	rp_progress_write_begin(node);
	node->progress->capture.confirmed_lsn = capture->confirmed_lsn;
	rp_progress_write_end(node);
}

/*
 * Write a record of the running transactions, so that the slot can release WAL, and dead rows of
 * the catalogs.
 */
static void
release_if_due(RpCapture *capture)
{
	XLogRecPtr last = Max(capture->release_lsn, MyReplicationSlot->data.restart_lsn);
	bool is_much = capture->done_lsn >= last + RELEASE_BYTES;
	bool has_dead_rows = capture->catalog_commits >= RELEASE_COMMITS &&
						 time_is_up(capture->confirmed_us, RELEASE_INTERVAL_MS);

	if (!(is_much || has_dead_rows) || capture->release_lsn > capture->confirmed_lsn)
		return;
	capture->release_lsn = LogStandbySnapshot();
	/* a large transaction flushes its WAL only at the end of a segment */
	if (is_much)
		XLogFlush(capture->release_lsn);
	capture->catalog_commits = 0;
}
