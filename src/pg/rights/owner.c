/*
 * owner.c
 *	  Running code that belongs to the owner of a table. owner.h has the rules.
 *
 * Each function puts one actor on the stack of actor.c, and rp_owner_end() takes it off.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "miscadmin.h"

#include "rights/actor.h"
#include "rights/owner.h"

void
rp_owner_begin(Oid owner, RpOwner *before)
{
	const RpActor *last = rp_actor_last();

	if (!OidIsValid(owner))
		owner = RP_NO_ROLE;
	before->changed = last == NULL || last->kind != RP_AS_OWNER || last->role != owner ||
					  !last->for_table || last->is_guarded || GetUserId() != owner;
	if (before->changed)
		rp_actor_push((RpActor) {RP_AS_OWNER, owner, .pins = true, .for_table = true});
}

void
rp_owner_begin_as_is(Oid owner, RpOwner *before)
{
	before->changed = true;
	rp_actor_push((RpActor) {RP_AS_OWNER, owner, .for_table = true});
}

void
rp_owner_begin_statement(Oid owner, RpOwner *before)
{
	before->changed = true;
	rp_actor_push((RpActor) {RP_AS_ROLE, owner, .pins = true, .for_table = true});
}

void
rp_owner_begin_several(RpOwner *before)
{
	before->changed = true;
	rp_actor_push((RpActor) {RP_AS_OWNER, BOOTSTRAP_SUPERUSERID, .pins = true, .for_table = true,
							 .is_several = true});
}

void
rp_client_begin_pinned(RpOwner *before)
{
	before->changed = true;
	rp_actor_push((RpActor) {RP_AS_OWNER, GetUserId(), .pins = true});
}

void
rp_client_begin_guarded(RpOwner *before)
{
	before->changed = true;
	rp_actor_push((RpActor) {RP_AS_OWNER, rp_client_role(), .for_table = true, .is_guarded = true});
}

void
rp_owner_leave(RpOwner *before)
{
	const RpActor *last = rp_actor_last();

	before->changed = last != NULL && last->kind == RP_AS_OWNER;
	if (before->changed)
		rp_actor_push((RpActor) {RP_AS_ITSELF});
}

void
rp_owner_leave_for_catalog(RpOwner *before)
{
	before->changed = true;
	rp_actor_push((RpActor) {RP_AS_CATALOG, BOOTSTRAP_SUPERUSERID});
}

void
rp_owner_end(const RpOwner *before)
{
	if (before->changed)
		rp_actor_pop();
}
