/*
 * wal_buffers.c
 *	  Reads pages of the WAL that the server has not written yet.
 *
 * From PostgreSQL 17 on, WALReadFromBuffers() does that. But it raises an ERROR beyond the finished
 * insertions, and only a flush tells where these end.
 *
 * Relies on: XLOGShmemInit() in PostgreSQL's xlog.c puts the buffers at the end of their
 * allocation, aligned to a page. A page of the WAL is in the buffer with its number, modulo the
 * number of buffers. AdvanceXLInsertBuffer() fills a buffer with zeros before it is used again.
 *
 * If a server differs: no buffer has the address of the wanted page. Capture then reads only what
 * is flushed, and commits on a leader take one flush longer.
 *
 * Test: t/leader/early_batches.pl.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "access/xlog_internal.h"
#include "port/atomics.h"

#include "server/wal_buffers.h"

static const char *last_start = NULL; /* the buffers begin here, or one page earlier */

void
rp_wal_buffers_attach(const char *allocation, Size size)
{
	Size pages_size = (Size) XLOGbuffers * XLOG_BLCKSZ;

	if (size < pages_size + XLOG_BLCKSZ)
		return;
	last_start = allocation + size - pages_size;
	last_start -= (uintptr_t) last_start % XLOG_BLCKSZ;
}

static bool
has_page(const char *buffer, XLogRecPtr page)
{
	return ((const volatile XLogPageHeaderData *) buffer)->xlp_pageaddr == page;
}

bool
rp_wal_buffers_read(XLogRecPtr page, char *copy)
{
	const char *buffer;

	Assert(page % XLOG_BLCKSZ == 0);
	if (last_start == NULL)
		return false;
	buffer = last_start + page / XLOG_BLCKSZ % XLOGbuffers * XLOG_BLCKSZ;
	if (!has_page(buffer, page))
		buffer -= XLOG_BLCKSZ;
	if (!has_page(buffer, page))
		return false;
	pg_read_barrier();
	memcpy(copy, buffer, XLOG_BLCKSZ);
	pg_read_barrier();
	return has_page(buffer, page);
}
