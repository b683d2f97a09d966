/*
 * sweep.h
 *	  Removes what is left of a former node.
 */
#ifndef RP_NODE_SWEEP_H
#define RP_NODE_SWEEP_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* The sweep worker appends this to the name of a database's folder before it removes the folder. */
#define RP_REMOVED_SUFFIX ".removed"

/*
 * Return the names of all replication origins with this prefix, in the current context. Call it in
 * a transaction, in a process that is connected to a database.
 */
List *rp_origins_list(const char *prefix);

#endif /* RP_NODE_SWEEP_H */
