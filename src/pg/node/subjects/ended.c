/*
 * ended.c
 *	  Finds the change that repeatedly terminates the apply worker.
 *
 * Code of a table can terminate the worker with a FATAL error. It can also crash the worker, or use
 * so much memory that the system kills it. Then the whole server restarts, and shared memory is
 * lost. So the worker records each change that it begins in a file:
 *
 *	  replp2p/<database oid>/applying: one Record, in the byte order of this machine
 *
 * The file is mapped into memory, so that this costs no system call. It is never flushed, since it
 * only has to outlive the process. At worst, a stale record makes one attempt to apply a change
 * fail.
 *
 * An end does not count if the server was shut down, or if the change was waiting for a lock. The
 * change cannot have caused that, and it would be offered for skipping.
 *
 * A parallel worker records nothing. The apply worker records which transactions it has given to
 * such workers, and its successor applies these itself.
 *
 * Called by apply/fail/overdue.c, which lets the change fail if it has terminated two workers in a
 * row.
 */
#include "postgres.h"

#include <sys/mman.h>
#include <unistd.h>

#include "storage/fd.h"

#include "node/progress/apply_status.h"
#include "node/subjects/ended.h"
#include "server/interrupts.h"
#include "support/directory.h"
#include "support/time_limit.h"

#define APPLYING_FILE "applying"

typedef struct Record
{
	RpOverdueChange applying;
	RpOverdueChange ended; /* the change during which the previous worker exited */
	uint64 offered_seqs[RP_MAX_MEMBERS];
	bool is_shut_down;
	bool waits_for_lock;
} Record;

static volatile Record *record = NULL;
static RpOverdueChange unrecorded; /* a parallel worker has no file */
volatile RpOverdueChange *rp_applying = &unrecorded;
volatile uint64 *rp_offered_seqs = NULL;

/* Map the file, for the life of this process. Create it if it is missing. */
static Record *
record_map(Oid dboid)
{
	static Record unsaved;
	char *path = psprintf("%s/" APPLYING_FILE, rp_directory_path(dboid));
	int fd = BasicOpenFile(path, O_RDWR | O_CREAT | PG_BINARY);
	void *mapped = MAP_FAILED;

	if (fd >= 0 && (lseek(fd, 0, SEEK_END) == sizeof(Record) ||
					pg_pwrite(fd, &unsaved, sizeof(Record), 0) == sizeof(Record)))
		mapped = mmap(NULL, sizeof(Record), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	/* a full disk must not keep apply from starting */
	if (mapped == MAP_FAILED)
		ereport(LOG, errcode_for_file_access(), errmsg("could not map file \"%s\": %m", path),
				errdetail("A change that ends the apply worker will not be listed in "
						  "replp2p.failed_changes."));
	if (fd >= 0)
		close(fd);
	return mapped != MAP_FAILED ? mapped : &unsaved;
}

static void
shutdown_note(void)
{
	record->is_shut_down = true;
}

RpOverdueChange
rp_ended_open(Oid dboid, bool *again)
{
	RpOverdueChange last;

	record = record_map(dboid);
	last = record->applying;
	if (last.slot <= RP_SELF || last.slot >= RP_MAX_MEMBERS || record->is_shut_down ||
		record->waits_for_lock)
		last.change = 0;
	*again = last.change != 0 && last.slot == record->ended.slot && last.seq == record->ended.seq &&
			 last.change == record->ended.change;
	record->ended = last;
	record->applying.change = 0;
	record->is_shut_down = record->waits_for_lock = false;
	rp_server_stop_watch(shutdown_note);
	rp_time_limit_report_lock_waits(&record->waits_for_lock);
	rp_applying = &record->applying;
	rp_offered_seqs = record->offered_seqs;
	return last;
}
