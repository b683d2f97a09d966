/*
 * unchanged_values.h
 *	  Lets an update write the TOAST values that it leaves unchanged to the WAL.
 */
#ifndef RP_GUARD_UNCHANGED_VALUES_H
#define RP_GUARD_UNCHANGED_VALUES_H

#include "postgres.h"

#include "executor/execdesc.h"

/* Call this after ExecutorStart(). */
void rp_unchanged_values_started(QueryDesc *query, int eflags);

#endif /* RP_GUARD_UNCHANGED_VALUES_H */
