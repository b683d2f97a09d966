/*
 * altered.h
 *	  Finds schema changes that give the rows of a snapshot another meaning.
 */
#ifndef RP_TRANSFER_ALTERED_H
#define RP_TRANSFER_ALTERED_H

#include "postgres.h"

#include "utils/snapshot.h"

#include "p2p_vector.h"

/*
 * ERROR if a command that `snapshot` does not see has rewritten a table, or has changed its columns
 * or their types. Call this before the rows are read, and again before the answer ends.
 */
void rp_table_unaltered_required(Oid table, Snapshot snapshot);

/*
 * Return whether this node has changed the name or the columns of a table, or their types, in a
 * transaction that `seen` may not cover. Changes count only until they are forgotten.
 */
bool rp_table_is_altered_after(Oid table, const P2pVector *seen);

/* Return a text that is different after this node has forgotten such changes, of any table. */
char *rp_forgotten_state(void);

#endif /* RP_TRANSFER_ALTERED_H */
