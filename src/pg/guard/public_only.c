/*
 * public_only.c
 *	  Restricts the queries of code that runs as RP_PUBLIC_ONLY.
 *
 * That user is a member of no role. But a membership can also take rights away: by a restrictive
 * policy, or by a condition in a view, trigger or constraint. So such code can only read, and only
 * relations whose rows are the same for all roles.
 *
 * Called by hooks.c.
 */
#include "postgres.h"

#include "catalog/pg_class.h"
#include "miscadmin.h"
#include "nodes/parsenodes.h"
#include "utils/lsyscache.h"
#include "utils/rls.h"

#include "guard/public_only.h"
#include "support/owner.h"

void
rp_public_only_guard(const List *range_table)
{
	const ListCell *cell;

	if (likely(GetUserId() != RP_PUBLIC_ONLY))
		return;
	foreach(cell, range_table)
	{
		const RangeTblEntry *entry = lfirst(cell);

		if (entry->relid < FirstNormalObjectId)
			continue;
		if (entry->rellockmode >= RowExclusiveLock ||
			get_rel_relkind(entry->relid) == RELKIND_VIEW ||
			check_enable_rls(entry->relid, InvalidOid, true) != RLS_NONE)
			ereport(
				ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("code of unrelated owners cannot use \"%s\" in this way",
					   get_rel_name(entry->relid)),
				errdetail(
					"It cannot write, and it cannot read views or tables with row-level security."),
				errhint("Give the table and its parts one owner, or make the function SECURITY "
						"DEFINER."));
	}
}
