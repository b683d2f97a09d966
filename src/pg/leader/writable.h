/*
 * writable.h
 *	  Tables that each node can write although the group has a leader.
 */
#ifndef RP_LEADER_WRITABLE_H
#define RP_LEADER_WRITABLE_H

#include "postgres.h"

#include "access/xact.h"

#include "support/utility_call.h"

/* Register the label that marks such a table. Call in _PG_init(). */
void rp_writable_install(void);
/* Before the mode is switched on: name the placed tables, and check their foreign keys. */
void rp_writable_tables_report(void);
/* Transaction callback: ERROR if a foreign key now connects the two kinds of tables. */
void rp_writable_xact_event(XactEvent event);
/* Step for CREATE TABLE, ALTER TABLE and SECURITY LABEL: note that the commit must check that. */
void rp_writable_utility(RpUtilityCall *call);

#endif /* RP_LEADER_WRITABLE_H */
