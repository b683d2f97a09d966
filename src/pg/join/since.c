/*
 * since.c
 *	  Copies only the rows that have changed since the known state of the local tables, instead of
 *	  comparing the tables.
 *
 * A node that was restored from a backup has tables that contain the transactions of a vector, and
 * nothing else (rejoin/steps.c). The sponsor reads in its change logs what the later transactions
 * have changed, up to its snapshot. For each table:
 *
 *	  not changed	 It is equal. The same transactions lead to the same rows on all nodes.
 *	  changed		 The rows with the changed keys are replaced by those of the sponsor. patch.c
 *					 says why the table is equal then, and for which tables that is true.
 *	  otherwise		 The table is compared: differences.c.
 *
 * A placed table is always compared, because this node may not have had a replica of it.
 *
 * To find the changed keys of a table, the sponsor reads all changes twice more. So a table with
 * few rows is compared, too.
 *
 * All tables are compared if the schema has changed since: the same name could mean other rows, and
 * a replayed schema change can empty a table (replay.c). The change logs have the schema changes,
 * except for those that were run by hand. So these logs are not trusted if replp2p.replicate_ddl is
 * off, or if the local schema was different.
 *
 * After an interruption, the next attempt starts over. The tables may then contain transactions
 * beyond the vector, but none that the new snapshot lacks. So the rows that this attempt replaces
 * include all rows that have changed.
 */
#include "postgres.h"

#include "access/table.h"
#include "utils/rel.h"

#include "join/since.h"
#include "join/write.h"
#include "support/settings.h"
#include "transfer/key_table.h"
#include "transfer/list_columns.h"

struct RpSince
{
	RpJoinRows *changed; /* transfer/changed_tables.h */
	int64 nchanges;
	RpJoinRows *by_key; /* tables that can be brought up to date by their keys */
};

RpSince *
rp_since_ask(RpJoin *join)
{
	P2pCopy *copy;
	RpSince *since;
	int last;

	if (join->state == NULL || !rp_replicate_ddl ||
		!p2p_vector_covers(&join->vector, join->state) ||
		rp_join_list(join, P2P_COPY_MISSING_CHANGES)->nrows > 0)
		return NULL;
	copy = palloc0(sizeof(P2pCopy));
	copy->what = P2P_COPY_CHANGED_TABLES;
	copy->after = *join->state;
	since = palloc0_object(RpSince);
	since->changed = rp_join_list_of(join, copy);
	last = since->changed->nrows - 1;
	if (last < 0 || rp_join_value(since->changed, last, RP_LIST_CHANGED_SCHEMA) != NULL)
	{
		ereport(LOG,
				errmsg("comparing all tables, because the sponsor does not know what has changed "
					   "in them since the backup"));
		return NULL;
	}
	since->nchanges = rp_join_number(since->changed, last, RP_LIST_CHANGED_NAME);
	since->by_key = rp_join_list(join, P2P_COPY_SHARED_TABLES);
	ereport(LOG, errmsg("copying what " INT64_FORMAT " changes have done since the backup",
						since->nchanges));
	return since;
}

static bool
is_changed(const RpSince *since, const RpJoinTable *table)
{
	for (int i = 0; i < since->changed->nrows - 1; i++)
	{
		if (strcmp(rp_join_text(since->changed, i, RP_LIST_CHANGED_SCHEMA), table->schema) == 0 &&
			strcmp(rp_join_text(since->changed, i, RP_LIST_CHANGED_NAME), table->name) == 0)
			return true;
	}
	return false;
}

/* Can the table be brought up to date by its keys? */
static bool
is_by_key(const RpSince *since, const RpJoinTable *table)
{
	for (int i = 0; i < since->by_key->nrows; i++)
	{
		if (strcmp(rp_join_text(since->by_key, i, RP_LIST_TABLE_SCHEMA), table->schema) == 0 &&
			strcmp(rp_join_text(since->by_key, i, RP_LIST_TABLE_NAME), table->name) == 0)
			return table->key != NULL;
	}
	return false;
}

bool
rp_since_copy(RpJoin *join, const RpSince *since, const RpJoinTable *table, Oid relid, uint64 *rows)
{
	Relation rel;
	bool done;

	if (since == NULL || table->placed)
		return false;
	if (!is_changed(since, table))
		return true;
	if (!is_by_key(since, table))
		return false;
	rp_join_write_begin(join);
	rel = table_open(relid, RowExclusiveLock);
	done = since->nchanges < rel->rd_rel->reltuples &&
		   rp_join_rows_replace(join, join->state, table->key, rel, rows);
	table_close(rel, NoLock);
	rp_join_write_commit(join);
	return done;
}
