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
	int slot;     /* the member whose rows it gets */
	char from_node[NAMEDATALEN];
	int64 rows;       /* that were written or deleted here */
	int64 bytes;      /* that the other member has sent */
	int64 left;       /* keys whose rows still differ */
	P2pVector stable; /* it needs the change logs after this: membership/stability.c */
} RpRepair;

#endif /* RP_NODE_REPAIR_STATE_H */
