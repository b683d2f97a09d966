/*
 * key_notes.c
 *	  The values of foreign keys that apply has to check before its commit.
 *
 * A foreign key can come to be violated in two ways: a child gets a new reference, or a value
 * leaves the parent. Both lead to the same question, namely whether the value has a parent. It can
 * only be answered when all rows are written, because the constraint may be deferred, and because
 * the server deletes a parent before its children. So row.c notes the values here, and
 * conflict/orphans.c checks them.
 *
 * Values stay usable if the transaction goes on to rewrite or truncate a table, unlike TIDs.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/datum.h"
#include "utils/rel.h"
#include "utils/resowner.h"

#include "rows/key_notes.h"
#include "rows/transaction.h"
#include "server/compat_values.h"
#include "support/scratch.h"

/* Notes move to the tuple store in pieces of this size. */
#define PIECE_BYTES (64 * 1024)
/* The fields of RpKeyNote after its value. */
#define PLACE_BYTES (sizeof(RpKeyNote) - offsetof(RpKeyNote, table))

bool rp_notes_are_wanted = false;
RpNotes rp_notes;

RpKeyNotes *
rp_key_notes_of(const RpForeignKey *key)
{
	const ListCell *cell;
	MemoryContext old;
	RpKeyNotes *notes;

	foreach(cell, rp_notes.keys)
	{
		if (((RpKeyNotes *) lfirst(cell))->key == key->oid)
			return lfirst(cell);
	}
	old = MemoryContextSwitchTo(TopTransactionContext);
	notes = palloc0_object(RpKeyNotes);
	notes->key = key->oid;
	rp_notes.keys = lappend(rp_notes.keys, notes);
	MemoryContextSwitchTo(old);
	return notes;
}

static TupleDesc
piece_describe(void)
{
	TupleDesc desc = CreateTemplateTupleDesc(1);

	TupleDescInitBuiltinEntry(desc, 1, "notes", TEXTOID, -1, 0);
	return rp_tupdesc_finish(desc);
}

/* Move the latest notes to the tuple store, which must outlive a subtransaction. */
static void
piece_store(RpNoteList *list)
{
	Datum piece = PointerGetDatum(cstring_to_text_with_len(list->latest.data, list->latest.len));
	bool isnull = false;

	if (list->earlier == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);
		ResourceOwner owner = CurrentResourceOwner;

		CurrentResourceOwner = TopTransactionResourceOwner;
		list->earlier = tuplestore_begin_heap(false, false, work_mem);
		CurrentResourceOwner = owner;
		MemoryContextSwitchTo(old);
	}
	tuplestore_putvalues(list->earlier, piece_describe(), &piece, &isnull);
	pfree(DatumGetPointer(piece));
	resetStringInfo(&list->latest);
	list->last_at = 0;
}

/* Append a note, unless it repeats the last one, as for the lines of an order. */
static void
note_append(RpNoteList *list, const RpForeignKey *key, const RpKeyNote *note)
{
	StringInfo bytes = &list->latest;
	int at = bytes->len;

	if (bytes->data == NULL)
	{
		MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);

		initStringInfo(bytes);
		MemoryContextSwitchTo(old);
	}
	appendStringInfoCharMacro(bytes, (char) note->value.side);
	if (note->value.side == RP_PARENT)
		appendBinaryStringInfoNT(bytes, (const char *) &note->table, PLACE_BYTES);
	for (int i = 0; i < key->n; i++)
	{
		const RpKeyColumn *column = &key->columns[note->value.side][i];
		Datum value = note->value.values[i];
		char *end;

		enlargeStringInfo(bytes, (int) datumEstimateSpace(value, false, column->is_by_value,
														  column->length));
		end = bytes->data + bytes->len;
		datumSerialize(value, false, column->is_by_value, column->length, &end);
		bytes->len = (int) (end - bytes->data);
	}
	if (bytes->len - at == at - list->last_at &&
		memcmp(bytes->data + at, bytes->data + list->last_at, bytes->len - at) == 0)
		bytes->len = at;
	else
		list->last_at = at;
	if (bytes->len >= PIECE_BYTES)
		piece_store(list);
}

/* Lower rp_notes.seen to what the origin of a transaction had applied. */
static void
sender_add(const RpApplyTransaction *txn)
{
	const RpSlotVersion *version = &txn->slot_version;

	if (rp_notes.seen == NULL)
	{
		rp_notes.seen = MemoryContextAlloc(TopTransactionContext, RP_MAX_MEMBERS * sizeof(uint64));
		memset(rp_notes.seen, 0xFF, RP_MAX_MEMBERS * sizeof(uint64));
		rp_notes.senders =
			MemoryContextAllocZero(TopTransactionContext, RP_MAX_MEMBERS * sizeof(uint64));
	}
	/* the deps of an origin only grow */
	if (rp_notes.senders[version->slot] != 0 && rp_notes.senders[version->slot] <= version->seq)
		return;
	rp_notes.senders[version->slot] = version->seq;
	for (int slot = 0; slot < txn->node->nmembers; slot++)
	{
		uint64 seen = p2p_vector_get(txn->deps, &txn->node->members[slot].origin);

		if (slot != version->slot)
			rp_notes.seen[slot] = Min(rp_notes.seen[slot], seen);
	}
}

/* A value with other bytes counts as changed. */
static bool
is_unchanged(const RpKeyEnd *end, TupleTableSlot *old, TupleTableSlot *new)
{
	for (int i = 0; i < end->key->n; i++)
	{
		Form_pg_attribute att = TupleDescAttr(new->tts_tupleDescriptor, end->attnos[i] - 1);
		bool was_null;
		bool is_null;
		Datum before = slot_getattr(old, end->attnos[i], &was_null);
		Datum after = slot_getattr(new, end->attnos[i], &is_null);

		if (was_null != is_null ||
			(!is_null && !datum_image_eq(before, after, att->attbyval, att->attlen)))
			return false;
	}
	return true;
}

void
rp_key_notes_add(RpOpenRelation *open, TupleTableSlot *old, TupleTableSlot *new)
{
	const ListCell *cell;

	foreach(cell, rp_notes_are_wanted ? rp_key_ends(open->rel) : NIL)
	{
		const RpKeyEnd *end = lfirst(cell);
		TupleTableSlot *row = end->side == RP_CHILD ? new : old;
		bool was_sent = end->side == RP_CHILD && open->sent_by != NULL;
		RpKeyNotes *notes;
		RpKeyNote note;

		if (row == NULL || (old != NULL && new != NULL &&is_unchanged(end, old, new)) ||
			!rp_key_value(end, row, &note.value))
			continue;
		if (end->side == RP_PARENT)
		{
			memset(&note.table, 0, PLACE_BYTES);
			note.table = RelationGetRelid(open->rel);
			note.file = open->rel->rd_rel->relfilenode;
			note.tid = row->tts_tid;
			if (end->key->references_key)
				rp_key_notes_shrink(open->rel);
		}
		if (was_sent)
			sender_add(open->sent_by);
		notes = rp_key_notes_of(end->key);
		note_append(was_sent ? &notes->sent : &notes->others, end->key, &note);
	}
}

void
rp_key_notes_add_value(const RpForeignKey *key, const RpKeyValue *value)
{
	Assert(value->side == RP_CHILD);
	note_append(&rp_key_notes_of(key)->others, key, &(RpKeyNote) {*value});
}

void
rp_key_notes_shrink(Relation rel)
{
	MemoryContext old;

	if (!rp_notes_are_wanted || rel->trigdesc == NULL)
		return;
	old = MemoryContextSwitchTo(TopTransactionContext);
	rp_notes.shrunk = list_append_unique_oid(rp_notes.shrunk, RelationGetRelid(rel));
	MemoryContextSwitchTo(old);
}

static void
piece_visit(char *at, int length, const RpForeignKey *key, RpNoteVisit visit, void *arg)
{
	RpScratch scratch = rp_scratch_begin();

	for (const char *end = at + length; at < end;)
	{
		RpKeyNote note = {.value.side = (RpSide) *at++};
		bool isnull;

		CHECK_FOR_INTERRUPTS();
		if (note.value.side == RP_PARENT)
		{
			memcpy(&note.table, at, PLACE_BYTES);
			at += PLACE_BYTES;
		}
		for (int i = 0; i < key->n; i++)
			note.value.values[i] = datumRestore(&at, &isnull);
		visit(&note, arg);
		MemoryContextReset(scratch.memory);
	}
	rp_scratch_end(scratch);
}

void
rp_note_list_take(RpNoteList *list, const RpForeignKey *key, RpNoteVisit visit, void *arg)
{
	RpNoteList taken = *list;

	*list = (RpNoteList) {0};
	if (taken.earlier != NULL)
	{
		TupleTableSlot *slot = MakeSingleTupleTableSlot(piece_describe(), &TTSOpsMinimalTuple);
		bool isnull;

		while (tuplestore_gettupleslot(taken.earlier, true, false, slot))
		{
			struct varlena *piece = PG_DETOAST_DATUM_PACKED(slot_getattr(slot, 1, &isnull));

			piece_visit(VARDATA_ANY(piece), (int) VARSIZE_ANY_EXHDR(piece), key, visit, arg);
		}
		ExecDropSingleTupleTableSlot(slot);
		tuplestore_end(taken.earlier);
	}
	if (taken.latest.data == NULL)
		return;
	piece_visit(taken.latest.data, taken.latest.len, key, visit, arg);
	pfree(taken.latest.data);
}

void
rp_key_notes_end(void)
{
	const ListCell *cell;

	foreach(cell, rp_notes.keys)
	{
		const RpKeyNotes *notes = lfirst(cell);

		if (notes->sent.earlier != NULL)
			tuplestore_end(notes->sent.earlier);
		if (notes->others.earlier != NULL)
			tuplestore_end(notes->others.earlier);
	}
	rp_key_notes_abort();
}

void
rp_key_notes_abort(void)
{
	rp_notes = (RpNotes) {0};
}
