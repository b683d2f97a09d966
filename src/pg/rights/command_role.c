/*
 * command_role.c
 *	  Runs a command as the role that has sent it.
 *
 * The functions that the command calls get the rights of that role, as they did on its origin. If
 * the role is a superuser, those of ordinary roles do not (calls.c).
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "commands/trigger.h"
#include "miscadmin.h"

#include "rights/actor.h"
#include "rights/command_role.h"
#include "rights/compiled.h"
#include "rights/leftovers.h"
#include "rights/session_user.h"
#include "support/depend.h"

void
rp_role_begin(Oid role, bool restricted, RpOwner *before)
{
	before->changed = true;
	rp_actor_push(
		(RpActor) {restricted ? RP_AS_ROLE : RP_AS_UNRESTRICTED_ROLE, role, .pins = true});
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
	Assert(rp_actor_last()->kind == RP_AS_UNRESTRICTED_ROLE);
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
}

void
rp_owner_begin_session(Oid relation, RpOwner *before)
{
	Oid owner = rp_object_owner(RelationRelationId, relation);

	if (!OidIsValid(owner))
		elog(ERROR, "cache lookup failed for relation %u", relation);
	before->changed = true;
	rp_actor_push((RpActor) {RP_AS_BUILDER, GetUserId(), .session = owner});
}
