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
 * Suffix of the file that holds a database's invite during rejoin(). The database is briefly not a
 * node then, and has no directory. So the invite is stored as "<oid>.invite" in the directory for
 * OID 0, which belongs to no database.
 */
#define RP_INVITE_SUFFIX ".invite"

/* Return the path of a database's directory, "replp2p/<oid>", palloc'd. */
char *rp_directory_path(Oid dboid);
/* Create a database's directory "replp2p/<oid>" durably, unless it exists. */
void rp_directory_make(Oid dboid);
/*
 * Create the directory `path`, and flush its parent directory `parent`. Does nothing if `path`
 * exists.
 */
void rp_folder_make(const char *path, const char *parent);

/*
 * Lock a folder with flock(), so that no other server uses it. Returns false only if another
 * process has locked it. *fd is set to the descriptor that holds the lock, for rp_folder_unlock().
 * *fd is -1 if no lock could be taken, for example because the file system has no locks.
 */
bool rp_folder_lock(const char *path, int *fd);
/* Release a lock from rp_folder_lock(). Does nothing if fd is -1. */
void rp_folder_unlock(int fd);

/*
 * Return where the change logs are if their folder is a symbolic link, palloc'd. Otherwise return
 * NULL. `path` is the directory of the database.
 */
char *rp_directory_log_target(const char *path);
/*
 * Return the target of the symbolic link to a database's change logs if the target is missing, for
 * example because a disk is not mounted. The result is palloc'd. Otherwise return NULL.
 */
char *rp_log_folder_lost(Oid dboid);

/*
 * Remove a database's directory `path` with all its files. If the folder of the change logs is a
 * symbolic link, remove its target too. Failures are only logged.
 */
void rp_directory_remove(const char *path);

#endif /* RP_SUPPORT_DIRECTORY_H */
