/*
 * callbacks.c
 *	  Takes one entry of each of the server's arrays of callbacks, and passes the calls on.
 *
 * The server and all extensions share these arrays, and a process ends with FATAL if one is full:
 *
 *	  array					entries		we take
 *	  relation cache		10			1
 *	  system caches			64			1 for each catalog that the process watches
 *	  before_shmem_exit()	20			1
 *	  on_shmem_exit()		20			1
 *
 * The server itself takes up to six entries for the relation cache. So no other file registers such
 * a callback.
 *
 * Relies on: shmem_exit() in PostgreSQL's ipc.c also runs a callback that another one has just
 * registered.
 *
 * If a server differs: only the last of our exit callbacks runs. Parallel workers then outlive the
 * apply worker, for example.
 *
 * Test: t/apply/parallel_workers.pl.
 */
#include "postgres.h"

#include "utils/inval.h"
#include "utils/syscache.h"

#include "server/callbacks.h"

/* Of each kind. It is about twice the number of places that register one. */
#define MAX_CALLBACKS 24

typedef struct CatalogWatcher
{
	int catalogs;
	void (*changed)(void);
} CatalogWatcher;

typedef struct ExitList
{
	void (*enlist)(pg_on_exit_callback callback, Datum arg); /* in the server's array */
	int n;
	pg_on_exit_callback callbacks[MAX_CALLBACKS];
	Datum args[MAX_CALLBACKS];
} ExitList;

/* A change of a row invalidates all caches of its catalog. So one cache stands for the catalog. */
static const struct
{
	RpWatchedCatalog catalog;
	int cache;
} caches[] = {
	{RP_WATCH_SCHEMAS, NAMESPACEOID},        {RP_WATCH_ROLES, AUTHOID},
	{RP_WATCH_ROLE_MEMBERS, AUTHMEMROLEMEM}, {RP_WATCH_FUNCTIONS, PROCOID},
	{RP_WATCH_OPERATORS, OPEROID},           {RP_WATCH_TYPES, TYPEOID},
	{RP_WATCH_CONSTRAINTS, CONSTROID},       {RP_WATCH_COLLATIONS, COLLOID},
	{RP_WATCH_DICTIONARIES, TSDICTOID},      {RP_WATCH_SEARCH_CONFIGURATIONS, TSCONFIGOID},
};

static void (*relation_watchers[MAX_CALLBACKS])(Oid relid);
static int nrelation_watchers = 0;
static CatalogWatcher catalog_watchers[MAX_CALLBACKS];
static int ncatalog_watchers = 0;
static int watched_catalogs = 0; /* those for which the server calls us */
static ExitList before_exit = {before_shmem_exit};
static ExitList at_exit = {on_shmem_exit};

static void
room_require(int used)
{
	if (used == MAX_CALLBACKS)
		elog(FATAL, "replp2p has too many callbacks of one kind");
}

static void
relation_changed(Datum unused, Oid relid)
{
	for (int i = 0; i < nrelation_watchers; i++)
		relation_watchers[i](relid);
}

void
rp_relations_watch(void (*changed)(Oid relid))
{
	for (int i = 0; i < nrelation_watchers; i++)
	{
		if (relation_watchers[i] == changed)
			return;
	}
	room_require(nrelation_watchers);
	if (nrelation_watchers == 0)
		CacheRegisterRelcacheCallback(relation_changed, (Datum) 0);
	relation_watchers[nrelation_watchers++] = changed;
}

static void
catalog_changed(Datum catalog, int cache, uint32 hash)
{
	for (int i = 0; i < ncatalog_watchers; i++)
	{
		if ((catalog_watchers[i].catalogs & DatumGetInt32(catalog)) != 0)
			catalog_watchers[i].changed();
	}
}

void
rp_catalogs_watch(int catalogs, void (*changed)(void))
{
	for (int i = 0; i < ncatalog_watchers; i++)
	{
		if (catalog_watchers[i].changed == changed && catalog_watchers[i].catalogs == catalogs)
			return;
	}
	room_require(ncatalog_watchers);
	for (size_t i = 0; i < lengthof(caches); i++)
	{
		if ((caches[i].catalog & catalogs & ~watched_catalogs) != 0)
			CacheRegisterSyscacheCallback(caches[i].cache, catalog_changed,
										  Int32GetDatum(caches[i].catalog));
	}
	watched_catalogs |= catalogs;
	catalog_watchers[ncatalog_watchers++] = (CatalogWatcher) {catalogs, changed};
}

/*
 * Run the last callback of a list. An error in it begins the exit again, with the entries that are
 * left in the server's array. So the other callbacks get their entry before this one runs.
 */
static void
exit_step(int code, Datum arg)
{
	ExitList *list = (ExitList *) DatumGetPointer(arg);
	int last = --list->n;

	if (last > 0)
		list->enlist(exit_step, arg);
	list->callbacks[last](code, list->args[last]);
}

static void
exit_add(ExitList *list, pg_on_exit_callback callback, Datum arg)
{
	int i = 0;

	while (i < list->n && list->callbacks[i] != callback)
		i++;
	room_require(i);
	if (list->n == 0)
		list->enlist(exit_step, PointerGetDatum(list));
	list->callbacks[i] = callback;
	list->args[i] = arg;
	list->n = Max(list->n, i + 1);
}

void
rp_before_exit(pg_on_exit_callback callback, Datum arg)
{
	exit_add(&before_exit, callback, arg);
}

void
rp_on_exit(pg_on_exit_callback callback, Datum arg)
{
	exit_add(&at_exit, callback, arg);
}
