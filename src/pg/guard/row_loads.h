/*
 * row_loads.h
 *	  Lets the guards see the rows of COPY and CREATE TABLE AS.
 */
#ifndef RP_GUARD_ROW_LOADS_H
#define RP_GUARD_ROW_LOADS_H

#include "postgres.h"

#include "executor/execdesc.h"

#include "support/utility_call.h"

/* Step for COPY FROM: let a client's command check each row. */
void rp_row_loads_utility(RpUtilityCall *call);
/* Call this before ExecutorRun(). If the query fills a new table, it then checks each row. */
void rp_row_loads_run(QueryDesc *query);

#endif /* RP_GUARD_ROW_LOADS_H */
