/*
 * uninstall.h
 *	  Undoes what the extension has changed in a database, when it is dropped.
 */
#ifndef RP_GUARD_UNINSTALL_H
#define RP_GUARD_UNINSTALL_H

#include "postgres.h"

#include "support/utility_call.h"

/* Outer step for DROP and DROP OWNED: if the command has dropped our extension, clean up. */
void rp_uninstall_utility(RpUtilityCall *call);
/* Inner step: read what the outer one needs from our tables. The workers must have stopped. */
void rp_uninstall_read_utility(RpUtilityCall *call);

#endif /* RP_GUARD_UNINSTALL_H */
