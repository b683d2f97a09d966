/*
 * collation.h
 *	  Tells whether a collation sorts in the same way on two servers.
 */
#ifndef RP_SUPPORT_COLLATION_H
#define RP_SUPPORT_COLLATION_H

#include "postgres.h"

/*
 * Return the name of a collation's order, which lasts as long as the process. Collations with the
 * same name sort alike. NULL: this one may be different on another server.
 */
const char *rp_collation_order(Oid collation);

#endif /* RP_SUPPORT_COLLATION_H */
