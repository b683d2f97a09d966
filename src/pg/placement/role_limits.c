/*
 * role_limits.c
 *	  Applies the limits of a client's role to what a holder computes for it.
 *
 * Some functions cannot be canceled, so a query can go on when its client has given up. The client
 * could fill all connections of the holder with such queries. So a role with CONNECTION LIMIT n has
 * n locks there, and each running query holds one.
 *
 * Called by request.c on the client's node, and by serve.c on a holder.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_authid.h"
#include "common/hashfn.h"
#include "miscadmin.h"
#include "utils/guc.h"
#include "utils/syscache.h"

#include "placement/role_limits.h"

/* Return the CONNECTION LIMIT of a role, or -1. */
static int
connection_limit(Oid role)
{
	HeapTuple tuple = SearchSysCache1(AUTHOID, ObjectIdGetDatum(role));
	int limit = -1;

	if (!HeapTupleIsValid(tuple))
		return limit;
	if (!((Form_pg_authid) GETSTRUCT(tuple))->rolsuper)
		limit = ((Form_pg_authid) GETSTRUCT(tuple))->rolconnlimit;
	ReleaseSysCache(tuple);
	return limit;
}

void
rp_role_limits_put(const RpNode *node, P2pFetch *fetch)
{
	Oid role = GetAuthenticatedUserId();
	int limit = connection_limit(role);

	fetch->client =
		role ^ hash_bytes((const unsigned char *) &node->members[RP_SELF].origin.id, P2P_ID_SIZE);
	fetch->max_queries = limit < 0 ? 0 : (uint32) Max(limit, 1);
	fetch->temp_kb = (uint32) temp_file_limit + 1;
}

bool
rp_role_turn_begin(const P2pFetch *fetch, LOCKTAG *turn)
{
	uint32 n = Min(fetch->max_queries, (uint32) MaxConnections);

	if (n == 0 || (fetch->step != P2P_FETCH_QUERY && fetch->step != P2P_FETCH_MORE))
		return false;
	/* the server locks roles with database 0. Wait only for the last lock */
	do
		SET_LOCKTAG_OBJECT(*turn, MyDatabaseId, AuthIdRelationId, fetch->client, --n);
	while (LockAcquire(turn, ExclusiveLock, false, n > 0) == LOCKACQUIRE_NOT_AVAIL);
	return true;
}

void
rp_role_turn_end(const LOCKTAG *turn)
{
	(void) LockRelease(turn, ExclusiveLock, false);
}

void
rp_role_temp_limit_lend(const P2pFetch *fetch)
{
	if (fetch->temp_kb != 0 && (temp_file_limit < 0 || fetch->temp_kb <= (uint32) temp_file_limit))
		(void) set_config_option("temp_file_limit", psprintf("%u", fetch->temp_kb - 1), PGC_SUSET,
								 PGC_S_SESSION, GUC_ACTION_SAVE, true, 0, false);
}
