/*
 * give_way.h
 *	  Answers GIVE_WAY: another member is about to write to its copies of tables.
 */
#ifndef RP_SERVE_GIVE_WAY_H
#define RP_SERVE_GIVE_WAY_H

#include "postgres.h"

#include "node/shmem.h"
#include "serve/copy_answer.h"

/* Add the answer for the member in a slot. counter: of the first state with its present service. Waits for up to a second. */
void		rp_give_way(RpNode *node, int slot, uint64 counter, RpCopyAnswer *answer);
/*
 * Let answers wait until the current transaction has ended. A transaction that has written to a copy calls this before it commits,
 * and then looks whether this node has given way meanwhile.
 */
void		rp_give_way_postpone(void);

#endif							/* RP_SERVE_GIVE_WAY_H */
