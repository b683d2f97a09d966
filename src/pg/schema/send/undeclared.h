/*
 * undeclared.h
 *	  Relations that no statement declares, such as those that an extension creates from C.
 */
#ifndef RP_SCHEMA_SEND_UNDECLARED_H
#define RP_SCHEMA_SEND_UNDECLARED_H

#include "postgres.h"

#include "access/xact.h"
#include "fmgr.h"

#include "support/utility_call.h"

/* Step of each statement: while it runs, the relations that it declares may be created. */
void rp_undeclared_utility(RpUtilityCall *call);

/* Call this from the object access hook for each new relation. It excludes an undeclared one. */
void rp_undeclared_created(Oid relid);

/* needs_fmgr_hook and fmgr_hook: find the event triggers that fire in an extension's script. */
bool rp_undeclared_needs_hook(Oid function);
void rp_undeclared_event(FmgrHookEventType event, const FmgrInfo *function);

/* Transaction callback: before a commit, ERROR if an undeclared relation must not stay. */
void rp_undeclared_xact_event(XactEvent event);

/* The user excludes a table. If this transaction has created it, the transaction may commit. */
void rp_undeclared_exclude(Oid table);
/*
 * The user includes a table. ERROR if it was created on this node only, unless
 * replp2p.replicate_ddl is off.
 */
void rp_undeclared_include(Oid table);

#endif /* RP_SCHEMA_SEND_UNDECLARED_H */
