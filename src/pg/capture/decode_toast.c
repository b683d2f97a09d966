/*
 * decode_toast.c
 *	  Decides how an unchanged TOAST value is sent, and reads it by its pointer if necessary.
 *
 * If an update leaves a TOAST value unchanged, its WAL record contains only the pointer to it. A
 * client writes a note before that record (guard/unchanged_values.c). If the note has the value,
 * decoding keeps only its position, so large values do not fill its memory.
 *
 * A subscription writes no notes. Then capture reads the chunks in the TOAST table.
 *
 * But decoding runs later than the update. By then the row may be deleted and vacuumed, or the
 * table rewritten, truncated or dropped. The server's own detoasting raises an error in these
 * cases, and an error in capture would recur at each restart. So this scan accepts only complete
 * chunks without gaps that have the expected total size, and returns NULL otherwise. A value that
 * it returns is correct: chunks are never updated in place, and the chunks of a value stay until
 * VACUUM has removed all references to it.
 *
 * Locks. Capture must not wait for a lock: the blocker may be waiting for capture, and the deadlock
 * detector cannot see that. So capture takes the locks on the TOAST table and its index only if
 * they are free, with a few retries, and releases them at once. While it holds them, no other
 * session can rewrite or drop the table. Under the locks, capture checks that the files which the
 * historic catalog names still exist.
 *
 * One case remains: a transaction has committed and released its locks, but not yet removed its
 * old files. Reading then raises an error. After the restart of capture, the files are gone, and
 * the value counts as missing.
 *
 * Called by decode.c. All memory is allocated in the caller's CurrentMemoryContext.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/genam.h"
#include "access/heaptoast.h"
#include "access/htup_details.h"
#include "access/toast_internals.h"
#include "access/xlog.h"
#include "catalog/pg_index.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "storage/latch.h"
#include "storage/lmgr.h"
#include "storage/smgr.h"
#include "utils/fmgroids.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "capture/anchors.h"
#include "capture/decode_toast.h"
#include "server/compat_tables.h"
#include "support/wait.h"
#include "wal/wal_read.h"

#define LOCK_TRIES 5
#define LOCK_RETRY_MS 2

static bool lock_if_free(Oid relid, bool may_wait);
static bool relation_files_exist(Relation relation);
static Relation toast_index_open(Relation toast, bool may_wait);
static bool chunks_read(Relation toast, Relation index, Oid value_id, char *into, size_t length);
static bool chunk_copy(HeapTuple tuple, TupleDesc desc, size_t expected, char *into, size_t length);

/* The last note for each column, and its transaction. */
static RpNotedValue noted[MaxHeapAttributeNumber];
static TransactionId noted_by[MaxHeapAttributeNumber];

void
rp_decode_toast_expect(const RpNotedValue *value, TransactionId xid)
{
	noted[value->toast.id.column - 1] = *value;
	noted_by[value->toast.id.column - 1] = xid;
}

static struct varlena *
note_read(const RpCapture *capture, XLogRecPtr lsn)
{
	XLogReaderState *reader = rp_wal_reader_open(lsn);
	struct varlena *value;
	RpWalNote note;

	/* capture may have read the note ahead, from a buffer that the server has reused since */
	XLogFlush(capture->decoding->reader->EndRecPtr);
	if (!rp_wal_record_read(reader, CurrentMemoryContext) || !rp_wal_note_parse(reader, &note) ||
		note.kind != RP_WAL_NOTE_VALUE)
		elog(ERROR, "the WAL has no TOAST value at %X/%X", LSN_FORMAT_ARGS(lsn));
	value = memcpy(palloc(note.length), note.bytes, note.length);
	XLogReaderFree(reader);
	return value;
}

/* Return a value as its TOAST table stores it, or NULL. */
static struct varlena *
table_read(struct varatt_external external, bool may_wait)
{
	Relation toast;
	Relation index = NULL;
	struct varlena *value = NULL;
	size_t length = VARATT_EXTERNAL_GET_EXTSIZE(external);

	if (!lock_if_free(external.va_toastrelid, may_wait))
		return NULL;
	toast = RelationIdGetRelation(external.va_toastrelid);
	if (RelationIsValid(toast) && relation_files_exist(toast))
		index = toast_index_open(toast, may_wait);
	if (index != NULL)
	{
		value = palloc(length + VARHDRSZ);
		if (length + VARHDRSZ < (size_t) external.va_rawsize) /* stored compressed */
			SET_VARSIZE_COMPRESSED(value, length + VARHDRSZ);
		else
			SET_VARSIZE(value, length + VARHDRSZ);
		if (!chunks_read(toast, index, external.va_valueid, VARDATA(value), length))
		{
			pfree(value);
			value = NULL;
		}
		UnlockRelationOid(RelationGetRelid(index), AccessShareLock);
		RelationClose(index);
	}
	if (RelationIsValid(toast))
		RelationClose(toast);
	UnlockRelationOid(external.va_toastrelid, AccessShareLock);
	return value;
}

/* Return the note that transaction xid has written for a value, or NULL. */
static const RpNotedValue *
note_of(const RpAnchorKey *key, int attno, TransactionId xid)
{
	const RpToastId *id = &noted[attno].toast.id;

	return noted_by[attno] == xid && id->toast_table == key->toast_table && id->value == key->value
			   ? &noted[attno]
			   : NULL;
}

/* The hold waits for each transaction that has a reference. So this fails only for another epoch.
 */
static bool
is_held(const RpCapture *capture, const RpReferenceNote *note)
{
	return p2p_origin_equal(&note->origin, &capture->identity.self) && capture->hold.seq != 0 &&
		   note->anchor.seq >= capture->hold.seq && note->anchor.seq <= capture->seq;
}

/*
 * A spool cannot wait for a lock: its transaction is still running, and may hold the lock itself.
 * It gets references only from notes, which the hold waits for. It makes no anchors, because its
 * changes have no numbers yet.
 */
void
rp_decode_toast_resolve(RpCapture *capture, RpDecodeColumn *column, Datum *value, TransactionId xid)
{
	RpUnchanged *sent = &column->unchanged;
	bool is_spooled = capture->spool != NULL;
	struct varatt_external external;
	const RpNotedValue *note;
	struct varlena *stored;
	bool can_refer;

	VARATT_EXTERNAL_GET_POINTER(external, DatumGetPointer(*value));
	sent->key = (RpAnchorKey) {external.va_toastrelid, external.va_valueid, column->type};
	note = note_of(&sent->key, column->attno, xid);
	if (note != NULL && XLogRecPtrIsInvalid(note->lsn) &&
		(note->toast.anchor.seq == 0 || is_held(capture, &note->toast)))
	{
		sent->anchor = note->toast.anchor;
		sent->way = sent->anchor.seq == 0 ? RP_UNCHANGED_OMITTED : RP_UNCHANGED_REFERENCE;
		return;
	}
	capture->repeatable = false; /* the value, or its entry in the cache, may be gone next time */
	can_refer = !is_spooled && rp_anchors_are_possible(capture, column->type);
	/* clients that are faster than capture all write the value */
	if (can_refer && rp_anchor_find(capture->node, &sent->key, capture->seq, &sent->anchor, NULL))
	{
		sent->way = RP_UNCHANGED_REFERENCE;
		return;
	}
	stored = note != NULL && !XLogRecPtrIsInvalid(note->lsn) ? note_read(capture, note->lsn)
															 : table_read(external, !is_spooled);
	sent->anchor.size = (uint32) external.va_rawsize;
	sent->way = stored == NULL ? RP_UNCHANGED_OMITTED
				: can_refer    ? RP_UNCHANGED_ANCHOR
							   : RP_UNCHANGED_SENT;
	if (stored != NULL)
		*value = PointerGetDatum(VARATT_IS_COMPRESSED(stored) ? detoast_attr(stored) : stored);
}

/* Take AccessShareLock if it is free; if may_wait, retry for some milliseconds. */
static bool
lock_if_free(Oid relid, bool may_wait)
{
	for (int i = 0; i < LOCK_TRIES; i++)
	{
		if (ConditionalLockRelationOid(relid, AccessShareLock))
			return true;
		if (!may_wait)
			break;
		CHECK_FOR_INTERRUPTS();
		(void) WaitLatch(NULL, WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, LOCK_RETRY_MS,
						 rp_wait_event(RP_WAIT_TABLE_LOCK));
	}
	return false;
}

/* Does the file that the historic catalog names exist, and contain blocks? */
static bool
relation_files_exist(Relation relation)
{
	return smgrexists(RelationGetSmgr(relation), MAIN_FORKNUM) &&
		   RelationGetNumberOfBlocks(relation) > 0;
}

/* Open and lock the valid index of a TOAST table; NULL if there is none, or it is locked. */
static Relation
toast_index_open(Relation toast, bool may_wait)
{
	List *indexes = RelationGetIndexList(toast);
	ListCell *cell;
	Relation result = NULL;

	foreach(cell, indexes)
	{
		Oid relid = lfirst_oid(cell);
		Relation index;

		if (!lock_if_free(relid, may_wait))
			continue;
		index = RelationIdGetRelation(relid);
		if (RelationIsValid(index) && index->rd_index->indisvalid && relation_files_exist(index))
		{
			result = index;
			break;
		}
		if (RelationIsValid(index))
			RelationClose(index);
		UnlockRelationOid(relid, AccessShareLock);
	}
	list_free(indexes);
	return result;
}

/* Read all chunks of a value in order; false unless they have exactly length bytes in total. */
static bool
chunks_read(Relation toast, Relation index, Oid value_id, char *into, size_t length)
{
	SnapshotData snapshot;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;
	size_t chunks = 0;
	bool complete = true;

	ScanKeyInit(&key, (AttrNumber) 1, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(value_id));
	rp_toast_snapshot_init(&snapshot);
	scan = systable_beginscan_ordered(toast, index, &snapshot, 1, &key);
	while (complete && (tuple = systable_getnext_ordered(scan, ForwardScanDirection)) != NULL)
	{
		CHECK_FOR_INTERRUPTS();
		complete = chunk_copy(tuple, RelationGetDescr(toast), chunks, into, length);
		chunks++;
	}
	systable_endscan_ordered(scan);
	return complete && chunks == ((length - 1) / TOAST_MAX_CHUNK_SIZE) + 1;
}

/* Copy one chunk to its place; false if it is not the expected one, or does not have its size. */
static bool
chunk_copy(HeapTuple tuple, TupleDesc desc, size_t expected, char *into, size_t length)
{
	bool seq_null;
	bool data_null;
	int32 seq = DatumGetInt32(fastgetattr(tuple, 2, desc, &seq_null));
	Pointer chunk = DatumGetPointer(fastgetattr(tuple, 3, desc, &data_null));
	size_t offset = expected * TOAST_MAX_CHUNK_SIZE;
	size_t size;

	if (seq_null || data_null || seq < 0 || (size_t) seq != expected || offset >= length)
		return false;
	if (VARATT_IS_EXTERNAL(chunk) || VARATT_IS_COMPRESSED(chunk))
		return false;
	size = VARSIZE_ANY_EXHDR(chunk);
	if (size != Min(TOAST_MAX_CHUNK_SIZE, length - offset))
		return false;
	memcpy(into + offset, VARDATA_ANY(chunk), size);
	return true;
}
