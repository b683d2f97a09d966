/*
 * small_file.h
 *	  Small files in the folder of a database: support/directory.h.
 */
#ifndef RP_SMALL_FILE_H
#define RP_SMALL_FILE_H

#include "postgres.h"

/* Return the path of the file `name` in a database's directory (directory.h), palloc'd. */
char *rp_file_path(Oid dboid, const char *name);
/*
 * Create or replace the file `name` in a database's directory, durably and atomically. The
 * directory is created if necessary.
 */
void rp_file_write(Oid dboid, const char *name, const void *bytes, size_t length);
/*
 * Read up to `size` bytes of the file `name` in a database's directory. Returns the length of the
 * file, size + 1 if the file is longer than `size`, or -1 if it does not exist. Raises an ERROR
 * if an existing file cannot be read.
 */
int rp_file_read(Oid dboid, const char *name, void *bytes, size_t size);
/* Remove the file `name` from a database's directory, if it exists. A failure is only logged. */
void rp_file_remove(Oid dboid, const char *name);

#endif /* RP_SMALL_FILE_H */
