/*
 * huge_record.h
 *	  Gives a WAL reader the head of a record that is too large for it.
 */
#ifndef RP_SERVER_HUGE_RECORD_H
#define RP_SERVER_HUGE_RECORD_H

#include "postgres.h"

#include "access/xlogreader.h"

/* Let a reader go on as if it had read the record that ends at `end`. The next one is at `next`. */
void rp_reader_skip(XLogReaderState *reader, XLogRecPtr end, XLogRecPtr next);
/*
 * After rp_reader_skip(), make the first `size` bytes of the record at `start` the current record.
 * It must end with a logical message or an old row, which it then lacks. This changes *head. The
 * reader frees the result, which is in `memory`, at its next read.
 */
void rp_reader_head_decode(XLogReaderState *reader, XLogRecord *head, uint32 size, XLogRecPtr start,
						   MemoryContext memory);

#endif /* RP_SERVER_HUGE_RECORD_H */
