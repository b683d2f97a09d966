/*
 * probe.c
 *	  Finds out whether the own server answers new connections.
 *
 * If only the postmaster hangs, all links stay open, and a leader would keep its lease. So the
 * leader worker connects to its server, and sends nothing but the end of the stream. The server
 * starts a process, which closes the connection. That needs no login and none of max_connections.
 * Followers do the same, so that such a node is not elected.
 *
 * Any reaction is an answer, also an error. So is the authentication of any client: a busy server
 * needs no probe, and one with a long queue of clients does not count as silent. The worker counts
 * its looks, and not the time, because the whole machine can stand still.
 */
#include "postgres.h"

#include <unistd.h>

#include "link/libpq_server.h"

#include "miscadmin.h"
#include "postmaster/postmaster.h"
#include "storage/proc.h"

#include "leader/probe.h"
#include "node/progress/sync_state.h"

#define LOOKS_PER_LEASE 3

static pgsocket probe = PGINVALID_SOCKET;

static void
probe_close(RpNode *node)
{
	if (probe != PGINVALID_SOCKET)
		closesocket(probe);
	probe = PGINVALID_SOCKET;
	node->leadership->probe_address.salen = 0;
}

/* Let the kernel choose an address for the probe. Only Linux does that for a Unix socket. */
static void
probe_bind(RpNode *node, SockAddr address)
{
	struct sockaddr *name = (struct sockaddr *) &address.addr;
	socklen_t length = name->sa_family == AF_UNIX ? sizeof(sa_family_t) : address.salen;

	if (name->sa_family == AF_INET)
		((struct sockaddr_in *) name)->sin_port = 0;
	else if (name->sa_family == AF_INET6)
		((struct sockaddr_in6 *) name)->sin6_port = 0;
	address.salen = sizeof(address.addr);
	if (bind(probe, name, length) == 0 && getsockname(probe, name, &address.salen) == 0)
		node->leadership->probe_address = address;
}

/* Begin a connection. Returns whether the server owes an answer, also if its queue is full. */
static bool
probe_open(RpNode *node)
{
	SockAddr server;
	bool is_full;

	LWLockAcquire(&rp_shared->sync->lock, LW_SHARED);
	server = rp_shared->sync->address;
	LWLockRelease(&rp_shared->sync->lock);
	if (server.salen == 0 ||
		(probe = socket(server.addr.ss_family, SOCK_STREAM, 0)) == PGINVALID_SOCKET)
		return false;
	probe_bind(node, server);
	if (pg_set_noblock(probe) &&
		(connect(probe, (struct sockaddr *) &server.addr, server.salen) == 0 ||
		 errno == EINPROGRESS))
		return true;
	is_full = errno == EAGAIN;
	probe_close(node);
	return is_full;
}

/* End the stream as soon as it is connected. Returns whether the server has reacted. */
static bool
probe_is_answered(void)
{
	SockAddr server = {.salen = sizeof(server.addr)};
	char byte;

	if (probe == PGINVALID_SOCKET)
		return false;
	if (getpeername(probe, (struct sockaddr *) &server.addr, &server.salen) == 0)
		(void) shutdown(probe, SHUT_WR);
	return recv(probe, &byte, 1, 0) >= 0 || (errno != EAGAIN && errno != ENOTCONN);
}

int64
rp_probe_continue(RpNode *node)
{
	static int64 due_us = 0;
	static int looks = 0; /* since the server owes an answer, with the one that has asked */
	static uint32 clients = 0;
	bool has_clients = clients != rp_shared->clients;

	if (rp_monotonic_us() < due_us)
		return due_us;
	clients = rp_shared->clients;
	if (probe_is_answered())
	{
		probe_close(node);
		looks = 0;
	}
	if (has_clients || (probe == PGINVALID_SOCKET && !probe_open(node)) || probe_is_answered())
		looks = 0;
	else if (looks <= LOOKS_PER_LEASE)
	{
		if (looks == LOOKS_PER_LEASE)
			ereport(WARNING, errmsg("the server does not answer new connections"),
					errdetail("This node leaves the lead of its group to the others meanwhile."));
		looks++;
	}
	node->leadership->is_silent = looks > LOOKS_PER_LEASE;
	due_us = rp_monotonic_us() + rp_leader_lease_ms * INT64CONST(1000) / LOOKS_PER_LEASE;
	return due_us;
}

void
rp_probe_note_client(void)
{
	rp_shared->clients++;
}

/* Such a process cannot take locks yet. A torn address costs one line in the log. */
void
rp_probe_log_filter(ErrorData *error)
{
	if (MyProcPort == NULL || MyProc != NULL || !ClientAuthInProgress || error->elevel != LOG)
		return;
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		const SockAddr *own = &rp_shared->nodes[i].leadership->probe_address;
		const SockAddr *client = &MyProcPort->raddr;

		if (own->salen == client->salen && memcmp(&own->addr, &client->addr, client->salen) == 0)
			error->output_to_server = false;
	}
}
