/*
 * wal_read.h
 *	  Reads this server's WAL record by record, up to a limit.
 */
#ifndef RP_WALREAD_H
#define RP_WALREAD_H

#include "postgres.h"

#include "access/xlogreader.h"

/*
 * Read a WAL page into `buffer`. This is the page_read callback for XLogReaderAllocate() and for
 * decoding contexts. It never waits, but returns -1 if the required bytes are beyond the limit from
 * rp_wal_read_limit().
 */
int rp_wal_page_read(XLogReaderState *reader, XLogRecPtr page, int required, XLogRecPtr target,
					 char *buffer);
/*
 * Set the LSN up to which rp_wal_page_read() reads the WAL, for all readers in this process. The
 * limit must not be beyond the flush pointer.
 */
void rp_wal_read_limit(XLogRecPtr limit);
/*
 * Set a limit beyond the flush pointer. An invalid record then counts as the end. Read until
 * rp_wal_record_read() returns false or the limit is reached, so that the reader keeps no page that
 * was incomplete.
 */
void rp_wal_read_ahead(XLogRecPtr limit);
/*
 * Create a WAL reader that starts with the first record after the LSN `after`, which must be the
 * end of a record. Free the reader with XLogReaderFree().
 */
XLogReaderState *rp_wal_reader_open(XLogRecPtr after);
/*
 * Read the next WAL record. Returns false if there is none before the limit from
 * rp_wal_read_limit(). Raises an ERROR if the WAL cannot be read. The context `memory` must live as
 * long as the reader. A record that is too large to be read lacks its message or old row.
 */
bool rp_wal_record_read(XLogReaderState *reader, MemoryContext memory);

/*
 * Hint for errors after which capture cannot continue, because its replication slot, its change log
 * or needed WAL is lost. Other members then get no more transactions of this node, and cannot even
 * learn that it leaves.
 */
#define RP_REJOIN_HINT \
	"If another server runs as this node, run DROP EXTENSION replp2p here. " \
	"Otherwise call replp2p.rejoin(). It sends the writes that only this node has, or keeps " \
	"them in replp2p.conflicts."
/* Return whether the current record ends a shutdown or a recovery: a start of the server follows.
 */
bool rp_wal_record_is_start(XLogReaderState *reader);

#endif /* RP_WALREAD_H */
