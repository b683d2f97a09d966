/*
 * session.c
 *	  A session takes one or two locks, commits, and releases them. This follows src/pg/locks, and
 *	  checks the promises at the moment at which a session gets a lock.
 */
#include "group.h"

/* Return whether one session keeps another one from the lock on their node. */
static bool
blocks(const Session *blocker, const Session *waiter)
{
	const P2pLockWish *wish = &waiter->request.wish;

	return session_holds(blocker, wish) ||
		   (blocker->is_waiting && blocker->request.phase != P2P_LOCK_QUEUED &&
			p2p_lock_wishes_conflict(&blocker->request.wish, wish));
}

static Session *
neighbour_of(Node *node, const Session *session)
{
	_Static_assert(SESSIONS == 2, "a session has one neighbour");
	return &node->sessions[session == &node->sessions[0]];
}

static bool
is_queued_behind_neighbour(Node *node, const Session *session)
{
	return session->is_waiting && session->request.phase == P2P_LOCK_QUEUED &&
		   blocks(neighbour_of(node, session), session);
}

static void
probe_follow(Group *g, int i, Session *session, const P2pLockProbe *probe)
{
	Node *node = &g->nodes[i];
	P2pLockServer server = node_server(g, i);

	if (is_queued_behind_neighbour(node, session))
		session = neighbour_of(node, session);
	if (session->is_waiting && session->request.phase != P2P_LOCK_QUEUED)
		(void) p2p_lock_probe(&node->locks, &server, &session->request, probe);
}

void
probe_hear(Group *g, int i, int from, const P2pLockMessage *message)
{
	Node *node = &g->nodes[i];

	for (Session *session = node->sessions; session < node->sessions + SESSIONS; session++)
	{
		if (session_holds(session, &message->wish) ||
			(session->is_waiting &&
			 p2p_lock_probe_reaches(&node->locks, &session->request, from, &message->wish)))
			probe_follow(g, i, session, &message->probe);
	}
}

static void
request_begin(Group *g, int i, Session *session)
{
	Node *node = &g->nodes[i];
	P2pLockWish wish = {.key = {random_below(&g->random, KEYS), false},
						.is_shared = random_chance(&g->random, 30)};
	/* coarse, so that wishes have the same age */
	P2pStamp now = 1 + (g->now_us + node->clock_offset_us) / 200000;

	if (session->nheld > 0 && !g->may_deadlock &&
		wish.key.number <= session->held[0].wish.key.number)
		return;
	wish.since =
		session->nheld > 0 && session->held[0].wish.key.number == wish.key.number ? 0 : now;
	session->request.wish = wish;
	session->request.began = now;
	session->request.is_try = random_chance(&g->random, 20);
	session->is_waiting = true;
	session->probe_us = g->now_us + SECOND_US;
	session->apply_waits_us = 0;
	p2p_lock_enter(&node->locks, &session->request);
}

static void
request_end(Node *node, Session *session)
{
	p2p_lock_leave(&node->locks, &session->request);
	session->is_waiting = false;
}

static void
promises_check(Group *g, int i, const Held *new)
{
	for (int j = 0; j < NODES; j++)
	{
		const Node *other = &g->nodes[j];
		const uint64_t *last = other->last_commit[new->wish.key.number];

		for (int s = 0; s < SESSIONS && j != i; s++)
		{
			for (const Held *held = other->sessions[s].held;
				 held < other->sessions[s].held + other->sessions[s].nheld; held++)
			{
				if (p2p_lock_wishes_conflict(&held->wish, &new->wish) && !held->left_out[i] &&
					!new->left_out[j])
					g->wrong = "a lock has two holders, and neither node knows that it may";
			}
		}
		if (j != i && !g->was_cut &&
			(g->nodes[i].applied[j] < last[0] ||
			 (!new->wish.is_shared && g->nodes[i].applied[j] < last[1])))
			g->wrong = "a holder lacks a commit of a former one";
	}
}

static void
lock_take(Group *g, int i, Session *session)
{
	P2pLocks *locks = &g->nodes[i].locks;
	Held held = {.wish = session->request.wish};

	p2p_lock_take(locks, &session->request);
	for (int j = 0; j < NODES; j++)
	{
		held.left_out[j] = locks->members[j].was_left_out;
		locks->members[j].was_left_out = false;
	}
	promises_check(g, i, &held);
	session->held[session->nheld++] = held;
	session->is_waiting = false;
	g->ntaken++;
}

static void
wait_continue(Group *g, int i, Session *session, P2pLockWait wait)
{
	P2pLocks *locks = &g->nodes[i].locks;
	P2pLockRequest *request = &session->request;
	P2pLockServer server = node_server(g, i);

	if (wait != P2P_WAIT_APPLY || session->apply_waits_us == 0)
		session->apply_waits_us = wait == P2P_WAIT_APPLY ? g->now_us : 0;
	else if (request->phase == P2P_LOCK_ASKING && g->now_us - session->apply_waits_us > SECOND_US)
		p2p_lock_rest(request);
	if (g->now_us >= session->repeat_us)
	{
		session->repeat_us = g->now_us + P2P_LOCK_REPEAT_US;
		p2p_lock_repeat(locks, &server, request);
	}
	if (g->now_us >= session->probe_us)
	{
		session->probe_us = g->now_us + SECOND_US;
		probe_follow(g, i, session,
					 &(P2pLockProbe) {request->id, request->began, ++session->round, 0, 0});
	}
}

static void
request_step(Group *g, int i, Session *session)
{
	Node *node = &g->nodes[i];
	P2pLockRequest *request = &session->request;
	P2pLockServer server = node_server(g, i);
	bool is_queued = is_queued_behind_neighbour(node, session);
	P2pLockWait wait = P2P_WAIT_NONE;
	int member;

	if (request->phase != P2P_LOCK_QUEUED)
		wait = p2p_lock_look(&node->locks, &server, request, &member);
	if (request->is_deadlocked ||
		(is_queued && is_queued_behind_neighbour(node, neighbour_of(node, session))))
	{
		if (!g->may_deadlock)
			g->wrong = "a session fails without a deadlock";
		g->ndeadlocks += request->is_deadlocked;
		request_end(node, session);
		session->nheld = 0;
	}
	else if ((request->is_try && (is_queued || wait == P2P_WAIT_BUSY)) ||
			 (g->takes_new_locks && random_chance(&g->random, 1)))
		request_end(node, session);
	else if (wait != P2P_WAIT_NONE)
		wait_continue(g, i, session, wait);
	else if (request->phase == P2P_LOCK_ASKING)
		lock_take(g, i, session);
	else if (!is_queued)
		p2p_lock_ask(&node->locks, &server, request);
}

void
session_step(Group *g, int i, Session *session)
{
	Node *node = &g->nodes[i];
	uint32_t choice = random_below(&g->random, 100);

	if (session->is_waiting)
		request_step(g, i, session);
	else if (choice < 20)
	{
		node->committed++;
		for (const Held *held = session->held; held < session->held + session->nheld; held++)
			node->last_commit[held->wish.key.number][held->wish.is_shared] = node->committed;
	}
	else if (choice < 35)
		session->nheld = 0;
	else if (choice < 60 && session->nheld < MAX_HELD && g->takes_new_locks && node->uses_locks)
		request_begin(g, i, session);
}
