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
#include "support/leftovers.h"

bool
rp_body_check(Node *query)
{
	Oid holder = rp_leftovers_holder();
	ObjectAddress cause;

	if (!(rp_function_is_running() || rp_owner_runs_expression()) || rp_owner_is_catalog())
		return false;
	if (rp_body_has_lent_rights() && rp_query_code_role(query, GetUserId(), &cause) != GetUserId())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("code of a table cannot use %s during replication",
					   getObjectDescription(&cause, false)),
				errdetail("Its owner could run code with the rights of role \"%s\".",
						  GetUserNameFromId(GetUserId(), false)),
				errhint("If you trust that owner, make the calling function SECURITY DEFINER."));
	/* the plans of a nested call stay in the session of its caller */
	return OidIsValid(holder) && holder != GetUserId() &&
		   rp_query_code_role(query, holder, &cause) != holder;
}

void
rp_bodies_plan_relation(PlannerInfo *root, const RelOptInfo *rel)
{
	const ListCell *cell;

	foreach(cell, rel->indexlist)
	{
		List *predicate = lfirst_node(IndexOptInfo, cell)->indpred;

		if (predicate != NIL)
			root->glob->dependsOnRole |= rp_body_check((Node *) predicate);
	}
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
