/*
 * login.c
 *	  Keeps login triggers from locking out peers, superusers and the readers of a node.
 *
 * An error of a login trigger ends the session. The trigger is replicated, and most triggers write.
 * So one that works on the leader would close all followers, also to the peers that elect a leader.
 *
 *	  session						 the trigger	its error
 *	  of a peer, partner, pg_dump	 does not run
 *	  or the program
 *	  of a superuser				 runs			is a warning; so is a wait of SUPERUSER_LIMIT_MS
 *	  any other						 runs			refuses the login
 *
 * Clients choose their application_name. So it selects the first row only together with a right
 * that a superuser has given.
 *
 * A trigger can decide by the result of a write, as in UPDATE users ... IF NOT FOUND THEN RAISE. So
 * a write that the node refuses runs all the same (membership/discard.h). All writes of that
 * trigger are rolled back when it returns. Its settings stay, because they can limit the session.
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "commands/event_trigger.h"
#include "miscadmin.h"
#include "tcop/tcopprot.h"
#include "utils/builtins.h"
#include "utils/guc.h"
#include "utils/lsyscache.h"
#include "utils/resowner.h"
#include "utils/syscache.h"
#include "utils/timeout.h"

#include "guard/login.h"
#include "membership/discard.h"
#include "membership/write_refusal.h"
#include "query/catalog.h"
#include "rights/kept_role.h"
#include "schema/command.h"
#include "schema/send/local_commands.h"
#include "server/compat_rights.h"
#include "server/function_address.h"
#include "sync/demand.h"

/* The application_name of all connections that replp2p makes begins with this. */
#define OWN_APPLICATION "replp2p"
#define SUPERUSER_LIMIT_MS 5000

bool (*rp_is_role_of_partner)(Oid role) = NULL;

static PGFunction trigger_address = NULL; /* what login_call() is about to call */

/* Return whether the role was granted exchange(). A grant to PUBLIC tells nothing about it. */
static bool
may_exchange(Oid role)
{
	Oid exchange = GetSysCacheOid3(PROCNAMEARGSNSP, Anum_pg_proc_oid, CStringGetDatum("exchange"),
								   PointerGetDatum(buildoidvector(&(Oid) {BYTEAOID}, 1)),
								   ObjectIdGetDatum(rp_schema_oid()));

	return OidIsValid(exchange) && rp_function_is_executable(exchange, role) &&
		   !rp_function_is_executable(exchange, ACL_ID_PUBLIC);
}

static bool
is_own_connection(Oid role)
{
	return strncmp(application_name, OWN_APPLICATION, strlen(OWN_APPLICATION)) == 0 &&
		   (superuser_arg(role) || may_exchange(role) || rp_is_role_of_partner(role));
}

/* Call the trigger in the current subtransaction, and end that. */
static void
trigger_run(FunctionCallInfo fcinfo, bool is_limited)
{
	bool is_discarded;

	if (is_limited)
		enable_timeout_after(STATEMENT_TIMEOUT, SUPERUSER_LIMIT_MS);
	(void) FunctionCallInvoke(fcinfo);
	disable_timeout(STATEMENT_TIMEOUT, true);
	CHECK_FOR_INTERRUPTS();
	is_discarded = rp_is_discarding();
	rp_discard_end();
	if (is_discarded)
		rp_rollback_keeping_role();
	else
		ReleaseCurrentSubTransaction();
}

/* Roll back the trigger that has raised the current error, and report that as a warning. */
static void
error_forgive(Oid function)
{
	const ErrorData *error = CopyErrorData();

	FlushErrorState();
	disable_timeout(STATEMENT_TIMEOUT, false);
	(void) rp_discard_instead();
	rp_discard_end();
	RollbackAndReleaseCurrentSubTransaction();
	ereport(WARNING, errcode(error->sqlerrcode),
			errmsg("login trigger %s() has failed: %s", get_func_name(function), error->message),
			errdetail("A superuser can always connect to a database that has replp2p."));
}

/* Take the place of the function of an event trigger. */
static Datum
login_call(PG_FUNCTION_ARGS)
{
	MemoryContext memory = CurrentMemoryContext;
	ResourceOwner resources = CurrentResourceOwner;
	bool is_superuser = superuser_arg(GetAuthenticatedUserId());

	(void) rp_function_divert(fcinfo->flinfo, trigger_address);
	if (!CALLED_AS_EVENT_TRIGGER(fcinfo) ||
		strcmp(((const EventTriggerData *) fcinfo->context)->event, "login") != 0)
		return FunctionCallInvoke(fcinfo);
	if (is_own_connection(GetAuthenticatedUserId()))
		PG_RETURN_VOID();
	/* the members whose answer a synchronous commit needs may be down */
	if (is_superuser)
		rp_commit_level_set("local");
	BeginInternalSubTransaction(NULL);
	MemoryContextSwitchTo(memory);
	rp_discard_begin();
	PG_TRY();
	{
		trigger_run(fcinfo, is_superuser);
	}
	PG_CATCH();
	{
		if (!is_superuser)
			PG_RE_THROW();
		MemoryContextSwitchTo(memory);
		error_forgive(fcinfo->flinfo->fn_oid);
	}
	PG_END_TRY();
	MemoryContextSwitchTo(memory);
	CurrentResourceOwner = resources;
	PG_RETURN_VOID();
}

/* No command of the client runs during its login. */
bool
rp_login_needs_hook(Oid function)
{
	return debug_query_string == NULL && MyProcPort != NULL && !rp_may_discard() &&
		   get_func_rettype(function) == EVENT_TRIGGEROID && OidIsValid(rp_schema_oid());
}

void
rp_login_event(FmgrHookEventType event, FmgrInfo *function)
{
	if (event == FHET_START && rp_login_needs_hook(function->fn_oid))
		trigger_address = rp_function_divert(function, login_call);
}

bool
rp_login_discards(Node *statement)
{
	return rp_may_discard() &&
		   (rp_is_discarding() ||
			(rp_command_changes_schema(statement) && !rp_is_surely_local(statement) &&
			 rp_write_refusal() != NULL && rp_discard_instead()));
}
