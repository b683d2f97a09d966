/*
 * output_settings.h
 *	  Refuses a write if a setting of the client changes what the table computes.
 */
#ifndef RP_GUARD_OUTPUT_SETTINGS_H
#define RP_GUARD_OUTPUT_SETTINGS_H

#include "postgres.h"

/* ERROR if other nodes would compute other values for the rows of a table or of its partitions. */
void rp_output_settings_check(Oid relid);

#endif /* RP_GUARD_OUTPUT_SETTINGS_H */
