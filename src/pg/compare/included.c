/*
 * included.c
 *	  Refuses to include a table whose rows differ from those of the group.
 *
 * Nothing that was written to an excluded table is sent later. So the table is compared when it is
 * included. The members that replicate it are equal, so one of them that answers is enough. If all
 * others exclude it, too, this node is the first of those members, and they will compare with it.
 *
 * Only the sums of differences.c are compared. The caller's lock stops apply, so a change that is
 * on its way counts as a difference.
 *
 * Called by sql/exclude_table.c.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"

#include "compare/differences.h"
#include "compare/included.h"
#include "compare/serve.h"
#include "compare/verify.h"

static void table_check(RpComparison *comparison, const List *others);
static int differences_count(RpComparison *comparison, RpOther *other);

void
rp_included_rows_check(RpNode *node, const List *tables)
{
	List *others = rp_members_to_verify(node, -1);
	RpIdentity *me = rp_secret_alloc(sizeof(RpIdentity));
	MemoryContext sessions = CurrentMemoryContext;
	MemoryContext each =
		AllocSetContextCreate(sessions, "replp2p included table", ALLOCSET_DEFAULT_SIZES);
	const ListCell *cell;

	rp_identity_read(MyDatabaseId, me);
	foreach(cell, tables)
	{
		RpComparison comparison = {.node = node,
								   .me = me,
								   .sessions = sessions,
								   .relid = lfirst_oid(cell),
								   .may_count = true};

		MemoryContextSwitchTo(each);
		table_check(&comparison, others);
		MemoryContextSwitchTo(sessions);
		MemoryContextReset(each);
	}
	rp_peers_close(others);
	MemoryContextDelete(each);
}

static void
table_check(RpComparison *comparison, const List *others)
{
	const char *name = get_rel_name(comparison->relid);
	const char *failure = NULL;
	const ListCell *cell;

	foreach(cell, others)
	{
		RpOther *other = lfirst(cell);
		int n = differences_count(comparison, other);

		if (n == 0)
			return;
		if (n > 0)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("cannot include table \"%s\", because it has other rows on node \"%s\"",
						   name, other->name),
					errdetail("What was written while it was excluded is not replicated. A change "
							  "that has not arrived yet counts, too."),
					errhint("Save the rows that only this node has. Call replp2p.include_table() "
							"with copy_from, and then write them again."));
		if (strstr(other->call.error, RP_EXCLUDED_THERE) == NULL)
			failure = psprintf("Node \"%s\": %s", other->name, other->call.error);
	}
	if (failure != NULL)
		ereport(
			ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("cannot include table \"%s\", because it cannot be compared with another node",
				   name),
			errdetail_internal("%s", failure),
			errhint("Try again when that node answers, and has the table."));
}

/* Return a number above 0 if the table differs on a member, or -1 if the member has failed. */
static int
differences_count(RpComparison *comparison, RpOther *other)
{
	int n;

	rp_comparison_begin(comparison);
	do
		n = rp_comparison_ranges(comparison, other, NULL, NULL);
	while (n == 0 && rp_comparison_next(comparison));
	return n;
}
