/*
 * now.c
 *	  Sets the time that now() and statement_timestamp() return.
 */
#include "postgres.h"

#include "access/parallel.h"
#include "access/xact.h"

#include "server/now.h"

/* The server has a function for that, which is meant for parallel workers. */
void
rp_now_set(TimestampTz transaction, TimestampTz statement)
{
	int number = ParallelWorkerNumber;

	ParallelWorkerNumber = 0;
	SetParallelStartTimestamps(transaction, statement);
	ParallelWorkerNumber = number;
}
