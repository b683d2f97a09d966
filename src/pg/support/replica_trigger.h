/*
 * replica_trigger.h
 *	  Which triggers fire in our workers, where session_replication_role is "replica".
 */
#ifndef RP_SUPPORT_REPLICA_TRIGGER_H
#define RP_SUPPORT_REPLICA_TRIGGER_H

#include "postgres.h"

#include "commands/trigger.h"

/* Return whether a trigger was enabled with ALWAYS or REPLICA. */
static inline bool
rp_trigger_fires_on_replica(const Trigger *trigger)
{
	return trigger->tgenabled == TRIGGER_FIRES_ALWAYS ||
		   trigger->tgenabled == TRIGGER_FIRES_ON_REPLICA;
}

#endif /* RP_SUPPORT_REPLICA_TRIGGER_H */
