/*
 * views.c
 *	  Copies the rows of materialized views.
 *
 * pg_dump would refresh them. But a query runs the views, policies, domains and statistics of many
 * roles with the rights of one, and can take any time. So a join runs none, and takes the sponsor's
 * rows. If these cannot be stored here, the view stays empty: its owner must not stop a join.
 */
#include "postgres.h"

#include "access/table.h"
#include "catalog/namespace.h"
#include "commands/matview.h"
#include "utils/lsyscache.h"

#include "join/schema/schema.h"
#include "join/schema/views.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "query/sql_command.h"
#include "support/attempt.h"
#include "support/pinned_settings.h"
#include "transfer/key_table.h"
#include "transfer/receive_table.h"

typedef struct View
{
	RpJoin *join;
	Oid relid;
} View;

/* Callback of rp_attempt_any(). */
static void
view_copy(void *arg)
{
	const View *view = arg;
	Relation rel = table_open(view->relid, AccessExclusiveLock);
	P2pCopy *copy = palloc_object(P2pCopy);

	rp_join_table_clear(view->relid);
	rp_join_request(copy, P2P_COPY_VIEW_ROWS, rel);
	copy->end_block = P2P_COPY_TO_END;
	(void) rp_join_copy_rows(view->join, copy, rel);
	SetMatViewPopulatedState(rel, true);
	table_close(rel, NoLock);
	rp_join_reindex(view->relid);
}

void
rp_join_views_copy(RpJoin *join, const List *statements)
{
	const ListCell *cell;

	foreach(cell, statements)
	{
		const RefreshMatViewStmt *refresh =
			(RefreshMatViewStmt *) ((RpJoinStatement *) lfirst(cell))->tree;
		ErrorData *error;

		if (!IsA(refresh, RefreshMatViewStmt))
			continue;
		error = rp_attempt_any(view_copy,
							   &(View) {join, RangeVarGetRelid(refresh->relation, NoLock, false)});
		if (error == NULL)
			continue;
		rp_join_answer_skip(join);
		ereport(WARNING,
				errmsg("could not copy materialized view \"%s\": %s", refresh->relation->relname,
					   error->message),
				errhint("Run REFRESH MATERIALIZED VIEW later. The join continues."));
	}
}

void
rp_join_view_outdate(Oid relid)
{
	Relation rel;

	if (get_rel_relkind(relid) != RELKIND_MATVIEW)
		return;
	rel = table_open(relid, AccessExclusiveLock);
	SetMatViewPopulatedState(rel, false);
	table_close(rel, NoLock);
}
