/*
 * deadlock.c
 *	  Finds the deadlocks that contain a wait for the advisory lock of another node.
 *
 * No server sees such a cycle. So a probe follows the waits from node to node (core/p2p_locks.c).
 * On each node, this file follows them from process to process:
 *
 *	  a process waits for				the probe goes on to
 *	  the grants of members				the holders there
 *	  apply, before it takes a lock		the sessions whose locks block apply
 *	  a lock of the server				the processes that block it
 *	  a table that is closed			the writers of that table on the other members
 *
 * For example, session 1 of berlin has lock 7 and wants 8. Session 2 of oslo has 8, and waits for a
 * row of session 3, which wants 7. The probe of session 3 goes to 1 in berlin, to 2 in oslo, and
 * from there back to 3.
 */
#include "postgres.h"

#include "access/xact.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/lsyscache.h"

#include "locks/deadlock.h"
#include "locks/holders.h"
#include "locks/rules.h"
#include "node/progress/apply_status.h"
#include "query/blocking.h"

/* The most processes that a probe visits when it arrives at a node. */
#define MAX_VISITS 256

/* A probe on this node. */
typedef struct Search
{
	RpNode *node;
	P2pLockProbe probe;
	List *pids; /* that it has reached, as integers */
} Search;

static void search_run(Search *search);
static void apply_blockers_add(Search *search);
static void table_writers_add(Search *search);

static pid_t
apply_pid(const RpNode *node)
{
	return ((const volatile RpNode *) node)->workers[RP_WORKER_APPLY].pid;
}

static void
pid_add(Search *search, pid_t pid)
{
	/* a prepared transaction waits for nothing */
	if (pid > 0 && list_length(search->pids) < MAX_VISITS)
		search->pids = list_append_unique_int(search->pids, pid);
}

void
rp_deadlock_search(RpNode *node, RpLockSession *session, uint32 round)
{
	P2pLockRequest *request = &session->request;
	P2pLockServer server = rp_lock_rules_begin(node);
	Search search = {node, {.waiter = request->id, .began = request->began, .round = round}};
	bool waits_for_apply = p2p_lock_probe(&node->locks->rules, &server, request, &search.probe);

	rp_lock_rules_end(node);
	if (!waits_for_apply)
		return;
	search.probe.hops++;
	apply_blockers_add(&search);
	search_run(&search);
}

/* Add the sessions that keep a member from a lock. */
static void
blockers_add(Search *search, int slot, const P2pLockWish *wish)
{
	const P2pLocks *rules = &search->node->locks->rules;
	const ListCell *cell;

	(void) rp_lock_rules_begin(search->node);
	foreach(cell, rp_holders_list(wish))
		pid_add(search, ((const RpHolder *) lfirst(cell))->pid);
	for (const P2pLockRequest *request = rules->requests; request != NULL; request = request->next)
	{
		if (p2p_lock_probe_reaches(rules, request, slot, wish))
			pid_add(search, ((const RpLockSession *) request)->pid);
	}
	rp_lock_rules_end(search->node);
}

void
rp_deadlock_probe_hear(RpNode *node, int slot, const P2pLockMessage *message)
{
	MemoryContext caller = CurrentMemoryContext;
	bool needs_transaction = !IsTransactionState();
	Search search = {node, message->probe};

	if (needs_transaction)
		StartTransactionCommand();
	if (search.probe.table != 0)
		table_writers_add(&search);
	else
		blockers_add(&search, slot, &message->wish);
	search_run(&search);
	if (needs_transaction)
		CommitTransactionCommand();
	MemoryContextSwitchTo(caller);
}

/* Return whether this probe has not been at a process before, and remember that it now has. */
static bool
is_first_visit(Search *search, pid_t pid)
{
	RpLocks *locks = search->node->locks;
	uint64 visit = hash_combine64(search->probe.waiter, (uint64) search->probe.round << 32 | pid);
	bool is_first = true;

	(void) rp_lock_rules_begin(search->node);
	for (int i = 0; i < RP_MAX_FOLLOWED_PROBES; i++)
		is_first &= locks->followed[i] != visit;
	if (is_first)
		locks->followed[locks->nfollowed++ % RP_MAX_FOLLOWED_PROBES] = visit;
	rp_lock_rules_end(search->node);
	return is_first;
}

/* Follow the wait of a process for other members. Return false if it has none. */
static bool
request_follow(Search *search, pid_t pid)
{
	P2pLocks *rules = &search->node->locks->rules;
	P2pLockServer server = rp_lock_rules_begin(search->node);
	P2pLockRequest *request = rules->requests;
	bool waits_for_apply;

	while (request != NULL &&
		   (((RpLockSession *) request)->pid != pid || request->phase == P2P_LOCK_QUEUED))
		request = request->next;
	waits_for_apply = request != NULL && p2p_lock_probe(rules, &server, request, &search->probe);
	rp_lock_rules_end(search->node);
	if (waits_for_apply)
		apply_blockers_add(search);
	return request != NULL;
}

/* Apply waits for a lock only for moments, so the launcher remembers the session that has it. */
static void
apply_blockers_add(Search *search)
{
	RpApplyStatus *applying = search->node->applying;

	pid_add(search, apply_pid(search->node));
	LWLockAcquire(&applying->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < RP_MAX_MEMBERS; slot++)
	{
		if (applying->origins[slot].blocked_us != 0)
			pid_add(search, applying->origins[slot].blocker.pid);
	}
	LWLockRelease(&applying->lock);
}

/* Return what names a table on all nodes, or 0 if the lock is not that of a table here. */
static uint64
table_hash(const LOCKTAG *tag)
{
	Oid table = tag->locktag_field2;
	const char *name = tag->locktag_type == LOCKTAG_RELATION && tag->locktag_field1 == MyDatabaseId
						   ? get_rel_name(table)
						   : NULL;
	const char *schema = name != NULL ? get_namespace_name(get_rel_namespace(table)) : NULL;

	if (schema == NULL)
		return 0;
	name = psprintf("%s.%s", schema, name);
	return hash_bytes_extended((const unsigned char *) name, (int) strlen(name), 0) | 1;
}

/* A process waits for the lock group of apply. Ask the members which of them has closed the table.
 */
static void
closed_table_follow(Search *search, pid_t pid)
{
	const LockData *all = GetLockStatusData();
	const P2pLocks *rules = &search->node->locks->rules;
	P2pLockMessage message = {.kind = P2P_LOCK_PROBE, .probe = search->probe};
	P2pLockServer server;

	message.probe.table = 0;
	for (const LockInstanceData *lock = all->locks; lock < all->locks + all->nelements; lock++)
	{
		if (lock->pid == pid && lock->waitLockMode != NoLock)
			message.probe.table = table_hash(&lock->locktag);
	}
	if (message.probe.table == 0 || message.probe.hops++ >= P2P_LOCK_MAX_PROBE_HOPS)
		return;
	server = rp_lock_rules_begin(search->node);
	for (int slot = RP_SELF + 1; slot < rules->nmembers; slot++)
	{
		if (rules->members[slot].facts.is_present && rules->members[slot].facts.is_alive)
			server.send(server.context, slot, &message);
	}
	rp_lock_rules_end(search->node);
}

/* Add the sessions that have written or locked the table of the probe. */
static void
table_writers_add(Search *search)
{
	const LockData *all = GetLockStatusData();

	for (const LockInstanceData *lock = all->locks; lock < all->locks + all->nelements; lock++)
	{
		if (lock->holdMask >= LOCKBIT_ON(RowExclusiveLock) &&
			lock->leaderPid != apply_pid(search->node) &&
			table_hash(&lock->locktag) == search->probe.table)
			pid_add(search, lock->pid);
	}
}

/* The list grows while it is read. */
static void
search_run(Search *search)
{
	for (int i = 0; i < list_length(search->pids); i++)
	{
		pid_t pid = list_nth_int(search->pids, i);
		pid_t blockers[RP_BLOCKING_MAX];

		if (!is_first_visit(search, pid) || request_follow(search, pid))
			continue;
		for (int n = rp_blocking_pids(pid, blockers); n > 0; n--)
		{
			pid_add(search, blockers[n - 1]);
			if (blockers[n - 1] == apply_pid(search->node) && pid != blockers[n - 1])
				closed_table_follow(search, pid);
		}
	}
}
