/*
 * speculation.c
 *	  Refuses a write in the middle of INSERT ... ON CONFLICT.
 *
 * That statement stores a row, evaluates its index expressions, and then confirms the row. If a
 * function of an index writes in between, decoding loses the row (capture/feed.c). The server holds
 * a lock on a token for exactly that time.
 *
 * Called by row_hook.c and writes.c. Test: t/capture/unsendable.pl.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_class.h"
#include "utils/lsyscache.h"

#include "guard/speculation.h"
#include "node/workers/worker.h"
#include "server/processes.h"

/* The start of the last transaction with such a statement. Other transactions search no locks. */
static TimestampTz expected_in = 0;

void
rp_speculation_expect(void)
{
	expected_in = GetCurrentTransactionStartTimestamp();
}

void
rp_speculation_check(Oid table)
{
	if (expected_in == GetCurrentTransactionStartTimestamp() && !rp_in_worker &&
		rp_own_insertion_is_speculative() &&
		(!OidIsValid(table) || get_rel_persistence(table) == RELPERSISTENCE_PERMANENT))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("a function of an index cannot write while INSERT ... ON CONFLICT stores a "
					   "row"),
				errdetail("The row could not be replicated."),
				errhint("Move the write to a trigger."));
}
