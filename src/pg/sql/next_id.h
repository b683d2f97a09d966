/*
 * next_id.h
 *	  The shared state of next_id().
 */
#ifndef RP_SQL_NEXT_ID_H
#define RP_SQL_NEXT_ID_H

#include "postgres.h"

#include "port/atomics.h"

typedef struct RpLastId
{
	pg_atomic_uint64 id;       /* the last id returned, without the node's number */
	pg_atomic_uint64 limit_ms; /* 0 = not read since the start */
} RpLastId;

#endif /* RP_SQL_NEXT_ID_H */
