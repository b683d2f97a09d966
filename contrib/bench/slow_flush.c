/*
 * slow_flush.c
 *	  For LD_PRELOAD: each flush takes 2 ms, while the file exists that the environment variable
 *	  SLOW_FLUSH names. Without that file, a flush takes no time.
 *
 * No flush reaches the real disk, so the result does not depend on it. Any number of flushes can
 * overlap, as on a network disk.
 *
 * A flush in the background needs no thread here. Its end time is in aio_offset of its aiocb, which
 * aio_fsync() otherwise ignores. So the aio functions work only for flushes without a notification.
 *
 * Writes with O_DSYNC or RWF_DSYNC, and io_uring, are not delayed. Add them here before you measure
 * code that uses them.
 */
#include <aio.h>
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

static constexpr int64_t FLUSH_NS = 2'000'000;
static constexpr int64_t SECOND_NS = 1'000'000'000;

static_assert(sizeof(off_t) == sizeof(int64_t), "aio_offset must hold a time");

static int64_t
now_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * SECOND_NS + now.tv_nsec;
}

/* Return the time at which a flush ends that begins now. */
static int64_t
flush_end_ns(void)
{
	const char *flag = getenv("SLOW_FLUSH");
	int saved_errno = errno;
	bool is_slow = flag != nullptr && access(flag, F_OK) == 0;

	errno = saved_errno;
	return now_ns() + (is_slow ? FLUSH_NS : 0);
}

/* Sleep until that time. Returns EINTR if a signal comes first, or else 0. */
static int
sleep_until(int64_t end_ns)
{
	struct timespec end = {end_ns / SECOND_NS, end_ns % SECOND_NS};

	if (end_ns <= now_ns())
		return 0;
	return clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, nullptr);
}

/* Wait for a whole flush. A signal must not make the disk faster. */
static int
flush_wait(void)
{
	int64_t end_ns = flush_end_ns();

	while (sleep_until(end_ns) == EINTR)
		continue;
	return 0;
}

int
fsync(int)
{
	return flush_wait();
}

int
fdatasync(int)
{
	return flush_wait();
}

int
syncfs(int)
{
	return flush_wait();
}

int
msync(void *, size_t, int flags)
{
	return (flags & MS_SYNC) != 0 ? flush_wait() : 0;
}

int
aio_fsync(int, struct aiocb *request)
{
	/* an error would go unnoticed, because the caller can fall back on fsync() */
	if (request->aio_sigevent.sigev_notify != SIGEV_NONE)
	{
		fputs("slow_flush: aio_fsync() supports only SIGEV_NONE\n", stderr);
		abort();
	}
	request->aio_offset = flush_end_ns();
	return 0;
}

int
aio_error(const struct aiocb *request)
{
	return now_ns() < request->aio_offset ? EINPROGRESS : 0;
}

ssize_t
aio_return(struct aiocb *)
{
	return 0;
}

/* Wait until the first of these flushes ends, the timeout is over, or a signal comes. */
int
aio_suspend(const struct aiocb *const requests[], int count, const struct timespec *timeout)
{
	int64_t first_ns = INT64_MAX;
	int64_t limit_ns = INT64_MAX;
	int error;

	if (timeout != nullptr)
		limit_ns = now_ns() + timeout->tv_sec * SECOND_NS + timeout->tv_nsec;
	for (int i = 0; i < count; i++)
	{
		if (requests[i] != nullptr && requests[i]->aio_offset < first_ns)
			first_ns = requests[i]->aio_offset;
	}
	error = sleep_until(first_ns < limit_ns ? first_ns : limit_ns);
	if (first_ns <= now_ns())
		return 0;
	errno = error != 0 ? error : EAGAIN;
	return -1;
}
