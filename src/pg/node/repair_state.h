/*
 * repair_state.h
 *	  The table that is being repaired, or was repaired last (compare/repair.c).
 */
#ifndef RP_NODE_REPAIR_STATE_H
#define RP_NODE_REPAIR_STATE_H

#include "postgres.h"

#include "node/job.h"
#include "node/shmem.h"

/* Lock: job.lock. Writers: the backend that has reserved the job, and then the repair worker. */
typedef struct RpRepair
{
	RpJob job;
	Oid relation; /* InvalidOid: none yet */
	int slot;     /* the member from which the rows come */
	char from_node[NAMEDATALEN];
	int64 rows;       /* rows written or deleted here */
	int64 bytes;      /* bytes received from that member */
	int64 left;       /* keys whose rows still differ */
	P2pVector stable; /* the repair needs the change logs after this: membership/stability.c */
} RpRepair;

#endif /* RP_NODE_REPAIR_STATE_H */
