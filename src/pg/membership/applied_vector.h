/*
 * applied_vector.h
 *	  Stores the progress of several origins in one commit.
 */
#ifndef RP_MEMBERSHIP_APPLIED_VECTOR_H
#define RP_MEMBERSHIP_APPLIED_VECTOR_H

#include "node/shmem.h"

/* Return false while the SQL objects are those of 0.1.0. Call in a transaction. */
bool rp_applied_vector_exists(void);
/*
 * Store the vector of all that is applied here when the current transaction commits. `committing`
 * has the seqs that this transaction applies. All earlier commits of apply must be published.
 */
void rp_applied_vector_store(RpNode *node, const P2pVector *committing);
/*
 * Read the stored vector, which can be empty. An origin's progress is the greater of its seq here
 * and that of its replication origin. Needs an open catalog.
 */
void rp_applied_vector_read(P2pVector *vector);
/* Remove the stored vector, when the database begins a new node. Needs an open catalog. */
void rp_applied_vector_clear(void);

#endif /* RP_MEMBERSHIP_APPLIED_VECTOR_H */
