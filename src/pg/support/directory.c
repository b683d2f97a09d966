/*
 * directory.c
 *	  The directory of each database, in the server's data directory.
 *
 *	  replp2p/<database oid>/
 *
 * It contains the change logs, the key file and all other files of a node. The folder of the change
 * logs can be a symbolic link, into replp2p.log_directory.
 *
 * All these files and folders get the same permissions as those of the server. If the cluster
 * allows access by the group, a backup user must be able to read all of them.
 */
#include "postgres.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/fd.h"

#include "support/directory.h"

/* Return the path of the database's directory, palloc'd. */
char *
rp_directory_path(Oid dboid)
{
	return psprintf("%s/%u", RP_DIRECTORY, dboid);
}

/* Create the database's directory and its parent durably. */
void
rp_directory_make(Oid dboid)
{
	char *path = rp_directory_path(dboid);

	rp_folder_make(RP_DIRECTORY, ".");
	rp_folder_make(path, RP_DIRECTORY);
	pfree(path);
}

/* Create one directory, unless it exists. */
void
rp_folder_make(const char *path, const char *parent)
{
	if (MakePGDirectory(path) != 0)
	{
		if (errno == EEXIST)
			return;
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not create directory \"%s\": %m", path));
	}
	fsync_fname(parent, true);
}

bool
rp_folder_lock(const char *path, int *fd)
{
	bool is_free;

	*fd = -1;
	if (!AcquireExternalFD())
		return true;
	*fd = BasicOpenFile(path, O_RDONLY | O_CLOEXEC);
	if (*fd >= 0 && flock(*fd, LOCK_EX | LOCK_NB) == 0)
		return true;
	is_free = *fd < 0 || errno != EWOULDBLOCK;
	if (*fd >= 0)
		close(*fd);
	*fd = -1;
	ReleaseExternalFD();
	return is_free;
}

void
rp_folder_unlock(int fd)
{
	if (fd < 0)
		return;
	close(fd);
	ReleaseExternalFD();
}

char *
rp_directory_log_target(const char *path)
{
	char *link = psprintf("%s/" RP_LOG_FOLDER, path);
	char target[MAXPGPATH];
	ssize_t length = readlink(link, target, sizeof(target) - 1);

	pfree(link);
	if (length <= 0)
		return NULL;
	target[length] = '\0';
	return is_absolute_path(target) ? pstrdup(target) : psprintf("%s/%s", path, target);
}

char *
rp_log_folder_lost(Oid dboid)
{
	char *path = rp_directory_path(dboid);
	char *logs = rp_directory_log_target(path);
	struct stat status;

	pfree(path);
	return logs != NULL && stat(logs, &status) != 0 ? logs : NULL;
}

void
rp_directory_remove(const char *path)
{
	char *logs = rp_directory_log_target(path);

	if (logs != NULL)
	{
		(void) rmtree(logs, true);
		pfree(logs);
	}
	(void) rmtree(path, true);
}
