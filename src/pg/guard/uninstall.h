/*
 * uninstall.h
 *	  Undoes what the extension has changed in the objects of users, when it is dropped.
 */
#ifndef RP_GUARD_UNINSTALL_H
#define RP_GUARD_UNINSTALL_H

#include "postgres.h"

#include "support/utility_call.h"

/*
 * Step for DROP and DROP OWNED: if the command has dropped our extension, restore the original
 * sequence definitions and remove the lists of replicas.
 */
void rp_uninstall_utility(RpUtilityCall *call);

#endif /* RP_GUARD_UNINSTALL_H */
