/*
 * check_subscriptions.h
 *	  The health worker looks for subscriptions that bring rows which the group has already.
 */
#ifndef RP_HEALTH_CHECK_SUBSCRIPTIONS_H
#define RP_HEALTH_CHECK_SUBSCRIPTIONS_H

#include "postgres.h"

#include "health/found.h"

/* Ask the publishers and members, if that is due. Call this in a transaction of the worker. */
void rp_subscriptions_watch(RpNode *node, const RpNodeView *view);

/* Report what that has found, and publications FOR ALL TABLES. */
void rp_check_subscriptions(RpHealthRun *run);

#endif /* RP_HEALTH_CHECK_SUBSCRIPTIONS_H */
