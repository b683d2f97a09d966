/*
 * saved_replicas.c
 *	  Keeps the rows of placed tables while their schema is dropped and created again.
 *
 * A join copies no placed table, and no other node may have these rows. The placement worker later
 * uses them if that is so, and otherwise replaces them. The values are saved as text, because their
 * types get new OIDs.
 *
 * Called by full_resync.c.
 */
#include "postgres.h"

#include "access/table.h"
#include "access/tableam.h"
#include "catalog/pg_type.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/snapmgr.h"
#include "utils/tuplestore.h"

#include "join/rewind/saved_replicas.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "rights/table_role.h"
#include "server/compat_values.h"
#include "support/attempt.h"

/* Further rows of a table go to a temporary file. */
#define MEMORY_KB 1024

#define PLACED \
	"SELECT objoid FROM pg_seclabel WHERE classoid = 'pg_class'::regclass AND provider = " \
	"'replp2p'"

typedef struct Replica
{
	const char *schema;
	const char *name;
	const char *columns;
	bool is_only;
	TupleDesc desc; /* of `rows`: one column, with the text of a row */
	Tuplestorestate *rows;
} Replica;

static const char *
columns_of(Oid table)
{
	RpArg arg = rp_arg_oid(table);

	return rp_catalog_text("SELECT ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = $1"
						   " AND attnum > 0 AND NOT attisdropped ORDER BY attnum)::text",
						   &arg, 1);
}

static MemoryContext
row_memory(void)
{
	return AllocSetContextCreate(CurrentMemoryContext, "replp2p saved row", ALLOCSET_DEFAULT_SIZES);
}

static void
rows_save(Replica *replica, Relation rel)
{
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	TableScanDesc scan = table_beginscan_strat(rel, snapshot, 0, NULL, true, false);
	TupleTableSlot *row = table_slot_create(rel, NULL);
	MemoryContext memory = row_memory();

	while (table_scan_getnextslot(scan, ForwardScanDirection, row))
	{
		MemoryContext old = MemoryContextSwitchTo(memory);
		Datum value = CStringGetTextDatum(
			OidOutputFunctionCall(F_RECORD_OUT, ExecFetchSlotHeapTupleDatum(row)));

		tuplestore_putvalues(replica->rows, replica->desc, &value, &(bool) {false});
		MemoryContextSwitchTo(old);
		MemoryContextReset(memory);
	}
	ExecDropSingleTupleTableSlot(row);
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
}

static Replica *
replica_save(Oid table)
{
	Relation rel = table_open(table, AccessExclusiveLock);
	Replica *replica = palloc_object(Replica);
	TupleDesc desc = CreateTemplateTupleDesc(1);
	RpArg arg = rp_arg_oid(table);

	TupleDescInitEntry(desc, 1, "row", TEXTOID, -1, 0);
	*replica =
		(Replica) {get_namespace_name(RelationGetNamespace(rel)),
				   get_rel_name(table),
				   columns_of(table),
				   rp_catalog_execute(PLACED " AND objoid = $1 AND label ~ '^replicas=1([^0-9]|$)'",
									  SPI_OK_SELECT, &arg, 1) > 0,
				   rp_tupdesc_finish(desc),
				   tuplestore_begin_heap(false, false, MEMORY_KB)};
	rows_save(replica, rel);
	table_close(rel, NoLock);
	return replica;
}

List *
rp_replicas_save(void)
{
	MemoryContext caller = CurrentMemoryContext;
	List *replicas = NIL;
	const List *tables;
	const ListCell *cell;
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	tables =
		rp_column_oids(rp_catalog_run(PLACED
									  " AND label ^@ 'replicas=' AND pg_relation_size(objoid) > 0",
									  SPI_OK_SELECT, NULL, 0),
					   caller);
	rp_catalog_close(&catalog);
	foreach(cell, tables)
		replicas = lappend(replicas, replica_save(lfirst_oid(cell)));
	return replicas;
}

static void
rows_restore(const Replica *replica, Relation rel)
{
	TupleTableSlot *saved = MakeSingleTupleTableSlot(replica->desc, &TTSOpsMinimalTuple);
	TupleTableSlot *row = table_slot_create(rel, NULL);
	MemoryContext memory = row_memory();
	Oid role = rp_table_role(RelationGetRelid(rel), NULL);

	while (tuplestore_gettupleslot(replica->rows, true, false, saved))
	{
		MemoryContext old = MemoryContextSwitchTo(memory);
		char *value = TextDatumGetCString(slot_getattr(saved, 1, &(bool) {false}));
		RpOwner before;

		CHECK_FOR_INTERRUPTS();
		rp_owner_begin(role, &before);
		ExecStoreHeapTupleDatum(OidInputFunctionCall(F_RECORD_IN, value, rel->rd_rel->reltype, -1),
								row);
		rp_owner_end(&before);
		simple_table_tuple_insert(rel, row);
		ExecClearTuple(row);
		MemoryContextSwitchTo(old);
		MemoryContextReset(memory);
	}
	ExecDropSingleTupleTableSlot(row);
	ExecDropSingleTupleTableSlot(saved);
}

/* Callback of rp_attempt_if(). A table that is not placed any more gets the rows of the sponsor. */
static void
replica_restore(void *arg)
{
	const Replica *replica = arg;
	Oid table = rp_table_of(replica->schema, replica->name);
	RpArg oid = rp_arg_oid(table);
	Relation rel;

	if (strcmp(columns_of(table), replica->columns) != 0)
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("the group has no such table with the columns %s", replica->columns));
	if (rp_catalog_execute(PLACED " AND objoid = $1 AND label ^@ 'replicas='", SPI_OK_SELECT, &oid,
						   1) == 0)
		return;
	rel = table_open(table, RowExclusiveLock);
	rows_restore(replica, rel);
	table_close(rel, NoLock);
}

void
rp_replicas_restore(const List *replicas)
{
	const ListCell *cell;

	foreach(cell, replicas)
	{
		Replica *replica = lfirst(cell);
		const ErrorData *error = tuplestore_tuple_count(replica->rows) > 0
									 ? rp_attempt_if(replica_restore, replica, rp_error_is_lasting)
									 : NULL;

		if (error != NULL && replica->is_only)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("could not keep the only replica of table \"%s.%s\": %s",
						   replica->schema, replica->name, error->message),
					errhint(
						"Give the table the name and the columns that it has on the leader, in a "
						"session with SET replp2p.replicate_ddl = off."));
		tuplestore_end(replica->rows);
	}
}
