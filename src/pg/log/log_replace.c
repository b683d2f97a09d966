/*
 * log_replace.c
 *	  Puts regained batches in place of their placeholders, in the node's own log.
 *
 * This is the only change in the middle of a log (core/p2p_reserve.c). Capture ends the segment
 * after a reserve, so no writer has it open. The segment is copied, and the copy gets its name. A
 * reader that has the old file open goes on there, until it seeks again.
 *
 * Called by the gossip worker, which also trims the logs.
 */
#include "postgres.h"

#include <unistd.h>

#include "storage/fd.h"

#include "log/changelog.h"
#include "log/log_dir.h"
#include "log/log_window.h"

#define COPY_FILE "replacing"

static void
bytes_write(FILE *file, const char *path, const void *bytes, size_t length)
{
	if (fwrite(bytes, 1, length, file) != length)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not write file \"%s\": %m", path));
}

/* Copy the open segment to a path, with n other batches from first_seq on. */
static void
segment_copy(RpLogWindow *window, const char *path, uint64 first_seq, const P2pBlock *batches,
			 int n)
{
	FILE *file = AllocateFile(path, PG_BINARY_W);
	RpLogRecord record;
	const uint8 *bytes;
	P2pStatus status;
	int done = 0;

	if (file == NULL)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not create file \"%s\": %m", path));
	for (uint64 offset = 0; (status = rp_window_record(window, offset, &record, &bytes)) == P2P_OK;
		 offset += record.size)
	{
		uint8 header[P2P_LOGREC_HEADER_SIZE];

		if (done == n || record.type != P2P_LOG_BATCH || record.span.first_seq != first_seq + done)
		{
			bytes_write(file, path, bytes, record.size);
			continue;
		}
		p2p_logrec_header(P2P_LOG_BATCH, batches[done].bytes, (uint32) batches[done].length, NULL,
						  0, header);
		bytes_write(file, path, header, sizeof(header));
		bytes_write(file, path, batches[done].bytes, batches[done].length);
		done++;
	}
	if (FreeFile(file) != 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not write file \"%s\": %m", path));
	if (status != P2P_END || done < n)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("change log of this node is damaged near transaction " UINT64_FORMAT,
					   first_seq + done),
				errhint("Call replp2p.rejoin()."));
}

bool
rp_log_replace(Oid dboid, const P2pOrigin *self, uint64 first_seq, const P2pBlock *batches, int n)
{
	char *folder = rp_log_folder(dboid, self);
	char *copy = psprintf("%s/" COPY_FILE, folder);
	char path[MAXPGPATH];
	RpLogWindow window;
	int count;
	RpLogSegment *segments = rp_log_list(folder, &count);
	int next = 0;

	while (next < count && segments[next].seq <= first_seq)
		next++;
	if (next == 0 || next == count)
		return false;
	rp_log_segment_path(folder, &segments[next - 1], path);
	rp_window_init(&window, CurrentMemoryContext);
	if (!rp_window_open(&window, path))
		return false;
	segment_copy(&window, copy, first_seq, batches, n);
	rp_window_close(&window);
	(void) durable_rename(copy, path, ERROR);
	return true;
}
