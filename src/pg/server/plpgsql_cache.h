/*
 * plpgsql_cache.h
 *	  Lets PL/pgSQL compile chosen functions again.
 */
#ifndef RP_SERVER_PLPGSQL_CACHE_H
#define RP_SERVER_PLPGSQL_CACHE_H

#include "postgres.h"

/* From now on, ask `must_note` before a stored function runs, unless it is noted already. */
void rp_plpgsql_watch(bool (*must_note)(Oid function));
/* Let PL/pgSQL compile the noted functions again at their next call. Reads no catalog. */
void rp_plpgsql_forget(void);

#endif /* RP_SERVER_PLPGSQL_CACHE_H */
