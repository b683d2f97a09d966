/*
 * access.h
 *	  Lets the executor write to a shell as to any table.
 */
#ifndef RP_PLACEMENT_ACCESS_H
#define RP_PLACEMENT_ACCESS_H

#include "postgres.h"

#include "utils/relcache.h"

typedef enum RpAccessKind
{
	RP_ACCESS_READ,  /* the statement only looks up made-up ctids */
	RP_ACCESS_WRITE, /* it writes or locks rows; its lock keeps the table a shell */
	RP_ACCESS_FILL   /* the placement worker fills a replica, and ignores clients' rows */
} RpAccessKind;

typedef struct RpAccess RpAccess;

/*
 * Begin to use a table, which the caller has locked. The access lasts until rp_access_end(), or
 * until CurrentMemoryContext is reset after an ERROR.
 */
RpAccess *rp_access_begin(Oid relid, RpAccessKind kind);
void rp_access_end(RpAccess *access);

#endif /* RP_PLACEMENT_ACCESS_H */
