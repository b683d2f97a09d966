/*
 * keyless.h
 *	  Lets updates and deletes in tables without a key write their old rows to the WAL.
 */
#ifndef RP_GUARD_KEYLESS_H
#define RP_GUARD_KEYLESS_H

#include "postgres.h"

/* Install the hooks. Called by _PG_init. */
void		rp_keyless_install(void);

#endif							/* RP_GUARD_KEYLESS_H */
