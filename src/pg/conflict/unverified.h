/*
 * unverified.h
 *	  Unverified tables, which may differ between the nodes.
 */
#ifndef RP_CONFLICT_UNVERIFIED_H
#define RP_CONFLICT_UNVERIFIED_H

#include "postgres.h"

/*
 * Record that a table may differ between the nodes. health() reports this until verify() has
 * compared the table. Only apply calls this, in a transaction.
 */
void rp_unverified_add(Oid relid);

/* Record the tables in rp_pass_unread, and empty that list. Call outside of a transaction. */
void rp_unverified_add_unread(void);

#endif /* RP_CONFLICT_UNVERIFIED_H */
