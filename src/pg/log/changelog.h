/*
 * changelog.h
 *	  The change logs on disk: append-only segments of p2p_logrec records, in one directory for each
 *	  (database, origin, epoch).
 *
 *	  replp2p/<database oid>/log/<node id>.<epoch>/<first seq, 16 hex>.<part, 8 hex>
 *
 * Each log has one writer: capture for the node's own log, gossip for the logs of other origins
 * ("foreign" logs). Any number of readers can read it, in any process. They read only up to a limit
 * that the writer has published, so they never find an incomplete record.
 *
 * To "flush" a log means to make it durable with rp_log_sync(). Two rules hold only for the node's
 * own log (the "own log"):
 *
 * - A flush normally ends with a POSITION record, and recovery truncates the log after the last
 *   such record. The removed batches either were never served, or are decoded again with the same
 *   result.
 * - After a rotation the new segment begins by repeating the last POSITION record, so trimming
 *   never removes the last position.
 */
#ifndef RP_CHANGELOG_H
#define RP_CHANGELOG_H

#include "postgres.h"

#include "p2p_batch.h"
#include "p2p_logrec.h"
#include "p2p_message.h"

typedef struct RpLogWriter RpLogWriter;
typedef struct RpLogReader RpLogReader;

/* The end of a change log, as rp_log_open_writer() has found it. */
typedef struct RpLogEnd
{
	P2pCursor cursor; /* last seq, and hash of the last batch */
	/* seq of the first whole transaction in the log; 0 = the log is empty */
	uint64 oldest_seq;
	P2pStamp last_stamp;    /* stamp of the last complete transaction */
	bool has_position;      /* `position` is valid; only in the node's own log */
	P2pPosition position;   /* the last POSITION record */
	uint64 truncated_bytes; /* length of the torn tail that recovery removed */
} RpLogEnd;

/*
 * Recover the change log of an origin, open it for writing, and store in *end where the log ends.
 * `own` is true for this node's own log.
 *
 * Recovery creates missing directories, removes a torn tail, and flushes what it changes. From the
 * own log it removes everything after the last POSITION record. If a record in the middle has a
 * wrong checksum, the log of another origin is truncated there, and is pulled again. In the own
 * log, such a record raises ERRCODE_DATA_CORRUPTED.
 *
 * The writer lives in a child of CurrentMemoryContext. Resetting that context closes the file.
 *
 * Capture must compare end->position.lsn with the slot's confirmed LSN. If the position is earlier,
 * flushed records are lost, and capture raises an ERROR.
 */
RpLogWriter *rp_log_open_writer(Oid dboid, const P2pOrigin *origin, bool own, RpLogEnd *end);
/* Close a change log, and free the writer. Records appended since the last flush may be lost. */
void rp_log_close_writer(RpLogWriter *writer);

/*
 * Append a batch to a change log. `header` and `body` are the encoded bytes of `batch`. The batch
 * must be the next one by seq, part and previous hash. Raises an ERROR if the batch does not
 * continue the log or cannot be written.
 *
 * Until rp_log_sync() returns, a crash or an ERROR can remove the batch again.
 */
void rp_log_append_batch(RpLogWriter *writer, const P2pBatch *batch, const void *header,
						 size_t header_length, const void *body, size_t body_length);
/*
 * Append a POSITION record, from which capture continues after a crash, to the node's own log. The
 * position must name the last seq in the log, and the log must not end inside a large transaction.
 * Otherwise an ERROR is raised.
 *
 * The record waits in memory until rp_log_sync() writes it as the last record of the flush. If
 * another position or a batch is appended before that, the waiting record is dropped.
 */
void rp_log_append_position(RpLogWriter *writer, const P2pPosition *position);
/*
 * Maximum number of batches in the node's own log that capture has published but not yet flushed.
 * See capture/publish.c.
 */
#define RP_UNSYNCED_BATCHES 2048

/*
 * Pass all appended batches to the operating system. Readers can then read the batches, but a crash
 * may still remove them.
 */
void rp_log_write(RpLogWriter *writer);
/* Return whether the writer can still be used. It cannot after an ERROR has interrupted it. */
bool rp_log_writer_is_usable(const RpLogWriter *writer);
/*
 * Flush all appended records to disk. Then start a new segment if the current one is full. The
 * node's own log starts a new segment only if the flush ended with a POSITION record, which is
 * repeated in the new segment.
 *
 * The own log may be flushed without a position in the middle of a large transaction. Recovery
 * removes the records after the last position.
 */
void rp_log_sync(RpLogWriter *writer);
/*
 * Write all appended batches, and begin to flush them while the caller goes on. The next
 * rp_log_sync() waits for that, and reports a failure.
 */
void rp_log_sync_begin(RpLogWriter *writer);
/* Remove all that was appended since the last rp_log_sync(). Readers must seek again. */
void rp_log_roll_back(RpLogWriter *writer);
/*
 * Extend the current segment with zeros if little room is left, so that the next small flushes need
 * not grow the file. This may flush the file, so call it when no process waits for this writer.
 */
void rp_log_prepare(RpLogWriter *writer);
/*
 * Begin a new segment if the current one begins at or before seq. Nothing happens unless all is
 * flushed. A failure is only logged.
 */
void rp_log_rotate_after(RpLogWriter *writer, uint64 seq);
/*
 * Replace the n placeholders from first_seq on in the own log by these batches, durably. Returns
 * false, and does nothing, while they are in the last segment. Readers must seek again.
 */
bool rp_log_replace(Oid dboid, const P2pOrigin *self, uint64 first_seq, const P2pBlock *batches,
					int n);
/*
 * Return the size of a change log on disk, in bytes. Any process may call this. It takes no lock,
 * and reads the sizes of the files.
 */
uint64 rp_log_bytes(Oid dboid, const P2pOrigin *origin);
/*
 * Return the size in bytes of the segments that cannot be trimmed only because a member has not
 * applied the transactions after seq. For segments that are already trimmed, see
 * rp_log_kept_bytes().
 */
uint64 rp_log_bytes_kept(Oid dboid, const P2pOrigin *origin, uint64 seq);

/*
 * Trim the oldest segments from a change log. A segment is trimmed if the next segment begins at or
 * before stable_seq. The last segment and the last batch always stay. Trimmed segments are deleted,
 * or moved aside if replp2p.keep_logs is set.
 *
 * Returns the seq of the first whole transaction that is left, or 0 if the log is empty. If another
 * server may share the logs, nothing is trimmed, and 0 is returned. Any process may call this.
 */
uint64 rp_log_trim(Oid dboid, const P2pOrigin *origin, uint64 stable_seq);
/*
 * Return the time that the batches of one segment span at most, in microseconds. It is a small part
 * of replp2p.keep_logs.
 */
int64 rp_log_period_us(void);
/*
 * Delete the trimmed segments that are older than replp2p.keep_logs, or for which there is no space
 * any more. This covers the change logs of the n given origins. Call it periodically.
 */
void rp_log_kept_expire(Oid dboid, const P2pOrigin *origins, int n);
/*
 * Return the size in bytes of a log's trimmed segments that are still on disk because of
 * replp2p.keep_logs. rp_log_bytes() does not count them.
 */
uint64 rp_log_kept_bytes(Oid dboid, const P2pOrigin *origin);

/*
 * How far a change log may be read: all transactions up to `seq`, and the first `parts` parts of
 * the next transaction.
 */
typedef struct RpLogLimit
{
	uint64 seq;
	uint32 parts;
	/* These batches may not be durable yet, so a missing batch does not count as damage. */
	bool unsure;
} RpLogLimit;

/*
 * Open a change log for reading. The log need not exist yet. Call rp_log_seek() before the first
 * read. The reader lives in a child of CurrentMemoryContext. Resetting that context closes the
 * file.
 */
RpLogReader *rp_log_open_reader(Oid dboid, const P2pOrigin *origin);
/* Close the reader's file, and free the reader. */
void rp_log_close_reader(RpLogReader *reader);
/* Let the reader also read trimmed segments that are still on disk because of replp2p.keep_logs. */
void rp_log_read_kept(RpLogReader *reader);
/*
 * Move the reader to the batch that contains transaction after_seq + 1, skipping the first `parts`
 * parts of that transaction. The batch may begin with earlier transactions. If from_start is true,
 * move to the oldest whole transaction in the log instead.
 *
 * Returns false if the batch has been trimmed or does not exist yet. In the latter case, seek again
 * when the writer has published more.
 */
bool rp_log_seek(RpLogReader *reader, uint64 after_seq, uint32 parts, bool from_start);
/*
 * Move the reader to where the log would begin if trimming could remove single batches up to
 * needless_seq. last_seq is the end of the log. Returns false like rp_log_seek().
 */
bool rp_log_seek_needed(RpLogReader *reader, uint64 needless_seq, uint64 last_seq);

/* Where a batch begins in the files of a log. It is valid until the log is opened for writing. */
typedef struct RpLogPlace
{
	uint64 segment_seq;
	uint32 segment_part;
	uint64 offset; /* in bytes */
} RpLogPlace;

/*
 * Move the reader to transaction seq, like rp_log_seek(). That function walks a segment from its
 * beginning. This one starts at *place, which must be zero or the result for a seq that is not
 * greater. If the transaction is found, *place becomes that of its batch.
 */
bool rp_log_seek_from(RpLogReader *reader, uint64 seq, RpLogPlace *place);
/*
 * Read the next batch, if its last_seq is at most limit_seq. *bytes gets the stored bytes, and
 * *batch the parsed batch. Both are valid until the next call. The checksum is verified here. The
 * signature was verified when the batch arrived.
 *
 * The writer must have published limit_seq. It publishes a batch after the flush, or already after
 * the write if a crash cannot change the batch any more. That holds for the batches of other
 * origins, and for this node's batches if decoding the same WAL gives the same bytes.
 *
 * Returns P2P_OK, or P2P_END if there is no such batch yet, or P2P_REFUSED if the next batch has
 * been trimmed. Returns P2P_CORRUPT if the file is damaged. The log is then marked as suspect, and
 * the next rp_log_open_writer() checks all of it. That check truncates the log of another origin at
 * the damage, and leaves the suspect flag on the node's own log.
 */
P2pStatus rp_log_read(RpLogReader *reader, uint64 limit_seq, P2pBlock *bytes, P2pBatch *batch);
/*
 * Read the next batch within `limit`. Unlike rp_log_read(), this can return the first parts of a
 * transaction whose last part is not in the log yet. The results are those of rp_log_read().
 */
P2pStatus rp_log_read_to(RpLogReader *reader, const RpLogLimit *limit, P2pBlock *bytes,
						 P2pBatch *batch);
/*
 * Return whether a reader, in any process, has found damage in a change log. The log's writer must
 * then be closed and opened again, which checks the whole log.
 */
bool rp_log_is_suspect(Oid dboid, const P2pOrigin *origin);
/*
 * Set *body to the uncompressed body of the batch that was just read. *body points into the batch,
 * or to memory of the reader that is valid until the next call. Returns P2P_OK or P2P_CORRUPT.
 */
P2pStatus rp_log_unpack(RpLogReader *reader, const P2pBatch *batch, P2pBlock *body);
/*
 * Compress the body of a batch with LZ4, if that saves enough. Returns the method used
 * (P2P_COMPRESSION_*), and sets *out and *out_length to the bytes to store. *out points either to
 * `body` or to `packed`, which must have room for rp_log_pack_bound() bytes.
 */
uint8 rp_log_pack(const void *body, uint32 length, void *packed, const void **out,
				  uint32 *out_length);
/* Return the size of the buffer that rp_log_pack() needs for a body of `length` bytes. */
size_t rp_log_pack_bound(uint32 length);

/* Remove the change log of an origin, if there is one. No writer may have it open. */
void rp_log_remove(Oid dboid, const P2pOrigin *origin);

#endif /* RP_CHANGELOG_H */
