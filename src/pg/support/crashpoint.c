/*
 * crashpoint.c
 *	  Crash points for tests: a process dies or stops at a named place, once for each name. See
 *	  crashpoint.h.
 *
 * When a process exits by _exit(2), the postmaster restarts the whole cluster, and the new
 * processes have the same setting. So the first process that reaches the point creates a marker
 * file, replp2p/crashed_at_<name> (or stopped_at_<name>), and later ones continue if the file
 * exists. The file also proves to a test that the point was reached, and has the pid of the
 * process. Removing it arms the point again.
 *
 * The marker is not flushed, because only processes die here, not the machine.
 */
#include "postgres.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "common/file_perm.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"

#include "support/crashpoint.h"
#include "support/directory.h"
#include "support/settings.h"

#ifdef RP_CRASH_POINTS

/* "stop:NAME" stops the process until SIGCONT, instead of terminating it. */
#define STOP_PREFIX "stop:"

static void stop_until_continued(const char *path);
static bool marker_create(const char *path);
static bool point_find(const char *name, bool *stop, char *path);

/* Exit or stop if the setting names this point and no process has done so before. */
void
rp_crash_point_reached(const char *name)
{
	char path[MAXPGPATH];
	bool stop;

	if (!point_find(name, &stop, path))
		return;
	if (stop)
		stop_until_continued(path);
	else if (marker_create(path))
	{
		write_stderr("replp2p: crash point %s\n", name);
		_exit(2);
	}
}

/* Return whether this process would exit or stop at this point. */
bool
rp_crash_point_is_armed(const char *name)
{
	char path[MAXPGPATH];
	bool stop;

	return point_find(name, &stop, path) && access(path, F_OK) != 0;
}

/*
 * Create the marker, and do nothing until SIGCONT arrives. A test may send that as soon as it sees
 * the marker. SIGSTOP would discard a SIGCONT that comes first, but a blocked signal is kept.
 */
static void
stop_until_continued(const char *path)
{
	sigset_t all, awaited, before;
	int received;

	sigfillset(&all);
	sigemptyset(&awaited);
	sigaddset(&awaited, SIGCONT);
	sigprocmask(SIG_BLOCK, &all, &before);
	if (marker_create(path))
		(void) sigwait(&awaited, &received);
	sigprocmask(SIG_SETMASK, &before, NULL);
}

/* Create a marker with a line that has this process's pid. Returns false if it exists already. */
static bool
marker_create(const char *path)
{
	int marker = open(path, O_CREAT | O_EXCL | O_WRONLY | PG_BINARY, pg_file_create_mode);

	if (marker < 0)
		return errno != EEXIST;
	dprintf(marker, "%d\n", MyProcPid);
	close(marker);
	return true;
}

/* Return whether an entry of the setting is NAME, or NAME@WORKER in that worker. */
static bool
entry_names(const char *entry, size_t length, const char *name)
{
	const char *type = MyBgworkerEntry != NULL ? strchr(MyBgworkerEntry->bgw_type, ' ') : NULL;
	char own[2 * NAMEDATALEN];

	snprintf(own, sizeof(own), "%s@%s", name, type != NULL ? type + 1 : "");
	return (length == strlen(name) || length == strlen(own)) && memcmp(entry, own, length) == 0;
}

/*
 * Return whether the setting contains this point, whether it is to stop there, and the path of its
 * marker.
 */
static bool
point_find(const char *name, bool *stop, char *path)
{
	const char *at = rp_crash_point;

	while (at != NULL && *at != '\0')
	{
		size_t length;

		*stop = strncmp(at, STOP_PREFIX, strlen(STOP_PREFIX)) == 0;
		at += *stop ? strlen(STOP_PREFIX) : 0;
		length = strcspn(at, ",");
		if (entry_names(at, length, name))
		{
			snprintf(path, MAXPGPATH, "%s/%s_at_%s", RP_DIRECTORY, *stop ? "stopped" : "crashed",
					 name);
			return true;
		}
		at += length;
		at += *at == ',' ? 1 : 0;
	}
	return false;
}

#endif /* RP_CRASH_POINTS */
