/*
 * needed.c
 *	  Finds out whether a command needs an index that is not built yet.
 *
 * No list of commands says that. The command runs, and it has needed the index in two cases:
 *
 *	  - It has locked the table, and fails as the server does when it finds no valid index. Examples
 *		are a foreign key, USING INDEX, and CLUSTER ON.
 *	  - It succeeds, and the index has got a task that it cannot fulfill: it is the replica
 *		identity, or a partition. Or another index on the same columns has become a partition in its
 *		place.
 *
 * The transaction is then rolled back. If it has entered the index itself, its next attempt builds
 * the index at once. Otherwise its commands fail before they ask for a lock, until the index is
 * built. So such a transaction interrupts a build once at most (rp_pending_yield()).
 *
 * A command that drops the index or rewrites the table does not need it.
 *
 * Called by receive.c. For the commands of clients, send/publish.c checks the second case.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "node/lifecycle/blockers.h"
#include "node/workers/worker.h"
#include "schema/run/needed.h"

/* An index that is not built yet. */
typedef struct Unbuilt
{
	RpSchemaEntry
		*entry;   /* that has entered it; only its identity, to_build and built_on are set */
	int64 tasks;  /* before the command */
	bool is_used; /* it has more tasks afterwards */
} Unbuilt;

/* What the transaction that apply is retrying has needed. In TopMemoryContext. */
static struct
{
	P2pOrigin author;
	int64 xid;
	List *at_once; /* the numbers of its own commands */
	List *awaited; /* the OIDs of older indexes */
	bool has_failed;
} needs;

static int64 tasks_count(Oid index);
static bool is_locked(Oid table);
static bool is_retried(const RpSchemaEntry *entry);
static void unbuilt_refuse(Oid index, const char *cause);

List *
rp_unbuilt_indexes(void)
{
	MemoryContext caller = CurrentMemoryContext;
	List *indexes = NIL;
	RpCatalog catalog;
	ListCell *cell;
	uint64 n;

	if (!rp_catalog_has_row("schema_states"))
		return NIL;
	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT author_id, author_epoch, xid, number, indexrelid, indrelid"
					   " FROM replp2p.schema_states JOIN pg_index ON indexrelid = to_build"
					   " WHERE state <> 'ignored' AND NOT indisvalid ORDER BY position",
					   SPI_OK_SELECT, NULL, 0);
	MemoryContextSwitchTo(caller);
	for (uint64 i = 0; i < n; i++)
	{
		Unbuilt *index = palloc0_object(Unbuilt);

		index->entry = palloc0_object(RpSchemaEntry);
		rp_schema_entry_identify(index->entry, i);
		index->entry->to_build = DatumGetObjectId(rp_column(i, 5));
		index->entry->built_on = DatumGetObjectId(rp_column(i, 6));
		indexes = lappend(indexes, index);
	}
	rp_catalog_close(&catalog);
	foreach(cell, indexes)
		((Unbuilt *) lfirst(cell))->tasks =
			tasks_count(((Unbuilt *) lfirst(cell))->entry->to_build);
	return indexes;
}

/* Count the tasks of an index, and the index partitions on the same columns. 0 if it is gone. */
static int64
tasks_count(Oid index)
{
	static RpStatement tasks = {
		"SELECT FROM pg_index WHERE indexrelid = $1 AND indisreplident"
		" UNION ALL SELECT FROM pg_index i JOIN pg_index alike USING (indrelid)"
		"  JOIN pg_inherits ON inhrelid = alike.indexrelid"
		" WHERE i.indexrelid = $1 AND alike.indkey = i.indkey",
		SPI_OK_SELECT};
	RpArg args[] = {rp_arg_oid(index)};

	return (int64) rp_statement_execute(&tasks, args, lengthof(args));
}

void
rp_needed_check(const List *unbuilt)
{
	Oid used = InvalidOid;
	const ListCell *cell;

	foreach(cell, unbuilt)
	{
		Unbuilt *index = lfirst(cell);

		index->is_used = tasks_count(index->entry->to_build) > index->tasks;
		if (index->is_used)
			used = index->entry->to_build;
	}
	if (OidIsValid(used))
		unbuilt_refuse(used, "");
}

void
rp_needed_note(const RpSchemaEntry *entry, const List *unbuilt)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
	int code = geterrcode();
	bool may_lack_index = code == ERRCODE_INVALID_FOREIGN_KEY ||
						  code == ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE ||
						  code == ERRCODE_FEATURE_NOT_SUPPORTED;
	const ListCell *cell;

	if (!is_retried(entry))
	{
		list_free(needs.at_once);
		list_free(needs.awaited);
		memset(&needs, 0, sizeof(needs));
		needs.author = entry->author;
		needs.xid = entry->xid;
	}
	foreach(cell, unbuilt)
	{
		const Unbuilt *index = lfirst(cell);

		if (!index->is_used && !(may_lack_index && is_locked(index->entry->built_on)))
			continue;
		if (is_retried(index->entry))
			needs.at_once = list_append_unique_int(needs.at_once, index->entry->number);
		else
			needs.awaited = list_append_unique_oid(needs.awaited, index->entry->to_build);
		needs.has_failed = true;
	}
	MemoryContextSwitchTo(old);
}

/* Return whether this transaction has a lock on a table that conflicts with a build. */
static bool
is_locked(Oid table)
{
	RelationData relation = {.rd_lockInfo.lockRelId = {table, MyDatabaseId}};

	return CheckRelationLockedByMe(&relation, ShareUpdateExclusiveLock, true);
}

static bool
is_retried(const RpSchemaEntry *entry)
{
	return p2p_origin_equal(&entry->author, &needs.author) && entry->xid == needs.xid;
}

bool
rp_needed_at_once(const RpSchemaEntry *entry)
{
	return is_retried(entry) && list_member_int(needs.at_once, entry->number);
}

void
rp_needed_built_required(const RpSchemaEntry *entry)
{
	const ListCell *cell;

	if (!is_retried(entry) || needs.awaited == NIL)
		return;
	foreach(cell, rp_unbuilt_indexes())
	{
		Oid index = ((const Unbuilt *) lfirst(cell))->entry->to_build;

		if (!list_member_oid(needs.awaited, index))
			continue;
		needs.has_failed = true;
		unbuilt_refuse(index, rp_blockers_builds_wanted());
	}
}

bool
rp_needed_take_failure(void)
{
	bool has_failed = needs.has_failed;

	needs.has_failed = false;
	return has_failed;
}

static void
unbuilt_refuse(Oid index, const char *cause)
{
	ereport(ERROR, errcode(ERRCODE_OBJECT_IN_USE),
			errmsg("index \"%s\" is not built yet%s", get_rel_name(index), cause),
			rp_in_worker ? errhint("The command runs automatically when it is. "
								   "pg_stat_progress_create_index shows the progress.")
						 : errhint("Run the command again when it is. "
								   "pg_stat_progress_create_index shows the progress."));
}
