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
 * A variable or a literal checks a domain without a query (support/domain_watch.c). That is refused
 * only if a condition could use the rights.
 *
 * A body may read any table. But the planner evaluates parts of its indexes, constraints and
 * statistics. So it gets no right that the code of this table lacks. The executor has the rights of
 * the body again. So the plan leaves out what would make it evaluate such a part.
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/namespace.h"
#include "catalog/pg_am.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "storage/sinval.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/partcache.h"
#include "utils/plancache.h"

#include "guard/bodies.h"
#include "support/code_role.h"
#include "support/domain_watch.h"
#include "support/function_owner.h"
#include "support/hash_table.h"
#include "support/leftovers.h"
#include "support/pinned_settings.h"

typedef struct TreeRole
{
	Oid table;
	Oid role; /* from rp_code_role_of_tree() */
} TreeRole;

/* A condition that `author` has chosen runs as `lender`. */
typedef struct Loan
{
	Oid lender;
	Oid author;
} Loan;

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

static void
object_refuse(const ObjectAddress *object)
{
	ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			errmsg("code of a table cannot use %s during replication",
				   getObjectDescription(object, false)),
			errdetail("Its owner could run code with the rights of role \"%s\".",
					  GetUserNameFromId(GetUserId(), false)),
			errhint("If you trust that owner, make the calling function SECURITY DEFINER."));
}

bool
rp_body_check(Node *query)
{
	Oid holder = rp_leftovers_holder();
	ObjectAddress cause;

	if (!is_in_body())
		return false;
	if (rp_body_has_lent_rights() && rp_query_code_role(query, GetUserId(), &cause) != GetUserId())
		object_refuse(&cause);
	/* the plans of a nested call stay in the session of its caller */
	return OidIsValid(holder) && holder != GetUserId() &&
		   rp_query_code_role(query, holder, &cause) != holder;
}

static bool
entry_check(RangeTblEntry *entry)
{
	return rp_body_check((Node *) &(Query) {T_Query, .rtable = list_make1(entry)});
}

static void
write_check(Oid table)
{
	RangeTblEntry entry = {T_RangeTblEntry, .relid = table, .rellockmode = RowExclusiveLock};

	(void) entry_check(&entry);
}

/* Callback of check_functions_in_node(). */
static bool
call_lends_rights(Oid function, void *arg)
{
	const Loan *loan = arg;

	return rp_function_lends_rights(function, loan->lender, loan->author);
}

/* A value that a condition makes can have a domain of the lender, with any conditions. */
static bool
condition_lends_rights(Node *node, void *loan)
{
	return node != NULL && (check_functions_in_node(node, call_lends_rights, loan) ||
							rp_node_checks_domains(node) ||
							expression_tree_walker(node, condition_lends_rights, loan));
}

/* The plans of a nested call stay in the session of its caller, who can have other rights. */
static void
plan_bind_to_role(PlannerInfo *root)
{
	root->glob->dependsOnRole |= rp_leftovers_holder() != GetUserId();
}

/* Return whether the author of a table's parts lacks a right of the body that plans a query. */
static bool
author_is_lesser(Oid table)
{
	return rp_body_has_lent_rights() &&
		   rp_role_lesser(GetUserId(), tree_role(table)) != GetUserId();
}

/*
 * Return whether the scan of an index can evaluate a part of it that uses rights. A bitmap scan
 * evaluates the predicate. That can call any function, because the server has only checked what
 * was left of it after simplification. SP-GiST loads and simplifies the expressions of the index,
 * and so can the access method of an extension.
 */
static bool
index_lends_rights(const IndexOptInfo *index, Oid table)
{
	return (index->indexprs != NIL &&
			(index->relam == SPGIST_AM_OID || index->relam >= FirstNormalObjectId)) ||
		   condition_lends_rights((Node *) index->indpred, &(Loan) {GetUserId(), tree_role(table)});
}

static void
indexes_limit(PlannerInfo *root, RelOptInfo *rel, Oid table)
{
	ListCell *cell;

	foreach(cell, rel->indexlist)
	{
		const IndexOptInfo *index = lfirst(cell);

		if (index->indpred == NIL && index->indexprs == NIL)
			continue;
		if (index->indpred != NIL)
			root->glob->dependsOnRole |= rp_body_check((Node *) index->indpred);
		plan_bind_to_role(root);
		if (author_is_lesser(table) && index_lends_rights(index, table))
			rel->indexlist = foreach_delete_current(rel->indexlist, cell);
	}
}

/* To prune partitions, the executor may have to load and simplify their key again. */
static void
pruning_limit(PlannerInfo *root, Oid table)
{
	Relation rel = table_open(table, NoLock);
	bool has_expressions = get_partition_exprs(RelationGetPartitionKey(rel)) != NIL;

	table_close(rel, NoLock);
	if (!has_expressions)
		return;
	plan_bind_to_role(root);
	if (author_is_lesser(table))
		rp_setting_lend("enable_partition_pruning", "off");
}

void
rp_bodies_plan_relation(PlannerInfo *root, RelOptInfo *rel)
{
	RangeTblEntry *entry = root->simple_rte_array[rel->relid];

	if (!is_in_body())
		return;
	/* the query has not named it, if it is a child */
	if (entry->relkind == RELKIND_FOREIGN_TABLE)
		root->glob->dependsOnRole |= entry_check(entry);
	indexes_limit(root, rel, entry->relid);
	if (entry->relkind == RELKIND_PARTITIONED_TABLE)
		pruning_limit(root, entry->relid);
}

static bool
domain_lends_rights(Oid domain, List *conditions, Oid lender)
{
	Loan loan = {lender, RP_PUBLIC_ONLY};

	/* most conditions are safe with any author, which saves the search */
	if (!condition_lends_rights((Node *) conditions, &loan))
		return false;
	loan.author = rp_object_code_role(TypeRelationId, domain, lender);
	return loan.author != lender && condition_lends_rights((Node *) conditions, &loan);
}

static bool
domain_visit(Oid domain, List *conditions)
{
	Oid holder = rp_leftovers_holder();

	if (!is_in_body() || rp_owner_lender() != RP_LENT_BY_TABLE)
		return true;
	if (rp_body_has_lent_rights() && domain_lends_rights(domain, conditions, GetUserId()))
		object_refuse(&(ObjectAddress) {TypeRelationId, domain});
	/* PL/pgSQL would let the caller of a nested function use what that has prepared */
	return !rp_function_is_running() || holder == GetUserId() ||
		   !domain_lends_rights(domain, conditions, holder);
}

/* Return whether a function simplifies the expressions of a relation. No hook says which one. */
static bool
loads_expressions(Oid function)
{
	return function == F_PG_GET_PARTITION_CONSTRAINTDEF ||
		   function == F_PG_INDEX_COLUMN_HAS_PROPERTY || function == F_BRIN_SUMMARIZE_NEW_VALUES ||
		   function == F_BRIN_SUMMARIZE_RANGE;
}

static void
loading_check(Oid function)
{
	if (rp_body_has_lent_rights())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("code of a table cannot call %s() during replication",
					   get_func_name(function)),
				errdetail("It evaluates expressions that can belong to any role."),
				errhint("If you trust the owner of that relation, make the calling function "
						"SECURITY DEFINER."));
	/* PL/pgSQL would let other roles use the prepared call */
	if (rp_owners_share_session())
		rp_domains_discard();
}

static void
call_check(Oid function)
{
	if (loads_expressions(function) && is_in_body())
		loading_check(function);
	if (rp_owners_share_session())
		rp_domains_prepared(domain_visit);
}

void
rp_bodies_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id, void *arg)
{
	if (access == OAT_FUNCTION_EXECUTE)
		call_check(object);
	else if (access == OAT_TRUNCATE)
		write_check(object);
	else if (access == OAT_POST_CREATE || access == OAT_POST_ALTER || access == OAT_DROP)
		tree_roles_forget();
}

/*
 * If a DO block prepares a discarded cast again, PL/pgSQL goes on using the old state of that cast
 * in functions. domain_visit() would not see it. So discard the cast once more.
 */
static void
block_run(RpUtilityCall *call)
{
	PG_TRY();
	{
		rp_utility_continue(call);
	}
	PG_CATCH();
	{
		ResetPlanCache();
		PG_RE_THROW();
	}
	PG_END_TRY();
	ResetPlanCache();
}

/* In a command such as REFRESH or ANALYZE, the server switches only current_user to the owner. */
static void
command_run(RpUtilityCall *call)
{
	RpOwner before;

	rp_functions_begin_several(&before);
	rp_utility_continue(call);
	rp_function_end_keeping(&before);
}

void
rp_bodies_utility(RpUtilityCall *call)
{
	Node *statement = call->planned->utilityStmt;

	if (IsA(statement, CallStmt))
		(void) rp_body_check((Node *) ((CallStmt *) statement)->funcexpr);
	if (IsA(statement, CopyStmt) && ((CopyStmt *) statement)->is_from && rp_function_is_running())
		write_check(RangeVarGetRelid(((CopyStmt *) statement)->relation, AccessShareLock, false));
	if (IsA(statement, DoStmt) && rp_owner_lender() == RP_LENT_BY_TABLE)
		block_run(call);
	else if (!IsA(statement, CallStmt) && is_in_body() && rp_body_has_lent_rights())
		command_run(call);
	else
		rp_utility_continue(call);
}
