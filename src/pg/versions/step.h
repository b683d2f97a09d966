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
#ifndef RP_VERSIONS_STEP_H
#define RP_VERSIONS_STEP_H

#include "postgres.h"

/*
 * Return the step at which a change removes a key, as a delete, a truncate or an update of the key
 * does. number is the change's number in its transaction, from 1. Steps order the operations of one
 * transaction; each change has one step to remove a key, and then one to store a row.
 */
static inline uint32
rp_step_removing(uint32 number)
{
	return 2 * number;
}

/*
 * Return the step at which a change stores a row, as an insert or an update does. number is the
 * change's number in its transaction, from 1. Steps order the operations of one transaction; this
 * step follows rp_step_removing() of the same change.
 */
static inline uint32
rp_step_storing(uint32 number)
{
	return 2 * number + 1;
}

/* Return the number of the change to which a step belongs. */
static inline uint32
rp_step_change(uint32 step)
{
	return step / 2;
}

#endif /* RP_VERSIONS_STEP_H */
