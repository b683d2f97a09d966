/*
 * slow_wal_flush.c
 *	  For LD_PRELOAD: a process waits before it flushes a file in pg_wal.
 *
 * A power cut then often finds WAL that is written but not flushed.  Change logs flush at full
 * speed.
 */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define DELAY_NS (10L * 1000 * 1000)

static void
delay_if_wal(int fd)
{
	char link[32];
	char path[PATH_MAX] = "";
	struct timespec delay = {.tv_nsec = DELAY_NS};

	snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	if (readlink(link, path, sizeof(path) - 1) < 0 || strstr(path, "/pg_wal/") == NULL)
		return;
	while (nanosleep(&delay, &delay) != 0)
		continue;
}

int
fdatasync(int fd)
{
	delay_if_wal(fd);
	return (int) syscall(SYS_fdatasync, fd);
}

int
fsync(int fd)
{
	delay_if_wal(fd);
	return (int) syscall(SYS_fsync, fd);
}
