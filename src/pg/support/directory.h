/*
 * directory.h
 *	  The directory of each database, in which a node keeps its files.
 */
#ifndef RP_SUPPORT_DIRECTORY_H
#define RP_SUPPORT_DIRECTORY_H

#include "postgres.h"

/* Name of the folder with the change logs, inside a database's directory. */
#define RP_LOG_FOLDER "log"

/* Parent of the directories of all databases, relative to the data directory. */
#define RP_DIRECTORY "replp2p"

/*
 * During rejoin(), a database is briefly not a node, and has no directory. So its invite is stored
 * as "<oid>.invite" in the directory for OID 0, which belongs to no database.
 */
#define RP_INVITE_SUFFIX ".invite"

/*
 * Return the path of the database's directory "replp2p/<oid>", palloc'd. rp_directory_make creates
 * it, with mode 0700.
 */
char *rp_directory_path(Oid dboid);
void rp_directory_make(Oid dboid);
/* Create one directory with mode 0700, unless it exists, and flush its parent. */
void rp_folder_make(const char *path, const char *parent);

/*
 * Lock a folder, so that no other server uses it. Returns false if another process has locked it.
 * *fd holds the lock, for rp_folder_unlock, or is -1 if the file system has no locks.
 */
bool rp_folder_lock(const char *path, int *fd);
void rp_folder_unlock(int fd);

/*
 * Return the target of the symbolic link to the change logs in a database's directory, palloc'd.
 * Returns NULL if the folder of the logs is not a link.
 */
char *rp_directory_log_target(const char *path);
/*
 * If the symbolic link to the change logs of a database is dangling, return its target, palloc'd:
 * the disk may not be mounted. Otherwise return NULL.
 */
char *rp_log_folder_lost(Oid dboid);

/*
 * Remove a database's directory, and the target of its link to the change logs, if any. Failures
 * are only logged.
 */
void rp_directory_remove(const char *path);

#endif /* RP_SUPPORT_DIRECTORY_H */
