/*
 * versioned_file.h
 *	  Small files that end with a format version and a hash, such as "terms" and "votes".
 */
#ifndef RP_VERSIONED_FILE_H
#define RP_VERSIONED_FILE_H

#include "postgres.h"

#include "p2p_buf.h"

typedef enum RpFileState
{
	RP_FILE_MISSING,
	RP_FILE_INTACT,
	RP_FILE_DAMAGED
} RpFileState;

/* Create or replace the file `name` in a database's directory, durably and atomically. */
void rp_versioned_file_write(Oid dboid, const char *name, uint32 format, const P2pWriter *content);
/*
 * Read that file. If it is intact, set up *content to read what was written, from a copy in
 * CurrentMemoryContext. Raises an ERROR if its format version is higher than `newest_format`.
 */
RpFileState rp_versioned_file_read(Oid dboid, const char *name, uint32 newest_format,
								   P2pReader *content);

#define RP_ENTRIES_MISSING (-1)
#define RP_ENTRIES_DAMAGED (-2)

/* Likewise create or replace a file that has an array of structs, of `length` bytes in all. */
void rp_entries_write(Oid dboid, const char *name, const void *entries, size_t length);
/* Read such an array, and return its number of entries, or one of the two values above. */
int rp_entries_read(Oid dboid, const char *name, void *entries, size_t entry_size, int max_entries);

#endif /* RP_VERSIONED_FILE_H */
