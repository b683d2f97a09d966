/*
 * doubts.h
 *	  Tables that may differ between the nodes.
 */
#ifndef RP_CONFLICT_DOUBTS_H
#define RP_CONFLICT_DOUBTS_H

#include "postgres.h"

/*
 * Make health() report that a table may differ, until verify() has compared it. Only apply calls
 * this, in a transaction.
 */
void rp_doubt(Oid relid);

#endif /* RP_CONFLICT_DOUBTS_H */
