/*
 * session_user.c
 *	  Lets session_user be another role than that of the process.
 *
 * Policies and SECURITY DEFINER functions ask for session_user, so it must not be the superuser of
 * a worker. An assumed role stays until the next role or the end of the transaction, so a series of
 * rows pays only once. Apply also keeps it after a commit, but only for code of the same owner.
 * Commands and our own statements must not see it, because they may drop or rename that role.
 *
 * Called by actor.c, which chooses the role.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "miscadmin.h"

#include "rights/session_user.h"
#include "server/setting_records.h"

static RpSessionUser own;     /* valid while session_user is another role */
static RpSessionUser assumed; /* that other role */
static bool is_kept = false;  /* it is left over from an earlier transaction */

static void session_user_set(RpSessionUser to);
static void settings_fix(void);

RpSessionUser
rp_session_user_assumed(void)
{
	return assumed;
}

void
rp_session_user_assume(Oid role)
{
	Oid present = GetSessionUserId();

	if (present == role)
		return;
	/* the server remembers superuser_arg() for one role only, so ask about the assumed role last */
	if (!OidIsValid(own.role))
		own = (RpSessionUser) {present, present == BOOTSTRAP_SUPERUSERID || superuser_arg(present)};
	assumed = (RpSessionUser) {role, superuser_arg(role)};
	session_user_set(assumed);
}

void
rp_session_user_restore(RpSessionUser before)
{
	if (before.role == assumed.role)
		return;
	assumed = before;
	session_user_set(OidIsValid(before.role) ? before : own);
}

void
rp_session_user_end(bool keep)
{
	is_kept = keep && OidIsValid(assumed.role);
	if (is_kept)
		return;
	rp_session_user_restore((RpSessionUser) {InvalidOid});
	own.role = InvalidOid;
}

void
rp_session_user_recheck(Oid owner)
{
	if (!is_kept)
		return;
	is_kept = false;
	if (owner != assumed.role || superuser_arg(owner) != assumed.is_superuser)
		rp_session_user_restore((RpSessionUser) {InvalidOid});
}

void
rp_session_user_become(Oid role)
{
	settings_fix();
	own.role = assumed.role = InvalidOid;
	if (OidIsValid(role))
		SetSessionAuthorization(role, superuser_arg(role));
	else
		SetSessionAuthorization(BOOTSTRAP_SUPERUSERID, true);
}

/* Change session_user and is_superuser, and leave the current user as it is. */
static void
session_user_set(RpSessionUser to)
{
	Oid user;
	int context;

	GetUserIdAndSecContext(&user, &context);
	SetUserIdAndSecContext(user, 0);
	SetSessionAuthorization(to.role, to.is_superuser);
	SetUserIdAndSecContext(user, context);
}

/* The server allows SET SESSION AUTHORIZATION to any role in a session that a superuser has begun.
 */
static void
settings_fix(void)
{
	rp_setting_freeze("session_authorization");
	rp_setting_freeze("role");
}
