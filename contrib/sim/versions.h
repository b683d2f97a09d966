/*
 * versions.h
 *	  The version index, by xid.
 */
#ifndef SIM_VERSIONS_H
#define SIM_VERSIONS_H

#include "node_state.h"

/* Write a version entry. Capture may write again what apply has written. */
void versions_put(Node *node, uint32_t xid, uint32_t origin, uint32_t seq, P2pStamp stamp);
/*
 * Drop version entries of transactions that the position does not cover. They may have been lost.
 */
void versions_retain(Node *node);
/* Write version entries that may be missing: of commits between the positions of slot and log. */
void versions_refill(Node *node, uint32_t from, uint32_t to);
/* Remove the first version entries if they are stable and capture has read all xids below. */
void versions_trim(Node *node);

#endif /* SIM_VERSIONS_H */
