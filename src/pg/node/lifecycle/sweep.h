/*
 * sweep.h
 *	  Removes what is left of a former node.
 */
#ifndef RP_NODE_LIFECYCLE_SWEEP_H
#define RP_NODE_LIFECYCLE_SWEEP_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* Suffix that the sweep worker appends to the name of a former node's folder before removing it. */
#define RP_REMOVED_SUFFIX ".removed"

/*
 * Return a list of the names of all replication origins that begin with `prefix`, in
 * CurrentMemoryContext. Call in a transaction, in a process that is connected to a database.
 */
List *rp_origins_list(const char *prefix);

#endif /* RP_NODE_LIFECYCLE_SWEEP_H */
