/*
 * siblings.h
 *	  The view `siblings`: the concurrent versions of keys with the handler vector_clock.
 */
#ifndef RP_CONFLICT_SIBLINGS_H
#define RP_CONFLICT_SIBLINGS_H

#include "postgres.h"

#include "conflict/tracked_image.h"

/*
 * Read from replp2p.sibling_rows which keys have rows in the view siblings, and keep that in
 * memory. Call once, in a transaction, before apply reads this node's own log.
 */
void rp_siblings_load(void);
/*
 * Delete the rows of the view siblings for tables whose conflict handler is no longer vector_clock.
 * Call between transactions.
 */
void rp_siblings_sweep(void);

/*
 * Update the rows of the view siblings for the key of t. If the handler is vector_clock and the key
 * has several siblings, store those. Delete all other stored versions of the key.
 */
void rp_siblings_show(RpTrackedKey *t);
/* Delete all rows of the view siblings that belong to a table. */
void rp_siblings_forget_table(Oid relid);

#endif /* RP_CONFLICT_SIBLINGS_H */
