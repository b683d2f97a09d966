/*
 * small_file.c
 *	  Small files in the folder of a database.
 *
 * A file is written under a temporary name, flushed and renamed. So a reader finds a complete file
 * or none.
 */
#include "postgres.h"

#include <fcntl.h>
#include <unistd.h>

#include "storage/fd.h"

#include "support/directory.h"
#include "support/small_file.h"

/* Return the path of a file in the database's folder, palloc'd. */
char *
rp_file_path(Oid dboid, const char *name)
{
	char *folder = rp_directory_path(dboid);
	char *path = psprintf("%s/%s", folder, name);

	pfree(folder);
	return path;
}

/* Remove a file if it exists. A failure is only logged, because this runs during aborts. */
void
rp_file_remove(Oid dboid, const char *name)
{
	char *path = rp_file_path(dboid, name);

	if (unlink(path) < 0 && errno != ENOENT)
		ereport(LOG, errcode_for_file_access(), errmsg("could not remove file \"%s\": %m", path));
	pfree(path);
}

/* Create a file with these bytes and flush it. */
static void
file_fill(const char *path, const void *bytes, size_t length)
{
	int fd = OpenTransientFile(path, O_WRONLY | O_CREAT | O_EXCL | PG_BINARY);

	if (fd < 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not create file \"%s\": %m", path),
				errhint("The server's user must be able to write in its data directory."));
	errno = 0;
	if (write(fd, bytes, length) != (ssize_t) length)
	{
		if (errno == 0)
			errno = ENOSPC;
		ereport(ERROR, errcode_for_file_access(), errmsg("could not write file \"%s\": %m", path));
	}
	if (pg_fsync(fd) != 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not fsync file \"%s\": %m", path));
	if (CloseTransientFile(fd) != 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not close file \"%s\": %m", path));
}

/* Write a file in the database's folder, durably and atomically. */
void
rp_file_write(Oid dboid, const char *name, const void *bytes, size_t length)
{
	char *path = rp_file_path(dboid, name);
	char *draft = psprintf("%s.tmp", path);

	rp_directory_make(dboid);
	if (unlink(draft) < 0 && errno != ENOENT)
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not remove file \"%s\": %m", draft));
	file_fill(draft, bytes, length);
	(void) durable_rename(draft, path, ERROR);
	pfree(draft);
	pfree(path);
}

/* Read a file of at most size bytes. */
int
rp_file_read(Oid dboid, const char *name, void *bytes, size_t size)
{
	char *path = rp_file_path(dboid, name);
	int fd = OpenTransientFile(path, O_RDONLY | PG_BINARY);
	uint8 one_more;
	ssize_t length;

	if (fd < 0)
	{
		if (errno != ENOENT)
			ereport(ERROR, errcode_for_file_access(),
					errmsg("could not open file \"%s\": %m", path));
		pfree(path);
		return -1;
	}
	length = read(fd, bytes, size);
	if (length < 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not read file \"%s\": %m", path));
	if (length == (ssize_t) size && read(fd, &one_more, 1) != 0)
		length = (ssize_t) size + 1;
	(void) CloseTransientFile(fd);
	pfree(path);
	return (int) length;
}
