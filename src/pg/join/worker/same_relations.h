/*
 * same_relations.h
 *	  Finds the relations of this database that prevent it from joining a group.
 */
#ifndef RP_JOIN_WORKER_SAME_RELATIONS_H
#define RP_JOIN_WORKER_SAME_RELATIONS_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * Return the OIDs of the local relations whose names also exist in the database at dsn. Tables come
 * first in the list. Needs a snapshot. Raises an ERROR if the other database cannot be queried.
 */
List *rp_same_relations(const char *dsn);

#endif /* RP_JOIN_WORKER_SAME_RELATIONS_H */
