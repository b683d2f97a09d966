/*
 * uninstall.h
 *	  Undoes what the extension has changed in the objects of users, when it is dropped.
 */
#ifndef RP_GUARD_UNINSTALL_H
#define RP_GUARD_UNINSTALL_H

#include "postgres.h"

#include "support/utility_call.h"

/*
 * Run a utility command. If it has dropped our extension, restore the original sequence definitions
 * and remove the lists of replicas. This is a step of the ProcessUtility hook.
 */
void rp_uninstall_utility(RpUtilityCall *call);

#endif /* RP_GUARD_UNINSTALL_H */
