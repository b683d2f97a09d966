/*
 * renamed.h
 *	  Lets the rows of our tables follow a renamed constraint, trigger or function.
 */
#ifndef RP_SCHEMA_RENAMED_H
#define RP_SCHEMA_RENAMED_H

#include "postgres.h"

#include "utils/snapshot.h"

#include "node/shmem.h"

/*
 * Call after a command that can rename objects, in its transaction. In the snapshot, the command has not
 * run yet. Needs an open catalog.
 */
void		rp_renamed_follow(RpNode *node, Snapshot before);

#endif							/* RP_SCHEMA_RENAMED_H */
