/*
 * domain_watch.c
 *	  Finds out whether the server prepares a call for the condition of a domain.
 *
 * Variables, literals and input functions check a domain outside of any query, and no hook names
 * the domain. But all of them get its conditions from the type cache, which leaves two traces:
 *
 *	  once		 It simplifies the conditions in a memory context with a fixed name. Meanwhile, it
 *				 pins the domain's row in the catalog cache.
 *	  each use	 It adds a DomainConstraintRef to the callbacks of the memory context in which the
 *				 conditions are then prepared.
 *
 * t/395_domains_in_a_body.pl fails if a version of the server does that in another way.
 *
 * Called by guard/bodies.c, function_owner.c and role_inquiry.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/pg_type.h"
#include "nodes/execnodes.h"
#include "nodes/memnodes.h"
#include "utils/catcache.h"
#include "utils/inval.h"
#include "utils/memutils.h"
#include "utils/plancache.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "support/domain_watch.h"
#include "support/scratch.h"

/* The start of the last transaction in which the type cache was told to load conditions again. */
static TimestampTz changed_in = 0;

static void
domains_changed(Datum arg, int cache, uint32 hash)
{
	changed_in = GetCurrentTransactionStartTimestamp();
}

/* Return the function that each DomainConstraintRef registers. The server does not export it. */
static MemoryContextCallbackFunction
reference_callback(void)
{
	static DomainConstraintRef sample;

	if (sample.callback.func == NULL)
	{
		RpScratch scratch = rp_scratch_begin();

		InitDomainConstraintRef(BOOLOID, &sample, CurrentMemoryContext, false);
		rp_scratch_end(scratch);
		CacheRegisterSyscacheCallback(CONSTROID, domains_changed, (Datum) 0);
		CacheRegisterSyscacheCallback(TYPEOID, domains_changed, (Datum) 0);
	}
	return sample.callback.func;
}

/* It replaces the callback of a reference, and so marks that as reported. */
static void
reported_callback(void *reference)
{
	reference_callback()(reference);
}

/* A reference is prepared again after its domain has changed. Its list is empty meanwhile. */
static bool
is_unreported(const MemoryContextCallback *callback)
{
	return callback->func == reference_callback() ||
		   (callback->func == reported_callback &&
			((DomainConstraintRef *) callback->arg)->constraints == NIL);
}

/* PL/pgSQL keeps its prepared casts and simple expressions in such a memory context. */
static bool
is_of_transaction(void)
{
	return CurrentMemoryContext->parent == TopTransactionContext;
}

/* reference->constraints may not be set yet. The private cache entry begins with the same list. */
static void
reference_report(const DomainConstraintRef *reference, RpDomainVisit visit)
{
	RpScratch scratch = rp_scratch_begin();
	List *conditions = NIL;
	bool is_reusable;
	const ListCell *cell;

	foreach(cell, *(List **) reference->dcc)
		conditions = lappend(conditions, lfirst_node(DomainConstraintState, cell)->check_expr);
	is_reusable = visit(reference->tcache->type_id, conditions);
	rp_scratch_end(scratch);
	if (is_reusable)
		return;
	/* the other references belong to casts and plans */
	if (reference->need_exprstate && !is_of_transaction())
		rp_domains_discard();
	else
		ResetPlanCache();
}

void
rp_domains_prepared(RpDomainVisit visit)
{
	/* the list of PL/pgSQL can grow with each row; it begins with the latest reference */
	bool only_latest = is_of_transaction() && changed_in != GetCurrentTransactionStartTimestamp();

	for (MemoryContextCallback *next = CurrentMemoryContext->reset_cbs; next; next = next->next)
	{
		DomainConstraintRef *reference = next->arg;

		if (only_latest && next->func == reported_callback)
			break;
		if (!is_unreported(next))
			continue;
		next->func = reported_callback;
		if (reference->dcc != NULL)
			reference_report(reference, visit);
	}
}

/* A call is inlined in that context or in one below it, and evaluated further below. */
static bool
is_simplifying(void)
{
	MemoryContext memory = CurrentMemoryContext;

	while (memory != NULL && strcmp(memory->name, "Domain constraints") != 0)
		memory = memory->parent;
	return memory != NULL;
}

/* Return the server's cache of pg_type by OID. */
static CatCache *
types_cache(void)
{
	HeapTuple any = SearchSysCache1(TYPEOID, ObjectIdGetDatum(BOOLOID));
	CatCache *cache = ((CatCTup *) ((char *) any - offsetof(CatCTup, tuple)))->my_cache;

	ReleaseSysCache(any);
	return cache;
}

List *
rp_domains_simplified(void)
{
	List *domains = NIL;
	CatCache *cache;
	dlist_iter iter;

	if (!is_simplifying())
		return NIL;
	cache = types_cache();
	for (int i = 0; i < cache->cc_nbuckets; i++)
	{
		dlist_foreach(iter, &cache->cc_bucket[i])
		{
			CatCTup *entry = dlist_container(CatCTup, cache_elem, iter.cur);

			if (entry->refcount > 0 &&
				((Form_pg_type) GETSTRUCT(&entry->tuple))->typtype == TYPTYPE_DOMAIN)
				domains = lappend_oid(domains, DatumGetObjectId(entry->keys[0]));
		}
	}
	if (domains == NIL)
		elog(ERROR, "could not find the domain whose conditions are being loaded");
	return domains;
}

void
rp_domains_discard(void)
{
	ResetPlanCache();
	CallSyscacheCallbacks(CONSTROID, 0);
}
