/*
 * channel.c
 *	  A channel: the connection of a link from a hub to one of its spokes.
 *
 * The sockets are among the server's temporary files. So only the server's user can connect,
 * backups leave them out, and the server removes those that a crash has left. Their paths are
 * relative to the data directory, since the address of a socket is short.
 */
#include "postgres.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/file_utils.h"
#include "miscadmin.h"
#include "storage/fd.h"
#include "utils/memutils.h"

#include "link/channel.h"
#include "node/progress/contacts.h"
#include "server/callbacks.h"

#define TEMPORARY_DIRECTORY "base/" PG_TEMP_FILES_DIR
#define HEADER_SIZE 5
/* An empty queue keeps at most so much memory. */
#define KEPT_BYTES (256 * 1024)
#define READ_BYTES (64 * 1024)

/* Free the room of the bytes that were taken, if that moves no more than it frees. */
static void
queue_compact(StringInfo queue)
{
	int length = rp_queue_length(queue);

	if (queue->cursor < length)
		return;
	memmove(queue->data, queue->data + queue->cursor, length);
	queue->len = length;
	queue->cursor = 0;
	if (length == 0 && queue->maxlen > KEPT_BYTES)
	{
		queue->maxlen = KEPT_BYTES;
		queue->data = repalloc(queue->data, KEPT_BYTES);
	}
}

void
rp_queue_add(StringInfo queue, const void *bytes, size_t length)
{
	queue_compact(queue);
	appendBinaryStringInfo(queue, bytes, (int) length);
}

static bool
would_block(void)
{
	return errno == EAGAIN || errno == EINTR;
}

bool
rp_queue_send(StringInfo queue, pgsocket socket)
{
	ssize_t n;

	if (rp_queue_length(queue) == 0)
		return true;
	n = send(socket, queue->data + queue->cursor, rp_queue_length(queue), MSG_NOSIGNAL);
	queue->cursor += (int) Max(n, 0);
	return n >= 0 || would_block();
}

bool
rp_queue_receive(StringInfo queue, pgsocket socket, size_t max)
{
	ssize_t n;

	queue_compact(queue);
	max = Min(max, READ_BYTES);
	enlargeStringInfo(queue, (int) max);
	n = recv(socket, queue->data + queue->len, max, 0);
	queue->len += (int) Max(n, 0);
	return n > 0 || (n < 0 && would_block());
}

void
rp_packet_put(StringInfo queue, RpPacketKind kind, const void *body, size_t length)
{
	uint8 header[HEADER_SIZE];
	P2pWriter w;

	p2p_writer_init(&w, header, sizeof(header));
	p2p_put_u8(&w, (uint8) kind);
	p2p_put_u32(&w, (uint32) length);
	rp_queue_add(queue, header, sizeof(header));
	rp_queue_add(queue, body, length);
}

bool
rp_packet_take(StringInfo queue, RpPacket *packet)
{
	P2pReader r;

	p2p_reader_init(&r, queue->data + queue->cursor, rp_queue_length(queue));
	packet->kind = p2p_get_u8(&r);
	packet->body.length = p2p_get_u32(&r);
	packet->body.bytes = p2p_get_bytes(&r, packet->body.length);
	if (r.bad)
		return false;
	queue->cursor += (int) r.pos;
	return true;
}

static struct sockaddr_un
address_of(pid_t pid)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};

	snprintf(address.sun_path, sizeof(address.sun_path), "%s/%s%d.replp2p", TEMPORARY_DIRECTORY,
			 PG_TEMP_FILE_PREFIX, (int) pid);
	return address;
}

/* Return the backend that serves the tunnel of a spoke, or 0. */
static pid_t
tunnel_find(const P2pId *spoke)
{
	RpNode *node = rp_node_find(MyDatabaseId);
	pid_t pid = 0;

	if (node == NULL)
		return 0;
	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers && pid == 0; slot++)
	{
		if (p2p_id_compare(&node->members[slot].origin.id, spoke) == 0)
			pid = node->contacts->members[slot].tunnel_pid;
	}
	LWLockRelease(&node->lock);
	return pid;
}

static pgsocket
socket_make(void)
{
	return socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

RpChannel *
rp_channel_open(const P2pId *spoke, const char **error)
{
	pid_t pid = tunnel_find(spoke);
	struct sockaddr_un address = address_of(pid);
	RpChannel *channel;

	*error = "the spoke is not connected to this node";
	if (pid == 0)
		return NULL;
	channel = palloc0_object(RpChannel);
	initStringInfo(&channel->requests);
	initStringInfo(&channel->replies);
	channel->socket = socket_make();
	if (channel->socket == PGINVALID_SOCKET)
		*error = "could not create a socket";
	else if (connect(channel->socket, (struct sockaddr *) &address, sizeof(address)) == 0)
		return channel;
	rp_channel_close(channel);
	return NULL;
}

void
rp_channel_close(RpChannel *channel)
{
	if (channel->socket != PGINVALID_SOCKET)
		(void) close(channel->socket);
	pfree(channel->requests.data);
	pfree(channel->replies.data);
	pfree(channel);
}

/* Exit callback. */
static void
listener_remove(int code, Datum arg)
{
	struct sockaddr_un address = address_of(MyProcPid);

	(void) unlink(address.sun_path);
}

pgsocket
rp_channels_listen(void)
{
	struct sockaddr_un address = address_of(MyProcPid);
	pgsocket listener;

	(void) MakePGDirectory(TEMPORARY_DIRECTORY);
	(void) unlink(address.sun_path);
	rp_on_exit(listener_remove, (Datum) 0);
	listener = socket_make();
	if (listener == PGINVALID_SOCKET ||
		bind(listener, (struct sockaddr *) &address, sizeof(address)) != 0 ||
		listen(listener, SOMAXCONN) != 0)
		ereport(ERROR, errcode_for_socket_access(),
				errmsg("could not listen on socket \"%s\": %m", address.sun_path),
				errhint("The data directory of a hub must be on a file system that allows Unix "
						"sockets."));
	return listener;
}

pgsocket
rp_channel_accept(pgsocket listener)
{
	return accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
}
