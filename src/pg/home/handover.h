/*
 * handover.h
 *	  Keeps two nodes from writing to their copies of a table at the same time.
 */
#ifndef RP_HOME_HANDOVER_H
#define RP_HOME_HANDOVER_H

#include "postgres.h"

#include "home/homes.h"

/*
 * Like rp_holder_find(), for a statement that writes to a table with copies, or locks its rows. If the node is this one, wait until
 * the other copies have given way. ERROR with SQLSTATE 40001 after replp2p.home_lock_timeout. The commit fails with the same
 * SQLSTATE if this node gives way before then.
 */
bool		rp_handover_find_writer(RpNode *node, const RpHome *home, char name[NAMEDATALEN]);
/* Return whether this node has given way to a member within the last second. */
bool		rp_handover_is_recent(RpNode *node, const char *name);

#endif							/* RP_HOME_HANDOVER_H */
