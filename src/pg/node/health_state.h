/*
 * health_state.h
 *	  What the health worker has found on this node.
 */
#ifndef RP_NODE_HEALTH_STATE_H
#define RP_NODE_HEALTH_STATE_H

#include "postgres.h"

#include "access/xlogdefs.h"

#include "node/shmem.h"
#include "p2p_finding.h"

/* The last comparison of the schema with that of a member: health/check_schemas.c. */
typedef struct RpSchemaResult
{
	int slot;
	int differences; /* objects */
	char first[P2P_FINDING_NAME_SIZE];
	char others[256];               /* names of further objects, as many as fit */
	char error[RP_ERROR_TEXT_SIZE]; /* why comparisons keep failing, or "" */
} RpSchemaResult;

/* Writer: the health worker. */
typedef struct RpHealth
{
	LWLock lock;
	int64 checked_us; /* monotonic time of its last run; 0 = none yet */
	P2pReport report; /* for the other members; age_s is not set */
	/* The oldest commit that capture has not read, as far as the health worker knows. */
	XLogRecPtr waiting_lsn; /* end of a commit record */
	int64 waiting_us;       /* monotonic time when the worker first saw it */
	int64 conflicts;        /* within the last hour */
	/*
	 * By slot: the monotonic time since which this node has lacked transactions of the origin that
	 * another member has; 0 = it lacks none.
	 */
	int64 lacking_us[RP_MAX_MEMBERS];
	RpSchemaResult schema;
} RpHealth;

#endif /* RP_NODE_HEALTH_STATE_H */
