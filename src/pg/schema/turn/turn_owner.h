/*
 * turn_owner.h
 *	  Who has the turn, and why this node does not get it.
 */
#ifndef RP_SCHEMA_TURN_TURN_OWNER_H
#define RP_SCHEMA_TURN_TURN_OWNER_H

#include "postgres.h"

#include "node/shmem.h"
#include "server/compat_version.h"

/* Return the slot of a member that has the turn or its votes, and cannot be reached; or -1. */
int rp_turn_lost_owner(RpNode *node);

/* Return whether this node must apply something of another node before it can have the turn. */
bool rp_turn_is_elsewhere(RpNode *node);

/* Return how many votes a turn needs, or 0 if that is unknown. Sets votes[slot] for each voter. */
int rp_turn_votes(RpNode *node, int *votes);

/* Raise the ERROR for a command that has waited for the turn in vain. */
pg_noreturn void rp_turn_refuse(RpNode *node);

/* Return whether this node has applied all that the former leaders of the group have committed. */
bool rp_turn_leaders_are_applied(RpNode *node);

#endif /* RP_SCHEMA_TURN_TURN_OWNER_H */
