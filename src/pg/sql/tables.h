/*
 * tables.h
 *	  Refuses commands that would lose the versions of a table's rows.
 */
#ifndef RP_FN_TABLES_H
#define RP_FN_TABLES_H

#include "postgres.h"

/* Install the hook that refuses REPACK (CONCURRENTLY) of a replicated table. */
void		rp_tables_guard_install(void);

#endif							/* RP_FN_TABLES_H */
