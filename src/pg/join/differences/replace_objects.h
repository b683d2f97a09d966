/*
 * replace_objects.h
 *	  Replaces the objects of a node that rewinds, if they differ from the sponsor's.
 */
#ifndef RP_JOIN_DIFFERENCES_REPLACE_OBJECTS_H
#define RP_JOIN_DIFFERENCES_REPLACE_OBJECTS_H

#include "postgres.h"

#include "join/rewind/commands.h"

/*
 * Make the schema equal to the sponsor's, and fill the tables that are new. Returns the other ones
 * of these RpJoinTable *. `rights` is the answer to P2P_COPY_RIGHTS. ERROR if a difference remains.
 * Call this in the one write of the rewind, after the roles are copied.
 */
List *rp_objects_replace(RpJoin *join, const RpRewindCommands *commands, List *tables,
						 const RpJoinRows *rights);

#endif /* RP_JOIN_DIFFERENCES_REPLACE_OBJECTS_H */
