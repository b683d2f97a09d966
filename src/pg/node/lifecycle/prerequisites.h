/*
 * prerequisites.h
 *	  Checks that the server's settings leave room for a node in this database.
 */
#ifndef RP_PREREQUISITES_H
#define RP_PREREQUISITES_H

#include "postgres.h"

/*
 * Check that the server's settings allow a node in this database. Report each problem with
 * ereport(elevel).
 */
void rp_check_prerequisites(int elevel);

/*
 * Return how many worker processes a server with this number of nodes needs, including the server's
 * logical replication launcher.
 */
int rp_workers_needed(int nodes);

#endif /* RP_PREREQUISITES_H */
