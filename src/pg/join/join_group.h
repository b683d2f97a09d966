/*
 * join_group.h
 *	  The checks of join_group() that rejoin() needs before it leaves the group.
 */
#ifndef RP_JOIN_JOIN_GROUP_H
#define RP_JOIN_JOIN_GROUP_H

#include "postgres.h"

#include "p2p_types.h"

/*
 * ERROR unless a member of this group has created the invite, and would accept it to admit this
 * database as a node with this name and dsn. Changes nothing.
 */
void rp_invite_required(const char *text, const P2pId *group, const char *name, const char *dsn);

#endif /* RP_JOIN_JOIN_GROUP_H */
