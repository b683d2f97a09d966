/*
 * subscribed.h
 *	  The subscriptions of this database, built-in and of pglogical, and its publications.
 */
#ifndef RP_TABLES_SUBSCRIBED_H
#define RP_TABLES_SUBSCRIBED_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "link/publisher.h"
#include "server/compat_version.h"

/* A row of query/subscriptions.h. */
typedef struct RpSubscription
{
	const char *name;
	const char *conninfo;
	const char *slot;
	const char *origin;
	bool is_enabled;
	bool forwards;
	List *tables;        /* OIDs of those that are replicated, as far as they are known */
	bool feeds_group;    /* it has such tables, or may have */
	bool has_own_tables; /* tables of replp2p */
} RpSubscription;

/* Return all subscriptions, by name, in CurrentMemoryContext. */
List *rp_subscriptions_read(void);
/* Return whether this database is a node, and has this group_fingerprint(). */
bool rp_group_is_own(const char *fingerprint);
/* Return whether a publisher answers, and is a member of this node's group. */
bool rp_publisher_is_member(RpPublisher *publisher);

/* Raise the ERROR for a subscription whose publisher is a member of this node's group. */
pg_noreturn void rp_subscription_refuse(const char *name);
/*
 * Raise that ERROR if it applies to an enabled subscription, and its publisher answers. name: check
 * only this one; or NULL.
 */
void rp_subscriptions_check(const char *name);

/*
 * Return a message about the publications FOR ALL TABLES, or NULL if there are none. *hint gets the
 * commands that convert them. Both are in CurrentMemoryContext.
 */
char *rp_publications_describe(char **hint);
/* Report that message, if there is one. */
void rp_publications_check(int elevel);

#endif /* RP_TABLES_SUBSCRIBED_H */
