/*
 * compat_subscriptions.h
 *	  Differences between server versions: subscriptions.
 */
#ifndef RP_SERVER_COMPAT_SUBSCRIPTIONS_H
#define RP_SERVER_COMPAT_SUBSCRIPTIONS_H

#include "postgres.h"

#include "foreign/foreign.h"
#include "nodes/parsenodes.h"

/* From PostgreSQL 19 on, a subscription can name a foreign server in place of a connection string.
 */
#if PG_VERSION_NUM >= 190000
#define rp_subscription_server(create) ((create)->servername)
#define rp_subscription_changes_server(alter) ((alter)->kind == ALTER_SUBSCRIPTION_SERVER)
#else
#define rp_subscription_server(create) ((const char *) NULL)
#define rp_subscription_changes_server(alter) false
#endif

/* Return the connection string with which a subscription of `owner` reaches a foreign server. */
static inline char *
rp_foreign_server_conninfo(Oid server, Oid owner)
{
#if PG_VERSION_NUM >= 190000
	return ForeignServerConnectionString(owner, GetForeignServer(server));
#else
	elog(ERROR, "subscriptions cannot use foreign server %u", server);
#endif
}

#endif /* RP_SERVER_COMPAT_SUBSCRIPTIONS_H */
