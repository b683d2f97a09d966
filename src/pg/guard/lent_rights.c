/*
 * lent_rights.c
 *	  Keeps code from escaping a restriction because we run it as a lesser role.
 *
 * A lesser role has fewer memberships. But a membership can also take rights away: by a restrictive
 * policy, a user mapping, or a condition in a view, trigger or constraint. Only the reading of a
 * plain table depends on privileges alone.
 *
 * So RP_PUBLIC_ONLY can use a relation in no other way. If other code of a table does that with the
 * relation of another owner, the condition can be in a function. So the functions that are called
 * from then on must act as on a single server (support/function_owner.c).
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "utils/acl.h"
#include "utils/lsyscache.h"
#include "utils/rls.h"

#include "guard/lent_rights.h"
#include "support/catalog.h"
#include "support/owner.h"

static bool
are_lent(void)
{
	return GetUserId() == RP_PUBLIC_ONLY || (rp_owner_lender() == RP_LENT_BY_TABLE && !superuser());
}

static bool
is_plain(Oid relation)
{
	char kind = get_rel_relkind(relation);

	return kind != RELKIND_VIEW && kind != RELKIND_FOREIGN_TABLE &&
		   check_enable_rls(relation, InvalidOid, true) == RLS_NONE;
}

/* Return whether a relation, a partition of it, or a part of these can call a function of users. */
static bool
has_functions(Oid relation)
{
	static RpStatement query = {
		"SELECT FROM (SELECT $1 UNION ALL SELECT relid FROM pg_partition_tree($1)) tree (id),"
		" LATERAL (SELECT 'pg_class'::regclass, id UNION ALL SELECT classid, objid FROM pg_depend"
		"  WHERE refclassid = 'pg_class'::regclass AND refobjid = id AND deptype IN ('a', 'i'))"
		"  part (classid, objid) JOIN pg_depend USING (classid, objid)"
		" WHERE refclassid = ANY ('{pg_proc,pg_operator,pg_type}'::regclass[]) LIMIT 1",
		SPI_OK_SELECT, .is_generic = true};
	RpArg arg = rp_arg_oid(relation);

	return rp_statement_execute(&query, &arg, 1) > 0;
}

static void
use_check(Oid relation, bool writes)
{
	if (relation < FirstNormalObjectId || (!writes && is_plain(relation)))
		return;
	if (GetUserId() == RP_PUBLIC_ONLY)
		ereport(
			ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			errmsg("code of unrelated owners cannot use \"%s\" in this way",
				   get_rel_name(relation)),
			errdetail("It can only read tables without row-level security."),
			errhint(
				"Give the table and its parts one owner, or make the function SECURITY DEFINER."));
	if (!rp_restriction_is_noted() && !has_privs_of_role(GetUserId(), rp_table_owner(relation)) &&
		has_functions(relation))
		rp_restriction_note();
}

void
rp_lent_rights_guard(const List *range_table)
{
	const ListCell *cell;

	foreach(cell, are_lent() ? range_table : NIL)
	{
		const RangeTblEntry *entry = lfirst(cell);

		/* outside of a function, a write is a statement of our own */
		use_check(entry->relid, entry->rellockmode >= RowExclusiveLock && rp_function_is_running());
	}
}

void
rp_lent_rights_utility(RpUtilityCall *call)
{
	const TruncateStmt *truncate = (const TruncateStmt *) call->planned->utilityStmt;
	const ListCell *cell;

	foreach(cell, IsA(truncate, TruncateStmt) && are_lent() ? truncate->relations : NIL)
		use_check(RangeVarGetRelid(lfirst(cell), NoLock, true), true);
	rp_utility_continue(call);
}
