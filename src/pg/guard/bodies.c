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
 * A body may read any table. But the planner evaluates parts of its indexes, constraints and
 * statistics. So it gets no right that the code of this table lacks.
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "miscadmin.h"
#include "optimizer/optimizer.h"
#include "storage/sinval.h"
#include "utils/memutils.h"

#include "guard/bodies.h"
#include "support/code_role.h"
#include "support/hash_table.h"
#include "support/leftovers.h"

typedef struct TreeRole
{
	Oid table;
	Oid role; /* from rp_code_role_of_tree() */
} TreeRole;

/* It is valid until this process changes an object, or gets an invalidation message. */
static HTAB *tree_roles = NULL;
static uint64 tree_roles_at; /* SharedInvalidMessageCounter */

static void
tree_roles_forget(void)
{
	hash_destroy(tree_roles);
	tree_roles = NULL;
}

/* A query on a partitioned table is planned for each call, so the result is cached. */
static Oid
tree_role(Oid table)
{
	TreeRole *entry;

	if (tree_roles == NULL || tree_roles_at != SharedInvalidMessageCounter)
	{
		tree_roles_forget();
		tree_roles = rp_hash_make("replp2p roles of tables", TopMemoryContext, 16, sizeof(Oid),
								  sizeof(TreeRole));
		tree_roles_at = SharedInvalidMessageCounter;
	}
	if ((entry = hash_search(tree_roles, &table, HASH_FIND, NULL)) == NULL)
	{
		Oid role = rp_code_role_of_tree(table);

		entry = hash_search(tree_roles, &table, HASH_ENTER, NULL);
		entry->role = role;
	}
	return entry->role;
}

/* Return whether the present query comes from code of users. */
static bool
is_in_body(void)
{
	return (rp_function_is_running() || rp_owner_runs_expression()) && !rp_owner_is_catalog();
}

void
rp_body_plan_begin(Query *query, RpOwner *before)
{
	Oid role = GetUserId();
	List *relations;
	List *other_objects;
	bool has_policies;
	ListCell *cell;

	before->changed = false;
	if (!is_in_body() || !rp_body_has_lent_rights())
		return;
	extract_query_dependencies((Node *) query, &relations, &other_objects, &has_policies);
	foreach(cell, relations)
	{
		if (lfirst_oid(cell) >= FirstNormalObjectId)
			role = rp_role_lesser(role, tree_role(lfirst_oid(cell)));
	}
	if (role == GetUserId())
		return;
	rp_functions_begin(before);
	rp_functions_lower(role);
}

bool
rp_body_check(Node *query)
{
	Oid holder = rp_leftovers_holder();
	ObjectAddress cause;

	if (!is_in_body())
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
	else if (access == OAT_POST_CREATE || access == OAT_POST_ALTER || access == OAT_DROP)
		tree_roles_forget();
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
