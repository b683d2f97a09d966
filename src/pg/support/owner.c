/*
 * owner.c
 *	  Running code that belongs to the owner of a table. owner.h has the rules.
 *
 * In a worker the settings are pinned once, when it starts, and rp_owner_begin() only opens a new
 * GUC nesting level (a "level of settings"), which costs a few nanoseconds. In a session of a user
 * the caller may have chosen any settings, so they are pinned on that level each time.
 *
 * The identities that the process has taken on form a stack. Only the top identity is in effect.
 * The levels of settings of the identities below it are closed meanwhile, so their changes of
 * settings are lost. But a function that is still running keeps its settings. The stack follows
 * aborts through callbacks, since an ERROR skips rp_owner_end().
 *
 * Row-level security does not apply to the owner, even if the table has FORCE ROW LEVEL SECURITY: a
 * row that a policy hides must still be replicated, and found by fk_violations().
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "commands/trigger.h"
#include "miscadmin.h"
#include "postmaster/bgworker.h"
#include "storage/lock.h"
#include "utils/acl.h"
#include "utils/guc.h"
#include "utils/syscache.h"

#include "support/compat.h"
#include "support/compiled.h"
#include "support/leftovers.h"
#include "support/owner.h"
#include "support/pinned_settings.h"
#include "support/role_inquiry.h"
#include "support/session_user.h"
#include "support/settings.h"
#include "support/time_limit.h"
#include "support/usual_settings.h"

/* How deeply identities nest. Our own code needs three levels. */
#define MAX_IDENTITIES 16

typedef enum IdentityKind
{
	ITSELF,    /* rp_owner_leave() */
	SUPERUSER, /* rp_owner_leave_for_catalog() */
	ROLE,      /* rp_role_begin() */
	UNRESTRICTED_ROLE,
	OWNER,
	FUNCTION /* rp_function_begin(), rp_functions_begin() */
} IdentityKind;

typedef struct Identity
{
	IdentityKind kind;
	Oid owner;                       /* of kind OWNER, or the role */
	SubTransactionId subtransaction; /* in which it began */
	int began_in;                    /* ncalls at that time */
	Oid user; /* in effect; a function may have changed it: SECURITY DEFINER */
	int security_context;
	Oid before_user; /* user, security context and session user before this identity */
	int before_context;
	RpSessionUser before_session;
	int settings_level; /* 0: closed */
	bool pins;          /* pin the settings, because a user may have changed them */
	bool for_client;    /* the client could run this code itself, with these rights */
	Oid follows_up_to;  /* session_user follows the user, but has no right that this role lacks */
	bool for_table;     /* rp_owner_begin_statement(), rp_definition_begin() */
	Oid lowered_to;     /* rp_functions_lower(), or InvalidOid */
	int lowered_in;     /* ncalls at that time */
	const char *statement; /* rp_owner_statement() */
	Oid written;           /* the table passed to rp_owner_statement() */
} Identity;

static Identity identities[MAX_IDENTITIES];
static int nidentities = 0;
static bool was_owner = false;      /* in this transaction */
static Oid caller = InvalidOid;     /* the user at the last rp_function_call_begin() */
static int ncalls = 0;              /* such calls that have not ended */
static int definer_in = 0;          /* ncalls in the innermost SECURITY DEFINER function */
static Oid refreshing = InvalidOid; /* rp_session_refreshes() */
static bool serves_peer = false;    /* rp_owners_serve_peer() was called */
static bool limited = false;        /* rp_owners_limit() was called */
static bool keeps_session = false;  /* rp_owners_keep_session_user() was called */

static int first_role(void);
static Identity *identity_add(IdentityKind kind, Oid user);
static void identity_push(IdentityKind kind, Oid user, bool pins);
static bool is_for_client(void);
static Oid client_role(void);
static bool is_within_reach(Oid role);
static Oid session_user_for(Oid role, Oid lowered_to, bool is_inside);
static void identity_lend_for_table(void);
static void identity_pop(void);
static void identity_open(Identity *identity);
static void settings_open(Identity *identity);
static void identity_close(Identity *identity);
static void session_user_lend(Oid role);
static void limit_begin(void);
static void transaction_ended(XactEvent event, void *arg);
static void subtransaction_ended(SubXactEvent event, SubTransactionId subtransaction,
								 SubTransactionId parent, void *arg);

Oid
rp_role_lesser(Oid a, Oid b)
{
	if (a == b || superuser_arg(b))
		return a;
	if (has_privs_of_role(a, b))
		return b;
	return !superuser_arg(a) && has_privs_of_role(b, a) ? a : RP_PUBLIC_ONLY;
}

void
rp_owners_limit(void)
{
	limited = true;
}

void
rp_owners_keep_session_user(void)
{
	keeps_session = true;
}

bool
rp_owners_are_in_worker(void)
{
	return MyBgworkerEntry != NULL && rp_settings_are_pinned;
}

RpLender
rp_owner_lender(void)
{
	for (int i = nidentities - 1; i >= 0; i--)
	{
		if ((identities[i].kind == OWNER && !identities[i].for_client) || identities[i].for_table)
			return RP_LENT_BY_TABLE;
	}
	return rp_owners_are_in_worker() ? RP_LENT_BY_COMMAND : RP_NOT_LENT;
}

/* Add a role to the result of rp_owner_running(). */
static Oid
running_add(Oid running, Oid role)
{
	if (role == running || superuser_arg(role))
		return running;
	return OidIsValid(running) ? RP_PUBLIC_ONLY : role;
}

Oid
rp_owner_running(void)
{
	Oid running = running_add(running_add(InvalidOid, GetUserId()), GetOuterUserId());

	for (int i = 0; i < nidentities; i++)
	{
		if (identities[i].kind >= ROLE)
			running = running_add(running, identities[i].owner);
	}
	return running;
}

bool
rp_is_users_statement(const char *text, Oid table)
{
	const Identity *last = nidentities > 0 ? &identities[nidentities - 1] : NULL;

	if (last == NULL)
		return InSecurityRestrictedOperation() || !superuser();
	return (last->kind == OWNER || last->kind == ROLE || last->kind == FUNCTION) &&
		   (text == NULL || text != last->statement || table != last->written);
}

bool
rp_owner_runs_expression(void)
{
	const Identity *last = nidentities > 0 ? &identities[nidentities - 1] : NULL;

	if (nidentities > 1 && last->kind == FUNCTION)
		last--; /* rp_functions_begin() */
	return last != NULL && last->kind == OWNER && last->owner == GetUserId() &&
		   last->statement == NULL && !OidIsValid(last->lowered_to) && rp_owners_are_in_worker();
}

bool
rp_owner_is_catalog(void)
{
	return nidentities > 0 && identities[nidentities - 1].kind == SUPERUSER;
}

void
rp_owner_statement(const char *text, Oid table)
{
	Assert(nidentities > 0);
	identities[nidentities - 1].statement = text;
	identities[nidentities - 1].written = table;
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

bool
rp_client_is_definer(void)
{
	return is_for_client() && client_role() != GetOuterUserId();
}

Oid
rp_owner_or_client(Oid owner)
{
	return is_within_reach(owner) ? owner : client_role();
}

void
rp_owner_begin(Oid owner, RpOwner *before)
{
	const Identity *last = nidentities > 0 ? &identities[nidentities - 1] : NULL;

	Assert(OidIsValid(owner));
	before->changed = last == NULL || last->kind != OWNER || last->owner != owner ||
					  last->for_client || GetUserId() != owner;
	if (before->changed)
		identity_push(OWNER, owner, !rp_settings_are_pinned || OidIsValid(caller));
}

void
rp_owner_begin_pinned(Oid owner, RpOwner *before)
{
	before->changed = true;
	identity_push(OWNER, owner, true);
}

void
rp_owner_begin_as_is(Oid owner, RpOwner *before)
{
	before->changed = true;
	identity_push(OWNER, owner, false);
}

void
rp_owner_begin_several(RpOwner *before)
{
	rp_owner_begin_pinned(BOOTSTRAP_SUPERUSERID, before);
	identities[nidentities - 1].follows_up_to = BOOTSTRAP_SUPERUSERID;
}

void
rp_functions_begin_several(RpOwner *before)
{
	rp_functions_begin(before);
	identities[nidentities - 1].follows_up_to = GetSessionUserId();
}

void
rp_session_user_follow(void)
{
	if (rp_session_user_follows())
		session_user_lend(rp_role_lesser(GetUserId(), identities[nidentities - 1].follows_up_to));
}

bool
rp_session_user_follows(void)
{
	const Identity *last = nidentities > 0 ? &identities[nidentities - 1] : NULL;

	return last != NULL && OidIsValid(last->follows_up_to) && last->began_in == ncalls;
}

void
rp_client_begin_pinned(RpOwner *before)
{
	rp_owner_begin_pinned(GetUserId(), before);
	identities[nidentities - 1].for_client = true;
}

void
rp_owner_end(const RpOwner *before)
{
	if (!before->changed)
		return;
	/* our own code has cursors only in the sessions of clients */
	if (first_role() == nidentities - 1 && !identities[nidentities - 1].for_client &&
		!is_for_client())
		rp_leftovers_close();
	identity_pop();
}

void
rp_function_begin(Oid role, Oid lowered_to, RpOwner *before)
{
	const Identity *last = nidentities > 0 ? &identities[nidentities - 1] : NULL;
	bool is_inside = last != NULL && last->kind >= ROLE;
	Identity *identity;
	Oid session;

	rp_session_user_recheck(InvalidOid);
	session = session_user_for(role, lowered_to, is_inside);
	/* after rp_role_begin(), it runs as any function of the command's role would */
	before->changed = !is_inside || last->kind == OWNER || last->owner != role ||
					  role != GetUserId() || session != GetSessionUserId() ||
					  (last->kind == FUNCTION && !InSecurityRestrictedOperation());
	if (!before->changed)
		return;
	identity = identity_add(FUNCTION, role);
	identity->security_context |= SECURITY_LOCAL_USERID_CHANGE | SECURITY_RESTRICTED_OPERATION;
	identity->security_context &= ~SECURITY_NOFORCE_RLS;
	session_user_lend(session);
	identity_open(identity);
}

/*
 * Return the session_user for a function that runs as `role`. A command's function sees the
 * command's role, as it did on the origin. The writer of a row is not known here. So a table's
 * function sees a role that gives neither its owner nor the table's owner a new right.
 */
static Oid
session_user_for(Oid role, Oid lowered_to, bool is_inside)
{
	Oid session = GetSessionUserId();

	if (!rp_owners_are_in_worker())
		return session;
	if (OidIsValid(lowered_to))
		session = rp_role_lesser(session, lowered_to);
	/* outside of an identity, session_user can be left over from the last one */
	if (session == role || superuser_arg(session) ||
		(!is_inside && OidIsValid(rp_session_user_lent().role)))
		return role;
	return rp_owner_lender() == RP_LENT_BY_TABLE ? rp_role_lesser(session, role) : session;
}

void
rp_session_claim(void)
{
	const Identity *last = nidentities > 0 ? &identities[nidentities - 1] : NULL;

	if (is_for_client() || (last != NULL && last->kind < ROLE))
		return;
	/* in a command, the server itself switches to the owner of each table */
	rp_leftovers_hand_over(last != NULL && last->kind == OWNER && !OidIsValid(last->follows_up_to)
							   ? last->owner
							   : GetUserId());
}

RpCall
rp_function_call_begin(bool is_definer)
{
	RpCall previous = {caller, definer_in};

	rp_session_claim();
	caller = GetUserId();
	ncalls++;
	if (is_definer)
		definer_in = ncalls;
	return previous;
}

void
rp_function_call_end(RpCall previous)
{
	caller = previous.caller;
	definer_in = previous.definer_in;
	ncalls--;
}

bool
rp_function_is_running(void)
{
	return ncalls > 0;
}

void
rp_owner_begin_session(Oid relation, RpOwner *before)
{
	Oid owner = GetSysCacheOid1(RELOID, Anum_pg_class_relowner, ObjectIdGetDatum(relation));

	if (!OidIsValid(owner))
		elog(ERROR, "cache lookup failed for relation %u", relation);
	rp_functions_begin(before);
	session_user_lend(owner);
}

void
rp_functions_begin(RpOwner *before)
{
	before->changed = true;
	identity_open(identity_add(FUNCTION, GetUserId()));
}

void
rp_definition_begin(Oid author, RpOwner *before)
{
	rp_functions_begin(before);
	rp_functions_lower(author);
	identity_lend_for_table();
}

void
rp_functions_lower(Oid role)
{
	Identity *last;

	Assert(nidentities > 0);
	if (rp_role_lesser(GetUserId(), role) == GetUserId())
		return;
	last = &identities[nidentities - 1];
	last->lowered_to = OidIsValid(last->lowered_to) ? rp_role_lesser(last->lowered_to, role) : role;
	last->lowered_in = ncalls;
	/* a parallel worker would not know the role */
	rp_setting_lend("max_parallel_workers", "0");
}

Oid
rp_functions_lowered_to(void)
{
	Oid role = InvalidOid;

	for (int i = 0; i < nidentities; i++)
	{
		/* statements on our own tables are exempt */
		if (OidIsValid(identities[i].lowered_to) || identities[i].kind < ROLE)
			role = identities[i].lowered_in == ncalls ? identities[i].lowered_to : InvalidOid;
	}
	return role;
}

bool
rp_is_inside_definer(void)
{
	int i = nidentities - 1;

	while (i >= 0 && identities[i].kind == FUNCTION)
		i--;
	return definer_in > (i >= 0 ? identities[i].began_in : 0);
}

bool
rp_body_has_lent_rights(void)
{
	return rp_owners_share_session() && rp_owner_lender() == RP_LENT_BY_TABLE &&
		   !rp_is_inside_definer() && !rp_owner_is_catalog();
}

Oid
rp_enclosing_user(void)
{
	const Identity *last = nidentities > 0 ? &identities[nidentities - 1] : NULL;

	if (ncalls > (last != NULL ? last->began_in : 0))
		return caller;
	if (last != NULL)
		return last->user;
	return OidIsValid(refreshing) && InSecurityRestrictedOperation()
			   ? GetSysCacheOid1(RELOID, Anum_pg_class_relowner, ObjectIdGetDatum(refreshing))
			   : GetOuterUserId();
}

bool
rp_public_only_is_on_stack(void)
{
	for (int i = 0; i < nidentities; i++)
	{
		if (identities[i].owner == RP_PUBLIC_ONLY)
			return true;
	}
	return false;
}

int
rp_function_settings_level(void)
{
	Assert(nidentities > 0 && identities[nidentities - 1].kind == FUNCTION);
	return identities[nidentities - 1].settings_level;
}

static void
function_end(const RpOwner *before, bool keeps_settings)
{
	const Identity *last;

	if (!before->changed)
		return;
	last = &identities[--nidentities];
	Assert(last->kind == FUNCTION);
	AtEOXact_GUC(keeps_settings, last->settings_level);
	rp_session_user_restore(last->before_session);
	SetUserIdAndSecContext(last->before_user, last->before_context);
}

void
rp_function_end(const RpOwner *before)
{
	function_end(before, false);
}

void
rp_function_end_keeping(const RpOwner *before)
{
	function_end(before, true);
}

void
rp_role_begin(Oid role, bool restricted, RpOwner *before)
{
	before->changed = true;
	identity_push(restricted ? ROLE : UNRESTRICTED_ROLE, role,
				  !rp_settings_are_pinned || OidIsValid(caller));
}

void
rp_owner_begin_statement(Oid owner, RpOwner *before)
{
	rp_role_begin(owner, true, before);
	identity_lend_for_table();
}

void
rp_role_unrestricted(void (*function)(void *arg), void *arg)
{
	Oid user;
	int context;

	GetUserIdAndSecContext(&user, &context);
	SetUserIdAndSecContext(user, 0);
	PG_TRY();
	{
		function(arg);
	}
	PG_FINALLY();
	{
		SetUserIdAndSecContext(user, context);
	}
	PG_END_TRY();
}

void
rp_role_finish(void)
{
	Assert(nidentities > 0 && identities[nidentities - 1].kind == UNRESTRICTED_ROLE);
	AfterTriggerFireDeferred();
	rp_leftovers_close();
}

void
rp_session_role_set(Oid role)
{
	rp_compiled_watch(rp_owner_running);
	rp_compiled_discard();
	rp_compiled_enter(role, false);
	rp_session_user_become(role);
	refreshing = InvalidOid;
}

void
rp_session_refreshes(Oid view)
{
	refreshing = view;
}

void
rp_owner_leave(RpOwner *before)
{
	before->changed = nidentities > 0 && identities[nidentities - 1].kind == OWNER;
	if (before->changed)
		identity_push(ITSELF, InvalidOid, !rp_settings_are_pinned);
}

void
rp_owner_leave_for_catalog(RpOwner *before)
{
	before->changed = true;
	identity_push(SUPERUSER, BOOTSTRAP_SUPERUSERID, !rp_settings_are_pinned);
}

void
rp_owner_return(const RpOwner *before)
{
	rp_owner_end(before);
}

/* Return the place of the outermost identity of a role on the stack, or nidentities. */
static int
first_role(void)
{
	int i = 0;

	while (i < nidentities && identities[i].kind < ROLE)
		i++;
	return i;
}

/* Put an identity on the stack, without activating it. */
static Identity *
identity_add(IdentityKind kind, Oid user)
{
	static const int contexts[] = {
		[ITSELF] = 0,
		[SUPERUSER] = SECURITY_LOCAL_USERID_CHANGE,
		/* refuses SET ROLE and SET SESSION AUTHORIZATION */
		[ROLE] = SECURITY_LOCAL_USERID_CHANGE | SECURITY_RESTRICTED_OPERATION,
		[UNRESTRICTED_ROLE] = SECURITY_LOCAL_USERID_CHANGE,
		[OWNER] = SECURITY_RESTRICTED_OPERATION | SECURITY_NOFORCE_RLS,
		[FUNCTION] = 0,
	};
	static bool registered = false;
	Identity *identity;

	if (!registered)
	{
		RegisterXactCallback(transaction_ended, NULL);
		RegisterSubXactCallback(subtransaction_ended, NULL);
		registered = true;
	}
	if (nidentities == MAX_IDENTITIES)
		ereport(ERROR, errcode(ERRCODE_STATEMENT_TOO_COMPLEX),
				errmsg("code of table owners is nested too deeply"),
				errdetail("At most %d levels are possible.", MAX_IDENTITIES),
				errhint("Do not call functions of replp2p in triggers, defaults and indexes."));
	/* a function keeps the settings of its caller */
	if (nidentities > 0 && kind != FUNCTION)
		identity_close(&identities[nidentities - 1]);
	rp_session_user_recheck(kind == OWNER ? user : InvalidOid);
	identity = &identities[nidentities++];
	*identity = (Identity) {kind, user, GetCurrentSubTransactionId(), ncalls};
	identity->before_session = rp_session_user_lent();
	GetUserIdAndSecContext(&identity->before_user, &identity->before_context);
	identity->user = kind == ITSELF ? identity->before_user : user;
	identity->security_context = identity->before_context | contexts[kind];
	was_owner |= kind >= OWNER;
	if (kind >= ROLE)
		rp_compiled_watch(rp_owner_running);
	rp_compiled_discard();
	/* within one statement, the functions of several roles share the caches on any server */
	if (kind >= ROLE && (kind != FUNCTION || nidentities == 1))
		rp_compiled_enter(user, nidentities > 1 || OidIsValid(caller));
	if (kind == OWNER)
		rp_compiled_enter_table(nidentities > 1 || OidIsValid(caller));
	if (user == RP_PUBLIC_ONLY)
		rp_role_inquiries_discard();
	/* unrelated owners share this role */
	if (user == RP_PUBLIC_ONLY && ncalls == 0)
		rp_leftovers_disown();
	return identity;
}

static void
identity_push(IdentityKind kind, Oid user, bool pins)
{
	bool is_first = kind >= ROLE && first_role() == nidentities;
	Identity *identity;

	if (kind >= ROLE && !is_within_reach(user))
		user = rp_role_lesser(client_role(), user);
	identity = identity_add(kind, user);
	identity->pins = pins;
	identity_open(identity);
	if (is_first && !rp_settings_are_pinned)
		rp_usual_settings_take();
}

/* Declare that the last identity runs the code of a table, although it is not of kind OWNER. */
static void
identity_lend_for_table(void)
{
	identities[nidentities - 1].for_table = true;
	rp_compiled_enter_table(nidentities > 1 || OidIsValid(caller));
}

/* Return whether our code works for a client, or for a function that counts as one. */
static bool
is_for_client(void)
{
	return OidIsValid(caller) || !rp_owners_share_session();
}

/* Return the role that has called our code. */
static Oid
client_role(void)
{
	if (OidIsValid(caller))
		return caller;
	return nidentities > 0 ? identities[0].before_user : GetUserId();
}

/* Return whether this process may switch to a role. See "A client's session" in owner.h. */
static bool
is_within_reach(Oid role)
{
	return !is_for_client() || role == RP_PUBLIC_ONLY || superuser_arg(client_role()) ||
		   rp_role_lesser(client_role(), role) == role;
}

static void
identity_pop(void)
{
	Identity *last = &identities[nidentities - 1];

	Assert(nidentities > 0);
	if (last->settings_level != 0)
		AtEOXact_GUC(false, last->settings_level);
	last->settings_level = 0;
	identity_close(last);
	nidentities--;
	if (nidentities > 0 && identities[nidentities - 1].kind >= ROLE)
		rp_session_user_restore(last->before_session);
	if (nidentities > 0)
		identity_open(&identities[nidentities - 1]);
}

/* In a worker, let session_user be a role, too. */
static void
session_user_lend(Oid role)
{
	if (rp_owners_are_in_worker())
		rp_session_user_lend(role);
}

/* Activate an identity, or reactivate a suspended one. */
static void
identity_open(Identity *identity)
{
	if (identity->kind >= ROLE && identity->kind != FUNCTION)
		session_user_lend(identity->owner);
	SetUserIdAndSecContext(identity->user, identity->security_context);
	if (identity->settings_level == 0 && identity->kind != ITSELF)
		settings_open(identity);
	if (identity->kind == OWNER)
		limit_begin();
}

/*
 * Open a level of settings for an identity. Statements on our own tables depend on the search_path
 * alone.
 */
static void
settings_open(Identity *identity)
{
	identity->settings_level = NewGUCNestLevel();
	if (identity->kind == SUPERUSER)
		rp_setting_lend("search_path", RP_PINNED_SEARCH_PATH);
	else if (identity->pins)
		rp_pinned_settings_lend();
}

/*
 * Deactivate an identity. Its level of settings must stay open if further levels were opened after
 * it, for example by a subtransaction or by a function with a SET clause. It also stays open for a
 * running function, which would otherwise get the settings of its caller back.
 */
static void
identity_close(Identity *identity)
{
	rp_compiled_discard();
	if (identity->kind == OWNER && limited)
		rp_time_limit_end(RP_NO_TIME_LIMIT);
	if (identity->settings_level != 0 && identity->began_in == ncalls)
	{
		int level = NewGUCNestLevel();
		bool last = level == identity->settings_level + 1;

		AtEOXact_GUC(false, last ? identity->settings_level : level);
		if (last)
			identity->settings_level = 0;
	}
	GetUserIdAndSecContext(&identity->user, &identity->security_context);
	SetUserIdAndSecContext(identity->before_user, identity->before_context);
}

static void
limit_begin(void)
{
	if (limited)
		(void) rp_time_limit_begin(rp_change_timeout_ms);
}

/* Transaction callback: forget all identities, which an abort has deactivated. */
static void
transaction_ended(XactEvent event, void *arg)
{
	(void) arg;
	if (event != XACT_EVENT_COMMIT && event != XACT_EVENT_ABORT && event != XACT_EVENT_PREPARE)
		return;
	if (nidentities > 0)
		rp_compiled_discard();
	nidentities = 0;
	rp_session_user_end(keeps_session && event == XACT_EVENT_COMMIT);
	if (limited && event == XACT_EVENT_ABORT)
		(void) rp_time_limit_stop();
	if (was_owner && rp_settings_are_pinned)
		LockReleaseSession(USER_LOCKMETHOD);
	was_owner = false;
}

/*
 * Subtransaction callback: forget the identities that the aborted subtransaction has activated.
 * Remove the time limit if no owner is left. If the limit was stopped because of the ERROR, it
 * restarts for the remaining owner.
 */
static void
subtransaction_ended(SubXactEvent event, SubTransactionId subtransaction, SubTransactionId parent,
					 void *arg)
{
	int before = nidentities;
	bool is_owner;

	(void) parent;
	(void) arg;
	if (event != SUBXACT_EVENT_ABORT_SUB)
		return;
	while (nidentities > 0 && identities[nidentities - 1].subtransaction >= subtransaction)
		nidentities--;
	if (nidentities < before)
	{
		rp_compiled_discard();
		rp_session_user_restore(identities[nidentities].before_session);
	}
	is_owner = nidentities > 0 && identities[nidentities - 1].kind == OWNER;
	if (is_owner && !rp_time_limit_is_set())
		limit_begin();
	else if (!is_owner && limited && nidentities < before)
		rp_time_limit_leave(RP_NO_TIME_LIMIT);
}
