/*
 * doubts.h
 *	  Tables that may differ between the nodes.
 */
#ifndef RP_CONFLICT_DOUBTS_H
#define RP_CONFLICT_DOUBTS_H

#include "postgres.h"

/*
 * Record that a table may differ between the nodes. health() reports this until verify() has
 * compared the table. Only apply calls this, in a transaction.
 */
void rp_doubt(Oid relid);

/* Doubt the tables in rp_pass_unread, and empty that list. Call outside of a transaction. */
void rp_doubt_unread_tables(void);

#endif /* RP_CONFLICT_DOUBTS_H */
