/*
 * function_owner.c
 *	  Prevents functions of ordinary users from running with the rights of another role.
 *
 * The server asks the two hooks below about every function that is not built in, also before it
 * inlines one. If code of ours has caused the call, the function of an ordinary user runs as the
 * less privileged of its owner and the current user (code_role.h), under the rules of owner.h.
 * SECURITY DEFINER functions run as their owner anyway.
 *
 * If an ordinary role runs a replicated command, the functions that it calls run with the
 * privileges of that role, as they did on the node where the command was issued. If a superuser
 * runs the command, the functions do not get its privileges. A joining node runs many commands as a
 * superuser, and the server evaluates IMMUTABLE functions with constant arguments when it creates a
 * generated column or a partition key. It calls the conditions of domains when it reads a constant
 * that contains values of the domain. And on another node, a name can denote another role's
 * function.
 *
 * A function of an ordinary user may take no longer than replp2p.change_timeout, like all code of
 * owners. This also holds for functions that the server itself calls as a role other than a
 * superuser, for example to build an index, unless a limit is in effect already.
 *
 * The remaining risk is functions of superusers with arguments that an ordinary user chooses. For
 * example, the condition of a domain can call query_to_xml() with any query. To create a schema,
 * the server needs only IMMUTABLE and STABLE functions. So functions that can have side effects are
 * refused at that time (rp_function_effects_refuse). Calls from inside a superuser's function are
 * not refused. Neither are calls that the server makes after it has switched to the owner of a
 * table.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/namespace.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/regproc.h"
#include "utils/syscache.h"

#include "support/code_role.h"
#include "support/function_owner.h"
#include "support/owner.h"
#include "support/settings.h"

static FormData_pg_proc function_read(Oid function);
static Datum call_wrap(PG_FUNCTION_ARGS);

static bool effects_are_refused = false;
static int ordinary = 0; /* functions of ordinary users that are being executed */
static int depth = 0;    /* functions of superusers that are being executed meanwhile */

static PGFunction wrapped = NULL; /* what call_wrap() is about to call */

/* Return the fixed part of a function's row; zeros if there is none. */
static FormData_pg_proc
function_read(Oid function)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	FormData_pg_proc form = {0};

	if (HeapTupleIsValid(tuple))
	{
		memcpy(&form, GETSTRUCT(tuple), offsetof(FormData_pg_proc, proargtypes));
		ReleaseSysCache(tuple);
	}
	return form;
}

Oid
rp_function_ordinary_owner(Oid function)
{
	Oid owner = function_read(function).proowner;

	return OidIsValid(owner) && !superuser_arg(owner) ? owner : InvalidOid;
}

bool
rp_function_needs_hook(Oid function)
{
	if (rp_owner_lender() == RP_NOT_LENT)
		return false;

	/*
	 * The server must inline its own SQL functions, such as text || integer, to see that an
	 * expression is immutable. The functions that they call are checked separately.
	 */
	if (effects_are_refused)
		return function >= FirstNormalObjectId || function_read(function).prolang != SQLlanguageId;
	/* regardless of the current user: the server caches plans and expressions across users */
	if (OidIsValid(rp_function_ordinary_owner(function)))
		return true;
	/* our own functions would restart the time limit */
	return function_read(function).prolang == ClanguageId &&
		   get_func_namespace(function) == get_namespace_oid(RP_SCHEMA, true);
}

/* Return the role as which a function of this ordinary user must run now. */
static Oid
role_for(Oid owner)
{
	switch (rp_owner_lender())
	{
		case RP_NOT_LENT:
			break;
		case RP_LENT_BY_COMMAND:
			return superuser() ? owner : GetUserId();
		case RP_LENT_BY_TABLE:
			return rp_role_lesser(GetUserId(), owner);
	}
	return GetUserId();
}

/*
 * At the end of a call, the server has already made permanent what the function has set. So
 * call_wrap() takes the place of the function for this call.
 */
void
rp_function_event(FmgrHookEventType event, FmgrInfo *function)
{
	if (event == FHET_START && rp_owner_lender() != RP_NOT_LENT && function->fn_addr != call_wrap)
	{
		wrapped = function->fn_addr;
		function->fn_addr = call_wrap;
	}
	else if (event == FHET_ABORT && function->fn_addr == call_wrap)
		function->fn_addr = wrapped;
}

/* Call the function. After an error, the abort of the transaction restores the user. */
static Datum
call_wrap(PG_FUNCTION_ARGS)
{
	Oid function = fcinfo->flinfo->fn_oid;
	Oid owner;
	bool is_counted;
	bool is_limited;
	bool is_held;
	RpOwner before = {false};
	volatile Datum result;

	fcinfo->flinfo->fn_addr = wrapped;
	owner = rp_function_ordinary_owner(function);
	if (OidIsValid(owner))
		rp_function_begin(role_for(owner), function_read(function).prosecdef, &before);
	is_counted = effects_are_refused && !OidIsValid(owner);
	is_limited = OidIsValid(owner) && rp_owners_are_in_worker() && !rp_time_limit_is_set();
	if (is_limited)
		(void) rp_time_limit_begin(rp_change_timeout_ms);
	if ((is_held = rp_time_limit_is_set()))
		rp_time_limit_hold(true);
	depth += is_counted;
	ordinary += OidIsValid(owner);
	PG_TRY();
	{
		result = FunctionCallInvoke(fcinfo);
	}
	PG_FINALLY();
	{
		depth -= is_counted;
		ordinary -= OidIsValid(owner);
		if (is_held)
			rp_time_limit_hold(false);
		if (is_limited)
			rp_time_limit_leave(RP_NO_TIME_LIMIT);
	}
	PG_END_TRY();
	if (is_limited)
		rp_time_limit_end(RP_NO_TIME_LIMIT);
	rp_function_end(&before);
	return result;
}

/* Return whether a function of the server runs a query that an argument names. */
static bool
runs_queries(Oid function)
{
	const char *name = function < FirstNormalObjectId ? get_func_name(function) : NULL;

	return name != NULL && (strstr(name, "_to_xml") != NULL || strcmp(name, "ts_stat") == 0 ||
							strcmp(name, "ts_rewrite") == 0);
}

/* Return whether a function of a superuser writes, or runs a query that an argument names. */
static bool
has_effects(Oid function)
{
	FormData_pg_proc form = function_read(function);

	return superuser_arg(form.proowner) &&
		   (form.provolatile == PROVOLATILE_VOLATILE || runs_queries(function));
}

void
rp_function_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id, void *arg)
{
	/*
	 * No hook sees the calls of such a function. What its query reads would count as progress, and
	 * so would a wait for a lock after it has set lock_timeout.
	 */
	if (access == OAT_FUNCTION_EXECUTE && rp_time_limit_counts_progress() &&
		(runs_queries(object) || object == F_SET_CONFIG))
		rp_time_limit_ignore_progress();
	if (access == OAT_FUNCTION_EXECUTE && effects_are_refused && depth == 0 && superuser() &&
		!InSecurityRestrictedOperation() && has_effects(object))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("function %s would be called as a superuser", format_procedure(object)),
				errdetail("The condition of a domain calls it for a constant in this statement."),
				errhint("Declare the function IMMUTABLE, or change that condition."));
}

bool
rp_ordinary_function_is_running(void)
{
	return ordinary > 0;
}

void
rp_function_effects_refuse(bool refuse)
{
	effects_are_refused = refuse;
	depth = 0;
}
