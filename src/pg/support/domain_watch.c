/*
 * domain_watch.c
 *	  Finds out whether the server prepares a call for the condition of a domain.
 *
 * Variables, literals and input functions check a domain outside of any query, and no hook names
 * the domain. But all of them get its conditions from the type cache, which leaves two traces:
 *
 *	  once		 It simplifies the conditions in a memory context with a fixed name.
 *	  each use	 It adds a DomainConstraintRef to the callbacks of the memory context in which the
 *				 conditions are then prepared.
 *
 * t/395_domains_in_a_body.pl fails if a version of the server does that in another way.
 *
 * Called by guard/bodies.c and function_owner.c.
 */
#include "postgres.h"

#include "access/transam.h"
#include "access/xact.h"
#include "catalog/namespace.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "nodes/execnodes.h"
#include "nodes/memnodes.h"
#include "utils/inval.h"
#include "utils/syscache.h"
#include "utils/typcache.h"

#include "support/depend.h"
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

/* reference->constraints may not be set yet. The private cache entry begins with the same list. */
static void
reference_report(const DomainConstraintRef *reference, RpDomainVisit visit)
{
	RpScratch scratch = rp_scratch_begin();
	List *conditions = NIL;
	const ListCell *cell;

	foreach(cell, *(List **) reference->dcc)
		conditions = lappend(conditions, lfirst_node(DomainConstraintState, cell)->check_expr);
	visit(reference->tcache->type_id, conditions);
	rp_scratch_end(scratch);
}

void
rp_domains_prepared(RpDomainVisit visit)
{
	for (MemoryContextCallback *next = CurrentMemoryContext->reset_cbs; next; next = next->next)
	{
		DomainConstraintRef *reference = next->arg;

		/* the list begins with the latest one, and can grow with each row of a transaction */
		if (next->func == reported_callback && changed_in != GetCurrentTransactionStartTimestamp())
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

List *
rp_domains_simplified(Oid function)
{
	RpWalk callers = {0};
	const ObjectAddress *caller;
	List *domains = NIL;
	const ListCell *cell;

	if (function < FirstNormalObjectId || !is_simplifying())
		return NIL;
	(void) rp_walk_add(&callers, ProcedureRelationId, function);
	while ((caller = rp_walk_next(&callers)) != NULL)
	{
		foreach(cell, rp_dependents(caller->classId, caller->objectId))
		{
			Form_pg_depend row = lfirst(cell);
			Oid domain = row->classid == ConstraintRelationId
							 ? GetSysCacheOid1(CONSTROID, Anum_pg_constraint_contypid,
											   ObjectIdGetDatum(row->objid))
							 : InvalidOid;

			if (isAnyTempNamespace(rp_object_schema(row->classid, row->objid)))
				continue;
			if (row->classid == ProcedureRelationId || row->classid == OperatorRelationId)
				(void) rp_walk_add(&callers, row->classid, row->objid);
			if (OidIsValid(domain))
				domains = lappend_oid(domains, domain);
		}
	}
	rp_walk_end(&callers);
	return domains;
}
