/*
 * leftovers.c
 *	  Removes what the code of one role has left in the session, before another role can use it.
 *
 * The server checks privileges when it opens or plans something. Afterwards the whole session may
 * use that. In our processes, all owners share one session. So the session belongs to the role
 * whose function has run last, and is reset when a function of another role is about to run. Tables
 * that call no function cause no reset.
 *
 * This can reset only what it knows. An extension may keep more: see security.md.
 *
 * Called by actor.c and calls.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "fmgr.h"
#include "libpq/be-fsstubs.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/inval.h"
#include "utils/plancache.h"
#include "utils/portal.h"
#include "utils/syscache.h"

#include "rights/leftovers.h"
#include "support/random.h"

#define DBLINK "$libdir/dblink"

static Oid session_role = InvalidOid; /* the role to which the session belongs */
static Oid dblink_role = InvalidOid;  /* the role to which the connections of dblink belong */

/* Functions of dblink, or NULL as long as it has not run in this process. */
static PGFunction dblink_get_connections = NULL;
static PGFunction dblink_disconnect = NULL;

void
rp_leftovers_close(void)
{
	PortalHashTableDeleteAll();
	AtEOXact_LargeObject(true);
}

static bool
is_of_dblink(Oid function)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	bool isnull;
	bool found = false;

	if (!HeapTupleIsValid(tuple))
		return false;
	if (((Form_pg_proc) GETSTRUCT(tuple))->prolang == ClanguageId)
	{
		char *library =
			TextDatumGetCString(SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_probin, &isnull));

		found = strcmp(library, DBLINK) == 0 || strcmp(library, "dblink") == 0;
		pfree(library);
	}
	ReleaseSysCache(tuple);
	return found;
}

/* Call a function without arguments. It returns 0 for NULL. */
static Datum
call_without_arguments(PGFunction function)
{
	FunctionCallInfoBaseData call = {0};

	return function(&call);
}

/* Only an error tells that there is no unnamed connection. It leaves nothing to clean up. */
static void
unnamed_disconnect(void)
{
	MemoryContext caller = CurrentMemoryContext;

	PG_TRY();
	{
		(void) call_without_arguments(dblink_disconnect);
	}
	PG_CATCH();
	{
		MemoryContextSwitchTo(caller);
		if (geterrcode() != ERRCODE_CONNECTION_DOES_NOT_EXIST)
			PG_RE_THROW();
		FlushErrorState();
	}
	PG_END_TRY();
}

static void
dblink_disconnect_all(void)
{
	Datum array;
	Datum *names = NULL;
	int n = 0;

	if (dblink_disconnect == NULL)
		return;
	array = call_without_arguments(dblink_get_connections);
	if (array != 0)
		deconstruct_array(DatumGetArrayTypeP(array), TEXTOID, -1, false, TYPALIGN_INT, &names, NULL,
						  &n);
	for (int i = 0; i < n; i++)
		(void) DirectFunctionCall1(dblink_disconnect, names[i]);
	unnamed_disconnect();
}

void
rp_leftovers_call(Oid function, Oid caller)
{
	Oid role = OidIsValid(caller) ? caller : session_role;

	if ((role == dblink_role && dblink_disconnect != NULL) || !is_of_dblink(function))
		return;
	dblink_disconnect_all();
	dblink_role = role;
	dblink_get_connections =
		(PGFunction) load_external_function(DBLINK, "dblink_get_connections", true, NULL);
	dblink_disconnect =
		(PGFunction) load_external_function(DBLINK, "dblink_disconnect", true, NULL);
}

static void
random_reseed(void)
{
	int64 bits;

	rp_random(&bits, sizeof(bits));
	(void) DirectFunctionCall1(setseed, Float8GetDatum((double) bits / (double) PG_INT64_MIN));
}

void
rp_leftovers_hand_over(Oid role)
{
	if (role == session_role)
		return;
	ResetPlanCache();
	/* foreign-data wrappers close their connections, as soon as no transaction uses them */
	CallSyscacheCallbacks(USERMAPPINGOID, 0);
	dblink_disconnect_all();
	random_reseed();
	session_role = role;
}
