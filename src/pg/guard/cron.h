/*
 * cron.h
 *	  Lets only one node run the jobs of pg_cron.
 */
#ifndef RP_GUARD_CRON_H
#define RP_GUARD_CRON_H

#include "postgres.h"

/* Call this before each commit of a background worker. It can wait for long, or end the process. */
void rp_cron_pre_commit(void);
/* Let the jobs connect to this server, if it runs them. Call it regularly, outside a transaction.
 */
void rp_cron_upkeep(void);

#endif /* RP_GUARD_CRON_H */
