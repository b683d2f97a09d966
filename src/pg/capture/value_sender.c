/*
 * value_sender.c
 *	  Sends the values of one column to the other nodes, without writing the rows.
 *
 * An update would give each row a new version, and overwrite what other nodes have written
 * meanwhile. So the rows go into replp2p.sent_values instead, as tuples that have only the key and
 * the value. They are deleted there at once. Capture finds them in the WAL, at their place in the
 * transaction. A message in the WAL would not do, because every user can write one.
 *
 * The rows of a reloaded table take the same way, because decoding does not see a rewrite.
 *
 * Called by schema/send/outgoing.c and apply/write/column_values.c.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/table.h"
#include "access/tableam.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "capture/value_sender.h"
#include "query/catalog.h"
#include "server/compat_tables.h"
#include "tables/replica_identity.h"

/* Tuples are collected until they have this size. */
#define CHUNK_BYTES (256 * 1024)

struct RpValueSender
{
	Relation rel;
	AttrNumber column;
	Bitmapset *sent; /* attribute numbers: the key and the column */
	bool *nulls;
	MemoryContext chunk; /* of the next two */
	ArrayBuildState *tuples;
	Size bytes;
	int64 nchunks; /* sent so far */
};

void (*rp_sent_row_check)(Relation rel, TupleTableSlot *row) = NULL;

static void chunk_send(RpValueSender *sender);

RpValueSender *
rp_value_sender_begin(Relation rel, AttrNumber column)
{
	RpValueSender *sender = palloc0_object(RpValueSender);

	sender->rel = rel;
	sender->column = column;
	sender->sent = column == RP_WHOLE_ROWS
					   ? bms_add_range(NULL, 1, RelationGetNumberOfAttributes(rel))
					   : bms_add_member(rp_relation_key(rel), column);
	sender->nulls = palloc_array(bool, RelationGetNumberOfAttributes(rel));
	sender->chunk =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p sent values", ALLOCSET_DEFAULT_SIZES);
	sender->tuples = initArrayResult(BYTEAOID, sender->chunk, false);
	return sender;
}

void
rp_value_sender_add(RpValueSender *sender, TupleTableSlot *row)
{
	TupleDesc desc = RelationGetDescr(sender->rel);
	MemoryContext old = MemoryContextSwitchTo(sender->chunk);
	Datum tuple;

	slot_getallattrs(row);
	if (sender->column == RP_WHOLE_ROWS)
		rp_sent_row_check(sender->rel, row);
	for (int a = 0; a < desc->natts; a++)
		sender->nulls[a] = row->tts_isnull[a] || TupleDescAttr(desc, a)->attisdropped ||
						   !bms_is_member(a + 1, sender->sent);
	/* this has the TOAST values in it, and begins with its length like a bytea */
	tuple = heap_copy_tuple_as_datum(heap_form_tuple(desc, row->tts_values, sender->nulls), desc);
	sender->tuples = accumArrayResult(sender->tuples, tuple, false, BYTEAOID, sender->chunk);
	sender->bytes += VARSIZE(DatumGetPointer(tuple));
	MemoryContextSwitchTo(old);
	if (sender->bytes >= CHUNK_BYTES)
		chunk_send(sender);
}

void
rp_value_sender_end(RpValueSender *sender)
{
	if (sender->bytes > 0 || sender->column == RP_WHOLE_ROWS)
		chunk_send(sender);
	MemoryContextDelete(sender->chunk);
}

void
rp_values_send_all(Oid relid, AttrNumber column)
{
	Relation rel = table_open(relid, NoLock);
	Snapshot snapshot = RegisterSnapshot(GetLatestSnapshot());
	TableScanDesc scan = rp_table_scan_begin(rel, snapshot);
	TupleTableSlot *row = table_slot_create(rel, NULL);
	RpValueSender *sender = rp_value_sender_begin(rel, column);

	while (table_scan_getnextslot(scan, ForwardScanDirection, row))
	{
		CHECK_FOR_INTERRUPTS();
		rp_value_sender_add(sender, row);
	}
	rp_value_sender_end(sender);
	ExecDropSingleTupleTableSlot(row);
	table_endscan(scan);
	UnregisterSnapshot(snapshot);
	table_close(rel, NoLock);
}

static void
chunk_send(RpValueSender *sender)
{
	MemoryContext old = MemoryContextSwitchTo(sender->chunk);
	RpArg args[] = {rp_arg_oid(RelationGetRelid(sender->rel)),
					rp_arg_int8(sender->nchunks++),
					rp_arg_int4(sender->column),
					{BYTEAARRAYOID, makeArrayResult(sender->tuples, sender->chunk), false}};

	(void) rp_catalog_execute("INSERT INTO replp2p." RP_SENT_VALUES " VALUES ($1, $3, $4, $2)",
							  SPI_OK_INSERT, args, lengthof(args));
	(void) rp_catalog_execute("DELETE FROM replp2p." RP_SENT_VALUES
							  " WHERE relation = $1 AND chunk = $2",
							  SPI_OK_DELETE, args, 2);
	MemoryContextSwitchTo(old);
	MemoryContextReset(sender->chunk);
	sender->tuples = initArrayResult(BYTEAOID, sender->chunk, false);
	sender->bytes = 0;
}
