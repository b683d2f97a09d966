/*
 * subscriptions.h
 *	  Keeps subscriptions from feeding a node with the rows of its own group.
 */
#ifndef RP_GUARD_SUBSCRIPTIONS_H
#define RP_GUARD_SUBSCRIPTIONS_H

#include "postgres.h"

#include "access/xact.h"

#include "support/utility_call.h"

/* Before a commit, raise an ERROR if such a subscription has written to a replicated table. */
void rp_subscription_xact_event(XactEvent event);

/* Steps for CREATE and ALTER SUBSCRIPTION: refuse what the worker could not commit. */
void rp_subscription_create_utility(RpUtilityCall *call);
void rp_subscription_alter_utility(RpUtilityCall *call);
/* Step for CREATE PUBLICATION: warn of FOR ALL TABLES, which only tools can use. */
void rp_publication_create_utility(RpUtilityCall *call);

#endif /* RP_GUARD_SUBSCRIPTIONS_H */
