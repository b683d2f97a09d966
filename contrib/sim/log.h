/*
 * log.h
 *	  The change logs of a node, one for each origin.
 */
#ifndef SIM_LOG_H
#define SIM_LOG_H

#include "node_state.h"

/* Append a batch at the cursor. A batch of the node's own log gets its hash here. */
void log_append(Node *node, Log *log, Batch *batch);
/* Set the cursor after the log was cut. */
void log_cursor_find(Log *log);
/*
 * Return whether a batch can be served before it is synced, because it could be made again exactly.
 */
bool batch_is_out(const Batch *batch);
/* Return the last durable seq of a log. */
uint32_t log_synced_seq(const Log *log);
/* Return a transaction from the log, or NULL. */
Captured *log_find(const Log *log, uint32_t seq);
/* Return the batch of a transaction, or NULL. */
Batch *log_batch(const Log *log, uint32_t seq);
/* Return the first seq that the log still has, or 0. */
uint32_t log_oldest(const Log *log);
/* Drop batches that are stable and that no current member needs. One batch always stays. */
void log_trim(Node *node, const P2pVector *held);

#endif /* SIM_LOG_H */
