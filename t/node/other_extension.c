/*
 * other_extension.c
 *	  A library for t/node/shared_server.pl. It takes entries for callbacks, as other extensions do.
 *
 * Of the ten entries for the relation cache, our workers need one, and the server in them three.
 */
#include "postgres.h"

#include "fmgr.h"
#include "utils/inval.h"
#include "utils/syscache.h"

#define RELATION_CALLBACKS 6
#define CATALOG_CALLBACKS 24

PG_MODULE_MAGIC;

PGDLLEXPORT void _PG_init(void);

static void
relation_changed(Datum arg, Oid relid)
{
}

static void
catalog_changed(Datum arg, int cache, uint32 hash)
{
}

void
_PG_init(void)
{
	for (int i = 0; i < RELATION_CALLBACKS; i++)
		CacheRegisterRelcacheCallback(relation_changed, (Datum) 0);
	for (int i = 0; i < CATALOG_CALLBACKS; i++)
		CacheRegisterSyscacheCallback(TYPEOID, catalog_changed, (Datum) 0);
}
