/*
 * wan.c
 *	  An emulated wide-area network, on which the kernel's own TCP runs.
 *
 *	  wan FIFO COMMAND...
 *
 * links.c relays bytes, so it hides windows, slow start, keepalives and lost packets. This program
 * forwards IP packets instead. Torture/Wan.pm starts it in a new network namespace, with a pair of
 * devices. It runs COMMAND there, and ends with it.
 *
 * A server that listens on all addresses can be reached by any of the lines 10.77.0.1 to .253. The
 * namespace has none of these addresses, but only .254. A packet from .254 to .7 leaves by the
 * device "near". We read it at "far", exchange its two addresses, and send it back later. That
 * keeps its checksums right. The reply takes the same way.
 *
 * Commands come through FIFO, one a line. LINE is the last number of an address, or 0 for all.
 *
 *	  set LINE MS KB QUEUE_MS	In each direction, a packet takes MS milliseconds. At most KB
 *								kilobytes a second pass (0: any), and a packet that would have to
 *								wait for more than QUEUE_MS is lost.
 *	  forget					All packets of the present connections are lost from now on, as
 *								after the restart of a router. New connections work.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/ethtool.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define LINES 254
/* The ring holds the packets of a full TCP window. The buffer of a socket would be too small. */
#define RING_FRAMES 8192
#define FRAME_SIZE 2048

typedef struct Packet
{
	struct Packet *next;
	double due; /* in seconds, like all times here */
	size_t length;
	unsigned char bytes[];
} Packet;

/* One direction of a line. */
typedef struct Queue
{
	Packet *first;
	Packet *last;
	double free_at; /* when the line has sent all that is queued */
} Queue;

typedef struct Line
{
	double delay;
	double rate; /* bytes a second; 0: any */
	double max_wait;
	Queue queues[2]; /* to the server, and from it */
} Line;

static Line lines[LINES];
static bool is_open[65536]; /* by the port of a client: its connection is not forgotten */

static void
require(bool condition, const char *what)
{
	if (condition)
		return;
	perror(what);
	exit(2);
}

static double
now(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (double) t.tv_sec + (double) t.tv_nsec / 1e9;
}

/* Open the device "far", and set *ring to the frames in which its packets arrive. */
static int
device_open(unsigned char **ring)
{
	int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);
	struct tpacket_req size = {2 * FRAME_SIZE, RING_FRAMES / 2, FRAME_SIZE, RING_FRAMES};
	struct sockaddr_ll far = {AF_PACKET, htons(ETH_P_IP), (int) if_nametoindex("far")};
	/* otherwise the kernel leaves checksums, and the splitting of large packets, to the device */
	struct ethtool_value no_offload = {ETHTOOL_STXCSUM, 0};
	struct ifreq near = {.ifr_name = "near", .ifr_data = (void *) &no_offload};

	require(fd >= 0, "socket");
	require(ioctl(fd, SIOCETHTOOL, &near) == 0, "offload");
	require(setsockopt(fd, SOL_PACKET, PACKET_RX_RING, &size, sizeof(size)) == 0, "ring");
	*ring = mmap(NULL, RING_FRAMES * FRAME_SIZE, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	require(*ring != MAP_FAILED, "mmap");
	require(bind(fd, (struct sockaddr *) &far, sizeof(far)) == 0, "bind");
	return fd;
}

/* Queue an Ethernet frame on its line with the addresses exchanged, or drop it. */
static void
packet_take(const unsigned char *bytes, size_t length)
{
	double at = now();
	struct iphdr ip;
	struct tcphdr tcp;
	Line *line;
	Queue *queue;
	Packet *packet;

	memcpy(&ip, bytes + ETH_HLEN, sizeof(ip));
	if (ip.protocol != IPPROTO_TCP || (ntohl(ip.daddr) & 0xff) >= LINES)
		return;
	memcpy(&tcp, bytes + ETH_HLEN + ip.ihl * 4, sizeof(tcp));
	is_open[tcp.source] |= tcp.syn && !tcp.ack;
	line = &lines[ntohl(ip.daddr) & 0xff];
	queue = &line->queues[!is_open[tcp.source]];
	if ((!is_open[tcp.source] && !is_open[tcp.dest]) || queue->free_at - at > line->max_wait)
		return;
	if (line->rate > 0)
		at = queue->free_at = (queue->free_at > at ? queue->free_at : at) + length / line->rate;

	require((packet = malloc(sizeof(Packet) + length)) != NULL, "malloc");
	*packet = (Packet) {NULL, at + line->delay, length};
	memcpy(packet->bytes, bytes, length);
	memcpy(packet->bytes + ETH_HLEN + offsetof(struct iphdr, saddr), &ip.daddr, sizeof(ip.daddr));
	memcpy(packet->bytes + ETH_HLEN + offsetof(struct iphdr, daddr), &ip.saddr, sizeof(ip.saddr));
	*(queue->first != NULL ? &queue->last->next : &queue->first) = packet;
	queue->last = packet;
}

static void
ring_read(unsigned char *ring)
{
	static int next = 0;
	struct tpacket_hdr *frame;

	while (frame = (void *) (ring + next * FRAME_SIZE),
		   __atomic_load_n(&frame->tp_status, __ATOMIC_ACQUIRE) & TP_STATUS_USER)
	{
		packet_take((unsigned char *) frame + frame->tp_mac, frame->tp_snaplen);
		__atomic_store_n(&frame->tp_status, TP_STATUS_KERNEL, __ATOMIC_RELEASE);
		next = (next + 1) % RING_FRAMES;
	}
}

/* Send the packets that are due. Return the time until the next one is, at most a second. */
static double
packets_send(int device)
{
	double at = now();
	double wait = 1;

	for (int i = 0; i < 2 * LINES; i++)
	{
		Queue *queue = &lines[i / 2].queues[i % 2];
		Packet *packet;

		while ((packet = queue->first) != NULL && packet->due <= at)
		{
			(void) send(device, packet->bytes, packet->length, 0); /* a failure is a lost packet */
			queue->first = packet->next;
			free(packet);
		}
		if (packet != NULL && packet->due - at < wait)
			wait = packet->due - at;
	}
	return wait;
}

static void
command_run(const char *command)
{
	int number;
	double ms;
	double kb;
	double queue_ms;

	if (strcmp(command, "forget") == 0)
	{
		memset(is_open, 0, sizeof(is_open));
		return;
	}
	require(sscanf(command, "set %d %lf %lf %lf", &number, &ms, &kb, &queue_ms) == 4, command);
	for (int i = 1; i < LINES; i++)
	{
		if (number != 0 && number != i)
			continue;
		lines[i].delay = ms / 1000;
		lines[i].rate = kb * 1024;
		lines[i].max_wait = queue_ms / 1000;
	}
}

/* A command is one write to the FIFO, so it is never read in part. */
static void
commands_read(int fifo)
{
	static char text[65536 + 1];
	ssize_t length = read(fifo, text, sizeof(text) - 1);

	text[length > 0 ? length : 0] = '\0';
	for (char *line = strtok(text, "\n"); line != NULL; line = strtok(NULL, "\n"))
		command_run(line);
}

int
main(int argc, char **argv)
{
	unsigned char *ring;
	struct pollfd waits[3] = {{.events = POLLIN}, {.events = POLLIN}, {.events = POLLIN}};
	pid_t child;
	int status;

	require(argc > 2, "usage: wan FIFO COMMAND...");
	waits[0].fd = device_open(&ring);
	require((waits[1].fd = open(argv[1], O_RDWR | O_NONBLOCK | O_CLOEXEC)) >= 0, argv[1]);
	require((child = fork()) >= 0, "fork");
	if (child == 0)
		require(execvp(argv[2], argv + 2) == 0, argv[2]);
	require((waits[2].fd = pidfd_open(child, 0)) >= 0, "pidfd_open");
	while (waits[2].revents == 0)
	{
		long wait_ns = (long) (packets_send(waits[0].fd) * 1e9);

		(void) ppoll(waits, 3, &(struct timespec) {wait_ns / 1000000000, wait_ns % 1000000000},
					 NULL);
		commands_read(waits[1].fd); /* first, so that a command holds for all later packets */
		ring_read(ring);
	}
	require(waitpid(child, &status, 0) == child, "waitpid");
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
