/*
 * body_path.c
 *	  The search_path with which a function of a user runs if no client has chosen one.
 *
 * The server looks up the names in a body when it runs. Our search_path has only pg_catalog, and
 * that of a row's writer is neither known nor safe for the owner of the table. So a function runs
 * as if it had a SET clause with the schemas that it needs (body_schemas.c). These were checked for
 * its own names only, so each function that it calls gets its own path.
 *
 * A search_path that a user has chosen stays, also for inner calls: that of a schema change, or of
 * a real SET clause. Triggers get no schemas, as in a subscription.
 *
 * Called by calls.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/pg_language.h"
#include "catalog/pg_type.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/regproc.h"
#include "utils/syscache.h"

#include "rights/body_path.h"
#include "rights/body_schemas.h"
#include "support/hash_table.h"
#include "support/pinned_settings.h"
#include "support/scratch.h"

/* What the catalogs say about a function. */
typedef struct Entry
{
	Oid function;
	uint64 version; /* of rp_body_schemas_version() */
	bool sets_path;
	char *path; /* in TopMemoryContext; NULL: it needs no schema */
} Entry;

/* A running function. */
typedef struct Call
{
	Oid function;
	bool is_users;   /* a user has chosen its search_path */
	char *body_path; /* NULL: it has got no schema */
} Call;

static Call innermost;

static char *
path_make(const List *schemas)
{
	char *path = "pg_catalog";
	const ListCell *cell;

	foreach(cell, schemas)
	{
		const char *name = get_namespace_name(lfirst_oid(cell));

		/* this name would stand for another schema */
		if (name != NULL && strcmp(name, "$user") != 0)
			path = psprintf("%s, %s", path, quote_identifier(name));
	}
	return MemoryContextStrdup(TopMemoryContext, psprintf("%s, pg_temp", path));
}

static void
entry_fill(Entry *entry, HeapTuple row)
{
	const FormData_pg_proc *form = (Form_pg_proc) GETSTRUCT(row);
	bool isnull;
	Datum config = SysCacheGetAttr(PROCOID, row, Anum_pg_proc_proconfig, &isnull);
	List *schemas;

	entry->sets_path =
		!isnull && strstr(OidOutputFunctionCall(F_ARRAY_OUT, config), "search_path=") != NULL;
	if (entry->sets_path || form->oid < FirstNormalObjectId || form->prolang == ClanguageId ||
		form->prolang == INTERNALlanguageId || form->prorettype == TRIGGEROID ||
		form->prorettype == EVENT_TRIGGEROID || !heap_attisnull(row, Anum_pg_proc_prosqlbody, NULL))
		return;
	schemas =
		rp_body_schemas(form, TextDatumGetCString(
								  SysCacheGetAttr(PROCOID, row, Anum_pg_proc_prosrc, &isnull)));
	if (schemas != NIL)
		entry->path = path_make(schemas);
}

static const Entry *
entry_of(Oid function)
{
	static HTAB *entries = NULL;
	uint64 version = rp_body_schemas_version();
	RpScratch scratch;
	HeapTuple row;
	Entry *entry;
	bool found;

	if (entries == NULL)
		entries = rp_hash_make("replp2p paths of functions", TopMemoryContext, 16, sizeof(Oid),
							   sizeof(Entry));
	entry = hash_search(entries, &function, HASH_ENTER, &found);
	if (found && entry->version == version)
		return entry;
	if (found && entry->path != NULL)
		pfree(entry->path);
	*entry = (Entry) {function};
	scratch = rp_scratch_begin();
	row = SearchSysCacheCopy1(PROCOID, ObjectIdGetDatum(function));
	if (row != NULL)
		entry_fill(entry, row);
	rp_scratch_end(scratch);
	entry->version = version;
	return entry;
}

const char *
rp_body_path(Oid function)
{
	return entry_of(function)->path;
}

bool
rp_body_path_is_set(void)
{
	return innermost.body_path != NULL && strcmp(namespace_search_path, innermost.body_path) == 0;
}

/* Return whether no user has chosen the present search_path. A dump sets an empty one. */
static bool
path_is_ours(void)
{
	return !innermost.is_users && (rp_body_path_is_set() || namespace_search_path[0] == '\0' ||
								   strcmp(namespace_search_path, RP_PINNED_SEARCH_PATH) == 0);
}

bool
rp_body_path_differs(Oid function)
{
	return path_is_ours() && (rp_body_path_is_set() || rp_body_path(function) != NULL);
}

Datum
rp_body_path_call(FunctionCallInfo fcinfo)
{
	Oid function = fcinfo->flinfo->fn_oid;
	Call outer = innermost;
	Call call = {function, !path_is_ours() || entry_of(function)->sets_path};
	volatile int level = 0;
	volatile Datum result;

	if (!call.is_users && rp_body_path_differs(function))
	{
		const char *path = rp_body_path(function);

		call.body_path = path != NULL ? pstrdup(path) : NULL;
		level = NewGUCNestLevel();
		rp_setting_override("search_path", path != NULL ? path : RP_PINNED_SEARCH_PATH);
	}
	innermost = call;
	PG_TRY();
	{
		result = FunctionCallInvoke(fcinfo);
		if (innermost.body_path != NULL)
			pfree(innermost.body_path);
	}
	PG_FINALLY();
	{
		innermost = outer;
	}
	PG_END_TRY();
	if (level != 0)
		AtEOXact_GUC(true, level);
	return result;
}

/* No lock keeps another role from creating a namesake while the function runs. */
void
rp_body_path_recheck(void)
{
	const char *path;

	if (!rp_body_path_is_set())
		return;
	AcceptInvalidationMessages();
	path = rp_body_path(innermost.function);
	if (path == NULL || strcmp(path, innermost.body_path) != 0)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("the objects that function %s names have changed while it was running",
					   format_procedure(innermost.function)),
				errhint("Try again. Workers do that automatically."));
}
