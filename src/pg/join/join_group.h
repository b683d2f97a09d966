/*
 * join_group.h
 *	  The checks of join_group() that rejoin() needs before it leaves the group.
 */
#ifndef RP_JOIN_JOIN_GROUP_H
#define RP_JOIN_JOIN_GROUP_H

#include "postgres.h"

#include "p2p_types.h"

/*
 * Raise an ERROR unless the invite `text` would let this database join `group` with this name and
 * dsn. Asks the member that created the invite. Changes nothing, and does not use up the invite.
 */
void rp_invite_required(const char *text, const P2pId *group, const char *name, const char *dsn);

#endif /* RP_JOIN_JOIN_GROUP_H */
