/*
 * give_way.h
 *	  Answers GIVE_WAY: another member is about to write to its copies of tables.
 */
#ifndef RP_SERVE_GIVE_WAY_H
#define RP_SERVE_GIVE_WAY_H

#include "postgres.h"

#include "p2p_statement.h"

#include "node/shmem.h"
#include "serve/copy_answer.h"

/* Add the answer to a request of the member in a slot. Waits for up to 10 seconds. */
void		rp_give_way(RpNode *node, int slot, const P2pStatement *request, RpCopyAnswer *answer);
/*
 * Return whether the current transaction may commit what it has written since since_us (monotonic) to tables on whose lists a member
 * has this place. It may not if this node has given way since then. Otherwise answers wait until it has ended.
 */
bool		rp_way_is_kept(RpNode *node, int slot, RpOrder order, int64 since_us);

#endif							/* RP_SERVE_GIVE_WAY_H */
