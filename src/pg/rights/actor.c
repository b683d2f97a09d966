/*
 * actor.c
 *	  The stack of actors: the roles as which a process runs.
 *
 * An actor is a user, a security context, a session_user and a GUC nesting level (a "level of
 * settings"). Only the top actor is in effect. The levels of settings of those below it are
 * closed meanwhile, so the settings of one owner never reach the code of another. But a function
 * that is still running keeps its settings. The stack follows aborts through callbacks, since an
 * ERROR skips rp_owner_end().
 *
 * In a worker the settings are pinned once, when it starts, and an actor only opens a new level,
 * which costs a few nanoseconds. A client or a function may have chosen any settings, so for these
 * they are pinned on that level each time.
 *
 * Row-level security does not apply to the owner, even if the table has FORCE ROW LEVEL SECURITY: a
 * row that a policy hides must still be replicated, and found by fk_violations().
 */
#include "postgres.h"

#include "access/xact.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/lock.h"
#include "utils/acl.h"
#include "utils/guc.h"

#include "rights/actor.h"
#include "rights/compiled.h"
#include "rights/leftovers.h"
#include "support/pinned_settings.h"
#include "support/settings.h"
#include "support/time_limit.h"
#include "support/usual_settings.h"

/* How deeply actors nest. Our own code needs three levels. */
#define MAX_ACTORS 16

/* What each kind adds to the security context. SECURITY_LOCAL_USERID_CHANGE refuses SET ROLE. */
static const int security_contexts[] = {
	[RP_AS_ITSELF] = 0,
	[RP_AS_CATALOG] = SECURITY_LOCAL_USERID_CHANGE,
	[RP_AS_ROLE] = SECURITY_LOCAL_USERID_CHANGE | SECURITY_RESTRICTED_OPERATION,
	[RP_AS_UNRESTRICTED_ROLE] = SECURITY_LOCAL_USERID_CHANGE,
	[RP_AS_OWNER] = SECURITY_RESTRICTED_OPERATION | SECURITY_NOFORCE_RLS,
	[RP_AS_BUILDER] = 0,
	[RP_AS_FUNCTION] = SECURITY_LOCAL_USERID_CHANGE | SECURITY_RESTRICTED_OPERATION,
};

static RpActor actors[MAX_ACTORS];
static int nactors = 0;
static bool was_owner = false;     /* in this transaction */
static Oid caller = InvalidOid;    /* the user at the last rp_actor_call_begin() */
static int ncalls = 0;             /* such calls that have not ended */
static bool serves_peer = false;   /* rp_owners_serve_peer() was called */
static bool limited = false;       /* rp_owners_limit() was called */
static int max_limit_ms = 0;       /* of rp_owners_limit_to(), or 0 */
static bool keeps_session = false; /* rp_owners_keep_session_user() was called */

static bool is_for_client(void);
static int first_role(void);
static void actor_open(RpActor *actor);
static void actor_close(RpActor *actor);
static void limit_begin(void);
static void transaction_ended(XactEvent event, void *arg);
static void subtransaction_ended(SubXactEvent event, SubTransactionId subtransaction,
								 SubTransactionId parent, void *arg);

bool
rp_owners_are_in_worker(void)
{
	return MyBgworkerEntry != NULL && rp_settings_are_pinned;
}

void
rp_owners_serve_peer(void)
{
	serves_peer = true;
}

bool
rp_session_is_of_peer(void)
{
	return serves_peer;
}

bool
rp_owners_share_session(void)
{
	return rp_settings_are_pinned || serves_peer;
}

void
rp_owners_limit(void)
{
	limited = true;
}

void
rp_owners_limit_to(int max_ms)
{
	limited = true;
	max_limit_ms = max_ms;
}

void
rp_owners_keep_session_user(void)
{
	keeps_session = true;
}

RpCodeCaller
rp_code_caller(void)
{
	for (int i = nactors - 1; i >= 0; i--)
	{
		if (actors[i].for_table)
			return RP_CALLED_FOR_TABLE;
	}
	return rp_owners_are_in_worker() ? RP_CALLED_FOR_COMMAND : RP_CALLED_BY_CLIENT;
}

/* Add a role to the result of rp_owner_running(). */
static Oid
running_add(Oid running, Oid role)
{
	if (role == running || superuser_arg(role))
		return running;
	return OidIsValid(running) ? RP_NO_ROLE : role;
}

Oid
rp_owner_running(void)
{
	Oid running = running_add(running_add(InvalidOid, GetUserId()), GetOuterUserId());

	for (int i = 0; i < nactors; i++)
	{
		if (actors[i].kind >= RP_AS_ROLE)
			running = running_add(running, actors[i].role);
	}
	return running;
}

bool
rp_function_is_running(void)
{
	return ncalls > 0;
}

bool
rp_owner_is_catalog(void)
{
	return nactors > 0 && actors[nactors - 1].kind == RP_AS_CATALOG;
}

bool
rp_is_users_statement(const char *text, Oid table)
{
	const RpActor *last = rp_actor_last();

	if (last == NULL)
		return InSecurityRestrictedOperation() || !superuser();
	return last->kind >= RP_AS_ROLE && last->kind != RP_AS_UNRESTRICTED_ROLE &&
		   (text == NULL || text != last->statement || table != last->written);
}

void
rp_owner_statement_declare(const char *text, Oid table)
{
	Assert(nactors > 0);
	actors[nactors - 1].statement = text;
	actors[nactors - 1].written = table;
}

Oid
rp_client_role(void)
{
	if (OidIsValid(caller))
		return caller;
	return nactors > 0 ? actors[0].before_user : GetUserId();
}

bool
rp_client_is_definer(void)
{
	return is_for_client() && rp_client_role() != GetOuterUserId();
}

Oid
rp_owner_or_client(Oid owner)
{
	Oid client;

	if (!is_for_client())
		return owner;
	client = rp_client_role();
	/* a member of a superuser does not inherit that attribute */
	if (superuser_arg(client) || (!superuser_arg(owner) && has_privs_of_role(client, owner)))
		return owner;
	return client;
}

const RpActor *
rp_actor_last(void)
{
	return nactors > 0 ? &actors[nactors - 1] : NULL;
}

/* ERROR if the stack is full. Before the first actor, begin to follow aborts. */
static void
stack_prepare(void)
{
	static bool registered = false;

	if (!registered)
	{
		RegisterXactCallback(transaction_ended, NULL);
		RegisterSubXactCallback(subtransaction_ended, NULL);
		registered = true;
	}
	if (nactors == MAX_ACTORS)
		ereport(ERROR, errcode(ERRCODE_STATEMENT_TOO_COMPLEX),
				errmsg("code of table owners is nested too deeply"),
				errdetail("At most %d levels are possible.", MAX_ACTORS),
				errhint("Do not call functions of replp2p in triggers, defaults and indexes."));
}

/* Keep what other roles have compiled from the last actor, which has just been added. */
static void
compiled_enter(const RpActor *actor)
{
	rp_compiled_discard();
	if (actor->kind < RP_AS_ROLE)
		return;
	rp_compiled_watch(rp_owner_running);
	/* within one statement, the functions of several roles share the caches on any server */
	if (actor->kind < RP_AS_BUILDER || nactors == 1)
		rp_compiled_enter(actor->role, nactors > 1 || OidIsValid(caller));
}

void
rp_actor_push(RpActor wanted)
{
	bool is_new_role = wanted.kind >= RP_AS_ROLE && wanted.kind < RP_AS_BUILDER;
	bool is_first = is_new_role && first_role() == nactors;
	RpActor *actor;

	stack_prepare();
	if (is_new_role)
		wanted.role = rp_owner_or_client(wanted.role);
	if (nactors > 0 && wanted.kind < RP_AS_BUILDER)
		actor_close(&actors[nactors - 1]);
	rp_session_user_recheck(wanted.kind == RP_AS_OWNER ? wanted.role : InvalidOid);
	actor = &actors[nactors++];
	*actor = wanted;
	actor->subtransaction = GetCurrentSubTransactionId();
	actor->began_in = ncalls;
	actor->before_session = rp_session_user_assumed();
	GetUserIdAndSecContext(&actor->before_user, &actor->before_context);
	actor->user = wanted.kind == RP_AS_ITSELF ? actor->before_user : wanted.role;
	actor->security_context = actor->before_context | security_contexts[wanted.kind];
	was_owner |= wanted.kind >= RP_AS_OWNER;
	compiled_enter(actor);
	actor_open(actor);
	if (is_first && !rp_settings_are_pinned)
		rp_usual_settings_take();
}

void
rp_actor_pop(void)
{
	RpActor *last = &actors[nactors - 1];
	bool has_suspended = last->kind < RP_AS_BUILDER && nactors > 1;

	Assert(nactors > 0);
	/* our own code has cursors only in the sessions of clients, and for their queries */
	if (first_role() == nactors - 1 && !is_for_client() && last->kind < RP_AS_BUILDER &&
		(last->for_table || last->kind != RP_AS_OWNER))
		rp_leftovers_close();
	if (last->settings_level != 0)
		AtEOXact_GUC(false, last->settings_level);
	last->settings_level = 0;
	actor_close(last);
	nactors--;
	/* otherwise session_user stays for the next actor: session_user.c */
	if (last->kind >= RP_AS_BUILDER || (has_suspended && last[-1].kind >= RP_AS_ROLE))
		rp_session_user_restore(last->before_session);
	if (has_suspended)
		actor_open(&last[-1]);
}

Oid
rp_actor_call_begin(void)
{
	Oid previous = caller;

	rp_session_hand_over();
	caller = GetUserId();
	ncalls++;
	return previous;
}

void
rp_actor_call_end(Oid previous)
{
	caller = previous;
	ncalls--;
}

void
rp_session_hand_over(void)
{
	const RpActor *last = rp_actor_last();

	if (is_for_client() || (last != NULL && last->kind < RP_AS_ROLE))
		return;
	/* in a command, the server itself switches to the owner of each table */
	rp_leftovers_hand_over(
		last != NULL && last->kind == RP_AS_OWNER && !last->is_several ? last->role : GetUserId());
}

/* Return whether our code works for a client, or for a function that counts as one. */
static bool
is_for_client(void)
{
	return OidIsValid(caller) || !rp_owners_share_session();
}

/* Return the place of the outermost actor of a role on the stack, or nactors. */
static int
first_role(void)
{
	int i = 0;

	while (i < nactors && actors[i].kind < RP_AS_ROLE)
		i++;
	return i;
}

/*
 * Open a level of settings for an actor. Statements on our own tables depend on the search_path
 * alone.
 */
static void
settings_open(RpActor *actor)
{
	actor->settings_level = NewGUCNestLevel();
	if (actor->kind == RP_AS_CATALOG)
		rp_setting_override("search_path", RP_PINNED_SEARCH_PATH);
	else if (actor->pins && (!rp_settings_are_pinned || OidIsValid(caller)))
		rp_pinned_settings_set();
}

/* Activate an actor, or reactivate a suspended one. */
static void
actor_open(RpActor *actor)
{
	if (actor->kind >= RP_AS_ROLE && rp_owners_are_in_worker())
		rp_session_user_assume(OidIsValid(actor->session) ? actor->session : actor->role);
	SetUserIdAndSecContext(actor->user, actor->security_context);
	if (actor->settings_level == 0 && actor->kind != RP_AS_ITSELF)
		settings_open(actor);
	if (actor->kind == RP_AS_OWNER)
		limit_begin();
}

/*
 * Deactivate an actor. Its level of settings must stay open if further levels were opened after
 * it, for example by a subtransaction or by a function with a SET clause. It also stays open for a
 * running function, which would otherwise get the settings of its caller back.
 */
static void
actor_close(RpActor *actor)
{
	rp_compiled_discard();
	if (actor->kind == RP_AS_OWNER && limited)
		rp_time_limit_end(RP_NO_TIME_LIMIT);
	if (actor->settings_level != 0 && actor->began_in == ncalls)
	{
		int level = NewGUCNestLevel();
		bool last = level == actor->settings_level + 1;

		AtEOXact_GUC(false, last ? actor->settings_level : level);
		if (last)
			actor->settings_level = 0;
	}
	GetUserIdAndSecContext(&actor->user, &actor->security_context);
	SetUserIdAndSecContext(actor->before_user, actor->before_context);
}

static void
limit_begin(void)
{
	int limit_ms = rp_change_timeout_ms;

	if (max_limit_ms > 0 && (limit_ms == 0 || limit_ms > max_limit_ms))
		limit_ms = max_limit_ms;
	if (limited)
		(void) rp_time_limit_begin(limit_ms);
}

/* Transaction callback: forget all actors, which an abort has deactivated. */
static void
transaction_ended(XactEvent event, void *arg)
{
	if (event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT && event != XACT_EVENT_PREPARE)
		return;
	if (nactors > 0)
		rp_compiled_discard();
	nactors = 0;
	rp_session_user_end(keeps_session && event == XACT_EVENT_COMMIT);
	if (limited && event == XACT_EVENT_ABORT)
		(void) rp_time_limit_stop();
	if (was_owner && rp_settings_are_pinned)
		LockReleaseSession(USER_LOCKMETHOD);
	was_owner = false;
}

/*
 * Subtransaction callback: forget the actors that the aborted subtransaction has activated.
 * Remove the time limit if no owner is left. If the limit was stopped because of the ERROR, it
 * restarts for the remaining owner.
 */
static void
subtransaction_ended(SubXactEvent event, SubTransactionId subtransaction, SubTransactionId parent,
					 void *arg)
{
	int before = nactors;
	int active;
	bool is_owner;

	if (event != SUBXACT_EVENT_ABORT_SUB)
		return;
	while (nactors > 0 && actors[nactors - 1].subtransaction >= subtransaction)
		nactors--;
	if (nactors < before)
	{
		rp_compiled_discard();
		rp_session_user_restore(actors[nactors].before_session);
	}
	/* the limit of an owner also covers its functions */
	active = nactors - 1;
	while (active >= 0 && actors[active].kind == RP_AS_FUNCTION)
		active--;
	is_owner = active >= 0 && actors[active].kind == RP_AS_OWNER;
	if (is_owner && !rp_time_limit_is_set())
		limit_begin();
	else if (!is_owner && limited && nactors < before)
		rp_time_limit_leave(RP_NO_TIME_LIMIT);
}
