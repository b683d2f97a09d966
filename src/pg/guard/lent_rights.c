/*
 * lent_rights.c
 *	  Keeps code from escaping a restriction because we run it as RP_PUBLIC_ONLY.
 *
 * That role has no memberships. But a membership can also take rights away, by a condition such as
 * NOT pg_has_role('guests', 'member'). Such a condition can be in any expression or function. So we
 * do not look for conditions. Instead, each question about the current user is an error:
 *
 *	  current_user, session_user	 the server finds no name for the role
 *	  pg_has_role() and the like	 support/role_inquiry.c
 *	  policies and user mappings	 the server chooses them by role. So this role can use a
 *									 relation only by reading a plain table
 *
 * Any other lesser role is one whose objects the caller owns, so the caller can run code as that
 * role anyway.
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "storage/lockdefs.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rls.h"

#include "guard/lent_rights.h"
#include "support/owner.h"
#include "support/role_inquiry.h"

#define ONE_OWNER_HINT \
	"Give the table and its parts one owner, or make the function SECURITY DEFINER."

/* Identifies the memory of a query that RP_PUBLIC_ONLY has started. It is compared by address. */
static const char started_mark[] = "with the privileges of PUBLIC";

static bool
is_plain(Oid relation)
{
	char kind = get_rel_relkind(relation);

	return kind != RELKIND_VIEW && kind != RELKIND_FOREIGN_TABLE &&
		   check_enable_rls(relation, InvalidOid, true) == RLS_NONE;
}

void
rp_lent_rights_guard(const List *range_table)
{
	const ListCell *cell;

	foreach(cell, GetUserId() == RP_PUBLIC_ONLY ? range_table : NIL)
	{
		const RangeTblEntry *entry = lfirst(cell);
		/* outside of a function, a write is a statement of our own */
		bool writes = entry->rellockmode >= RowExclusiveLock && rp_function_is_running();

		if (entry->relid >= FirstNormalObjectId && (writes || !is_plain(entry->relid)))
			ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
					errmsg("code of unrelated owners cannot use \"%s\" in this way",
						   get_rel_name(entry->relid)),
					errdetail("It can only read tables without row-level security."),
					errhint(ONE_OWNER_HINT));
	}
}

void
rp_lent_rights_started(QueryDesc *query)
{
	if (GetUserId() == RP_PUBLIC_ONLY)
		MemoryContextSetIdentifier(query->estate->es_query_cxt, started_mark);
}

void
rp_lent_rights_run(const QueryDesc *query)
{
	if ((GetUserId() == RP_PUBLIC_ONLY) != (query->estate->es_query_cxt->ident == started_mark))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("code of unrelated owners cannot use a cursor together with another role"),
				errhint(ONE_OWNER_HINT));
}

void
rp_lent_rights_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id, void *arg)
{
	if (access != OAT_FUNCTION_EXECUTE || !rp_is_role_inquiry(object) || rp_owner_is_catalog())
		return;
	if (GetUserId() == RP_PUBLIC_ONLY)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("code of unrelated owners cannot call %s() for the current user",
					   get_func_name(object)),
				errdetail("It runs as no role, with the privileges of PUBLIC."),
				errhint(ONE_OWNER_HINT));
	rp_role_inquiry_note();
	if (rp_public_only_is_on_stack())
		rp_role_inquiries_discard();
}

/* PL/pgSQL would not prepare a discarded cast again for functions, once a DO block has done so. */
void
rp_lent_rights_utility(RpUtilityCall *call)
{
	const Node *statement = call->planned->utilityStmt;

	if ((IsA(statement, DoStmt) && rp_public_only_is_on_stack()) ||
		(IsA(statement, TruncateStmt) && GetUserId() == RP_PUBLIC_ONLY))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("code of unrelated owners cannot run %s",
					   IsA(statement, DoStmt) ? "DO" : "TRUNCATE"),
				errhint("Give the table and its parts one owner."));
	rp_utility_continue(call);
}
