/*
 * domains.h
 *	  Keeps the server from evaluating conditions of domains while a join creates the schema.
 */
#ifndef RP_JOIN_SCHEMA_DOMAINS_H
#define RP_JOIN_SCHEMA_DOMAINS_H

#include "postgres.h"

#include "catalog/objectaccess.h"
#include "fmgr.h"
#include "nodes/parsenodes.h"

/* When the conditions of domains are in force during a statement. */
typedef enum RpConditions
{
	RP_CONDITIONS_ON,       /* always, as usual */
	RP_CONDITIONS_OFF,      /* only inside functions of ordinary users */
	RP_CONDITIONS_FOR_BUILD /* like RP_CONDITIONS_OFF until an index is built, and then always */
} RpConditions;

/*
 * Choose when the conditions are in force. Call this before each statement, and with
 * RP_CONDITIONS_ON before the commit.
 */
void rp_join_conditions_set(RpConditions wanted);
/* Call this at the end, also after an ERROR. The abort then puts the conditions in force again. */
void rp_join_conditions_forget(void);

/*
 * Return the condition that a statement adds to a domain, if the server would check existing values
 * against it. Otherwise return NULL.
 */
Constraint *rp_join_condition_added(Node *statement);
/* Mark the condition as valid that an ALTER DOMAIN has added without a check. */
void rp_join_condition_validate(const AlterDomainStmt *alter);

/* Return whether the next function must see a call. Called by our needs_fmgr_hook. */
bool rp_join_conditions_need_hook(Oid function);
/* Follow the calls of functions. Called by our fmgr_hook. */
void rp_join_conditions_event(FmgrHookEventType event, const FmgrInfo *function);
/* Follow the creation of constraints and indexes. Called by our object access hook. */
void rp_join_conditions_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id,
							   void *arg);

#endif /* RP_JOIN_SCHEMA_DOMAINS_H */
