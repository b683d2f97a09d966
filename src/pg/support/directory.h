/*
 * directory.h
 *	  The directory of each database, in which a node keeps its files.
 */
#ifndef RP_SUPPORT_DIRECTORY_H
#define RP_SUPPORT_DIRECTORY_H

#include "postgres.h"

/* The folder of the change logs in it. */
#define RP_LOG_FOLDER "log"

/* Parent of all of them, relative to the data directory. */
#define RP_DIRECTORY "replp2p"

/*
 * A database that rejoin() takes back to its group is no node for a moment, and has no directory.
 * So the invite is in the directory of database 0, which does not exist: "<oid>.invite".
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
 * Return where the link to the change logs in a directory leads, palloc'd, or NULL if it is no
 * link.
 */
char *rp_directory_log_target(const char *path);
/*
 * Return where the change logs of a database should be, if the link to them leads nowhere: the disk
 * may not be mounted. Otherwise NULL. palloc'd.
 */
char *rp_log_folder_lost(Oid dboid);

/* Remove a directory that may contain the link to a directory of change logs. Logs what fails. */
void rp_directory_remove(const char *path);

#endif /* RP_SUPPORT_DIRECTORY_H */
