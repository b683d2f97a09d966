/*
 * displaced_queue.h
 *	  The displaced rows of one table that a walk has still to judge, the greatest first.
 */
#ifndef RP_CONFLICT_DISPLACED_QUEUE_H
#define RP_CONFLICT_DISPLACED_QUEUE_H

#include "postgres.h"

#include "conflict/displaced.h"

typedef struct RpDisplacedQueue RpDisplacedQueue;

/*
 * Return a queue of the rows that are due, in CurrentMemoryContext. It outlives transactions. Set
 * *is_whole if it has all rows of the table. Call this as the table's owner.
 */
RpDisplacedQueue *rp_displaced_queue_make(RpOpenRelation *open, bool *is_whole);
/* Take the greatest row that is due now. Return false if there is none. */
bool rp_displaced_queue_take(RpDisplacedQueue *queue, RpDisplacedRow *row);
/* Note that a transaction may have changed the rows in the queue. */
void rp_displaced_queue_outdate(RpDisplacedQueue *queue);
/* Leave a row out, even if it becomes due again. */
void rp_displaced_queue_exclude(RpDisplacedQueue *queue, RpKeyHash row);

#endif /* RP_CONFLICT_DISPLACED_QUEUE_H */
