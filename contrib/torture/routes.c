/*
 * routes.c
 *	  A connect() that leads a server's connections through its links (links.c). It is preloaded.
 *
 * set_node_dsn() cannot do that in a group with a leader. Nodes join again as new
 * members during faults, and their connections would then bypass the links.
 *
 * The folder $TORTURE_ROUTES has a symbolic link for the port of each peer. Its target is the port
 * to use instead.
 */
#define _GNU_SOURCE
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static char folder[4096];

/* Remember the folder, because the server moves its environment. */
__attribute__((constructor)) static void
folder_remember(void)
{
	const char *name = getenv("TORTURE_ROUTES");

	snprintf(folder, sizeof(folder), "%s", name != NULL ? name : "");
}

int
connect(int fd, const struct sockaddr *address, socklen_t size)
{
	struct sockaddr_in routed;
	char path[sizeof(folder) + 8];
	char port[8] = "";

	if (address->sa_family != AF_INET)
		return (int) syscall(SYS_connect, fd, address, size);
	routed = *(const struct sockaddr_in *) address;
	snprintf(path, sizeof(path), "%s/%d", folder, ntohs(routed.sin_port));
	if (readlink(path, port, sizeof(port) - 1) > 0)
		routed.sin_port = htons(atoi(port));
	return (int) syscall(SYS_connect, fd, &routed, sizeof(routed));
}
