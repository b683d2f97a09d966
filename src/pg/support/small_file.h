/*
 * small_file.h
 *	  Small files in the folder of a database: support/directory.h.
 */
#ifndef RP_SMALL_FILE_H
#define RP_SMALL_FILE_H

#include "postgres.h"

/* Return the path of a file, palloc'd. */
char *rp_file_path(Oid dboid, const char *name);
/* Write a file durably and atomically. */
void rp_file_write(Oid dboid, const char *name, const void *bytes, size_t length);
/*
 * Read a file. Returns its length, or -1 if it does not exist; size + 1 if it is longer than size.
 * ERROR if it cannot be opened.
 */
int rp_file_read(Oid dboid, const char *name, void *bytes, size_t size);
/* Remove a file if it exists. Raises no error. */
void rp_file_remove(Oid dboid, const char *name);

#endif /* RP_SMALL_FILE_H */
