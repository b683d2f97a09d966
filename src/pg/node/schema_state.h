/*
 * schema_state.h
 *	  Who may change the schema now, and how often it has changed.
 */
#ifndef RP_NODE_SCHEMA_STATE_H
#define RP_NODE_SCHEMA_STATE_H

#include "postgres.h"

#include "node/shmem.h"
#include "p2p_lock.h"

/* A command fails if other sessions rename more objects than this while it runs. */
#define RP_KEPT_RENAMES 1024

typedef struct RpRename
{
	Oid class_id;
	Oid object_id;
	uint64 number; /* RpRenames.count after the last transaction that has renamed it */
} RpRename;

/* The objects that local transactions have renamed (schema/name_locks.c). Never reset. */
typedef struct RpRenames
{
	uint64 count;   /* of these transactions */
	uint64 settled; /* `count` when `committing` was last 0 */
	int committing; /* those that still have their locks */
	uint64 lost;    /* the number of the last entry that was replaced by another object */
	RpRename objects[RP_KEPT_RENAMES];
} RpRenames;

/* The group's schema lock and the counters of schema changes, in shared memory. */
typedef struct RpSchemaState
{
	LWLock lock;                  /* for all fields that are not atomic */
	ConditionVariable changed_cv; /* group_lock has changed */
	RpRenames renames;            /* Writers: backends that commit a rename. */

	/* The schema lock of the group. Writers: backends that change the schema, or serve peers. */
	P2pLock group_lock;
	pid_t pids[P2P_LOCK_REQUESTS]; /* the backend of each local request */
	/* by slot; seq of the last schema change that the member reported */
	uint64 known_seqs[RP_MAX_MEMBERS];

	/* Number of local transactions that have sent a schema change: schema/translate.c. */
	pg_atomic_uint64 schema_changes;
	/*
	 * Number of transactions that have changed the schema here. This includes changes that came
	 * from other nodes, and changes that were not sent.
	 */
	pg_atomic_uint64 catalog_changes;
} RpSchemaState;

#endif /* RP_NODE_SCHEMA_STATE_H */
