/*
 * position.c
 *	  Starts capture: acquires the slot, reads the last position of the log, and puts the version
 *	  entries that may be missing between the two.
 *
 *	  restart_lsn ..... confirmed (slot) ..... position (log) ..... flushed
 *		   |  decoding	  |					   |
 *		   |  rebuilds	  |	 version entries   |  new: changes, vector and
 *		   |  its state	  |	 may be missing	   |  seqs continue here
 *
 * Called by capture.c when the worker starts. The members are loaded here, in the only transaction
 * of capture's life, because capture runs no queries once it holds the slot.
 *
 * The log's last durable position names an LSN up to which all commits are accounted for, and the
 * seq, stamp and vector at that place. The slot is confirmed later, never beyond this position, and
 * only after the version index was flushed. This leads to the following cases:
 *
 *	 - New node: there is no log. Capture creates the slot, which waits for every running
 *	   transaction of the cluster. If there is a slot, a former node has left it, or a crash came
 *	   before the first position. It is dropped: WAL from before the node began must not be sent.
 *	 - No log, but the node is not new: this is an error, because its next seqs would repeat old
 *	   ones.
 *	 - Log, but no slot: this is an error, because changes may be lost forever. It is also an error
 *	   if the log's position is before the slot's or after the end of the WAL. Then the node was
 *	   restored from a backup, for example, and must not continue under its identity.
 *	 - Commits between the two positions are accounted for. But after a crash their version entries
 *	   may be missing, or may not have reached the disk. Capture puts them again. For remote
 *	   commits, the commit record says everything. For local ones, capture finds the seq and stamp
 *	   of the xid in the log, and the subtransactions in the commit record.
 *	 - Version entries of transactions after the position are dropped when the server starts.
 *	 - The floor also continues from the position, and the WAL after it raises it (capture.c). The
 *	   value in shared memory is not used for stamps: it may be lost, or may already be higher.
 *
 * A join copies rows under RP_COPY_ORIGIN. It sets the session's origin_lsn to the greatest stamp
 * of a copied row. When capture reads that commit, it raises the floor to this stamp.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "access/xlogutils.h"
#include "replication/slot.h"
#include "replication/snapbuild.h"
#include "storage/ipc.h"
#include "storage/lwlock.h"
#include "storage/procarray.h"
#include "storage/standby.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/memutils.h"
#include "utils/varlena.h"
#include "utils/wait_event.h"

#include "capture/ahead.h"
#include "capture/anchors.h"
#include "capture/capture.h"
#include "capture/captured.h"
#include "capture/decode.h"
#include "capture/decode_relation.h"
#include "capture/open_transactions.h"
#include "capture/position.h"
#include "capture/skipped.h"
#include "capture/spool.h"
#include "capture/unguarded.h"
#include "membership/members.h"
#include "node/names.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/status/faults.h"
#include "node/status/protocol.h"
#include "node/subjects/join_progress.h"
#include "node/workers/worker.h"
#include "server/compat_decoding.h"
#include "server/compat_slots.h"
#include "server/reorder_buffer.h"
#include "support/directory.h"
#include "support/hash_table.h"
#include "support/monotonic.h"
#include "versions/xid_versions.h"
#include "wal/wal_read.h"
#include "p2p_reserve.h"

#define PLUGIN_SETTING "output_plugin_libraries"
#define WAIT_FOR_WAL_MS 10
/* A local commit whose version entries may be missing. */
typedef struct RefillEntry
{
	uint64 xid; /* hash key */
	int nsubxacts;
	TransactionId *subxacts;
} RefillEntry;

/* For page_read_waiting(): the server passes it no argument of ours. */
static RpCapture *reading = NULL;

static void members_load(RpNode *node);
static void log_end_publish(RpNode *node, const RpLogEnd *end);
static void plugin_allow(void);
static void slot_acquire(RpCapture *capture, const char *name, bool log_is_empty);
static void former_slot_drop(const char *name);
static void slot_create(RpCapture *capture, const char *name);
static void running_describe(char *text, size_t size);
static void waits_for_set(RpNode *node, const char *text);
static void position_restore(RpCapture *capture, const RpLogEnd *end);
static void position_check(const P2pPosition *position);
static void wal_check(RpCapture *capture);
static void node_stamps_raise(RpNode *node, P2pStamp stamp, P2pStamp floor);
static void versions_retain(RpCapture *capture);
static bool version_is_covered(const RpVersionEntry *entry, void *arg);
static int page_read_waiting(XLogReaderState *reader, XLogRecPtr page, int required,
							 XLogRecPtr target, char *buffer);
static void refill_from_batch(RpCapture *capture, RpLogReader *log, const P2pBatch *batch);
static void refill_transaction(RpCapture *capture, const P2pBegin *begin);

/* Open log and slot, find the start position, create the decoding context. */
void
rp_capture_open(RpCapture *capture)
{
	char name[NAMEDATALEN];
	RpLogEnd end = {0};

	reading = capture;
	members_load(capture->node);
	CurrentResourceOwner = capture->owner;
	MemoryContextSwitchTo(capture->memory);
	rp_capture_members_refresh(capture);
	rp_decoding_requirements_check();
	plugin_allow();
	rp_spools_open(capture);
	rp_decode_attach(capture);
	rp_skipped_load(capture->node);
	rp_slot_name(capture->node->dboid, name, sizeof(name));

	if (rp_log_folder_lost(capture->node->dboid) != NULL)
		rp_node_fault_set(capture->node, RP_FAULT_NO_LOG, true); /* the next call fails */
	capture->writer = rp_log_open_writer(capture->node->dboid, &capture->identity.self, true, &end);
	capture->cursor = end.cursor;
	capture->oldest_seq = end.oldest_seq;
	log_end_publish(capture->node, &end);
	slot_acquire(capture, name, !end.has_position);
	position_restore(capture, &end);
	wal_check(capture);
	rp_unguarded_open(pg_atomic_read_u32(&capture->node->checked_by) == 0);
	pg_atomic_write_u32(&capture->node->checked_by, (uint32) MyProcPid);
	ConditionVariableBroadcast(&capture->node->status_cv);
	versions_retain(capture);

	rp_open_transactions_find(capture);
	capture->decoding = rp_reorder_decoding_create(XL_ROUTINE(.page_read = rp_wal_page_read,
															  .segment_open = wal_segment_open,
															  .segment_close = wal_segment_close));
	XLogBeginRead(capture->decoding->reader, MyReplicationSlot->data.restart_lsn);
	CurrentResourceOwner = capture->owner;
}

/*
 * Publish where the log ends after it was opened: recovery may have removed its end. Readers
 * notice that `opened` has increased, and seek again. captured_seq is not lowered, because capture
 * will produce the same transactions again. A reader that needs one of them in the log waits for
 * that (versions/own_log.c).
 */
static void
log_end_publish(RpNode *node, const RpLogEnd *end)
{
	uint64 seq = end->cursor.seq;
	RpOriginProgress *progress = &node->progress->origins[RP_SELF];

	rp_progress_write_begin(node);
	progress->opened++;
	progress->stored_seq = Min(progress->stored_seq, seq);
	progress->written_seq = Min(progress->written_seq, seq);
	progress->durable_seq = seq;
	node->progress->capture.sends_early = end->position.early_tenure != 0;
	rp_progress_write_end(node);
}

/* Read the members from the catalog. Without them no commit record can be interpreted. */
static void
members_load(RpNode *node)
{
	bool loaded;

	Assert(MyReplicationSlot == NULL);
	StartTransactionCommand();
	loaded = rp_members_load(node);
	rp_ahead_prepare();
	CommitTransactionCommand();
	if (!loaded)
		proc_exit(0);
}

/* Newer minor releases allow only listed output plugins. Add ours to the list for this session. */
static void
plugin_allow(void)
{
	const char *setting = GetConfigOption(PLUGIN_SETTING, true, false);
	List *names;
	ListCell *cell;
	char *copy;

	if (setting == NULL)
		return;
	copy = pstrdup(setting);
	if (SplitIdentifierString(copy, ',', &names))
	{
		foreach(cell, names)
		{
			if (strcmp(lfirst(cell), RP_PLUGIN_NAME) == 0)
				return;
		}
	}
	SetConfigOption(PLUGIN_SETTING,
					setting[0] == '\0' ? RP_PLUGIN_NAME
									   : psprintf("%s, %s", setting, RP_PLUGIN_NAME),
					PGC_SUSET, PGC_S_SESSION);
}

/* Drop a slot that a former node of this database has left. */
static void
former_slot_drop(const char *name)
{
	if (SearchNamedReplicationSlot(name, true) == NULL)
		return;
	ReplicationSlotDrop(name, true);
	ereport(LOG, errmsg("dropped replication slot \"%s\" of a former node", name));
}

/* Acquire the slot; create it for a new node. */
static void
slot_acquire(RpCapture *capture, const char *name, bool log_is_empty)
{
	RpNodeStatus status = rp_node_status(capture->node);
	bool is_new = log_is_empty && (status == RP_NODE_CREATING || status == RP_NODE_JOINING);
	const char *setting;

	rp_node_fault_set(capture->node, RP_FAULT_NO_LOG, log_is_empty && !is_new);
	if (log_is_empty && !is_new)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("the change log of this node is missing"),
				errdetail("New transactions would get the numbers of old ones."),
				errhint(RP_REJOIN_HINT));
	if (is_new)
	{
		former_slot_drop(name);
		slot_create(capture, name);
	}
	rp_node_fault_set(capture->node, RP_FAULT_NO_SLOT,
					  rp_slot_is_lost(capture->node->dboid, &setting));
	if (SearchNamedReplicationSlot(name, true) == NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("replication slot \"%s\" of this node is missing", name),
				errdetail("Changes that were committed since it was dropped would never reach the "
						  "other nodes."),
				errhint(RP_REJOIN_HINT));
	rp_slot_acquire(name);
	if (strcmp(NameStr(MyReplicationSlot->data.plugin), RP_PLUGIN_NAME) != 0)
		ereport(ERROR, errcode(ERRCODE_DUPLICATE_OBJECT),
				errmsg("replication slot \"%s\" exists for output plugin \"%s\"", name,
					   NameStr(MyReplicationSlot->data.plugin)),
				errhint("If no other application uses the slot, drop it with "
						"pg_drop_replication_slot()."));
	setting = rp_slot_invalidated_by(MyReplicationSlot);
	if (setting != NULL)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("replication slot \"%s\" of this node has been invalidated", name),
				errdetail("The server no longer keeps the WAL that it needs, because of %s.",
						  setting),
				errhint(RP_REJOIN_HINT));
	capture->confirmed_lsn = MyReplicationSlot->data.confirmed_flush;
}

/* Create the slot. This waits for all running transactions of the cluster. */
static void
slot_create(RpCapture *capture, const char *name)
{
	LogicalDecodingContext *ctx;
	char waits_for[sizeof(capture->node->join->waits_for)];

	running_describe(waits_for, sizeof(waits_for));
	waits_for_set(capture->node, waits_for);
	rp_slot_create(name);
	ctx = CreateInitDecodingContext(RP_PLUGIN_NAME, NIL, false, RP_NOT_FOR_REPACK InvalidXLogRecPtr,
									XL_ROUTINE(.page_read = page_read_waiting,
											   .segment_open = wal_segment_open,
											   .segment_close = wal_segment_close),
									NULL, NULL, NULL);
	DecodingContextFindStartpoint(ctx);
	FreeDecodingContext(ctx);
	ReplicationSlotPersist();
	ReplicationSlotRelease();
	CurrentResourceOwner = capture->owner;
	MemoryContextSwitchTo(capture->memory);
	waits_for_set(capture->node, "");
	ereport(LOG, errmsg("created replication slot \"%s\"", name));
}

/*
 * Describe the transactions that the creation of the slot must wait for; empty if there are none.
 */
static void
running_describe(char *text, size_t size)
{
	RunningTransactions running = GetRunningTransactionData();
	TransactionId oldest = running->oldestRunningXid;
	int count = running->xcnt;
	int pid;

	/* GetRunningTransactionData() returns with both locks held. */
	LWLockRelease(ProcArrayLock);
	LWLockRelease(XidGenLock);

	text[0] = '\0';
	if (count == 0)
		return;
	pid = BackendXidGetPid(oldest);
	if (pid != 0)
		snprintf(text, size, "transaction %u of process %d", oldest, pid);
	else
		snprintf(text, size, "prepared transaction %u", oldest);
	if (count > 1)
		snprintf(text + strlen(text), size - strlen(text), " and %d more", count - 1);
}

/* Show in the view stat_join what capture waits for. */
static void
waits_for_set(RpNode *node, const char *text)
{
	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	strlcpy(node->join->waits_for, text, sizeof(node->join->waits_for));
	LWLockRelease(&node->join->lock);
	ConditionVariableBroadcast(&node->status_cv);
}

/*
 * Set the start position: the log's last position, or the slot's if the log has none. In that case
 * start_reached() in capture.c writes the first position.
 */
static void
position_restore(RpCapture *capture, const RpLogEnd *end)
{
	capture->refill_lsn = capture->confirmed_lsn;
	capture->start_lsn = end->has_position ? end->position.lsn : capture->confirmed_lsn;
	capture->done_lsn = capture->start_lsn;
	capture->protocol = p2p_versions.oldest;
	if (end->has_position)
	{
		const P2pPosition *position = &end->position;

		rp_node_fault_set(capture->node, RP_FAULT_NO_LOG,
						  position->lsn > GetFlushRecPtr(NULL) ||
							  position->lsn < MyReplicationSlot->data.confirmed_flush);
		position_check(position);
		if (end->cursor.seq != position->seq || end->cursor.parts != 0)
			ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
					errmsg("change log of this node ends at transaction " UINT64_FORMAT
						   " instead of " UINT64_FORMAT,
						   end->cursor.seq, position->seq));
		capture->seq = position->seq;
		capture->stamp = position->stamp;
		capture->floor = position->floor;
		capture->led_seq = position->led_seq;
		capture->led_tenure = position->led_tenure;
		capture->protocol = position->protocol;
		capture->early_tenure = position->early_tenure;
		capture->reserve_seq = position->reserve_seq;
		for (int slot = RP_SELF + 1; slot < capture->nmembers; slot++)
		{
			uint64 seq = p2p_vector_get(&position->vector, &capture->origins[slot]);

			if (seq > 0)
				rp_capture_vector_raise(capture, slot, seq);
		}
		/* released members stay in the deps until rp_capture_forget_released() */
		for (uint32 i = 0; i < position->vector.count; i++)
		{
			const P2pVectorEntry *entry = &position->vector.entries[i];

			if (rp_released_find(capture->node, &entry->origin, NULL))
				(void) p2p_vector_set(&capture->vector, &entry->origin, entry->seq);
		}
		node_stamps_raise(capture->node, position->stamp, position->floor);
	}
	rp_protocol_raise(capture->node, capture->protocol);
	rp_anchors_start(capture, end->has_position ? end->position.hold : 0);
	capture->start_seq = capture->seq;
	capture->schema_seq = capture->seq;
	capture->captured[RP_SELF] = capture->seq;
	(void) p2p_vector_set(&capture->vector, &capture->identity.self, capture->seq);
	capture->started_lsn = GetXLogInsertRecPtr();
	capture->synced_lsn = end->has_position ? capture->start_lsn : InvalidXLogRecPtr;
	capture->synced_us = rp_monotonic_us();
}

/* Raise an error if continuing at this position would lose changes, or give seqs twice. */
static void
position_check(const P2pPosition *position)
{
	XLogRecPtr flushed = GetFlushRecPtr(NULL);
	XLogRecPtr confirmed = MyReplicationSlot->data.confirmed_flush;

	if (position->lsn > flushed)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("change log of this node is ahead of the server's WAL"),
				errdetail("The log ends at WAL position %X/%X, but the WAL ends at %X/%X. "
						  "The server was restored to an earlier state.",
						  LSN_FORMAT_ARGS(position->lsn), LSN_FORMAT_ARGS(flushed)),
				errhint(RP_REJOIN_HINT));
	if (position->lsn < confirmed)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("change log of this node has lost its end"),
				errdetail("The log ends at WAL position %X/%X, but the replication slot has "
						  "confirmed %X/%X.",
						  LSN_FORMAT_ARGS(position->lsn), LSN_FORMAT_ARGS(confirmed)),
				errhint(RP_REJOIN_HINT));
}

/*
 * Raise an error if the oldest WAL of the slot is gone, before the node accepts a write. The slot
 * stays valid after pg_resetwal, or if somebody removes files.
 */
static void
wal_check(RpCapture *capture)
{
	XLogReaderState *reader = rp_wal_reader_open(MyReplicationSlot->data.restart_lsn);

	rp_wal_read_limit(GetFlushRecPtr(NULL));
	(void) rp_wal_record_read(reader, capture->memory);
	XLogReaderFree(reader);
}

/*
 * Raise the stamps in shared memory to those of the position. It is not known which of the earlier
 * stamps came from this node's own clock, so own_time treats all of them as such.
 */
static void
node_stamps_raise(RpNode *node, P2pStamp stamp, P2pStamp floor)
{
	rp_progress_write_begin(node);
	if (node->progress->capture.last_stamp < stamp)
		node->progress->capture.last_stamp = stamp;
	if (node->progress->capture.own_time < stamp)
		node->progress->capture.own_time = stamp;
	if (node->progress->capture.floor < floor)
		node->progress->capture.floor = floor;
	rp_progress_write_end(node);
}

/*
 * After a start of the server, drop the version entries that the position does not cover. Their
 * xids may not have reached the WAL before a crash, and the server then assigns them again.
 * Capture puts the entries of committed transactions again as it reads the WAL. Apply does not run
 * yet, because it waits for RpCaptureProgress.ready. If only this worker was restarted, apply may
 * be running, and nothing may be dropped.
 */
static void
versions_retain(RpCapture *capture)
{
	RpNode *node = capture->node;
	bool first = !rp_capture_progress(node).ready;

	if (first)
		rp_versions_retain(version_is_covered, capture);
}

/* Is the transaction of the entry accounted for at the position? */
static bool
version_is_covered(const RpVersionEntry *entry, void *arg)
{
	RpCapture *capture = arg;

	if (entry->slot == RP_SLOT_COPIED)
		return true;
	return entry->slot < RP_MAX_MEMBERS && entry->seq <= capture->captured[entry->slot];
}

/* The page_read callback for creating the slot. Waits for WAL; exits if the postmaster dies. */
static int
page_read_waiting(XLogReaderState *reader, XLogRecPtr page, int required, XLogRecPtr target,
				  char *buffer)
{
	for (;;)
	{
		XLogRecPtr flushed = GetFlushRecPtr(NULL);

		rp_wal_read_limit(flushed);
		if (page + required <= flushed)
			return rp_wal_page_read(reader, page, required, target, buffer);
		rp_worker_wait(reading->node, RP_WORKER_CAPTURE, WAIT_FOR_WAL_MS);
	}
}

/* Remember a local commit whose version entries may be missing. */
void
rp_capture_refill_note(RpCapture *capture, const RpCommitRecord *commit)
{
	RefillEntry *entry;

	Assert(!capture->caught_up);
	if (capture->refill == NULL)
		capture->refill = rp_hash_make("replp2p version entries", capture->memory, 1024,
									   sizeof(uint64), sizeof(RefillEntry));
	entry = hash_search(capture->refill, &commit->full_xid, HASH_ENTER, NULL);
	entry->nsubxacts = commit->nsubxacts;
	entry->subxacts = NULL;
	if (commit->nsubxacts == 0)
		return;
	entry->subxacts =
		MemoryContextAlloc(capture->memory, commit->nsubxacts * sizeof(TransactionId));
	memcpy(entry->subxacts, commit->subxacts, commit->nsubxacts * sizeof(TransactionId));
}

/*
 * Put the version entries of the n local commits that were remembered. Each seq outside a reserve
 * is one commit, so these are among the last n such transactions in the log.
 */
void
rp_capture_refill_finish(RpCapture *capture)
{
	uint64 n = capture->refill == NULL ? 0 : hash_get_num_entries(capture->refill);
	uint64 after = capture->seq - Min(capture->seq, n + capture->refill_starts * P2P_RESERVE_SEQS);
	RpLogReader *log;
	P2pBlock bytes;
	static P2pBatch batch;
	P2pStatus status = P2P_END;

	if (n == 0)
		return;
	if (capture->oldest_seq > 0 && after < capture->oldest_seq - 1)
		after = capture->oldest_seq - 1;
	log = rp_log_open_reader(capture->node->dboid, &capture->identity.self);
	if (after < capture->seq && rp_log_seek(log, after, 0, false))
	{
		while ((status = rp_log_read(log, capture->seq, &bytes, &batch)) == P2P_OK)
		{
			refill_from_batch(capture, log, &batch);
			rp_worker_check(capture->node, RP_WORKER_CAPTURE);
		}
	}
	rp_log_close_reader(log);
	if (status != P2P_END)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("could not read the change log of this node: %s", p2p_status_text(status)));
	hash_destroy(capture->refill);
	capture->refill = NULL;
}

/* Put the version entries of the remembered transactions in one batch. */
static void
refill_from_batch(RpCapture *capture, RpLogReader *log, const P2pBatch *batch)
{
	P2pBlock body;
	P2pBodyReader *reader = palloc(sizeof(P2pBodyReader));
	void *memory = palloc(p2p_body_reader_memory());
	P2pItem item;
	P2pStatus status = rp_log_unpack(log, batch, &body);

	if (status == P2P_OK)
	{
		p2p_body_reader_init(reader, memory, body.bytes, body.length, &batch->deps);
		while ((status = p2p_body_next(reader, &item)) == P2P_OK)
		{
			if (item.tag == P2P_TAG_BEGIN)
				refill_transaction(capture, &item.begin);
		}
	}
	pfree(memory);
	pfree(reader);
	if (status != P2P_END)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("could not read transactions " UINT64_FORMAT " to " UINT64_FORMAT
					   " from the change log of this node: %s",
					   batch->span.first_seq, batch->span.last_seq, p2p_status_text(status)));
}

/* Put the version entries of one transaction, if it was remembered. */
static void
refill_transaction(RpCapture *capture, const P2pBegin *begin)
{
	uint64 xid = begin->xid;
	RefillEntry *entry = hash_search(capture->refill, &xid, HASH_FIND, NULL);
	RpCommitRecord commit = {0};
	RpVersionEntry version = {RP_SELF, begin->seq, begin->stamp};

	if (entry == NULL)
		return;
	commit.xid = (TransactionId) entry->xid;
	commit.full_xid = entry->xid;
	commit.nsubxacts = entry->nsubxacts;
	commit.subxacts = entry->subxacts;
	rp_capture_versions_put(&commit, &version);
}
