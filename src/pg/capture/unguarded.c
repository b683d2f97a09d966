/*
 * unguarded.c
 *	  Finds the changes that were made while the server ran without the library.
 *
 * Somebody can remove replp2p from shared_preload_libraries. The slot then keeps the WAL, but
 * nothing checks what clients write. A gap is the WAL between two runs with the library:
 *
 *	  ... | shutdown checkpoint | start, writes, shutdown | start | capture allows writes | ...
 *		  ^ begin												  ^ end
 *
 * Each restart has a gap, which normally contains no change of a user's table. Its end is stored
 * before the node accepts a write. Its begin is the first record after the previous gap that marks
 * a shutdown, or the end of a recovery. Capture stores that when it reads the record.
 *
 * A change in a gap is sent like any other, and health() asks to compare its table. If the WAL
 * lacks the old row of a table without a key, capture stops (unsendable.c).
 *
 * But only the leader may change its tables. Such a change has not waited for a majority, and can
 * be concurrent with the leader's, so that only a part of its transaction would win. Capture stops
 * before it. The node then joins again (rejoin/automatic.c). In a group with a leader, that moves
 * its unsent writes to the conflict history (join/differences/resend.c).
 *
 * The files "gaps" and "unguarded" are arrays of Gap and of Table (support/versioned_file.h). Only
 * capture writes them. If one is damaged, any table may have been changed.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "replication/slot.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "capture/unguarded.h"
#include "node/names.h"
#include "node/progress/leadership.h"
#include "node/status/faults.h"
#include "support/small_file.h"
#include "support/versioned_file.h"
#include "tables/writable_label.h"
#include "wal/barrier.h"

#define GAPS_FILE "gaps"
#define TABLES_FILE "unguarded"
/* Only a prepared transaction keeps the WAL of so many starts. The oldest gap is dropped then. */
#define MAX_GAPS 1024
/* If more tables are changed, one entry without a table stands for all. */
#define MAX_TABLES 1024

typedef struct Gap
{
	XLogRecPtr begin; /* 0 = not read yet */
	XLogRecPtr end;
} Gap;

typedef struct Table
{
	uint64 relation;
	XLogRecPtr gap_end; /* of the last gap in which it was changed */
	TimestampTz found_at;
} Table;

static Gap gaps[MAX_GAPS]; /* in the order of the WAL */
static int ngaps = 0;
static Table tables[MAX_TABLES];
static int ntables = 0;

static void table_note(Oid relation, const Gap *gap);

/* Read the file of the tables, and return their number. */
static int
tables_read(Table *into, bool *is_damaged)
{
	int n = rp_entries_read(MyDatabaseId, TABLES_FILE, into, sizeof(Table), MAX_TABLES);

	if (!(*is_damaged = n == RP_ENTRIES_DAMAGED))
		return Max(n, 0);
	into[0] = (Table) {InvalidOid, InvalidXLogRecPtr, GetCurrentTimestamp()};
	return 1;
}

static void
gaps_write(void)
{
	rp_entries_write(MyDatabaseId, GAPS_FILE, gaps, ngaps * sizeof(Gap));
}

void
rp_unguarded_open(bool is_first)
{
	int stored = rp_entries_read(MyDatabaseId, GAPS_FILE, gaps, sizeof(Gap), MAX_GAPS);
	bool is_damaged;
	XLogRecPtr end;

	ntables = tables_read(tables, &is_damaged);
	ngaps = Max(stored, 0);
	if (is_damaged || stored == RP_ENTRIES_DAMAGED)
	{
		ereport(WARNING, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("file \"%s\" is damaged",
					   rp_file_path(MyDatabaseId, is_damaged ? TABLES_FILE : GAPS_FILE)),
				errhint("Compare all tables with replp2p.verify()."));
		table_note(InvalidOid, &(Gap) {.end = rp_barrier_insert()});
		gaps_write();
	}
	if (!is_first)
		return;
	end = rp_barrier_insert();
	ngaps = 0;
	for (int i = stored == MAX_GAPS ? 1 : 0; i < stored; i++)
	{
		if (gaps[i].end > MyReplicationSlot->data.restart_lsn && gaps[i].end < end)
			gaps[ngaps++] = gaps[i];
	}
	/* without a file, earlier starts can be those of a release that did not store them */
	gaps[ngaps++] = (Gap) {stored < 0 ? end : InvalidXLogRecPtr, end};
	gaps_write();
}

/* Return the first gap that ends after a position, or NULL. */
static Gap *
gap_after(XLogRecPtr lsn)
{
	Gap *found = NULL;

	for (int i = ngaps - 1; i >= 0 && gaps[i].end > lsn; i--)
		found = &gaps[i];
	return found;
}

void
rp_unguarded_follow(XLogReaderState *reader)
{
	Gap *gap = gap_after(reader->ReadRecPtr);

	if (gap == NULL || !XLogRecPtrIsInvalid(gap->begin))
		return;
	gap->begin = reader->ReadRecPtr;
	gaps_write();
}

/* Store that a table was changed in a gap. */
static void
table_note(Oid relation, const Gap *gap)
{
	int i = 0;

	while (i < ntables && tables[i].relation != relation && tables[i].relation != InvalidOid)
		i++;
	if (i < ntables && tables[i].gap_end >= gap->end)
		return;
	tables[i] =
		(Table) {i < MAX_TABLES - 1 ? relation : InvalidOid, gap->end, GetCurrentTimestamp()};
	ntables = Max(ntables, i + 1);
	rp_entries_write(MyDatabaseId, TABLES_FILE, tables, ntables * sizeof(Table));
}

void
rp_unguarded_check(RpNode *node, Relation table, XLogRecPtr lsn)
{
	const Gap *gap = gap_after(lsn);

	/* our workers write to our own tables before clients may */
	if (likely(gap == NULL) || XLogRecPtrIsInvalid(gap->begin) || lsn < gap->begin ||
		strcmp(get_namespace_name(RelationGetNamespace(table)), RP_SCHEMA) == 0)
		return;
	if (rp_election(node).state == P2P_ELECTION_FREE ||
		rp_is_writable_anywhere(RelationGetRelid(table)))
	{
		table_note(RelationGetRelid(table), gap);
		return;
	}
	rp_node_fault_set(node, RP_FAULT_UNGUARDED, true);
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("table \"%s\" was changed while the server ran without replp2p",
				   RelationGetRelationName(table)),
			errdetail("The group has a leader, so the change does not count."),
			errhint("This node takes it back. See replp2p.health()."));
}

const char *
rp_unguarded_tables_sql(void)
{
	Table *stored = palloc_array(Table, MAX_TABLES);
	bool is_damaged;
	int n = tables_read(stored, &is_damaged);
	StringInfo rows = makeStringInfo();

	for (int i = 0; i < n; i++)
		appendStringInfo(rows, "%s(%u::oid, timestamptz '2000-01-01 UTC' + interval '%lld us')",
						 i > 0 ? ", " : "", (Oid) stored[i].relation,
						 (long long) stored[i].found_at);
	pfree(stored);
	if (n <= 0)
		return "SELECT NULL::regclass, now() WHERE false";
	return psprintf(
		"SELECT t.relation, found_at FROM replp2p.tables t, (VALUES %s) u (id, found_at)"
		" WHERE t.replicated AND id IN (t.relation, 0)",
		rows->data);
}
