/*
 * keyindex.h
 *	  The versions of deleted keys and of copied rows.
 */
#ifndef SIM_KEYINDEX_H
#define SIM_KEYINDEX_H

#include "node_state.h"

/* Turn the deletes of the current transaction into tombstones. */
void keyindex_remember(Node *node);
/*
 * Find the greater one of the key's tombstone and its table's truncate. Return false if there is
 * neither.
 */
bool keyindex_tombstone(const Node *node, uint32_t table, uint32_t key, P2pVersion *version);
/* Read all logs up to the applied seqs. Return false if the node's own log is not complete yet. */
bool keyindex_load(Node *node);
/*
 * Read the node's own transactions up to limit. Return false if capture must first make some of
 * them again.
 */
bool keyindex_follow_own(Node *node, uint32_t limit);
/* Forget all stable entries. */
void keyindex_sweep(Node *node);

#endif /* SIM_KEYINDEX_H */
