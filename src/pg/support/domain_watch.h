/*
 * domain_watch.h
 *	  Finds out whether the server prepares a call for the condition of a domain.
 */
#ifndef RP_SUPPORT_DOMAIN_WATCH_H
#define RP_SUPPORT_DOMAIN_WATCH_H

#include "postgres.h"

#include "nodes/pg_list.h"

/*
 * conditions: Expr *, simplified, with those of the base domains. It may raise an ERROR. If it
 * returns false, the server prepares the domain again for its next use.
 */
typedef bool (*RpDomainVisit)(Oid domain, List *conditions);

/*
 * Report each domain that the server has begun to prepare in CurrentMemoryContext since the last
 * call. Call this for each OAT_FUNCTION_EXECUTE. Then no condition calls a function unreported.
 */
void rp_domains_prepared(RpDomainVisit visit);

/* Return the OIDs of the domains whose conditions the server is simplifying now. */
List *rp_domains_simplified(void);

/* Make the server prepare all conditions, casts and plans again before their next use. */
void rp_domains_discard(void);

#endif /* RP_SUPPORT_DOMAIN_WATCH_H */
