/*
 * now.c
 *	  Sets the time that now() and statement_timestamp() return.
 *
 * Relies on: SetParallelStartTimestamps() in PostgreSQL's xact.c only stores the two times. It is
 * meant for parallel workers, and asserts that ParallelWorkerNumber says so.
 *
 * If a server differs: a schema change that uses now() gives each node another value.
 *
 * Test: "now" in t/server/private_state.pl.
 */
#include "postgres.h"

#include "access/parallel.h"
#include "access/xact.h"

#include "server/now.h"

void
rp_now_set(TimestampTz transaction, TimestampTz statement)
{
	int number = ParallelWorkerNumber;

	ParallelWorkerNumber = 0;
	SetParallelStartTimestamps(transaction, statement);
	ParallelWorkerNumber = number;
}
