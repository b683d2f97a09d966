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

/* Where a log ends, as recovery has found it. */
typedef struct RpLogEnd
{
	P2pCursor cursor;
	uint64 oldest_seq;   /* first whole transaction in it; 0 = empty */
	P2pStamp last_stamp; /* of the last complete transaction */
	bool has_position;
	P2pPosition position; /* the last POSITION record */
	uint64 cut_bytes;     /* length of the torn tail that recovery removed */
} RpLogEnd;

/*
 * Recover a log, and open it for writing. Recovery creates missing directories, removes a torn tail
 * (from the own log everything after the last POSITION record), and fsyncs what it changes. If the
 * checksum of a record in the middle fails, a foreign log is truncated there and pulled again; the
 * own log raises ERRCODE_DATA_CORRUPTED.
 *
 * The writer lives in a child of CurrentMemoryContext. Resetting that context closes the file.
 *
 * Capture must compare end->position.lsn with the slot's confirmed LSN. If the position is earlier,
 * flushed records are lost, and capture raises an ERROR.
 */
RpLogWriter *rp_log_open_writer(Oid dboid, const P2pOrigin *origin, bool own, RpLogEnd *end);
void rp_log_close_writer(RpLogWriter *writer);

/*
 * Append a record. A batch must be the next one by seq, part and previous hash. A position must
 * name the seq of the last batch, and no large transaction may be open. Raises an ERROR if the
 * record does not continue the log or cannot be written.
 *
 * A crash or an ERROR can remove appended records until rp_log_sync() returns. A flush writes at
 * most one position, as its last record. This is the position that was appended last; it is dropped
 * if a batch was appended after it.
 */
void rp_log_append_batch(RpLogWriter *writer, const P2pBatch *batch, const void *header,
						 size_t header_length, const void *body, size_t body_length);
void rp_log_append_position(RpLogWriter *writer, const P2pPosition *position);
/*
 * Capture may publish at most this many batches of the own log that are not durable yet: see
 * capture/batch.c.
 */
#define RP_UNSYNCED_BATCHES 256

/*
 * Pass everything appended so far to the operating system. Readers see it then, but it is not
 * durable.
 */
void rp_log_write(RpLogWriter *writer);
/* Return false if an ERROR has interrupted the writer. It cannot be used any more then. */
bool rp_log_is_sound(const RpLogWriter *writer);
/*
 * Make everything appended so far durable. Then rotate if the segment is full; the own log rotates
 * only if the flush ended with a position, which is repeated in the new segment.
 *
 * The own log may be flushed without a position in the middle of a large transaction. Recovery
 * removes such a tail.
 */
void rp_log_sync(RpLogWriter *writer);
/*
 * Extend the file for the next small flushes if little room is left. Call it when nothing waits for
 * this writer.
 */
void rp_log_prepare(RpLogWriter *writer);
/*
 * Return how many bytes a log has on disk now. Any process may call it. It takes no lock, and reads
 * the sizes of the files.
 */
uint64 rp_log_bytes(Oid dboid, const P2pOrigin *origin);
/*
 * Return how many bytes of a log are on disk only because a member has not applied the transactions
 * after seq.
 */
uint64 rp_log_bytes_kept(Oid dboid, const P2pOrigin *origin, uint64 seq);

/*
 * Remove leading segments as long as the segment after them begins with a stable transaction. The
 * last segment and the last batch always stay. Any process may call it. Returns the first whole seq
 * that is left (0 = empty).
 */
uint64 rp_log_trim(Oid dboid, const P2pOrigin *origin, uint64 stable_seq);
/*
 * Trimmed segments are kept for the time replp2p.keep_logs, if there is enough space. Remove the
 * kept segments of these logs that are older, or for which there is no space any more. Call this
 * periodically.
 */
void rp_log_kept_expire(Oid dboid, const P2pOrigin *origins, int n);
/* Return the size of a log's kept segments in bytes. rp_log_bytes() does not count them. */
uint64 rp_log_kept_bytes(Oid dboid, const P2pOrigin *origin);

/*
 * How far a log may be read: transactions up to seq, and this many parts of the next transaction.
 */
typedef struct RpLogLimit
{
	uint64 seq;
	uint32 parts;
	bool unsure; /* not durable yet: a missing batch does not mean damage */
} RpLogLimit;

/* Open a log for reading. It need not exist yet. Memory and file are handled as for a writer. */
RpLogReader *rp_log_open_reader(Oid dboid, const P2pOrigin *origin);
void rp_log_close_reader(RpLogReader *reader);
/* Let the reader also read trimmed segments that are still kept: see rp_log_kept_expire(). */
void rp_log_read_kept(RpLogReader *reader);
/*
 * Move the reader to the batch that contains transaction after_seq + 1, without the first `parts`
 * parts of that transaction; or to the oldest whole transaction if from_start. The batch may begin
 * with earlier transactions. Returns false if that batch has been trimmed or does not exist yet;
 * seek again when the writer has published more.
 */
bool rp_log_seek(RpLogReader *reader, uint64 after_seq, uint32 parts, bool from_start);
/*
 * Read the next batch whose last_seq <= limit_seq. The batch is complete, its checksum is verified
 * and its structure is parsed; its signature was verified when it arrived. *bytes and *batch are
 * valid until the next call.
 *
 * The writer must have published limit_seq. It publishes a batch after the flush, or already after
 * the write if a crash cannot change the batch any more. This is true of foreign batches, and of
 * own batches for which decoding the same WAL gives the same bytes.
 *
 * P2P_END: there is no such batch yet. P2P_REFUSED: the next batch has been trimmed. P2P_CORRUPT:
 * the file is damaged. The log is then marked as suspect, and the next rp_log_open_writer() checks
 * all of it: it truncates a foreign log at the damage, and leaves the mark on the own log.
 */
P2pStatus rp_log_read(RpLogReader *reader, uint64 limit_seq, P2pBlock *bytes, P2pBatch *batch);
/*
 * Like rp_log_read(), but also return parts of a transaction whose last part is not in the log yet.
 */
P2pStatus rp_log_read_to(RpLogReader *reader, const RpLogLimit *limit, P2pBlock *bytes,
						 P2pBatch *batch);
/*
 * Has a reader, in any process, marked the log as suspect? Then its writer must be closed and
 * opened again.
 */
bool rp_log_is_suspect(Oid dboid, const P2pOrigin *origin);
/*
 * Unpack the body of the batch that was just read. *body points into the batch, or to memory of the
 * reader that is valid until the next call. Returns P2P_OK or P2P_CORRUPT.
 */
P2pStatus rp_log_unpack(RpLogReader *reader, const P2pBatch *batch, P2pBlock *body);
/*
 * Pack a body and return the compression used. *out points to body itself or to `packed`, which
 * must have room for rp_log_pack_bound() bytes.
 */
uint8 rp_log_pack(const void *body, uint32 length, void *packed, const void **out,
				  uint32 *out_length);
size_t rp_log_pack_bound(uint32 length);

#endif /* RP_CHANGELOG_H */
