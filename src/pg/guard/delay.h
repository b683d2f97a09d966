/*
 * delay.h
 *	  Flow control: delays a client's transaction before its first write.
 */
#ifndef RP_GUARD_DELAY_H
#define RP_GUARD_DELAY_H

#include "postgres.h"

#include "access/xact.h"
#include "executor/execdesc.h"

#include "support/utility_call.h"

/* Wait if the statement is the first that writes or locks replicated rows. Call this before
 * ExecutorStart(). */
void rp_delay_statement(const QueryDesc *query, int eflags);

/* The same for COPY FROM, TRUNCATE and schema changes. This is a step of the ProcessUtility hook.
 */
void rp_delay_utility(RpUtilityCall *call);

/* Charge the work of a transaction to its role, before it commits. */
void rp_delay_xact_event(XactEvent event);

#endif /* RP_GUARD_DELAY_H */
