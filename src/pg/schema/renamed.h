/*
 * renamed.h
 *	  Lets the rows of our tables follow a renamed constraint, trigger or function.
 */
#ifndef RP_SCHEMA_RENAMED_H
#define RP_SCHEMA_RENAMED_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/snapshot.h"

#include "node/shmem.h"

/* An object that belongs to a table, and has got another name. */
typedef struct RpRenamed
{
	Oid relation;
	const char *former_name;
	const char *name;
} RpRenamed;

/*
 * Call after a command that can rename objects, in its transaction. In the snapshot, the command
 * has not run yet. Needs an open catalog. Returns the renamed functions that can be conflict
 * handlers, RpRenamed *.
 */
List *rp_renamed_follow(RpNode *node, Snapshot before);

#endif /* RP_SCHEMA_RENAMED_H */
