/*
 * rewrite.h
 *	  Refuses commands that would lose the versions of a table's rows.
 */
#ifndef RP_GUARD_REWRITE_H
#define RP_GUARD_REWRITE_H

#include "postgres.h"

/* Install the hook that refuses REPACK (CONCURRENTLY) of a replicated table. */
void		rp_tables_guard_install(void);

#endif							/* RP_GUARD_REWRITE_H */
