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

#include "catalog/namespace.h"
#include "miscadmin.h"

#include "guard/bodies.h"
#include "support/code_role.h"

bool
rp_body_check(Node *query)
{
	Oid author = rp_function_author();
	ObjectAddress cause;

	/* with lent rights, a function has at most those of its owner */
	if (!rp_function_is_running() || rp_owner_is_catalog() ||
		rp_query_code_role(query, author, &cause) == author)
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

static void
write_check(Oid table)
{
	RangeTblEntry entry = {T_RangeTblEntry, .relid = table, .rellockmode = RowExclusiveLock};

	(void) rp_body_check((Node *) &(Query) {T_Query, .rtable = list_make1(&entry)});
}

void
rp_bodies_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id, void *arg)
{
	if (access == OAT_TRUNCATE)
		write_check(object);
}

void
rp_bodies_utility(RpUtilityCall *call)
{
	Node *statement = call->planned->utilityStmt;

	if (IsA(statement, CallStmt))
		(void) rp_body_check((Node *) ((CallStmt *) statement)->funcexpr);
	if (IsA(statement, CopyStmt) && ((CopyStmt *) statement)->is_from && rp_function_is_running())
		write_check(RangeVarGetRelid(((CopyStmt *) statement)->relation, AccessShareLock, false));
	rp_utility_continue(call);
}
