/*
 * repair_state.h
 *	  The table that is being repaired, or was repaired last (compare/repair.c).
 */
#ifndef RP_NODE_SUBJECTS_REPAIR_STATE_H
#define RP_NODE_SUBJECTS_REPAIR_STATE_H

#include "postgres.h"

#include "node/shmem.h"
#include "node/workers/job.h"

/*
 * The request and results of the current or last repair of a table, protected by job.lock. The
 * backend that has reserved the job writes first, and then the repair worker.
 */
typedef struct RpRepair
{
	RpJob job;
	Oid relation; /* InvalidOid: none yet */
	int slot;     /* the member from which the rows come */
	char from_node[NAMEDATALEN];
	int64 rows;  /* rows written or deleted here */
	int64 bytes; /* bytes received from that member */
	int64 left;  /* keys whose rows still differ */
	/* the change logs must keep everything after this vector: membership/stability.c */
	P2pVector stable;
} RpRepair;

#endif /* RP_NODE_SUBJECTS_REPAIR_STATE_H */
