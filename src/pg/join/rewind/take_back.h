/*
 * take_back.h
 *	  Takes back the void schema changes of a node that rewinds.
 */
#ifndef RP_JOIN_REWIND_TAKE_BACK_H
#define RP_JOIN_REWIND_TAKE_BACK_H

#include "postgres.h"

#include "join/rewind/commands.h"

/*
 * Give this database the schema after its last chosen command, except for roles and privileges.
 * ERROR if that is impossible. In a write.
 */
void rp_take_back_commands(const RpRewindCommands *commands);

/* Give each object that the sponsor has, too, the privileges that it has there. In a write. */
void rp_take_back_privileges(RpJoin *join);

#endif /* RP_JOIN_REWIND_TAKE_BACK_H */
