/*
 * slow_disk.c
 *	  For LD_PRELOAD: each read of a table or index takes 1 ms longer, while the file exists that
 *	  the environment variable SLOW_DISK names.
 *
 * Reads of different processes overlap, as on a network disk. There is no page cache in this model,
 * so posix_fadvise() gains nothing.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define READ_NS 1000000

static void
read_delay(int fd)
{
	const char *flag = getenv("SLOW_DISK");
	struct timespec left = {.tv_nsec = READ_NS};
	char link[40];
	char path[PATH_MAX] = "";

	if (flag == NULL || access(flag, F_OK) != 0)
		return;
	snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	if (readlink(link, path, sizeof(path) - 1) < 0 || strstr(path, "/base/") == NULL)
		return;
	/* a signal must not make the disk faster */
	while (nanosleep(&left, &left) != 0)
		continue;
}

ssize_t
pread(int fd, void *buffer, size_t size, off_t offset)
{
	static ssize_t (*next)(int, void *, size_t, off_t);

	if (next == NULL)
		next = dlsym(RTLD_NEXT, "pread");
	read_delay(fd);
	return next(fd, buffer, size, offset);
}

ssize_t
preadv(int fd, const struct iovec *buffers, int count, off_t offset)
{
	static ssize_t (*next)(int, const struct iovec *, int, off_t);

	if (next == NULL)
		next = dlsym(RTLD_NEXT, "preadv");
	read_delay(fd);
	return next(fd, buffers, count, offset);
}
