/*
 * log_window.h
 *	  A buffered window on one segment. Only files of this folder use it.
 */
#ifndef RP_LOG_LOG_WINDOW_H
#define RP_LOG_LOG_WINDOW_H

#include "postgres.h"

#include "p2p_cursor.h"
#include "p2p_logrec.h"

/* Size of a log writer's buffer in bytes. Readers read ahead by at most this much. */
#define RP_LOG_BUFFER_SIZE ((size_t) 256 * 1024)

/* A read buffer that has grown beyond this many bytes for one large batch is freed afterwards. */
#define RP_LOG_KEEP_SIZE ((size_t) 4 * 1024 * 1024)

/* An open segment of a change log, with a read buffer that holds a range of the file. */
typedef struct RpLogWindow
{
	MemoryContext context; /* memory context of `data` */
	int fd;                /* -1 if no file is open; counted by AcquireExternalFD() */
	uint8 *data;
	size_t capacity; /* allocated size of `data` */
	uint64 start;    /* offset of data[0] in the file */
	size_t filled;   /* number of valid bytes in `data` */
	size_t ahead;    /* size of the next read, in bytes */
} RpLogWindow;

/* The parsed header of a record in a change log. */
typedef struct RpLogRecord
{
	P2pLogType type;
	uint64 size;  /* length of header and payload together, in bytes */
	P2pSpan span; /* BATCH records only: the seqs and part in the batch */
} RpLogRecord;

/* Initialize a window that has no open file. Its buffer will be allocated in `context`. */
void rp_window_init(RpLogWindow *window, MemoryContext context);
/*
 * Close the window's file, if any, and open `path` for reading. Returns false if there is no such
 * file.
 */
bool rp_window_open(RpLogWindow *window, const char *path);
/* Close the window's file, if any, and discard the buffered bytes. The buffer stays allocated. */
void rp_window_close(RpLogWindow *window);
/* Discard the window's buffered bytes, so that they are read from the file again. */
void rp_window_drop(RpLogWindow *window);
/*
 * Return a pointer to `length` bytes at `offset` of the file, and read them if they are not
 * buffered. *available is set to `length`, or to less at the end of the file. The pointer is valid
 * until the next call.
 */
const uint8 *rp_window_read(RpLogWindow *window, uint64 offset, size_t length, size_t *available);
/*
 * Parse the header of the record at `offset` into *record, without verifying the checksum. Returns
 * P2P_OK on success, and P2P_END if the file ends at offset or continues with zeros. Returns
 * P2P_TORN if the file ends inside the record, and P2P_CORRUPT if the header is invalid.
 */
P2pStatus rp_window_peek(RpLogWindow *window, uint64 offset, RpLogRecord *record);
/*
 * Read the whole record at `offset`, and verify its checksum. *record gets the parsed header.
 * *bytes points to the record, header included, until the next call. Returns the same statuses as
 * rp_window_peek().
 */
P2pStatus rp_window_record(RpLogWindow *window, uint64 offset, RpLogRecord *record,
						   const uint8 **bytes);

#endif /* RP_LOG_LOG_WINDOW_H */
