/*
 * renamed.h
 *	  Updates our tables when a constraint, trigger or function is renamed.
 */
#ifndef RP_SCHEMA_LATE_ROWS_RENAMED_H
#define RP_SCHEMA_LATE_ROWS_RENAMED_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/snapshot.h"

#include "node/shmem.h"

/* The former and the present name of a table's constraint, trigger or handler function. */
typedef struct RpRenamed
{
	Oid relation;
	const char *former_name;
	const char *name;
} RpRenamed;

/*
 * Update the names of constraints, triggers and functions in the tables of replp2p, after a command
 * that may have renamed them. Call this in the command's transaction, after rp_catalog_open(). The
 * snapshot `before` must show the state before the command. Returns the renamed functions that can
 * be conflict handlers, as a list of RpRenamed *.
 */
List *rp_renamed_follow(RpNode *node, Snapshot before);

#endif /* RP_SCHEMA_LATE_ROWS_RENAMED_H */
