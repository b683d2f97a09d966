/*
 * step.h
 *	  Steps: the position of an operation on a key within its transaction.
 *
 * The items of a transaction (INSERT, UPDATE, DELETE, TRUNCATE; not table descriptions, BEGIN and
 * COMMIT) are numbered from 1 in the order of the stream. In a large transaction that is sent in
 * parts, the numbers continue over the repeated BEGINs. Each item has two steps, since an update
 * that changes the key deletes the old key and inserts the new one:
 *
 *	  item n    2n        removes: a delete, a truncate, the old key of a moved row
 *	            2n + 1    stores: an insert, an update, the new key of a moved row
 *
 * All nodes number the same bytes. So the steps are the same everywhere, whether apply counts them
 * or a pass over a log.
 */
#ifndef RP_STEP_H
#define RP_STEP_H

#include "postgres.h"

/* The step at which item number n removes a key. */
static inline uint32
rp_step_removing(uint32 number)
{
	return 2 * number;
}

/* The step at which item number n stores a row. */
static inline uint32
rp_step_storing(uint32 number)
{
	return 2 * number + 1;
}

#endif /* RP_STEP_H */
