/*
 * repack.h
 *	  Lets pg_repack replace the file of a replicated table, and no other tool.
 */
#ifndef RP_GUARD_REPACK_H
#define RP_GUARD_REPACK_H

#include "postgres.h"

#include "access/xact.h"

#include "support/utility_call.h"

/* Step for CREATE TABLE and CREATE TABLE AS: exclude a table that pg_repack creates. */
void rp_repack_table_utility(RpUtilityCall *call);
/* Step for CREATE TRIGGER: refuse the trigger of pg_repack on a table that it must not copy. */
void rp_repack_trigger_utility(RpUtilityCall *call);
/* Before a commit, check each table whose file the transaction has replaced. */
void rp_files_xact_event(XactEvent event);

#endif /* RP_GUARD_REPACK_H */
