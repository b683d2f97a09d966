/*
 * bodies.c
 *	  Keeps the body of a table's function from passing its lent rights on to another role.
 *
 * On a single server, such a function has the rights of the writer. Here, each writer can have it
 * run as the table's owner. If its body uses a view, a domain or a default argument of that writer,
 * the server evaluates these with the owner's rights.
 *
 * support/code_role.c chooses a lesser role for such parts of a table. But pg_depend does not show
 * what a body uses, and the function is running when its names are looked up. So the query is
 * refused.
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "miscadmin.h"

#include "guard/bodies.h"
#include "support/code_role.h"

bool
rp_body_check(Node *query)
{
	ObjectAddress cause;

	if (!rp_function_is_running() || rp_owner_is_catalog() ||
		superuser_arg(rp_query_code_role(query, BOOTSTRAP_SUPERUSERID, &cause)))
		return false;
	if (rp_owner_lender() == RP_LENT_BY_TABLE && !rp_is_inside_definer() &&
		rp_query_code_role(query, GetUserId(), &cause) != GetUserId())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("code of a table cannot use %s during replication",
					   getObjectDescription(&cause, false)),
				errdetail("Its owner could run code with the rights of role \"%s\".",
						  GetUserNameFromId(GetUserId(), false)),
				errhint("If you trust that owner, make the calling function SECURITY DEFINER."));
	return true;
}

void
rp_bodies_utility(RpUtilityCall *call)
{
	Node *statement = call->planned->utilityStmt;

	if (IsA(statement, CallStmt))
		(void) rp_body_check((Node *) ((CallStmt *) statement)->funcexpr);
	rp_utility_continue(call);
}
