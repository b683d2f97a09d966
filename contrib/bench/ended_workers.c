/*
 * ended_workers.c
 *	  A server module that records the CPU time of each background worker at its exit.
 *
 * A worker can start and end between two looks of Bench/Watch.pm. So it appends a line
 * "pid nanoseconds backend_type" to the file ended_workers in the data directory.
 */
#include "postgres.h"

#include <time.h>

#include "fmgr.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"

PG_MODULE_MAGIC;

static void
worker_record(void)
{
	struct timespec used;
	FILE *file;

	if (MyBgworkerEntry == NULL || (file = fopen("ended_workers", "a")) == NULL)
		return;
	clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used);
	fprintf(file, "%d %lld %s\n", MyProcPid, used.tv_sec * 1000000000LL + used.tv_nsec,
			MyBgworkerEntry->bgw_type);
	fclose(file);
}

/* The children of the postmaster inherit the handler. */
void
_PG_init(void)
{
	atexit(worker_record);
}
