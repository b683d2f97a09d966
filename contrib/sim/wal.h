/*
 * wal.h
 *	  Writes and flushes WAL records, and makes their effects visible.
 */
#ifndef SIM_WAL_H
#define SIM_WAL_H

#include "node_state.h"

/* Append a record and return its end. Also record the facts about it for the checks. */
uint32_t wal_insert(Node *node, const Wal *record);
/* Flush up to an LSN. */
void wal_flush(Node *node, uint32_t lsn);
/* Write and flush a barrier, and return its end. Capture reaches it after everything before it. */
uint32_t wal_barrier(Node *node);
/* Make the effects of a commit visible. */
void effects_show(Node *node, const Effect *effects, uint32_t n, uint32_t xid);
/* Return the lowest xid that is in progress, or the next one if there is none. */
uint32_t xid_oldest_running(const Node *node);

#endif /* SIM_WAL_H */
