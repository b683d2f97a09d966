/*
 * compiled.c
 *	  Prevents one role from choosing what the server compiles and caches for another role.
 *
 * A worker runs code for many roles, and the server's caches belong to the process. Their content
 * depends on the settings at the first use. So what was cached under the settings of one role must
 * be discarded before another role's code runs.
 *
 * PL/pgSQL looks up the types of variables once, with the search_path of the first call. So a role
 * could call a function of a superuser with a search_path in which "text" is its own domain. The
 * condition of that domain would then run as the superuser, at each later call of the function.
 * So rp_compiled_discard() lets PL/pgSQL compile the functions at risk again
 * (server/plpgsql_cache.c).
 *
 * The server caches index expressions, partition keys, domain constraints and plans after it has
 * simplified them. It replaces a call of an IMMUTABLE function with constant arguments by the
 * result. If a role's settings can have changed such a result, rp_compiled_enter() resets all these
 * caches for the next role. The same holds for the inlined body of a function in SQL.
 *
 * Called by actor.c and calls.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "utils/array.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/syscache.h"

#include "rights/body_path.h"
#include "rights/compiled.h"
#include "rights/session_user.h"
#include "server/plpgsql_cache.h"
#include "support/user_settings.h"
#include "support/usual_settings.h"

static Oid (*role_running)(void) = NULL;

/*
 * The role whose settings can have left a value in the server's caches. InvalidOid: none.
 * RP_NO_ROLE: several.
 */
static Oid cached_for = InvalidOid;

static bool needs_compiling_again(Oid function);
static bool looks_up_names(Oid function);
static bool is_at_risk(Oid function);

void
rp_compiled_watch(Oid (*running)(void))
{
	role_running = running;
	rp_plpgsql_watch(needs_compiling_again);
}

/* The path that we set for a function is the same for all roles. */
static bool
path_differs(void)
{
	return rp_search_path_is_unusual() && !rp_body_path_is_set();
}

/* Return whether an ordinary role's code is running, and can have changed a setting. */
static bool
settings_differ(void)
{
	return role_running != NULL && (path_differs() || rp_settings_are_unusual()) &&
		   OidIsValid(role_running());
}

void
rp_compiled_discard(void)
{
	rp_plpgsql_forget();
}

/* Return whether a role's settings can change the result of an IMMUTABLE function. */
static bool
depends_on_settings(Oid function, bool may_have_custom)
{
	if (rp_settings_are_unusual())
		return true;
	if (!looks_up_names(function))
		return false;
	if (path_differs() && is_at_risk(function))
		return true;
	return may_have_custom && rp_user_settings_are_changed();
}

void
rp_compiled_distrust(void)
{
	Oid role = role_running != NULL ? role_running() : InvalidOid;

	if (OidIsValid(role) && role != cached_for)
		cached_for = OidIsValid(cached_for) ? RP_NO_ROLE : role;
}

void
rp_compiled_call(Oid function, bool may_have_custom)
{
	if (cached_for != RP_NO_ROLE && role_running != NULL &&
		func_volatile(function) == PROVOLATILE_IMMUTABLE &&
		depends_on_settings(function, may_have_custom))
		rp_compiled_distrust();
}

void
rp_compiled_inline(void)
{
	if (settings_differ())
		rp_compiled_distrust();
}

void
rp_compiled_enter(Oid role, bool is_nested)
{
	if (!OidIsValid(cached_for) || (cached_for == role && role != RP_NO_ROLE))
		return;
	InvalidateSystemCaches();
	if (!is_nested)
		cached_for = InvalidOid;
}

/* Return whether a function that is about to run can be compiled with another role's settings. */
static bool
needs_compiling_again(Oid function)
{
	return settings_differ() && is_at_risk(function);
}

/* Return whether the result of an IMMUTABLE function can depend on search_path. */
static bool
looks_up_names(Oid function)
{
	Oid language;

	if (function < FirstNormalObjectId)
		return false;
	language = GetSysCacheOid1(PROCOID, Anum_pg_proc_prolang, ObjectIdGetDatum(function));
	return language != ClanguageId && language != INTERNALlanguageId;
}

/* Return whether another role than the owner of a function can have chosen the present settings. */
static bool
is_at_risk(Oid function)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	const char *settings = "";
	bool is_null;
	Datum config;
	Oid owner;

	if (!HeapTupleIsValid(tuple))
		return true;
	owner = ((Form_pg_proc) GETSTRUCT(tuple))->proowner;
	config = SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_proconfig, &is_null);
	if (!is_null)
		settings = OidOutputFunctionCall(F_ARRAY_OUT, config);
	ReleaseSysCache(tuple);
	return owner != role_running() &&
		   (strstr(settings, "search_path=") == NULL || strstr(settings, "$user") != NULL ||
			rp_settings_are_unusual());
}
