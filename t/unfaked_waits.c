/*
 * unfaked_waits.c
 *	  Functions for waiting that bypass libfaketime. The tests preload them before it.
 *
 * While libfaketime runs its own select(), poll() or epoll_wait(), signal handlers see the real
 * time, and a process that is forked in one sees it forever. PostgreSQL 15 forks its background
 * workers in this place, and a handler checks whether a timeout has passed. The functions here call
 * the kernel directly, so all processes of a server have the same clock.
 *
 * No caller needs the remaining time that select() writes to its timeout.
 *
 * gettimeofday() does return the faked time. PostgreSQL calls it in the handler of SIGALRM.
 * libfaketime would read its file with stdio there, which allocates memory, and damages the heap if
 * the signal has interrupted malloc(). The function here allocates nothing.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

/* Wait until a file is ready or the time has passed. */
int
select(int n, fd_set *in, fd_set *out, fd_set *except, struct timeval *timeout)
{
	struct timespec precise;

	if (timeout != NULL)
	{
		precise.tv_sec = timeout->tv_sec;
		precise.tv_nsec = timeout->tv_usec * 1000;
	}
	return (int) syscall(SYS_pselect6, n, in, out, except, timeout ? &precise : NULL, NULL);
}

/* The same. The timeout is in milliseconds, negative for none. */
int
poll(struct pollfd *files, nfds_t n, int timeout)
{
	struct timespec precise = {timeout / 1000, timeout % 1000 * 1000000L};

	return (int) syscall(SYS_ppoll, files, n, timeout >= 0 ? &precise : NULL, NULL, _NSIG / 8);
}

/* The same. */
int
epoll_wait(int epoll, struct epoll_event *events, int n, int timeout)
{
	return (int) syscall(SYS_epoll_pwait, epoll, events, n, timeout, NULL, _NSIG / 8);
}

static char clock_file[4096];

/* Remember the name of the file, because the server moves its environment. */
__attribute__((constructor)) static void
clock_file_remember(void)
{
	const char *name = getenv("FAKETIME_TIMESTAMP_FILE");

	if (name != NULL)
		strncpy(clock_file, name, sizeof(clock_file) - 1);
}

/*
 * Return by how many microseconds the clock is wrong. The file has a number of seconds, such as
 * -3600.500000.
 */
static long long
clock_offset(void)
{
	char text[64] = "";
	const char *c = text;
	int file = open(clock_file, O_RDONLY);
	long long offset = 0;
	int digits = -1; /* after the point */

	if (file < 0)
		return 0;
	if (read(file, text, sizeof(text) - 1) <= 0)
		text[0] = '\0';
	close(file);
	for (c += *c == '+' || *c == '-'; digits < 6 && ((*c >= '0' && *c <= '9') || *c == '.'); c++)
	{
		if (*c != '.')
			offset = offset * 10 + (*c - '0');
		digits += *c == '.' || digits >= 0;
	}
	for (digits = digits < 0 ? 0 : digits; digits < 6; digits++)
		offset *= 10;
	return text[0] == '-' ? -offset : offset;
}

/* Return the faked time. */
int
gettimeofday(struct timeval *restrict now, void *restrict zone)
{
	int saved_errno = errno;
	struct timespec real;
	long long us;

	(void) zone;
	syscall(SYS_clock_gettime, CLOCK_REALTIME, &real);
	us = real.tv_sec * 1000000LL + real.tv_nsec / 1000 + clock_offset();
	now->tv_sec = us / 1000000;
	now->tv_usec = us % 1000000;
	errno = saved_errno;
	return 0;
}
