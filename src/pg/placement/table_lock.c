/*
 * table_lock.c
 *	  Locks a table to complete or drop its replica, without blocking others for long.
 *
 * While the placement worker waits for a strong lock, apply and clients queue up after it. Every
 * role can hold a weak lock on every table, for example by PREPARE. So the worker waits only for a
 * short time, and then pauses. The waits become longer, so that it also gets past longer
 * transactions. It does not queue twice behind the same one (query/old_blockers.c).
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/lmgr.h"
#include "storage/lock.h"
#include "utils/guc.h"

#include "placement/state.h"
#include "placement/table_lock.h"
#include "query/catalog.h"
#include "query/old_blockers.h"
#include "support/attempt.h"
#include "support/backoff.h"
#include "support/pinned_settings.h"
#include "support/wait.h"

/* The first and the last attempt wait for so long. */
#define FIRST_WAIT_MS 100
#define LAST_WAIT_MS 6400
/* The pause after an attempt is so many times as long as the attempt. */
#define PAUSE_FACTOR 4
/* health() reports the table after an attempt of this length. */
#define REPORTED_WAIT_MS 800

typedef struct Attempt
{
	Oid relid;
	LOCKMODE mode;
	const List *ancestors; /* whose present writers must end first */
	RpBackoff wait;        /* delay_ms is the lock_timeout */
} Attempt;

/* SQL: the indexes of table $1, its TOAST table, and the index of that. */
#define PARTS \
	"SELECT unnest(ARRAY[indexrelid, indrelid]) FROM pg_index, pg_class c" \
	" WHERE c.oid = $1 AND indrelid IN (c.oid, reltoastrelid)"

/*
 * Lock the parts of a table, as TRUNCATE would. The table is locked already, so others wait for us.
 * Therefore all these waits together end at a monotonic time.
 */
static void
parts_lock(Oid table, int64 until_us)
{
	MemoryContext caller = CurrentMemoryContext;
	RpArg arg = rp_arg_oid(table);
	RpCatalog catalog;
	List *parts;
	ListCell *cell;

	rp_catalog_open(&catalog);
	parts = rp_column_oids(rp_catalog_run(PARTS, SPI_OK_SELECT, &arg, 1), caller);
	rp_catalog_close(&catalog);
	foreach(cell, parts)
	{
		int left_ms = (int) ((until_us - rp_monotonic_us()) / 1000);

		rp_setting_override("lock_timeout", psprintf("%d", Max(left_ms, 1)));
		LockRelationOid(lfirst_oid(cell), AccessExclusiveLock);
	}
}

static void
lock_try(void *arg)
{
	const Attempt *attempt = arg;
	int64 until_us = rp_monotonic_us() + attempt->wait.delay_ms * INT64CONST(1000);
	int level = NewGUCNestLevel();
	const ListCell *cell;

	rp_setting_override("lock_timeout", psprintf("%d", attempt->wait.delay_ms));
	rp_old_blockers_await(RP_TASK_PLACEMENT, attempt->relid);
	foreach(cell, attempt->ancestors)
	{
		LOCKTAG above;

		SET_LOCKTAG_RELATION(above, MyDatabaseId, lfirst_oid(cell));
		WaitForLockers(above, ShareLock, false);
	}
	LockRelationOid(attempt->relid, attempt->mode);
	if (attempt->mode == AccessExclusiveLock)
		parts_lock(attempt->relid, until_us);
	AtEOXact_GUC(false, level);
}

static bool
is_timeout(int sqlerrcode)
{
	return sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE;
}

static void
lock_acquire(RpNode *node, Attempt attempt, void (*prepare)(RpNode *node))
{
	uint32 blocked = attempt.relid;

	for (;;)
	{
		ErrorData *error;

		if (prepare != NULL)
			prepare(node);
		rp_backoff_fail(&attempt.wait, FIRST_WAIT_MS, LAST_WAIT_MS);
		if ((error = rp_attempt_if(lock_try, &attempt, is_timeout)) == NULL)
			break;
		(void) rp_old_blockers_note(RP_TASK_PLACEMENT, attempt.relid, error);
		if (attempt.wait.delay_ms >= REPORTED_WAIT_MS)
			pg_atomic_write_u32(&node->placement->blocked_table, attempt.relid);
		rp_pause_until(rp_monotonic_us() + PAUSE_FACTOR * attempt.wait.delay_ms * INT64CONST(1000),
					   RP_WAIT_RETRY);
		if (attempt.wait.delay_ms == LAST_WAIT_MS)
			ReThrowError(error);
	}
	(void) pg_atomic_compare_exchange_u32(&node->placement->blocked_table, &blocked, InvalidOid);
}

void
rp_placement_lock(RpNode *node, Oid relid, LOCKMODE mode, void (*prepare)(RpNode *node))
{
	lock_acquire(node, (Attempt) {relid, mode}, prepare);
}

void
rp_placement_lock_for_drop(RpNode *node, Oid relid, const List *ancestors)
{
	lock_acquire(node, (Attempt) {relid, AccessExclusiveLock, ancestors}, NULL);
}

bool
rp_placement_is_blocked(RpNode *node, Oid relid, int *blocker)
{
	RpArg args[] = {rp_arg_oid(relid), rp_arg_oid(node->dboid)};
	RpCatalog catalog;
	bool is_locked;

	if (pg_atomic_read_u32(&node->placement->blocked_table) != relid)
		return false;
	rp_catalog_open(&catalog);
	is_locked =
		rp_catalog_run(
			"SELECT coalesce(pid, 0) FROM pg_locks l LEFT JOIN pg_stat_activity a USING (pid)"
			" WHERE l.locktype = 'relation' AND l.database = $2 AND l.granted AND (l.relation = $1"
			"  OR l.relation IN (" PARTS ")"
			"  OR l.mode ~ 'Exclusive' AND l.relation IN (SELECT pg_partition_ancestors($1)))"
			" AND a.backend_type IS DISTINCT FROM 'replp2p placement'"
			" ORDER BY a.xact_start NULLS FIRST LIMIT 1",
			SPI_OK_SELECT, args, lengthof(args)) > 0;
	if (is_locked)
		*blocker = DatumGetInt32(rp_column(0, 1));
	rp_catalog_close(&catalog);
	return is_locked;
}
