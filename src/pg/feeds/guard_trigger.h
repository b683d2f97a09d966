/*
 * guard_trigger.h
 *	  Keeps the trigger of a received table in place and enabled.
 */
#ifndef RP_FEEDS_GUARD_TRIGGER_H
#define RP_FEEDS_GUARD_TRIGGER_H

#include "postgres.h"

#include "catalog/objectaccess.h"

#include "support/utility_call.h"

/* Object access hook: note the tables whose trigger the running command touches. */
void rp_guard_trigger_access(ObjectAccessType access, Oid class_id, Oid object_id, int sub_id,
							 void *arg);
/* Step for every utility statement: enable these triggers again, or refuse the command. */
void rp_guard_trigger_utility(RpUtilityCall *call);

#endif /* RP_FEEDS_GUARD_TRIGGER_H */
