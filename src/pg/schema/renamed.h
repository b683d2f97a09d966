/*
 * renamed.h
 *	  Updates our tables when a constraint, trigger or function is renamed.
 */
#ifndef RP_SCHEMA_RENAMED_H
#define RP_SCHEMA_RENAMED_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/snapshot.h"

#include "node/shmem.h"

/* An object that belongs to a table, and was renamed. */
typedef struct RpRenamed
{
	Oid relation;
	const char *former_name;
	const char *name;
} RpRenamed;

/*
 * Call after a command that can rename objects, in its transaction. The snapshot must show the
 * state before the command. Needs an open catalog. Returns the renamed functions that can be
 * conflict handlers, RpRenamed *.
 */
List *rp_renamed_follow(RpNode *node, Snapshot before);

#endif /* RP_SCHEMA_RENAMED_H */
