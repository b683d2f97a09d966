/*
 * health_state.h
 *	  What the health worker has found on this node.
 */
#ifndef RP_NODE_SUBJECTS_HEALTH_STATE_H
#define RP_NODE_SUBJECTS_HEALTH_STATE_H

#include "postgres.h"

#include "access/xlogdefs.h"

#include "node/shmem.h"
#include "p2p_finding.h"

/*
 * The result of the last comparison of this node's schema with that of the member in `slot`
 * (health/check_schemas.c).
 */
typedef struct RpSchemaResult
{
	int slot;
	int differences;                   /* number of objects that differ */
	char first[P2P_FINDING_NAME_SIZE]; /* name of the first object that differs */
	char others[1024];                 /* names of further objects, as many as fit */
	char error[RP_ERROR_TEXT_SIZE];    /* why comparisons keep failing, or "" */
} RpSchemaResult;

/* A subscription that brings rows which the group has already (health/check_subscriptions.c). */
typedef struct RpSubscriptionResult
{
	P2pFindingCode code; /* 0: there is none */
	char name[NAMEDATALEN];
	int slot;                       /* of the member that the finding names */
	char error[RP_ERROR_TEXT_SIZE]; /* why the check has failed, or "" */
} RpSubscriptionResult;

/* The results of this node's health checks, in shared memory. The health worker writes them. */
typedef struct RpHealth
{
	LWLock lock;
	int64 checked_us; /* monotonic time of the last checks; 0 = none yet */
	P2pReport report; /* the findings that go to other members; age_s is not set */
	/* The oldest commit that capture has not read, as far as the health worker knows. */
	XLogRecPtr waiting_lsn; /* end of a commit record */
	int64 waiting_us;       /* monotonic time when the worker first saw it */
	int64 conflicts;        /* number of conflicts within the last hour */
	/*
	 * For each origin, by slot, the monotonic time since which another member has had transactions
	 * that this node lacks. 0 means that this node lacks none.
	 */
	int64 lacking_us[RP_MAX_MEMBERS];
	RpSchemaResult schema;
	/* The same for compare/environment.h. `others` has the two versions of the first part. */
	RpSchemaResult environment;
	RpSchemaResult profile; /* health/check_profile.c */
	RpSubscriptionResult subscription;
	volatile bool
		refuses_password[RP_MAX_MEMBERS]; /* by slot, without the lock: check_password.c */
} RpHealth;

#endif /* RP_NODE_SUBJECTS_HEALTH_STATE_H */
