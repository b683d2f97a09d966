/*
 * log_window.h
 *	  A buffered window on one segment. Only files of this folder use it.
 */
#ifndef RP_LOG_LOG_WINDOW_H
#define RP_LOG_LOG_WINDOW_H

#include "postgres.h"

#include "p2p_cursor.h"
#include "p2p_logrec.h"

/* Writers collect this much before they write, and readers read this much ahead. */
#define RP_LOG_BUFFER_SIZE ((size_t) 256 * 1024)

/* Memory beyond this size, needed for one large batch, is freed afterwards. */
#define RP_LOG_KEEP_SIZE ((size_t) 4 * 1024 * 1024)

/* A buffered window on one open segment file. */
typedef struct RpLogWindow
{
	MemoryContext context; /* of data */
	int fd;                /* -1 = closed; counted as an external fd */
	uint8 *data;
	size_t capacity;
	uint64 start; /* offset of data[0] in the file */
	size_t filled;
	size_t ahead; /* size of the next read, in bytes */
} RpLogWindow;

/* The parsed header of a record. */
typedef struct RpLogRecord
{
	P2pLogType type;
	uint64 size;  /* header and payload */
	P2pSpan span; /* of a BATCH record */
} RpLogRecord;

void rp_window_init(RpLogWindow *window, MemoryContext context);
/* Close the open file, if any, and open path. Returns false if there is no such file. */
bool rp_window_open(RpLogWindow *window, const char *path);
void rp_window_close(RpLogWindow *window);
/* Discard the bytes that were read ahead. */
void rp_window_drop(RpLogWindow *window);
uint64 rp_window_file_size(const RpLogWindow *window);
/*
 * Return a pointer to the bytes at offset. *available of them are there: length, or less at the end
 * of the file. Valid until the next call.
 */
const uint8 *rp_window_want(RpLogWindow *window, uint64 offset, size_t length, size_t *available);
/*
 * Read the header of the record at offset without verifying the checksum. P2P_OK; P2P_END: the file
 * ends there or continues with zeros; P2P_TORN: the file ends inside the record; P2P_CORRUPT.
 */
P2pStatus rp_window_peek(RpLogWindow *window, uint64 offset, RpLogRecord *record);
/*
 * Read the whole record at offset and verify it. Returns the same statuses as rp_window_peek();
 * *bytes is valid until the next call.
 */
P2pStatus rp_window_record(RpLogWindow *window, uint64 offset, RpLogRecord *record,
						   const uint8 **bytes);

#endif /* RP_LOG_LOG_WINDOW_H */
