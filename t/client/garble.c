/*
 * garble.c
 *	  A proxy that has the keys of the nodes on both sides, and damages the messages between them.
 *
 *	  garble PORT SERVER_KEY CLIENT_KEYS ORDER
 *
 * Prints the port on which it listens, and passes connections on to PORT of this machine. It opens
 * each sealed message, and seals it again. SERVER_KEY and CLIENT_KEYS are patterns for the files
 * node.key, which need not exist yet. For each message it reads the file ORDER:
 *
 *	  KIND WHAT ANSWERS ONE_IN SEED
 *
 * It damages about one in ONE_IN requests of this kind (p2p_message.h), or with ANSWERS = 1 the
 * answers to them. WHAT is their second byte, also within SEVERAL (p2p_copy.h), or 0 for any. If it
 * is not 0, the attempt of a join fails at the next request after a damaged answer, and before its
 * last list. Each damage adds a byte to the file ORDER.done.
 *
 * The entries of vectors are left alone: a greater seq only makes the other node wait.
 */
#include <arpa/inet.h>
#include <glob.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "p2p_copy.h"
#include "p2p_session.h"

#include "tool.h"

#define KEY_FILE_GROUP 28
#define MAX_MESSAGE (16 * 1024 * 1024)
#define MAX_KEYS 8
/* Codes of the requests for SSL and GSSAPI, with which a client can begin. */
#define SSL_REQUEST 80877103
#define GSS_REQUEST 80877104

/* One side of a connection. */
typedef struct Side
{
	int socket;
	P2pSession session;
} Side;

static const uint8_t seed[P2P_SEED_SIZE] = {1};
static const char *order_path;
static Side client;
static Side server;
static uint8_t *keys[MAX_KEYS]; /* the server's first */
static P2pId ids[MAX_KEYS];
static int nkeys;
static uint8_t welcome[P2P_WELCOME_MAX_SIZE];
static size_t welcome_length;
static uint8_t asked[2];   /* first bytes of the request that is being answered */
static P2pReader several;  /* the requests after it in SEVERAL */
static bool exchanges;     /* the last statement was a message */
static bool is_stranger;   /* its key is in no file: pass everything on */
static bool ends;          /* the attempt of a join, at the next request */
static unsigned *ncounted; /* messages that an order has applied to, in all processes */

/* End this connection unless the condition is true. */
static void
require(bool condition)
{
	if (!condition)
		_exit(0);
}

static void
receive(const Side *from, void *bytes, size_t length)
{
	require(length <= MAX_MESSAGE &&
			(length == 0 || recv(from->socket, bytes, length, MSG_WAITALL) == (ssize_t) length));
}

static void
transmit(const Side *to, const void *bytes, size_t length)
{
	require(send(to->socket, bytes, length, MSG_NOSIGNAL) == (ssize_t) length);
}

/* The protocol of PostgreSQL has big-endian integers. */
static uint32_t
int32_at(const uint8_t *at)
{
	return (uint32_t) at[0] << 24 | (uint32_t) at[1] << 16 | (uint32_t) at[2] << 8 | at[3];
}

static void
int32_set(uint8_t *at, size_t value)
{
	memcpy(at, &(uint32_t) {htonl((uint32_t) value)}, 4);
}

static void
keys_read(const char *pattern)
{
	glob_t found = {0};
	size_t length;

	(void) glob(pattern, 0, NULL, &found);
	for (size_t i = 0; i < found.gl_pathc && nkeys < MAX_KEYS; i++, nkeys++)
	{
		keys[nkeys] = read_file(found.gl_pathv[i], &length);
		p2p_id_of_key(keys[nkeys] + KEY_FILE_PUBLIC, &ids[nkeys]);
	}
}

/* Return whether a byte is the count of a vector, or may be in one of its entries. */
static bool
is_in_vector(const uint8_t *bytes, size_t length, size_t at)
{
	for (size_t start = at > 22 ? at - 22 : 0; start <= at + 1; start++)
	{
		for (int k = 0; k < nkeys && start + P2P_ID_SIZE <= length; k++)
		{
			if (memcmp(bytes + start, &ids[k], P2P_ID_SIZE) == 0)
				return true;
		}
	}
	return false;
}

/* Choose a byte after the first ones. Most of the structure is at the start and at the end. */
static size_t
place_choose(const uint8_t *bytes, size_t length, size_t first)
{
	size_t at = first;

	for (int tries = 0; tries == 0 || (tries < 50 && is_in_vector(bytes, length, at)); tries++)
	{
		size_t span = length - first > 128 && random() % 4 != 0 ? 128 : length - first;

		at = (size_t) random() % span;
		at = random() % 2 == 0 ? first + at : length - 1 - at;
	}
	return at;
}

/* Damage a message after its first bytes, and return its new length. It has room for one more. */
static size_t
damage(uint8_t *bytes, size_t length, size_t first)
{
	static const uint8_t odd[] = {0, 1, 2, 0x7f, 0x80, 0xff, '-', '0', '9', 'n', '"', '{'};
	size_t at = place_choose(bytes, length, first);

	switch (random() % 8)
	{
		case 0:
			return at;
		case 1:
			memmove(bytes + at + 1, bytes + at, length - at);
			return length + 1;
		case 2:
		case 3:
		case 4:
			bytes[at] ^= (uint8_t) (1 << random() % 8);
			return length;
		default:
			bytes[at] = odd[(size_t) random() % sizeof(odd)];
			return length;
	}
}

/* Go on to the next request of SEVERAL, if there is one. */
static void
several_next(void)
{
	static P2pCopy copy;

	if (p2p_reader_left(&several) > 0 && p2p_get_copy_of_several(&several, &copy) == P2P_OK)
		asked[1] = (uint8_t) copy.what;
}

/* Note what a plain request asks for. */
static void
request_note(const uint8_t *plain, size_t length)
{
	static uint8_t kept[MAX_MESSAGE];
	static P2pCopy copy;
	P2pReader r;

	memcpy(asked, plain, sizeof(asked));
	several = (P2pReader) {0};
	if (asked[0] != P2P_MSG_COPY || asked[1] != P2P_COPY_SEVERAL)
		return;
	memcpy(kept, plain, length);
	p2p_reader_init(&r, kept + 1, length - 1);
	require(p2p_get_copy(&r, &copy) == P2P_OK);
	p2p_reader_init(&several, copy.keys, copy.keys_length);
	several_next();
}

/* Carry out the order for a plain message, and return its new length. */
static size_t
order_obey(uint8_t *plain, size_t length, bool is_answer)
{
	FILE *file = fopen(order_path, "r");
	size_t first = is_answer ? 2 : 1;
	unsigned kind = 0;
	unsigned what;
	unsigned answers;
	unsigned one_in;
	unsigned order_seed;
	char *path;

	require(file != NULL);
	if (fscanf(file, "%u %u %u %u %u", &kind, &what, &answers, &one_in, &order_seed) != 5)
		kind = 0;
	fclose(file);
	/* A join would continue after a broken connection. So make the server refuse the request. */
	if (!is_answer && asked[0] == P2P_MSG_COPY &&
		(ends || (kind == P2P_MSG_COPY && what != 0 && asked[1] == P2P_COPY_LEFT_MEMBERS)))
		return 2;
	if (kind != asked[0] || (what != 0 && what != asked[1]) || answers != is_answer ||
		length <= first || (is_answer && plain[0] != P2P_MSG_COPY_REPLY))
		return length;
	srandom(order_seed + __atomic_add_fetch(ncounted, 1, __ATOMIC_RELAXED));
	if (random() % one_in != 0)
		return length;
	require(asprintf(&path, "%s.done", order_path) > 0 && (file = fopen(path, "a")) != NULL);
	fputc('.', file);
	fclose(file);
	ends = what != 0;
	return damage(plain, length, first);
}

/* Begin a session with the client as the server, and write the HELLO for one with the server. */
static void
hello_pass(const uint8_t *bytes, size_t length, P2pWriter *out)
{
	const P2pId *group = (const P2pId *) (keys[0] + KEY_FILE_GROUP);
	P2pWriter w;
	int k = 0;

	p2p_writer_init(&w, welcome, sizeof(welcome));
	require(p2p_session_accept(&client.session, &p2p_versions, group, keys[0] + KEY_FILE_PUBLIC,
							   keys[0] + KEY_FILE_SECRET, seed, bytes, length, &w) == P2P_OK);
	welcome_length = w.length;
	while (k < nkeys &&
		   memcmp(keys[k] + KEY_FILE_PUBLIC, client.session.peer_key, P2P_PUBLIC_KEY_SIZE) != 0)
		k++;
	if ((is_stranger = k == nkeys))
	{
		p2p_put_bytes(out, bytes, length);
		return;
	}
	p2p_session_connect(&server.session, &p2p_versions, group, &ids[0], keys[k] + KEY_FILE_PUBLIC,
						keys[k] + KEY_FILE_SECRET, seed, out);
}

/* Write the message of replp2p that replaces this one. */
static void
message_pass(Side *from, Side *to, const uint8_t *bytes, size_t length, P2pWriter *out)
{
	static uint8_t plain[MAX_MESSAGE + 1];
	static uint8_t frame[MAX_MESSAGE + 256];

	if (bytes[0] == P2P_BYTE_HELLO)
		hello_pass(bytes, length, out);
	else if (bytes[0] == P2P_BYTE_WELCOME)
	{
		require(p2p_session_welcome(&server.session, bytes, length) == P2P_OK);
		p2p_put_bytes(out, welcome, welcome_length);
	}
	else if (bytes[0] != P2P_BYTE_FRAME)
		p2p_put_bytes(out, bytes, length);
	else
	{
		require(p2p_session_unseal(&from->session, bytes, length, plain, &length) == P2P_OK);
		if (from == &client)
			request_note(plain, length);
		length = order_obey(plain, length, from == &server);
		/* the second byte marks the last reply of an answer, and is never damaged */
		if (from == &server && plain[0] == P2P_MSG_COPY_REPLY && plain[1] != 0)
			several_next();
		require(p2p_session_seal(&to->session, plain, length, frame, sizeof(frame), &length) ==
				P2P_OK);
		p2p_put_bytes(out, frame, length);
	}
}

/* Return the offset of the length of the message in a Bind or a DataRow, or 0 if there is none. */
static size_t
message_find(const Side *from, const uint8_t *packet)
{
	size_t at = 5;

	if (is_stranger)
		return 0;
	if (from == &server)
		return packet[0] == 'D' && exchanges ? at + 2 : 0;
	if (packet[0] != 'B')
		return 0;
	for (int name = 0; name < 2; name++)
		at += strlen((const char *) packet + at) + 1;
	/* one format, which is binary, and one parameter */
	exchanges = memcmp(packet + at, "\0\1\0\1\0\1", 6) == 0;
	return exchanges ? at + 6 : 0;
}

/* Pass on one message of PostgreSQL. */
static void
packet_pass(Side *from, Side *to)
{
	static uint8_t packet[MAX_MESSAGE + 5];
	static uint8_t changed[MAX_MESSAGE + 1024];
	P2pWriter w;
	size_t length;
	size_t at;
	size_t end;

	receive(from, packet, 5);
	length = 1 + int32_at(packet + 1);
	receive(from, packet + 5, length - 5);
	if ((at = message_find(from, packet)) == 0)
	{
		transmit(to, packet, length);
		return;
	}
	end = at + 4 + int32_at(packet + at);
	require(end <= length);
	p2p_writer_init(&w, changed, sizeof(changed));
	p2p_put_bytes(&w, packet, at + 4);
	message_pass(from, to, packet + at + 4, end - at - 4, &w);
	int32_set(changed + at, w.length - at - 4);
	p2p_put_bytes(&w, packet + end, length - end);
	int32_set(changed + 1, w.length - 1);
	transmit(to, changed, w.length);
}

/* Decline encryption, and pass on the startup message, which has no type. */
static void
startup_pass(void)
{
	static uint8_t packet[MAX_MESSAGE + 8];

	for (;;)
	{
		receive(&client, packet, 8);
		if (int32_at(packet + 4) != SSL_REQUEST && int32_at(packet + 4) != GSS_REQUEST)
			break;
		transmit(&client, "N", 1);
	}
	receive(&client, packet + 8, int32_at(packet) - 8);
	transmit(&server, packet, int32_at(packet));
}

_Noreturn static void
connection_serve(const struct sockaddr_in *address)
{
	struct pollfd sockets[] = {{client.socket, POLLIN, 0},
							   {socket(AF_INET, SOCK_STREAM, 0), POLLIN, 0}};

	server.socket = sockets[1].fd;
	require(connect(server.socket, (const struct sockaddr *) address, sizeof(*address)) == 0);
	for (int i = 0; i < 2; i++)
		(void) setsockopt(sockets[i].fd, IPPROTO_TCP, TCP_NODELAY, &(int) {1}, sizeof(int));
	startup_pass();
	for (;;)
	{
		require(poll(sockets, 2, -1) > 0);
		if (sockets[0].revents != 0)
			packet_pass(&client, &server);
		if (sockets[1].revents != 0)
			packet_pass(&server, &client);
	}
}

int
main(int argc, char **argv)
{
	struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
	int listener = socket(AF_INET, SOCK_STREAM, 0);

	if (argc != 5)
		give_up("usage: garble PORT SERVER_KEY CLIENT_KEYS ORDER");
	order_path = argv[4];
	ncounted =
		mmap(NULL, sizeof(*ncounted), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (!p2p_crypto_init() || ncounted == MAP_FAILED ||
		bind(listener, (struct sockaddr *) &address, sizeof(address)) != 0 ||
		listen(listener, 20) != 0 ||
		getsockname(listener, (struct sockaddr *) &address, &(socklen_t) {sizeof(address)}) != 0)
		give_up("cannot listen");
	printf("%d\n", ntohs(address.sin_port));
	fflush(stdout);
	address.sin_port = htons((uint16_t) atoi(argv[1]));
	signal(SIGCHLD, SIG_IGN);
	(void) prctl(PR_SET_PDEATHSIG, SIGKILL); /* end with the test */
	while ((client.socket = accept(listener, NULL, NULL)) >= 0)
	{
		if (fork() == 0)
		{
			close(listener);
			keys_read(argv[2]);
			keys_read(argv[3]);
			connection_serve(&address);
		}
		close(client.socket);
	}
	give_up("cannot accept");
}
