/*
 * read_ahead.h
 *	  Lets parallel workers read the pages that the next changes will need.
 */
#ifndef RP_APPLY_READ_AHEAD_H
#define RP_APPLY_READ_AHEAD_H

#include "postgres.h"

#include "apply/group/pool.h"

/*
 * Say that apply has reached a change (from 1) of transaction seq of the origin in slot. If reads
 * are slow, this gives later changes to readers. It never waits. After an ERROR, it does nothing
 * for a while.
 */
void rp_read_ahead(RpNode *node, int slot, uint64 seq, uint64 change);
/* Count the reads of a worker's last task as reads of apply. */
void rp_read_ahead_count(RpMailbox *result);
/* Return whether apply has recently spent much of its time on slow reads. */
bool rp_reads_are_slow(void);
/* Close the change logs if nothing is read ahead any more. */
void rp_read_ahead_upkeep(void);

#endif /* RP_APPLY_READ_AHEAD_H */
