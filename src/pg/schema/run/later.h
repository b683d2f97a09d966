/*
 * later.h
 *	  The process that runs commands which cannot run in a transaction block, or take long.
 */
#ifndef RP_SCHEMA_RUN_LATER_H
#define RP_SCHEMA_RUN_LATER_H

#include "postgres.h"

/*
 * Entry point of a schema worker. The worker runs the waiting commands of other nodes, such as
 * CREATE INDEX CONCURRENTLY, and exits when none is left. pending.c starts it.
 */
PGDLLEXPORT void rp_later_main(Datum dboid);

#endif /* RP_SCHEMA_RUN_LATER_H */
