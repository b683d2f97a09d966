/*
 * table_files.c
 *	  Empties a table whose rows the same transaction stores again.
 *
 * TRUNCATE would refuse a table to which a foreign key refers, and would fire triggers.
 *
 * Relies on: ExecuteTruncateGuts() in PostgreSQL's tablecmds.c only gives a table and its TOAST
 * table new files, builds their indexes, and writes one record for logical decoding.
 *
 * If a server differs: a reloaded table has old entries in its indexes, or its subscribers get its
 * rows twice.
 *
 * Test: "Triggers" in t/schema/reloads.pl.
 */
#include "postgres.h"

#include "access/heapam_xlog.h"
#include "access/table.h"
#include "access/xact.h"
#include "access/xlog.h"
#include "access/xloginsert.h"
#include "catalog/index.h"
#include "commands/tablecmds.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/bufmgr.h"
#include "storage/predicate.h"
#include "utils/rel.h"

#include "server/table_files.h"

static void
file_renew(Oid table)
{
	Relation rel = table_open(table, AccessExclusiveLock);

#if PG_VERSION_NUM >= 160000
	RelationSetNewRelfilenumber(rel, RELPERSISTENCE_PERMANENT);
#else
	RelationSetNewRelfilenode(rel, RELPERSISTENCE_PERMANENT);
#endif
	table_close(rel, NoLock);
}

/* Subscribers of this server will get the new rows as inserts. */
static void
truncate_log(Oid table)
{
	xl_heap_truncate record = {.dbId = MyDatabaseId, .nrelids = 1};

	XLogBeginInsert();
	XLogRegisterData((char *) &record, SizeOfHeapTruncate);
	XLogRegisterData((char *) &table, sizeof(table));
	XLogSetRecordFlags(XLOG_INCLUDE_ORIGIN);
	(void) XLogInsert(RM_HEAP_ID, XLOG_HEAP_TRUNCATE);
}

void
rp_table_files_renew(Oid table)
{
	Relation rel = table_open(table, AccessExclusiveLock);
	ReindexParams params = {0};

	Assert(rel->rd_rel->relkind == RELKIND_RELATION && RelationIsPermanent(rel));
	if (RelationGetNumberOfBlocks(rel) > 0)
	{
		CheckTableNotInUse(rel, "ALTER TABLE");
		TransferPredicateLocksToHeapRelation(rel);
		file_renew(table);
		if (OidIsValid(rel->rd_rel->reltoastrelid))
			file_renew(rel->rd_rel->reltoastrelid);
#if PG_VERSION_NUM >= 170000
		(void) reindex_relation(NULL, table, REINDEX_REL_PROCESS_TOAST, &params);
#else
		(void) reindex_relation(table, REINDEX_REL_PROCESS_TOAST, &params);
#endif
		pgstat_count_truncate(rel);
		truncate_log(table);
		CommandCounterIncrement();
	}
	table_close(rel, NoLock);
}
