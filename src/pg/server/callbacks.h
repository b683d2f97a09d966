/*
 * callbacks.h
 *	  Callbacks for which a process of the server has only a fixed number of entries.
 *
 * Each function here can be called again with the same callback, which then has no effect. So a
 * module calls it where it first keeps something, and needs no function for its initialization.
 */
#ifndef RP_SERVER_CALLBACKS_H
#define RP_SERVER_CALLBACKS_H

#include "postgres.h"

#include "storage/ipc.h"

/* The catalogs whose changes can be watched. */
typedef enum RpWatchedCatalog
{
	RP_WATCH_SCHEMAS = 1 << 0,
	RP_WATCH_ROLES = 1 << 1,
	RP_WATCH_ROLE_MEMBERS = 1 << 2,
	RP_WATCH_FUNCTIONS = 1 << 3,
	RP_WATCH_OPERATORS = 1 << 4,
	RP_WATCH_TYPES = 1 << 5,
	RP_WATCH_CONSTRAINTS = 1 << 6,
	RP_WATCH_COLLATIONS = 1 << 7,
	RP_WATCH_DICTIONARIES = 1 << 8,
	RP_WATCH_SEARCH_CONFIGURATIONS = 1 << 9
} RpWatchedCatalog;

/*
 * Call `changed` for each invalidation of the relation cache, with InvalidOid if it concerns all
 * relations. As with CacheRegisterRelcacheCallback(), the callback must not read catalogs.
 */
void rp_relations_watch(void (*changed)(Oid relid));
/* Call `changed` whenever any row of these catalogs, a sum of RpWatchedCatalog, may have changed.
 */
void rp_catalogs_watch(int catalogs, void (*changed)(void));

/*
 * Like before_shmem_exit() and on_shmem_exit(). Later callbacks run first. A repeated call replaces
 * `arg`. The first call of rp_before_exit() must not be inside PG_ENSURE_ERROR_CLEANUP(), which
 * expects its own entry to be the last one.
 */
void rp_before_exit(pg_on_exit_callback callback, Datum arg);
void rp_on_exit(pg_on_exit_callback callback, Datum arg);

#endif /* RP_SERVER_CALLBACKS_H */
