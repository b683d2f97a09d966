/*
 * next_id.h
 *	  The shared state of next_id().
 */
#ifndef RP_SEQUENCES_NEXT_ID_H
#define RP_SEQUENCES_NEXT_ID_H

#include "postgres.h"

#include "port/atomics.h"

/* The state of the SQL function next_id(), in shared memory. */
typedef struct RpLastId
{
	pg_atomic_uint64 id; /* the last id returned, without the node's number */
	/*
	 * a time that no id has reached yet, as stored in the sequence replp2p.id_limit; 0 if not read
	 * since the server started
	 */
	pg_atomic_uint64 limit_ms;
} RpLastId;

#endif /* RP_SEQUENCES_NEXT_ID_H */
