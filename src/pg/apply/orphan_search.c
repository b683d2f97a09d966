/*
 * orphan_search.c
 *	  Searches the foreign keys in replp2p.exemptions for orphans, a few blocks at a time.
 *
 *	  an exemption of this node		If there is an orphan, tell health(), and search again later.
 *									Otherwise end the exemption on all nodes.
 *	  one that has ended			Displace the orphans, and delete its row.
 *
 * This node also takes the exemptions of former members, and a leader takes all.
 *
 * Each end costs all nodes a search. So an exemption stays while the unchecked writes go on, and
 * for a time after the last one that grows with its table.
 *
 * Called by apply.c. See schema/exemptions.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "apply/choose/ready.h"
#include "apply/orphan_search.h"
#include "conflict/displaced_return.h"
#include "conflict/orphans.h"
#include "conflict/writing.h"
#include "node/progress/leadership.h"
#include "node/status/protocol.h"
#include "query/catalog.h"
#include "schema/exemptions.h"
#include "support/attempt.h"
#include "support/monotonic.h"
#include "support/own_lock.h"
#include "support/time_limit.h"
#include "versions/removals.h"
#include "wal/barrier.h"

#define STEP_BLOCKS 128
/* After an unchecked write, the search waits this long for each block of the child. */
#define QUIET_US_PER_BLOCK 1000
#define LEAST_QUIET_US USECS_PER_SEC
/* If there are orphans, the pause is so many times as long as the search has taken. */
#define PAUSE_FACTOR 100
#define LEAST_PAUSE_US (5 * USECS_PER_SEC)
#define RETRY_US (USECS_PER_SEC / 5)

/* The search for one row of replp2p.exemptions. */
typedef struct Task
{
	int64 id;
	Oid child;
	Oid parent;
	bool has_ended;
	int64 due_us;
	int64 began_us; /* 0: the next step begins the search */
	int key;        /* number of the foreign key between the two tables */
	RpOrphanSearch search;
	bool has_orphans;
	bool is_searched;
} Task;

static List *tasks = NIL;   /* in TopMemoryContext */
static int64 next_us = 0;   /* no step begins before this */
static int64 reload_us = 1; /* when the table is read again without news; 0 = never */
static bool is_on = true;

/* Return whether this node can send messages about exemptions. */
static bool
may_send(RpNode *node)
{
	P2pElectionState state = rp_election(node).state;

	return rp_node_status(node) == RP_NODE_ACTIVE && !rp_may_have_voids(node) &&
		   (state == P2P_ELECTION_FREE || state == P2P_ELECTION_LEADING) &&
		   rp_protocol_group(node) >= P2P_PROTOCOL_EXEMPTIONS;
}

/* Return the task for a row of the query in tasks_load(). One that was there goes on. */
static Task *
task_read(uint64 row)
{
	Task *task = MemoryContextAlloc(TopMemoryContext, sizeof(Task));
	const ListCell *cell;

	*task = (Task) {DatumGetInt64(rp_column(row, 1)), DatumGetObjectId(rp_column(row, 2)),
					DatumGetObjectId(rp_column(row, 3)), DatumGetBool(rp_column(row, 4))};
	foreach(cell, tasks)
	{
		if (((Task *) lfirst(cell))->id == task->id)
			*task = *(Task *) lfirst(cell);
	}
	return task;
}

static void
tasks_load(RpNode *node)
{
	RpArg leads = rp_arg_bool(rp_election(node).state == P2P_ELECTION_LEADING);
	List *loaded = NIL;
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT id, relation::oid, referenced::oid, state = 'e', state = 'e' OR $1"
					   " OR NOT EXISTS (SELECT FROM replp2p.members m WHERE m.node_id = x.node_id"
					   "  AND m.status = 'admitted' AND m.slot > 0)"
					   " FROM replp2p.exemptions x WHERE state <> 'o'",
					   SPI_OK_SELECT, &leads, 1);
	for (uint64 i = 0; i < n; i++)
	{
		Task *task = DatumGetBool(rp_column(i, 5)) ? task_read(i) : NULL;
		MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

		if (task != NULL)
			loaded = lappend(loaded, task);
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
	list_free_deep(tasks);
	tasks = loaded;
	/* a member can leave, and this node can begin to lead */
	reload_us = n > 0 ? rp_monotonic_us() + LEAST_PAUSE_US : 0;
}

/* Read the table of exemptions, and switch the enforcement on if that is due. */
static void
news_read(RpNode *node)
{
	pg_atomic_exchange_u32(&node->exemptions->has_news, 0);
	reload_us = 1; /* in case of an error */
	StartTransactionCommand();
	/* the transaction that has announced the news may be running still */
	if (!rp_own_lock_try(RP_LOCK_EXEMPTIONS, RP_EXCLUSIVE))
	{
		pg_atomic_write_u32(&node->exemptions->has_news, 1);
		next_us = rp_monotonic_us() + RETRY_US;
	}
	is_on = rp_foreign_keys_are_on();
	if (!is_on && may_send(node))
		rp_exemptions_switch_on();
	if (is_on)
		tasks_load(node);
	else
		reload_us = 0;
	CommitTransactionCommand();
}

/* Return the foreign keys of a task that need a search. */
static List *
keys_of(const Task *task)
{
	List *keys = NIL;
	const ListCell *cell;

	foreach(cell, rp_foreign_keys(task->child))
	{
		RpForeignKey *key = lfirst(cell);

		if (key->tables[RP_CHILD] == task->child && key->tables[RP_PARENT] == task->parent &&
			(task->has_ended ? key->enforcement != RP_KEY_IGNORED
							 : key->is_covered && key->is_valid))
			keys = lappend(keys, key);
	}
	return keys;
}

static int64
written_us(RpNode *node, const Task *task)
{
	return (int64) pg_atomic_read_u64(&node->exemptions->written_us[rp_delete_bucket(task->child)]);
}

/* Return how long the tables of a key must have had no unchecked write. */
static int64
quiet_us(const RpForeignKey *key)
{
	int64 blocks = 0;
	const ListCell *cell;

	foreach(cell, key->leaves[RP_CHILD])
	{
		HeapTuple table = SearchSysCacheCopy1(RELOID, ObjectIdGetDatum(lfirst_oid(cell)));

		blocks += table != NULL ? ((Form_pg_class) GETSTRUCT(table))->relpages : 0;
	}
	return Max(blocks * QUIET_US_PER_BLOCK, LEAST_QUIET_US);
}

/* Begin the search of a task, or postpone it. */
static void
search_begin(RpNode *node, Task *task, const List *keys)
{
	RpArg args[] = {rp_arg_int8(task->id), rp_arg_oid(task->child), rp_arg_oid(task->parent)};
	int64 now_us = rp_monotonic_us();

	if (keys != NIL && task->has_ended)
	{
		(void) rp_catalog_execute("DELETE FROM replp2p.exemptions WHERE id <> $1 AND relation = $2"
								  " AND referenced = $3 AND state = 'e'",
								  SPI_OK_DELETE, args, lengthof(args));
		/* from now on, the rows of a node that has not seen the end are looked up */
		rp_barrier(node, 0);
		rp_removals_add(node, InvalidOid);
	}
	else if (keys != NIL)
	{
		task->due_us =
			written_us(node, task) > 0 ? written_us(node, task) + quiet_us(linitial(keys)) : 0;
		if (!may_send(node) || !rp_own_lock_one_try(RP_LOCK_EXEMPTIONS, task->child, RP_EXCLUSIVE))
			task->due_us = Max(task->due_us, now_us + LEAST_QUIET_US);
		if (task->due_us > now_us)
			return;
		rp_own_unlock_one(RP_LOCK_EXEMPTIONS, task->child, RP_EXCLUSIVE);
	}
	*task = (Task) {task->id, task->child, task->parent, task->has_ended, .began_us = now_us};
}

/* Search the next blocks. */
static void
search_continue(Task *task, const List *keys)
{
	RpForeignKey *key = task->key < list_length(keys) ? list_nth(keys, task->key) : NULL;

	if (key != NULL && rp_orphans_search(key, &task->search, STEP_BLOCKS, task->has_ended))
	{
		if (!task->has_ended || key->enforcement == RP_KEY_ENFORCED)
			rp_orphans_report(key, task->search.has_found);
		task->has_orphans |= task->search.has_found;
		task->search = (RpOrphanSearch) {0};
		task->key++;
	}
	task->is_searched = task->key >= list_length(keys);
}

static bool
row_exists(const Task *task)
{
	static RpStatement query = {"SELECT FROM replp2p.exemptions WHERE id = $1", SPI_OK_SELECT};
	RpArg id = rp_arg_int8(task->id);

	return rp_statement_execute(&query, &id, 1) > 0;
}

/* Take a step of the search, in a transaction that can displace rows. */
static void
search_step(RpNode *node, Task *task)
{
	RpApplyTransaction txn;
	List *keys;

	rp_returning_begin(&txn);
	keys = row_exists(task) ? keys_of(task) : NIL;
	if (task->began_us == 0)
		search_begin(node, task, keys);
	if (task->began_us != 0)
		search_continue(task, keys);
	rp_returning_commit(&txn);
}

/* Act on the result of a search, in a transaction of this node. Return whether the task is done. */
static bool
search_end(RpNode *node, Task *task)
{
	RpArg id = rp_arg_int8(task->id);
	int64 now_us = rp_monotonic_us();
	bool is_done = true;

	StartTransactionCommand();
	if (task->has_ended)
		(void) rp_catalog_execute("DELETE FROM replp2p.exemptions WHERE id = $1", SPI_OK_DELETE,
								  &id, 1);
	else if (!task->has_orphans && may_send(node) &&
			 rp_own_lock_one_try(RP_LOCK_EXEMPTIONS, task->child, RP_EXCLUSIVE) &&
			 written_us(node, task) < task->began_us)
		rp_exemption_end(task->id);
	else
		is_done = false;
	CommitTransactionCommand();
	task->due_us =
		now_us + (task->has_orphans ? Max((now_us - task->began_us) * PAUSE_FACTOR, LEAST_PAUSE_US)
									: RETRY_US);
	task->began_us = 0;
	task->is_searched = false;
	return is_done;
}

/* Take a step of a task. After an error, the step is repeated later. */
static void
task_continue(RpNode *node, Task *task)
{
	Task next = *task;

	task->due_us = rp_monotonic_us() + LEAST_QUIET_US;
	if (!next.is_searched)
		search_step(node, &next);
	if (next.is_searched && search_end(node, &next))
	{
		tasks = list_delete_ptr(tasks, task);
		pfree(task);
	}
	else
		*task = next;
}

/* Return the first task that is due. Let the worker wake up for those before it. */
static Task *
task_choose(int64 now_us)
{
	const ListCell *cell;

	foreach(cell, tasks)
	{
		Task *task = lfirst(cell);

		if (task->due_us <= now_us)
			return task;
		rp_apply_wake_by(task->due_us);
	}
	return NULL;
}

static void
step_failed(MemoryContext context)
{
	MemoryContextSwitchTo(context);
	if (ProcDiePending)
		PG_RE_THROW();
	(void) rp_time_limit_stop();
	if (geterrcode() != ERRCODE_LOCK_NOT_AVAILABLE && !rp_error_is_pause(geterrcode()))
		EmitErrorReport();
	FlushErrorState();
	rp_writing_abort();
	next_us = rp_monotonic_us() + RETRY_US;
}

/* Take a step of a task, or read the news if that is NULL. */
static void
step_try(RpNode *node, Task *task)
{
	MemoryContext context = CurrentMemoryContext;

	PG_TRY();
	{
		if (task != NULL)
			task_continue(node, task);
		else
			news_read(node);
	}
	PG_CATCH();
	{
		step_failed(context);
	}
	PG_END_TRY();
	MemoryContextSwitchTo(context);
}

bool
rp_orphan_search_follow_up(RpNode *node)
{
	int64 now_us = rp_monotonic_us();
	Task *task = task_choose(now_us);
	bool has_news = pg_atomic_read_u32(&node->exemptions->has_news) != 0 ||
					(reload_us != 0 && reload_us <= now_us) || (!is_on && may_send(node));

	if ((task == NULL && !has_news) || rp_node_is_relay(node))
		return false;
	if (now_us < next_us)
	{
		rp_apply_wake_by(next_us);
		return false;
	}
	step_try(node, task);
	/* the changes of other nodes get half of the time */
	next_us = Max(next_us, 2 * rp_monotonic_us() - now_us);
	return true;
}
