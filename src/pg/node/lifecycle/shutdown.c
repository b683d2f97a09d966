/*
 * shutdown.c
 *	  Keeps replication running until a server that shuts down has handed over its last commits.
 *
 * A standby gets all commits of a server that stops cleanly, because the postmaster ends WAL
 * senders last. Our peers are ordinary sessions, and capture is an ordinary worker. So the launcher
 * puts their end in order. The handover of a node is complete when no client is left, capture has
 * read all commits, and another member stores them. That member passes them on. The last commit
 * gives the turn for schema changes away (schema/turn).
 *
 *	  smart		The postmaster accepts no new connection, and waits until all sessions have ended.
 *				The launcher learns of that from postmaster.pid. It ends the sessions of peers after
 *				the handover. There is no time limit, as for the clients themselves.
 *	  fast		The postmaster sends SIGTERM to all. Capture, gossip and the sessions that serve
 *				gossip put it off until the launcher exits. The launcher does so after the handover,
 *				or after FAST_SHUTDOWN_TIMEOUT_US. A smart shutdown ends in this way, too.
 *
 * A peer cannot connect again during a shutdown. So the launcher waits only while a member is still
 * fetching this node's transactions. If none is, the node refuses writes. It also refuses them when
 * the last client has gone, since subscriptions and other workers would write until the end.
 *
 * A process marks itself as deferred, and then reads the pid of the launcher. The launcher clears
 * its pid, and then reads which processes are deferred. So no process waits for a launcher that has
 * exited.
 */
#include "postgres.h"

#include <signal.h>

#include "access/xlog.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "storage/ipc.h"
#include "utils/pidfile.h"

#include "node/lifecycle/shutdown.h"
#include "node/progress/acks.h"
#include "node/progress/progress.h"
#include "node/status/events.h"
#include "node/status/faults.h"
#include "node/subjects/closure_state.h"
#include "node/subjects/lock_state.h"
#include "node/subjects/schema_state.h"
#include "server/callbacks.h"
#include "server/interrupts.h"
#include "server/processes.h"
#include "support/monotonic.h"

/* Containers get SIGKILL after 10 seconds, and the server needs time for its checkpoint, too. */
#define FAST_SHUTDOWN_TIMEOUT_US (5 * USECS_PER_SEC)
/* Naming a tie-breaker needs votes, which may never come. */
#define TURN_TIMEOUT_US (2 * USECS_PER_SEC)
/* An event that is not sent in this time is sent after the next start. */
#define EVENTS_TIMEOUT_US USECS_PER_SEC
/* A member that gets no standing grant in this time waits for replp2p.dead_after instead. */
#define LOCKS_TIMEOUT_US USECS_PER_SEC
/* How often the launcher looks for a smart shutdown, and for the progress of a handover. */
#define BEGIN_LOOK_US 250000
#define HANDOVER_LOOK_US 10000

static RpShutdownEntry *own = NULL;

/* In the launcher. */
static volatile sig_atomic_t is_fast = false; /* the postmaster has sent SIGTERM */
static XLogRecPtr start_lsn;                  /* the commits of earlier starts end before this */

static RpShutdownEntry *entry_get(void);
static bool termination_defer(void);
static bool termination_note(void);
static void shutdown_announce(void);
static bool any_client(void);
static bool node_hand_over(RpNode *node, bool has_clients);
static bool turn_is_awaited(RpNode *node);
static bool events_are_awaited(RpNode *node);
static bool locks_are_awaited(RpNode *node);
static bool node_has_others(RpNode *node);
static bool node_is_fetched(RpNode *node);
static bool node_is_captured(RpNode *node);
static bool node_is_sent(RpNode *node);
static uint64 unsent_count(RpNode *node);
static void peers_terminate(void);
static void unsent_report(void);

void
rp_shutdown_enter_peer(void)
{
	if (rp_shared != NULL) /* a peer can call a server that has not preloaded the library */
		entry_get()->is_peer = true;
}

void
rp_shutdown_defer(void)
{
	(void) entry_get();
	rp_shutdown_signal_filter(termination_defer);
}

void
rp_shutdown_note_fetch(int64 until_us)
{
	pg_atomic_write_u64(&entry_get()->fetches_until_us, until_us);
}

/* Exit callback. */
static void
entry_clear(int code, Datum arg)
{
	own->pid = 0;
	own->is_peer = own->is_deferred = false;
	pg_atomic_write_u64(&own->fetches_until_us, 0);
}

/* Return the entry of this process, which is in use from now on. */
static RpShutdownEntry *
entry_get(void)
{
	if (own != NULL)
		return own;
	Assert(rp_process_number() < MaxBackends);
	own = &rp_shared->shutdown_entries[rp_process_number()];
	own->dboid = MyDatabaseId;
	own->pid = MyProcPid;
	rp_on_exit(entry_clear, (Datum) 0);
	return own;
}

/* Signal handler of a process that waits for the launcher. Returns whether it ends now. */
static bool
termination_defer(void)
{
	if (own->pid != MyProcPid)
		return true;
	own->is_deferred = true;
	pg_memory_barrier();
	return ((volatile RpShared *) rp_shared)->launcher_pid == 0;
}

void
rp_shutdown_release(void)
{
	pg_memory_barrier();
	for (int i = 0; i < MaxBackends; i++)
	{
		const RpShutdownEntry *entry = &rp_shared->shutdown_entries[i];
		pid_t pid = entry->pid;

		if (pid != 0 && entry->is_deferred)
			(void) kill(pid, SIGTERM);
	}
}

void
rp_shutdown_watch_begin(void)
{
	start_lsn = GetFlushRecPtr(NULL);
	rp_shutdown_signal_filter(termination_note);
}

/* Signal handler of the launcher. It exits in rp_shutdown_watch(). */
static bool
termination_note(void)
{
	is_fast = true;
	SetLatch(MyLatch);
	return false;
}

int64
rp_shutdown_watch(void)
{
	static int64 deadline_us = 0;
	int64 now_us = rp_monotonic_us();
	bool has_clients;
	bool waits = false;

	if (!rp_shutdown_has_begun() && !is_fast && !rp_postmaster_is_stopping())
		return now_us + BEGIN_LOOK_US;
	if (!rp_shutdown_has_begun())
		shutdown_announce();
	rp_shared->is_shutting_down = true;
	if (is_fast && deadline_us == 0)
		deadline_us = now_us + FAST_SHUTDOWN_TIMEOUT_US;

	has_clients = any_client();
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);

		waits |= node != NULL && node_hand_over(node, has_clients);
	}
	if (deadline_us != 0 && (!waits || now_us >= deadline_us))
	{
		unsent_report();
		proc_exit(0);
	}
	if (!waits && !has_clients)
		peers_terminate();
	return now_us + HANDOVER_LOOK_US;
}

static void
shutdown_announce(void)
{
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);

		if (node != NULL && rp_node_status(node) != RP_NODE_NONE)
			rp_event_report(node, (RpEvent) {RP_EVENT_SHUTDOWN},
							"the server of node \"%s\" is shutting down",
							rp_member_name(node, RP_SELF));
	}
}

bool
rp_postmaster_is_stopping(void)
{
	FILE *file = AllocateFile("postmaster.pid", "r");
	char line[MAXPGPATH + 2];
	bool is_stopping = false;

	if (file == NULL)
		return false;
	for (int n = 1; fgets(line, sizeof(line), file) != NULL; n++)
	{
		if (n == LOCK_FILE_LINE_PM_STATUS)
			is_stopping = strncmp(line, PM_STATUS_STOPPING, strlen(PM_STATUS_STOPPING)) == 0;
	}
	FreeFile(file);
	return is_stopping;
}

/* Return whether any database has a session that is not that of a peer. */
static bool
any_client(void)
{
	for (int i = 0; i < MaxBackends; i++)
	{
		if (rp_process_is_session(i) && !rp_shared->shutdown_entries[i].is_peer)
			return true;
	}
	return false;
}

/* Open or close the node for writes. Return whether the shutdown must wait for its handover. */
static bool
node_hand_over(RpNode *node, bool has_clients)
{
	static bool has_logged = false;
	static bool has_warned = false;
	bool has_others = node_has_others(node);
	bool is_fetched = has_others && node_is_fetched(node);

	pg_atomic_write_u32(&node->stops_sending, has_others && (!is_fetched || !has_clients));
	if (has_others && !is_fetched && has_clients && !is_fast && !has_warned)
	{
		ereport(LOG, errmsg("a replp2p node refuses writes, because no other member is connected"),
				errdetail("No member can connect during the shutdown."),
				errhint("If commits wait for other members, use a fast shutdown."));
		has_warned = true;
	}
	/* from the start, since a member that disconnects confirms nothing any more */
	if (is_fetched)
		rp_acks_await(node, RP_ACK_STORED);
	if (!is_fetched || has_clients)
		return is_fetched;
	if (!turn_is_awaited(node) && node_is_sent(node))
		return events_are_awaited(node) || locks_are_awaited(node);
	if (!has_logged)
		ereport(LOG, errmsg("waiting until another replp2p node stores the last transactions"));
	has_logged = true;
	rp_worker_wake(node, RP_WORKER_CAPTURE);
	return true;
}

/*
 * Return whether gossip has yet to end this node's turn for schema changes, or to name a
 * tie-breaker. A turn without a commit is withdrawn instead, and only the votes show that others
 * have heard that. Gossip also opens the tables that the last clients have closed.
 */
static bool
turn_is_awaited(RpNode *node)
{
	static int64 until_us = 0;
	bool is_awaited;

	if (until_us == 0)
		until_us = rp_monotonic_us() + TURN_TIMEOUT_US;
	LWLockAcquire(&node->schema->lock, LW_SHARED);
	is_awaited = node->schema->is_voting &&
				 (!node->schema->facts.retires || node->schema->turn.phase != P2P_TURN_IDLE ||
				  node->schema->has_votes || pg_atomic_read_u32(&node->closure->are_open) == 0);
	LWLockRelease(&node->schema->lock);
	if (is_awaited)
		rp_worker_wake(node, RP_WORKER_GOSSIP);
	return is_awaited && rp_monotonic_us() < until_us;
}

/* Return whether no peer has the last event yet. The others should know why the node goes. */
static bool
events_are_awaited(RpNode *node)
{
	static int64 until_us = 0;

	if (until_us == 0)
		until_us = rp_monotonic_us() + EVENTS_TIMEOUT_US;
	return node->events->delivered < node->events->reported && rp_monotonic_us() < until_us;
}

/* Return whether a member lacks the grant that lets it take advisory locks without this node. */
static bool
locks_are_awaited(RpNode *node)
{
	static int64 until_us = 0;

	if (!node->locks->is_running || node->locks->has_retired)
		return false;
	if (until_us == 0)
		until_us = rp_monotonic_us() + LOCKS_TIMEOUT_US;
	pg_atomic_write_u32(&node->locks->has_news, 1);
	rp_worker_wake(node, RP_WORKER_GOSSIP);
	return rp_monotonic_us() < until_us;
}

/* Return whether clients can have written on this node, and there are members to get that. */
static bool
node_has_others(RpNode *node)
{
	bool found = false;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
		found |= node->members[slot].status == RP_MEMBER_ADMITTED;
	found &= node->status == RP_NODE_ACTIVE || node->status == RP_NODE_LEAVING;
	LWLockRelease(&node->lock);
	return found;
}

/* Return whether a member is connected that gets the node's own transactions. */
static bool
node_is_fetched(RpNode *node)
{
	uint64 now_us = rp_monotonic_us();

	for (int i = 0; i < MaxBackends; i++)
	{
		RpShutdownEntry *entry = &rp_shared->shutdown_entries[i];

		if (pg_atomic_read_u64(&entry->fetches_until_us) > now_us && entry->dboid == node->dboid)
			return rp_node_faults(node) == 0;
	}
	return false;
}

/* Return whether all commits of the node are in its change log. */
static bool
node_is_captured(RpNode *node)
{
	XLogRecPtr end = Max(start_lsn, pg_atomic_read_u64(&node->progress->commit_lsn));

	return rp_captured_lsn(node) >= end;
}

/* Return whether another member stores all commits of the node. */
static bool
node_is_sent(RpNode *node)
{
	return node_is_captured(node) && unsent_count(node) == 0;
}

/* Return how many transactions of the node's change log no other member is known to store. */
static uint64
unsent_count(RpNode *node)
{
	RpOriginProgress log = rp_origin_progress(node, RP_SELF);
	uint64 sent_seq = Max(log.stable_seq, rp_seq_stored_elsewhere(node));

	return log.applied_seq - Min(sent_seq, log.applied_seq);
}

/* End the sessions of all peers, for which a smart shutdown waits. */
static void
peers_terminate(void)
{
	for (int i = 0; i < MaxBackends; i++)
	{
		const RpShutdownEntry *entry = &rp_shared->shutdown_entries[i];
		pid_t pid = entry->pid;

		if (pid != 0 && entry->is_peer)
			(void) kill(pid, SIGTERM);
	}
}

/* Log each node that stops with commits that no other member is known to store. */
static void
unsent_report(void)
{
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = rp_node_at(i);
		char name[NAMEDATALEN];

		if (node == NULL || !node_has_others(node) || node_is_sent(node))
			continue;
		LWLockAcquire(&node->lock, LW_SHARED);
		rp_member_label(node, RP_SELF, name);
		LWLockRelease(&node->lock);
		ereport(
			WARNING, errmsg("replp2p node \"%s\" stops with commits that may be unsent", name),
			errdetail(
				"Transactions in its change log that no other node has confirmed: " UINT64_FORMAT
				".%s",
				unsent_count(node),
				node_is_captured(node) ? "" : " The WAL can have further ones."),
			errhint("Keep the data directory, and start the server again. The node then sends "
					"them."));
	}
}
