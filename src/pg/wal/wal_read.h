/*
 * wal_read.h
 *	  Reads this server's WAL record by record, up to a limit.
 */
#ifndef RP_WALREAD_H
#define RP_WALREAD_H

#include "postgres.h"

#include "access/xlogreader.h"

/* The page_read callback for XLogReaderAllocate() and decoding contexts. Never waits. */
int rp_wal_page_read(XLogReaderState *reader, XLogRecPtr page, int required, XLogRecPtr target,
					 char *buffer);
/* Set the limit for all readers of this process. It must not be beyond the flush pointer. */
void rp_wal_read_limit(XLogRecPtr limit);
/*
 * Create a reader. Its first record is the one that follows `after`, the end of a record. Free it
 * with XLogReaderFree().
 */
XLogReaderState *rp_wal_reader_open(XLogRecPtr after);
/*
 * Read the next WAL record; false: there is none before the limit. memory: a context that lives as
 * long as the reader.
 */
bool rp_wal_record_read(XLogReaderState *reader, MemoryContext memory);

/*
 * Hint for errors after which capture cannot continue, because its slot, its log or WAL is lost.
 * Other members can then neither get later local transactions, nor learn that this node leaves.
 */
#define RP_REJOIN_HINT \
	"If another server runs as this node, run DROP EXTENSION replp2p here. " \
	"Otherwise stop the clients of this node, and call replp2p.rejoin(). " \
	"It keeps the rows that only this node has in replp2p.conflicts, except those of tables " \
	"without a key: save them first."

#endif /* RP_WALREAD_H */
