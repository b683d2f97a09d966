/*
 * collation.h
 *	  Tells whether a collation sorts in the same way on two servers.
 */
#ifndef RP_SUPPORT_COLLATION_H
#define RP_SUPPORT_COLLATION_H

#include "postgres.h"

/*
 * Return a name for the sort order of a collation. The string lives as long as the process.
 * Collations with the same order name sort identically on all servers. Returns NULL if the
 * collation may sort differently on another server.
 */
const char *rp_collation_order(Oid collation);

#endif /* RP_SUPPORT_COLLATION_H */
