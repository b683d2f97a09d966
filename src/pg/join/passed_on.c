/*
 * passed_on.c
 *	  Copies the privileges that roles without tables have granted, for a node that joins again.
 *
 * Such a role can leave a GRANT unsent, or push it out of schema_log by further commands. Then
 * replay.c cannot make the schemas equal. That must not stop the join, so the group's privileges
 * win. If an owner of tables has caused a difference, the operator decides.
 *
 * Called by differences.c.
 */
#include "postgres.h"

#include "utils/acl.h"

#include "join/acl.h"
#include "join/guard.h"
#include "join/passed_on.h"
#include "join/schema.h"
#include "schema/author.h"
#include "schema/granted.h"
#include "support/catalog.h"
#include "support/hash_table.h"

/* What the two dumps grant and revoke for one relation, as RpJoinStatement *. */
typedef struct Grants
{
	Oid relation;
	List *here;
	List *there;
} Grants;

static void
grants_collect(HTAB *relations, const char *script, bool is_here)
{
	ListCell *cell;

	foreach(cell, rp_join_statements(script))
	{
		const GrantStmt *grant = (GrantStmt *) ((RpJoinStatement *) lfirst(cell))->tree;
		Oid relation;
		Grants *grants;
		bool found;

		if (!IsA(grant, GrantStmt) || !IsA(linitial(grant->objects), RangeVar) ||
			!OidIsValid(relation =
							rp_granted_object(grant, linitial(grant->objects), true).objectId))
			continue;
		grants = hash_search(relations, &relation, HASH_ENTER, &found);
		if (!found)
			*grants = (Grants) {relation};
		if (is_here)
			grants->here = lappend(grants->here, lfirst(cell));
		else
			grants->there = lappend(grants->there, lfirst(cell));
	}
}

static Oid
grantor_of(const RpJoinStatement *statement, Oid relation)
{
	return statement->grantor != NULL ? get_role_oid(statement->grantor, false)
									  : rp_table_owner(relation);
}

/* Return the statements as pairs of grantor and parse tree, which equal() can compare. */
static List *
comparable(const List *statements, Oid relation)
{
	List *pairs = NIL;
	const ListCell *cell;

	foreach(cell, statements)
	{
		const RpJoinStatement *statement = lfirst(cell);

		pairs = lappend(pairs, list_make2(list_make1_oid(grantor_of(statement, relation)),
										  statement->tree));
	}
	return pairs;
}

/* Return those pairs whose grantors have tables. */
static List *
of_owners(const List *pairs)
{
	List *grantors = NIL;
	List *owners = NIL;
	List *found = NIL;
	const ListCell *cell;

	foreach(cell, pairs)
	{
		Oid grantor = linitial_oid(linitial(lfirst(cell)));

		if (!list_member_oid(grantors, grantor) && rp_author_share(grantor) == RP_SHARE_TABLES)
			owners = lappend_oid(owners, grantor);
		grantors = list_append_unique_oid(grantors, grantor);
		if (list_member_oid(owners, grantor))
			found = lappend(found, lfirst(cell));
	}
	return found;
}

/* Return whether the privileges differ, and only in what roles without tables have granted. */
static bool
must_be_taken(const Grants *grants)
{
	List *here = comparable(grants->here, grants->relation);
	List *there = comparable(grants->there, grants->relation);

	return !equal(here, there) && equal(of_owners(here), of_owners(there));
}

/* Undo the local statements, and run those of the sponsor. So the order is the same, too. */
static void
grants_take(const Grants *grants)
{
	ListCell *cell;

	ereport(LOG, errmsg("taking the privileges on %s from the sponsor",
						rp_relation_name(grants->relation)));
	for (int i = list_length(grants->here) - 1; i >= 0; i--)
	{
		const RpJoinStatement *statement = list_nth(grants->here, i);
		GrantStmt inverse = *(GrantStmt *) statement->tree;

		inverse.is_grant = !inverse.is_grant;
		inverse.behavior = DROP_CASCADE;
		rp_join_grant_as(&inverse, grantor_of(statement, grants->relation));
	}
	foreach(cell, grants->there)
	{
		const RpJoinStatement *statement = lfirst(cell);

		rp_join_grant_as((GrantStmt *) statement->tree, grantor_of(statement, grants->relation));
	}
}

bool
rp_join_passed_on_take(const char *here, const char *there)
{
	HTAB *relations =
		rp_hash_make("replp2p grants", CurrentMemoryContext, 64, sizeof(Oid), sizeof(Grants));
	bool any = false;
	HASH_SEQ_STATUS scan;
	const Grants *grants;

	grants_collect(relations, here, true);
	grants_collect(relations, there, false);
	hash_seq_init(&scan, relations);
	while ((grants = hash_seq_search(&scan)) != NULL)
	{
		if (!must_be_taken(grants))
			continue;
		grants_take(grants);
		any = true;
	}
	if (any) /* the new privileges are not for the old rows */
		rp_join_guard_all();
	return any;
}
