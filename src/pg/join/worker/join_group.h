/*
 * join_group.h
 *	  The checks of join_group() that rejoin() needs before it leaves the group.
 */
#ifndef RP_JOIN_WORKER_JOIN_GROUP_H
#define RP_JOIN_WORKER_JOIN_GROUP_H

#include "postgres.h"

#include "p2p_token.h"

#include "node/shmem.h"

/*
 * Raise an ERROR unless the invite `text` would let this database join `group` with this name, dsn
 * and role. Asks the member that created the invite. Changes nothing, and does not use up the
 * invite. Call this in a transaction.
 */
void rp_invite_required(const char *text, const P2pId *group, const char *name, const char *dsn,
						RpRole role);

/*
 * Rewrite the invite of a rejoin so that it leads to the heir of its sponsor, if there is one.
 * Returns false if there is none, and another node has the sponsor's address. Call outside of a
 * transaction.
 */
bool rp_invite_redirect(char text[P2P_INVITE_TEXT_SIZE], const char *name, const char *dsn);

#endif /* RP_JOIN_WORKER_JOIN_GROUP_H */
