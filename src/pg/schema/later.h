/*
 * later.h
 *	  The process that runs commands which cannot run in a transaction block, or take long.
 */
#ifndef RP_SCHEMA_LATER_H
#define RP_SCHEMA_LATER_H

#include "postgres.h"

/* Started by pending.c. */
PGDLLEXPORT void rp_later_main(Datum dboid);

#endif /* RP_SCHEMA_LATER_H */
