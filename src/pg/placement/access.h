/*
 * access.h
 *	  Lets the executor write to a shell as if it were an ordinary table.
 */
#ifndef RP_PLACEMENT_ACCESS_H
#define RP_PLACEMENT_ACCESS_H

#include "postgres.h"

#include "utils/relcache.h"

/* The purpose for which rp_access_begin() opens a shell. */
typedef enum RpAccessKind
{
	RP_ACCESS_READ,  /* a statement only looks up fetched rows by made-up ctids (fetched.h) */
	RP_ACCESS_WRITE, /* a statement writes or locks rows; its table lock keeps the table a shell */
	RP_ACCESS_FILL   /* the placement worker fills a replica, and ignores clients' rows */
} RpAccessKind;

/* One use of a shell, from rp_access_begin() to rp_access_end(). */
typedef struct RpAccess RpAccess;

/*
 * Open a shell, and replace the heap's access method functions in its relcache entry with those of
 * access.c. The replacements lock and fetch each row (key_lock.h) before they call the heap. The
 * caller must have locked the table. The access lasts until rp_access_end(), or until
 * CurrentMemoryContext is reset after an ERROR.
 */
RpAccess *rp_access_begin(Oid relid, RpAccessKind kind);
/* End an access, and close its table. The last access to a table restores the heap's functions. */
void rp_access_end(RpAccess *access);
/* Return the table of an access. */
Oid rp_access_table(const RpAccess *access);

#endif /* RP_PLACEMENT_ACCESS_H */
