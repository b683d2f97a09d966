/*
 * collation.h
 *	  Tells whether a collation sorts in the same way on two servers.
 */
#ifndef RP_QUERY_COLLATION_H
#define RP_QUERY_COLLATION_H

#include "postgres.h"

/*
 * Return a string that identifies the sort order of a collation. Two collations with the same
 * string sort identically, also on different servers. Returns NULL if the collation may sort
 * differently on another server. The string lives as long as the process.
 */
const char *rp_collation_order(Oid collation);

#endif /* RP_QUERY_COLLATION_H */
