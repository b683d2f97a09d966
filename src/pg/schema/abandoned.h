/*
 * abandoned.h
 *	  Indexes that a failed CREATE INDEX CONCURRENTLY has left on this node.
 */
#ifndef RP_SCHEMA_ABANDONED_H
#define RP_SCHEMA_ABANDONED_H

#include "postgres.h"

/* Set or remove the mark that no other node has an index. */
void rp_abandoned_mark(Oid index, bool is_unsent);

/*
 * Drop the abandoned indexes of a table and its children; with InvalidOid, those of all tables.
 * This locks their tables exclusively, and checks no privilege.
 */
void rp_abandoned_drop(Oid table);

/* Return an abandoned index that has become a partition of another index, or InvalidOid. */
Oid rp_abandoned_attached(void);

#endif /* RP_SCHEMA_ABANDONED_H */
