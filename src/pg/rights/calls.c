/*
 * calls.c
 *	  Follows the calls of users' functions, and keeps those of ordinary roles from running as a
 *	  superuser.
 *
 * The server asks rp_function_needs_hook() about every function that is not built in. If the answer
 * is yes, each call goes through call_wrap(), and the function is not inlined. All of this concerns
 * only calls that our code has caused.
 *
 * A function runs as the current user, as it would for a client. There is one exception: if that
 * user is a superuser, a function of an ordinary role runs as its own owner. This concerns the
 * tables and commands of superusers, and a join, which creates the schema as a superuser.
 *
 * Other calls are wrapped only so that the guards know that a function is running, and so that the
 * session is reset between owners (leftovers.c). An expression in SQL needs neither, so the server
 * may inline it. Results can depend on that: an inlined CASE skips the arguments that it does not
 * need. But a function that needs a search_path is always wrapped (body_path.c).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/parallel.h"
#include "access/transam.h"
#include "access/xact.h"
#include "catalog/pg_amproc.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_language.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "commands/event_trigger.h"
#include "commands/extension.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "parser/parser.h"
#include "postmaster/bgworker.h"
#include "storage/proc.h"
#include "tcop/pquery.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/plancache.h"
#include "utils/regproc.h"
#include "utils/resowner.h"
#include "utils/syscache.h"

#include "rights/actor.h"
#include "rights/body_path.h"
#include "rights/calls.h"
#include "rights/compiled.h"
#include "rights/leftovers.h"
#include "server/function_address.h"
#include "support/depend.h"
#include "support/scratch.h"

bool rp_only_c_functions = false;
uint64 rp_relations_used_by_code = 0;

static int ordinary = 0;           /* functions of ordinary users that are being executed */
static Oid innermost = InvalidOid; /* the owner of the last of them */
static bool has_inlined = false;   /* a plan can contain the body of such a function */
static int nevent_triggers = 0;    /* that are being executed */
static PGFunction wrapped = NULL;  /* what call_wrap() is about to call */

static Datum call_wrap(PG_FUNCTION_ARGS);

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

bool
rp_ordinary_code_is_running(void)
{
	if (ordinary > 0)
		return true;
	if (rp_code_caller() == RP_CALLED_BY_CLIENT || creating_extension || nevent_triggers > 0)
		return false;
	/* cursor_to_xml() can run a cursor after the function that has opened it */
	if (ActivePortal != NULL && ActivePortal->visible && ActivePortal->name[0] != '\0')
		return true;
	return rp_function_is_running() && !superuser();
}

bool
rp_function_is_in_c(Oid function)
{
	Oid language = function_read(function).prolang;

	return language == ClanguageId || language == INTERNALlanguageId;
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
	/* an index build can start such a process, which knows none of our rules */
	if (helps_our_worker() &&
		(OidIsValid(rp_function_ordinary_owner(function)) || rp_body_path_differs(function)))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("function %s cannot be called by a parallel worker during replication",
					   format_procedure(function)),
				errhint("Mark the function that the index calls as PARALLEL RESTRICTED."));
	if (rp_only_c_functions && function >= FirstNormalObjectId && !rp_function_is_in_c(function))
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("function %s cannot be called in this process", format_procedure(function)));
}

/* Return whether a function of an ordinary role must not get the rights of the current user. */
static bool
user_is_protected(void)
{
	const RpActor *last = rp_actor_last();

	return superuser() || (last != NULL && last->is_guarded);
}

/* Walker of a raw parse tree. */
static bool
has_subquery(Node *node, void *unused)
{
	return node != NULL &&
		   (IsA(node, SubLink) || raw_expression_tree_walker(node, has_subquery, unused));
}

/* Return whether the text of a body is one SELECT that uses no relation. */
static bool
text_is_expression(const char *text)
{
	List *body = raw_parser(text, RAW_PARSE_DEFAULT);
	SelectStmt *only =
		list_length(body) == 1 ? (SelectStmt *) linitial_node(RawStmt, body)->stmt : NULL;

	return only != NULL && IsA(only, SelectStmt) && only->op == SETOP_NONE &&
		   only->intoClause == NULL && only->fromClause == NIL && only->withClause == NULL &&
		   !has_subquery((Node *) only, NULL);
}

/* The same for a body in the syntax of the SQL standard: a Query, or a list with a list of them. */
static bool
tree_is_expression(Node *body)
{
	const Query *only;

	if (IsA(body, List))
	{
		List *queries = linitial((List *) body);

		if (list_length(queries) != 1)
			return false;
		body = linitial(queries);
	}
	only = castNode(Query, body);
	return only->commandType == CMD_SELECT && only->rtable == NIL && only->cteList == NIL &&
		   !only->hasSubLinks;
}

/*
 * Return whether a function in SQL is of a kind that the server inlines, and needs no wrapper if it
 * does not. One that reads a relation must not run under our exemption from row security.
 */
static bool
is_inlinable(Oid function)
{
	HeapTuple row = SearchSysCacheCopy1(PROCOID, ObjectIdGetDatum(function));
	bool isnull;
	Datum body;

	if (!HeapTupleIsValid(row))
		return false;
	if (((Form_pg_proc) GETSTRUCT(row))->proretset)
		return ((Form_pg_proc) GETSTRUCT(row))->provolatile != PROVOLATILE_VOLATILE &&
			   !InNoForceRLSOperation();
	body = SysCacheGetAttr(PROCOID, row, Anum_pg_proc_prosqlbody, &isnull);
	if (!isnull)
		return tree_is_expression(stringToNode(TextDatumGetCString(body)));
	body = SysCacheGetAttr(PROCOID, row, Anum_pg_proc_prosrc, &isnull);
	return text_is_expression(TextDatumGetCString(body));
}

/*
 * Return the owners of the objects with which the server caches a call for all users: indexes,
 * partition keys and domains. Any table can use an operator, its class or a range type, so these
 * count as objects of a superuser.
 */
static List *
cache_owners(Oid function)
{
	List *owners = NIL;
	const ListCell *cell;

	foreach(cell, rp_dependents(ProcedureRelationId, function))
	{
		const FormData_pg_depend *row = lfirst(cell);
		Oid owner = InvalidOid;

		if (row->classid == OperatorRelationId || row->classid == TypeRelationId ||
			row->classid == AccessMethodProcedureRelationId)
			owner = BOOTSTRAP_SUPERUSERID;
		else if (row->classid == RelationRelationId)
			owner = rp_object_owner(RelationRelationId, row->objid);
		else if (row->classid == ConstraintRelationId)
			owner = rp_object_owner(TypeRelationId,
									GetSysCacheOid1(CONSTROID, Anum_pg_constraint_contypid,
													ObjectIdGetDatum(row->objid)));
		if (OidIsValid(owner))
			owners = list_append_unique_oid(owners, owner);
	}
	return owners;
}

/*
 * Decide whether the server may inline a function in SQL, or call it without our wrapper. It must
 * not if the function belongs to an ordinary role, and a superuser could run the result.
 *
 * No catalog shows what the body of a superuser's function calls. So if that is inlined for the
 * cache of a superuser's object, and one of an ordinary role follows, the caches must be reset.
 */
static bool
inlining_allow(Oid function, bool is_ordinary)
{
	static bool may_be_in_body = false;
	RpScratch scratch = rp_scratch_begin();
	bool is_allowed = !(is_ordinary && user_is_protected()) && is_inlinable(function);
	List *owners = is_allowed ? cache_owners(function) : NIL;
	bool is_for_superuser = false;
	const ListCell *cell;

	foreach(cell, owners)
		is_for_superuser |= superuser_arg(lfirst_oid(cell));
	if (is_ordinary && is_for_superuser)
		is_allowed = false;
	else if (is_for_superuser && !superuser())
		may_be_in_body = true;
	if (is_allowed && is_ordinary && may_be_in_body)
	{
		rp_compiled_distrust();
		may_be_in_body = false;
	}
	else if (is_allowed && owners != NIL)
		rp_compiled_inline();
	rp_scratch_end(scratch);
	return is_allowed;
}

bool
rp_function_needs_hook(Oid function)
{
	FormData_pg_proc form;
	bool is_ordinary;

	process_check(function);
	if (rp_code_caller() == RP_CALLED_BY_CLIENT)
		return false;
	form = function_read(function);
	is_ordinary = !superuser_arg(form.proowner);
	if (!is_ordinary && (function < FirstNormalObjectId || rp_owner_is_catalog()))
		return false;
	if (form.prolang == SQLlanguageId && !rp_body_path_differs(function) &&
		inlining_allow(function, is_ordinary))
	{
		rp_session_hand_over();
		has_inlined |= is_ordinary;
		return false;
	}
	/* an immutable function in C, such as the input of citext, leaves nothing in the session */
	return is_ordinary || !rp_function_is_in_c(function) ||
		   form.provolatile != PROVOLATILE_IMMUTABLE;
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
	if (event == FHET_START && rp_code_caller() != RP_CALLED_BY_CLIENT &&
		!rp_function_goes_to(function, call_wrap))
		wrapped = rp_function_divert(function, call_wrap);
	else if (event == FHET_ABORT && rp_function_goes_to(function, call_wrap))
		(void) rp_function_divert(function, wrapped);
}

/* Return the role as which a function must run now. owner: from rp_function_ordinary_owner(). */
static Oid
role_for(Oid function, Oid owner)
{
	if (!OidIsValid(owner) || !user_is_protected())
		return GetUserId();
	if (!has_privs_of_role(GetUserId(), owner))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("cannot call function %s of another role for this command",
					   format_procedure(function)),
				errdetail("The command has to query a table whose definition calls the function."),
				errhint("Run the command as a member of role \"%s\".",
						GetUserNameFromId(owner, false)));
	return owner;
}

/*
 * Add an actor for one call, unless the present one is fit for it. Returns whether it has.
 * For a SECURITY DEFINER function, the server has switched the user already.
 */
static bool
actor_begin(Oid function, Oid owner)
{
	Oid role = role_for(function, owner);
	Oid session = GetSessionUserId();
	const RpActor *last = rp_actor_last();
	/* what a script leaves in the session runs as its role: rp_role_finish() */
	bool is_contained =
		InSecurityRestrictedOperation() ||
		(last != NULL && last->kind == RP_AS_UNRESTRICTED_ROLE && last->role == role);

	/* outside of an actor, session_user can be left over from the last one */
	if (OidIsValid(owner) && last == NULL && OidIsValid(rp_session_user_assumed().role))
		session = role;
	else if (rp_owners_are_in_worker() && superuser_arg(session) && !superuser_arg(role))
		session = role;
	if (role == GetUserId() && session == GetSessionUserId() &&
		(!OidIsValid(owner) || is_contained))
		return false;
	rp_actor_push((RpActor) {RP_AS_FUNCTION, role, .session = session});
	return true;
}

/* Call a function. Unlike our own statements, it is subject to FORCE ROW LEVEL SECURITY. */
static Datum
call_under_policies(FunctionCallInfo fcinfo)
{
	Oid user;
	int context;
	Datum result;

	GetUserIdAndSecContext(&user, &context);
	SetUserIdAndSecContext(user, context & ~SECURITY_NOFORCE_RLS);
	result = rp_body_path_call(fcinfo);
	SetUserIdAndSecContext(user, context);
	return result;
}

/*
 * Call this after a function with an actor of its own. If another function has called it, that may
 * go on as a superuser without a reset of the session. It must not use a plan with an inlined body.
 */
static void
plans_discard(void)
{
	if (!has_inlined || !rp_function_is_running())
		return;
	ResetPlanCache();
	has_inlined = false;
}

/* Call the function. After an error, the abort of the transaction restores the user. */
static Datum
call_wrap(PG_FUNCTION_ARGS)
{
	Oid function = fcinfo->flinfo->fn_oid;
	ResourceOwner resources = CurrentResourceOwner;
	Oid outer = innermost;
	volatile Oid owner;
	bool has_actor;
	Oid caller;
	volatile Datum result;

	(void) rp_function_divert(fcinfo->flinfo, wrapped);
	owner = rp_function_ordinary_owner(function);
	has_actor = actor_begin(function, owner);
	caller = rp_actor_call_begin();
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
		result = call_under_policies(fcinfo);
	}
	PG_FINALLY();
	{
		CurrentResourceOwner = resources;
		rp_actor_call_end(caller);
		ordinary -= OidIsValid(owner);
		nevent_triggers -= CALLED_AS_EVENT_TRIGGER(fcinfo);
		innermost = outer;
		if (OidIsValid(owner))
			rp_compiled_discard();
		if (has_actor)
			plans_discard();
	}
	PG_END_TRY();
	if (has_actor)
		rp_actor_pop();
	return result;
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
	const RpActor *last = rp_actor_last();

	if (access != OAT_FUNCTION_EXECUTE || rp_code_caller() == RP_CALLED_BY_CLIENT)
		return;
	rp_body_path_recheck();
	if (last != NULL && last->is_several && !rp_function_is_running())
		rp_session_user_assume(GetUserId());
	rp_compiled_call(object, rp_function_is_running() || rp_code_caller() == RP_CALLED_FOR_COMMAND);
	/* call_wrap() does not see a built-in function, such as random() */
	if (object < FirstNormalObjectId && func_volatile(object) == PROVOLATILE_VOLATILE)
		rp_session_hand_over();
	if (compiles_functions(object))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("function %s cannot be called during replication", format_procedure(object)),
				errhint("Remove the call from the code of the table."));
}

void
rp_function_statement_starts(QueryDesc *query)
{
	ListCell *cell;

	if (rp_code_caller() == RP_CALLED_BY_CLIENT)
		return;
	foreach(cell, query->plannedstmt->rtable)
	{
		const RangeTblEntry *entry = lfirst_node(RangeTblEntry, cell);

		/* a built-in function, or one in SQL, can use the connection of a foreign table */
		if (entry->relkind == RELKIND_FOREIGN_TABLE)
			rp_session_hand_over();
		if (entry->rtekind == RTE_RELATION && rp_code_caller() == RP_CALLED_FOR_TABLE &&
			!rp_owner_is_catalog())
			rp_relations_used_by_code++;
	}
	if (!query->plannedstmt->parallelModeNeeded)
		return;
	/* the plan may be cached */
	query->plannedstmt =
		memcpy(MemoryContextAlloc(GetMemoryChunkContext(query), sizeof(PlannedStmt)),
			   query->plannedstmt, sizeof(PlannedStmt));
	query->plannedstmt->parallelModeNeeded = false;
}
