/*
 * function_owner.c
 *	  Prevents functions of ordinary users from running with the rights of another role.
 *
 * The server asks the two hooks below about every function that is not built in, also before it
 * inlines one. If code of ours has caused the call, the function of an ordinary user runs as the
 * less privileged of its owner and the current user, under the rules of owner.h.
 * SECURITY DEFINER functions run as their owner anyway, and so does all that they call.
 *
 * If an ordinary role runs a replicated command, the functions that it calls run with the
 * privileges of that role, as they did on the node where the command was issued. If a superuser
 * runs the command, the functions do not get its privileges. A joining node runs many commands as a
 * superuser, and the server evaluates IMMUTABLE functions with constant arguments when it creates a
 * generated column or a partition key. And on another node, a name can denote another role's
 * function.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/parallel.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/objectaccess.h"
#include "catalog/pg_language.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "commands/event_trigger.h"
#include "commands/extension.h"
#include "commands/trigger.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/proc.h"
#include "tcop/pquery.h"
#include "utils/acl.h"
#include "utils/fmgroids.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/regproc.h"
#include "utils/resowner.h"
#include "utils/syscache.h"

#include "support/attempt.h"
#include "support/catalog.h"
#include "support/code_role.h"
#include "support/compat.h"
#include "support/compiled.h"
#include "support/domain_watch.h"
#include "support/function_owner.h"
#include "support/function_settings.h"
#include "support/inlining.h"
#include "support/leftovers.h"
#include "support/owner.h"
#include "support/settings.h"

static FormData_pg_proc function_read(Oid function);
static Datum call_wrap(PG_FUNCTION_ARGS);
static void lowered_call_check(Oid function, Oid role);

void (*rp_ordinary_call_watch)(Oid owner) = NULL;

bool rp_only_c_functions = false;

static int ordinary = 0;           /* functions of ordinary users that are being executed */
static Oid innermost = InvalidOid; /* the owner of the last of them */
static int nevent_triggers = 0;    /* that are being executed */
static int raised_code = 0; /* of the last error that has left a function of an ordinary user */

static PGFunction wrapped = NULL; /* what call_wrap() is about to call */

/*
 * Return the fixed part of a function's row. ERROR if there is none: a call takes no lock, and the
 * server would go on running the cached body of a function whose owner is no longer known.
 */
static FormData_pg_proc
function_read(Oid function)
{
	HeapTuple tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(function));
	FormData_pg_proc form = {0};

	if (!HeapTupleIsValid(tuple))
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_FUNCTION),
				errmsg("function with OID %u was dropped while it was in use", function));
	memcpy(&form, GETSTRUCT(tuple), offsetof(FormData_pg_proc, proargtypes));
	ReleaseSysCache(tuple);
	return form;
}

Oid
rp_function_ordinary_owner(Oid function)
{
	Oid owner = function_read(function).proowner;

	return superuser_arg(owner) ? InvalidOid : owner;
}

/* Return whether this is a parallel worker of the server that one of our workers has started. */
static bool
helps_our_worker(void)
{
	static const char *leader = NULL;

	if (!IsParallelWorker() || MyProc->lockGroupLeader == NULL)
		return false;
	if (leader == NULL)
	{
		const char *type = GetBackgroundWorkerTypeByPid(MyProc->lockGroupLeader->pid);

		leader = MemoryContextStrdup(TopMemoryContext, type != NULL ? type : "");
	}
	return strncmp(leader, "replp2p ", strlen("replp2p ")) == 0;
}

/* ERROR if this kind of process may not call a function. */
static void
process_check(Oid function)
{
	/* an index build can start such a process, which knows none of the rules of owner.h */
	if (helps_our_worker() && OidIsValid(rp_function_ordinary_owner(function)))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("function %s cannot be called by a parallel worker during replication",
					   format_procedure(function)),
				errhint("Mark the function that the index calls as PARALLEL RESTRICTED."));
	if (rp_only_c_functions && function >= FirstNormalObjectId &&
		function_read(function).prolang != ClanguageId &&
		function_read(function).prolang != INTERNALlanguageId)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("function %s cannot be called in this process", format_procedure(function)));
}

/* Return whether a function of a user can start a query by SPI. One in SQL does without SPI. */
static bool
can_use_spi(Oid function)
{
	FormData_pg_proc form = function_read(function);

	return function >= FirstNormalObjectId && form.prolang != SQLlanguageId &&
		   (form.prolang != ClanguageId || form.provolatile != PROVOLATILE_IMMUTABLE);
}

/* Return whether a function in C leaves nothing in the session, such as the input of citext. */
static bool
is_stateless(Oid function)
{
	FormData_pg_proc form = function_read(function);

	return (form.prolang == ClanguageId || form.prolang == INTERNALlanguageId) &&
		   form.provolatile != PROVOLATILE_VOLATILE;
}

/* An inlined body is cached for other roles (compiled.c), and hidden from guard/bodies.c. */
static bool
forbids_inlining(Oid function)
{
	if (function < FirstNormalObjectId || function_read(function).prolang != SQLlanguageId)
		return false;
	if (rp_compiled_settings_differ())
		return true;
	if (!rp_owners_share_session() || rp_owner_is_catalog() || rp_inlining_is_safe(function))
		return false;
	if (rp_owner_lender() == RP_LENT_BY_TABLE)
		return true;
	/* a command inlines as on its origin, but the code of tables must not use the result */
	rp_compiled_distrust();
	return false;
}

/* Return the role whose rights a call must not exceed, or InvalidOid. */
static Oid
call_lowered_to(Oid function)
{
	Oid lowered_to = rp_functions_lowered_to();
	Oid role = OidIsValid(lowered_to) ? lowered_to : GetUserId();
	const ListCell *cell;

	if (function < FirstNormalObjectId || !rp_body_has_lent_rights())
		return lowered_to;
	foreach(cell, rp_domains_simplified())
		role = rp_object_code_role(TypeRelationId, lfirst_oid(cell), role);
	return role != GetUserId() ? role : lowered_to;
}

bool
rp_function_needs_hook(Oid function)
{
	process_check(function);
	if (rp_owner_lender() == RP_NOT_LENT)
		return false;

	/* the server asks this before it prepares any call, also that of a trigger */
	rp_session_user_follow();
	/* regardless of the current user: the server caches plans and expressions across users */
	if (OidIsValid(rp_function_ordinary_owner(function)))
		return true;
	if (function >= FirstNormalObjectId &&
		(OidIsValid(call_lowered_to(function)) || rp_session_user_follows()))
		return true;
	/* it must claim the session, and its queries must not pass for ours: guard/reads.c */
	if (!rp_owner_is_catalog() && can_use_spi(function) &&
		(rp_owner_lender() == RP_LENT_BY_COMMAND || !is_stateless(function)))
		return true;
	if (forbids_inlining(function))
		return true;
	/* our own functions would restart the time limit */
	return function_read(function).prolang == ClanguageId &&
		   get_func_namespace(function) == rp_schema_oid();
}

/* Return the role as which a function of this ordinary user must run now. */
static Oid
role_for(Oid owner)
{
	switch (rp_is_inside_definer() ? RP_NOT_LENT : rp_owner_lender())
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
	/* the server does not ask needs_fmgr_hook for a function with SET or SECURITY DEFINER */
	if (event == FHET_START)
		process_check(function->fn_oid);
	if (event == FHET_START && rp_owner_lender() != RP_NOT_LENT && function->fn_addr != call_wrap)
	{
		wrapped = function->fn_addr;
		function->fn_addr = call_wrap;
	}
	else if (event == FHET_ABORT && function->fn_addr == call_wrap)
		function->fn_addr = wrapped;
}

/*
 * Our code does not count a cancellation, or a wait for capture, as a failure of the change. So a
 * function of a user must not raise these errors. Call this while its error is handled.
 */
static void
forged_error_replace(MemoryContext memory)
{
	const char *raiser;

	if (geterrcode() != RP_CAPTURE_IS_LATE &&
		ERRCODE_TO_CATEGORY(geterrcode()) != ERRCODE_OPERATOR_INTERVENTION)
		return;
	MemoryContextSwitchTo(memory);
	raiser = CopyErrorData()->funcname;
	if (geterrcode() == RP_CAPTURE_IS_LATE || raiser == NULL ||
		strcmp(raiser, "ProcessInterrupts") != 0)
		errcode(ERRCODE_RAISE_EXCEPTION);
}

/* lent: the role whose rights a table has lent to the caller, or else RP_PUBLIC_ONLY. */
static Datum
ordinary_call(FunctionCallInfo fcinfo, Oid owner, Oid lent)
{
	bool is_lowered = lent != RP_PUBLIC_ONLY && rp_role_lesser(lent, GetUserId()) != lent;
	MemoryContext memory = CurrentMemoryContext;
	volatile Datum result;

	if (ordinary == 1 && rp_ordinary_call_watch != NULL)
		rp_ordinary_call_watch(owner);
	PG_TRY();
	{
		result = is_lowered ? rp_leftovers_call_lesser(fcinfo) : FunctionCallInvoke(fcinfo);
	}
	PG_CATCH();
	{
		forged_error_replace(memory);
		if (ordinary == 1)
			raised_code = geterrcode();
		PG_RE_THROW();
	}
	PG_END_TRY();
	return result;
}

int
rp_function_error_take(void)
{
	int code = raised_code;

	raised_code = 0;
	return code;
}

/*
 * Return whether GiST calls a function as the subtype_diff of a range type. It holds the lock of a
 * buffer then, so nothing could cancel the function, and an EXCEPTION clause would release the
 * lock.
 */
static bool
is_subtype_diff(FunctionCallInfo fcinfo)
{
	return InterruptHoldoffCount > 0 && rp_owners_are_in_worker() && PG_NARGS() == 2 &&
		   function_read(fcinfo->flinfo->fn_oid).prorettype == FLOAT8OID;
}

/*
 * Like call_lowered_to(), but in a body also count the role that has chosen the function for a
 * cast. No query shows the casts of PL/pgSQL, or those in a built-in SQL function. ERROR if that
 * role may not call it.
 */
static Oid
cast_lowered_to(const FmgrInfo *call)
{
	Oid lowered_to = call_lowered_to(call->fn_oid);
	Oid role;

	if (call->fn_expr == NULL || !rp_function_is_running() || !rp_body_has_lent_rights())
		return lowered_to;
	role = rp_cast_code_role(call->fn_expr, OidIsValid(lowered_to) ? lowered_to : GetUserId());
	if (role == GetUserId())
		return lowered_to;
	lowered_call_check(call->fn_oid, role);
	return role;
}

/* Call the function. After an error, the abort of the transaction restores the user. */
static Datum
call_wrap(PG_FUNCTION_ARGS)
{
	Oid function = fcinfo->flinfo->fn_oid;
	Oid lowered_to = cast_lowered_to(fcinfo->flinfo);
	Oid outer = innermost;
	Oid lent = rp_body_has_lent_rights() ? rp_enclosing_user() : RP_PUBLIC_ONLY;
	ResourceOwner resources = CurrentResourceOwner;
	volatile Oid owner;
	Oid role;
	RpCall caller;
	FormData_pg_proc form = function_read(function);
	bool is_definer = form.prosecdef;
	RpSettingsRule rule = rp_function_settings_rule(fcinfo, form.proowner, is_definer);
	RpOwner before = {false};
	volatile Datum result;

	fcinfo->flinfo->fn_addr = wrapped;
	owner = rp_function_ordinary_owner(function);
	/* the result only chooses a page; the server takes the same for a type without that function */
	if (OidIsValid(owner) && is_subtype_diff(fcinfo))
		PG_RETURN_FLOAT8(1);
	role = OidIsValid(owner) ? role_for(owner) : GetUserId();
	/* no expression can call a trigger */
	if (OidIsValid(lowered_to) && !is_definer && !CALLED_AS_TRIGGER(fcinfo))
		role = rp_role_lesser(role, lowered_to);
	if (OidIsValid(owner) || OidIsValid(lowered_to))
		rp_function_begin(role, lowered_to, &before);
	caller = rp_function_call_begin(is_definer);
	ordinary += OidIsValid(owner);
	nevent_triggers += CALLED_AS_EVENT_TRIGGER(fcinfo);
	if (OidIsValid(owner))
		innermost = owner;
	/* a subtransaction must release the function's pins before it drops its new files */
	if (resources == TopTransactionResourceOwner)
		CurrentResourceOwner = CurTransactionResourceOwner;
	PG_TRY();
	{
		if (rp_owners_share_session())
			rp_leftovers_call(function, innermost);
		result =
			OidIsValid(owner) ? ordinary_call(fcinfo, owner, lent) : FunctionCallInvoke(fcinfo);
	}
	PG_FINALLY();
	{
		CurrentResourceOwner = resources;
		rp_function_call_end(caller);
		ordinary -= OidIsValid(owner);
		nevent_triggers -= CALLED_AS_EVENT_TRIGGER(fcinfo);
		innermost = outer;
		if (ordinary == 0 && rp_ordinary_call_watch != NULL)
			rp_ordinary_call_watch(InvalidOid);
		if (OidIsValid(owner))
			rp_compiled_discard();
	}
	PG_END_TRY();
	rp_function_settings_end(rule, function, &before);
	return result;
}

bool
rp_function_runs_queries(Oid function)
{
	const char *name = function < FirstNormalObjectId ? get_func_name(function) : NULL;

	return name != NULL && (strstr(name, "_to_xml") != NULL || strcmp(name, "ts_stat") == 0 ||
							function == F_TS_REWRITE_TSQUERY_TEXT);
}

/* Return whether a built-in function can read or change something with the rights of its caller. */
static bool
uses_rights(Oid function)
{
	FormData_pg_proc form = function_read(function);
	const char *name = NameStr(form.proname);

	if (form.provolatile == PROVOLATILE_VOLATILE)
		return function != F_GEN_RANDOM_UUID && function != F_CLOCK_TIMESTAMP &&
			   strcmp(name, "random") != 0;
	return form.provolatile == PROVOLATILE_STABLE &&
		   (rp_function_runs_queries(function) || strncmp(name, "pg_", 3) == 0 ||
			strcmp(name, "current_setting") == 0);
}

bool
rp_function_lends_rights(Oid function, Oid lender, Oid role)
{
	FormData_pg_proc form = function_read(function);
	Oid user = rp_role_lesser(lender, form.proowner); /* of a definer, it is the session_user */

	if (!rp_function_is_executable(function, role))
		return true;
	/* it loads the key of any table, and the server then evaluates the constant parts of that */
	if (function == F_SATISFIES_HASH_PARTITION)
		return true;
	if (function < FirstNormalObjectId)
		return uses_rights(function);
	if (form.prolang == ClanguageId || form.prolang == INTERNALlanguageId)
		return form.provolatile != PROVOLATILE_IMMUTABLE;
	return rp_role_lesser(user, role) != user;
}

/* ERROR if a call would give `role` a right of the current user: see rp_functions_lower(). */
static void
lowered_call_check(Oid function, Oid role)
{
	if (!OidIsValid(role) || rp_role_lesser(GetUserId(), role) == GetUserId())
		return;
	if (!rp_function_is_executable(function, role))
		aclcheck_error(ACLCHECK_NO_PRIV, OBJECT_FUNCTION, get_func_name(function));
	if (function < FirstNormalObjectId && uses_rights(function))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("function %s cannot run with the rights of role \"%s\" here",
					   format_procedure(function), GetUserNameFromId(GetUserId(), false)),
				errdetail("The relation uses a domain or another part that belongs to a role with "
						  "fewer rights."),
				errhint("Move the call into a function of its own."));
}

/* Return whether a function compiles others without running them. compiled.c would miss those. */
static bool
compiles_functions(Oid function)
{
	FormData_pg_proc form = function_read(function);

	return form.prolang == ClanguageId && strcmp(NameStr(form.proname), "plpgsql_validator") == 0;
}

void
rp_function_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id, void *arg)
{
	if (access != OAT_FUNCTION_EXECUTE)
		return;
	rp_session_user_follow();
	lowered_call_check(object, call_lowered_to(object));
	if (rp_owner_lender() == RP_NOT_LENT)
		return;
	rp_compiled_call(object, rp_function_is_running() || rp_owner_lender() == RP_LENT_BY_COMMAND);
	/* call_wrap() does not see a built-in function, such as random() */
	if (object < FirstNormalObjectId && func_volatile(object) == PROVOLATILE_VOLATILE)
		rp_session_claim();
	if (compiles_functions(object))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("function %s cannot be called during replication", format_procedure(object)),
				errhint("Remove the call from the code of the table."));
}

bool
rp_ordinary_code_is_running(void)
{
	if (ordinary > 0)
		return true;
	if (rp_owner_lender() == RP_NOT_LENT || creating_extension || nevent_triggers > 0)
		return false;
	/* cursor_to_xml() can run a cursor after the function that has opened it */
	if (ActivePortal != NULL && ActivePortal->visible && ActivePortal->name[0] != '\0')
		return true;
	return rp_function_is_running() && !superuser();
}

void
rp_function_statement_starts(QueryDesc *query)
{
	ListCell *cell;

	if (rp_owner_lender() == RP_NOT_LENT)
		return;
	/* a built-in function, or one in SQL, can use the connection of a foreign table */
	foreach(cell, query->plannedstmt->rtable)
	{
		if (lfirst_node(RangeTblEntry, cell)->relkind == RELKIND_FOREIGN_TABLE)
			rp_session_claim();
	}
	if (!query->plannedstmt->parallelModeNeeded)
		return;
	/* the plan may be cached */
	query->plannedstmt =
		memcpy(MemoryContextAlloc(GetMemoryChunkContext(query), sizeof(PlannedStmt)),
			   query->plannedstmt, sizeof(PlannedStmt));
	query->plannedstmt->parallelModeNeeded = false;
}
