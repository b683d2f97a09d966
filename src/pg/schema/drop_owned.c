/*
 * drop_owned.c
 *	  DROP OWNED beside a concurrent GRANT.
 *
 * GRANT takes no schema lock, so each node may get the two commands in another order. Where the
 * GRANT comes second, overlap.c revokes the privilege again, as DROP OWNED has done on the other
 * nodes.
 */
#include "postgres.h"

#include "utils/acl.h"

#include "rights/command_role.h"
#include "rights/owner.h"
#include "schema/drop_owned.h"
#include "support/attempt.h"

typedef struct Revoke
{
	Oid author;
	Oid role;
	const ObjectAddress *object;
} Revoke;

static void
revoke_run(void *arg)
{
	const Revoke *revoke = arg;
	RpOwner before;

	rp_role_begin(revoke->author, true, &before);
	RemoveRoleFromObjectACL(revoke->role, revoke->object->classId, revoke->object->objectId);
	rp_owner_end(&before);
}

static bool
is_denial(int sqlerrcode)
{
	return sqlerrcode == ERRCODE_INSUFFICIENT_PRIVILEGE;
}

void
rp_drop_owned_revoke(Oid author, Oid role, const ObjectAddress *object)
{
	(void) rp_attempt_if(revoke_run, &(Revoke) {author, role, object}, is_denial);
}
