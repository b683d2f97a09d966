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
 * Functions of users also run between changes, for example to read old keys in the logs. If that
 * terminates two workers in a row, the next one refuses such calls for that owner. The work for
 * the table then fails, and health() reports it.
 *
 * Called by apply/overdue.c, which lets the change fail if it has terminated two workers in a row.
 */
#include "postgres.h"

#include <sys/mman.h>
#include <unistd.h>

#include "miscadmin.h"
#include "storage/fd.h"

#include "node/apply_status.h"
#include "node/ended.h"
#include "support/directory.h"
#include "support/function_owner.h"
#include "support/owner.h"

typedef struct Record
{
	RpOverdueChange applying;
	RpOverdueChange ended; /* the change during which the previous worker exited */
	Oid owner;             /* of the function that runs between two changes, or InvalidOid */
	Oid ended_owner;       /* that field when the previous worker exited */
} Record;

static RpOverdueChange unrecorded; /* a parallel worker has no file */
volatile RpOverdueChange *rp_applying = &unrecorded;

static volatile Record *record;
static Oid refused_owner = InvalidOid; /* RP_PUBLIC_ONLY: all */

/* The rp_ordinary_call_watch of apply. */
static void
call_watch(Oid owner)
{
	if (record->applying.change != 0)
		return;
	if (OidIsValid(owner) && (owner == refused_owner || refused_owner == RP_PUBLIC_ONLY))
		ereport(ERROR, errcode(ERRCODE_CONFIGURATION_LIMIT_EXCEEDED),
				errmsg("a function of role \"%s\" is not called, because such a call has ended the "
					   "apply worker twice",
					   GetUserNameFromId(owner, false)),
				errhint("The server log names the function. Correct it, and restart the server."));
	record->owner = owner;
}

static void
last_owner_follow(void)
{
	if (OidIsValid(record->owner) && OidIsValid(record->ended_owner))
		refused_owner = record->owner == record->ended_owner ? record->owner : RP_PUBLIC_ONLY;
	record->ended_owner = record->owner;
	record->owner = InvalidOid;
	rp_ordinary_call_watch = call_watch;
}

/* Map the file, for the life of this process. Create it if it is missing. */
static Record *
record_map(Oid dboid)
{
	static Record unsaved;
	char *path = psprintf("%s/applying", rp_directory_path(dboid));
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

RpOverdueChange
rp_ended_open(Oid dboid, bool *again)
{
	RpOverdueChange last;

	record = record_map(dboid);
	last = record->applying;
	last_owner_follow();
	if (last.slot <= RP_SELF || last.slot >= RP_MAX_MEMBERS)
		last.change = 0;
	*again = last.change != 0 && last.slot == record->ended.slot && last.seq == record->ended.seq &&
			 last.change == record->ended.change;
	record->ended = last;
	record->applying.change = 0;
	rp_applying = &record->applying;
	return last;
}
