/*
 * kept_role.c
 *	  Rolls back a subtransaction of a client, but keeps its SET ROLE.
 *
 * A rollback restores the current user apart from the settings. If the setting "role" is kept, the
 * session would show the role that a login trigger has chosen, and have the rights of the former
 * one.
 *
 * Called by guard/login.c.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "rights/kept_role.h"
#include "server/kept_settings.h"

void
rp_rollback_keeping_role(void)
{
	Oid user;
	int context;

	GetUserIdAndSecContext(&user, &context);
	rp_rollback_keeping_settings();
	SetUserIdAndSecContext(user, context);
}
