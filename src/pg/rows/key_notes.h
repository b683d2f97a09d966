/*
 * key_notes.h
 *	  The values of foreign keys that apply has to check before its commit.
 */
#ifndef RP_ROWS_KEY_NOTES_H
#define RP_ROWS_KEY_NOTES_H

#include "postgres.h"

#include "lib/stringinfo.h"
#include "utils/tuplestore.h"

#include "rows/foreign_keys.h"
#include "rows/relation.h"

/* A value whose parent may be missing. */
typedef struct RpKeyNote
{
	RpKeyValue value;
	/* for a value of RP_PARENT: where the row that had it was stored */
	Oid table;
	Oid file;
	ItemPointerData tid;
} RpKeyNote;

/* Some notes: the latest in memory, and earlier ones in a file if they are many. */
typedef struct RpNoteList
{
	StringInfoData latest;
	Tuplestorestate *earlier;
	int last_at; /* offset of the last note in `latest` */
} RpNoteList;

/* The notes for one foreign key. */
typedef struct RpKeyNotes
{
	Oid key;
	RpNoteList sent;   /* references for which the origin of the row had a parent */
	RpNoteList others; /* all other references, and the values that have left the parent */
} RpKeyNotes;

/* All notes of the local transaction. */
typedef struct RpNotes
{
	List *keys;      /* RpKeyNotes * */
	List *shrunk;    /* OIDs of the referenced tables that may have lost a key */
	uint64 *seen;    /* by slot: all origins of `sent` had applied this seq; NULL: none is noted */
	uint64 *senders; /* by slot: the earliest transaction that `seen` accounts for, or 0 */
} RpNotes;

/* Set by apply and its parallel workers. Other writers of rows make no notes. */
extern bool rp_notes_are_wanted;
/* In TopTransactionContext. */
extern RpNotes rp_notes;

/* Note that `old` is replaced by `new`. One of them is NULL for an insert or a delete. */
void rp_key_notes_add(RpOpenRelation *open, TupleTableSlot *old, TupleTableSlot *new);
/* Return the notes for a key. */
RpKeyNotes *rp_key_notes_of(const RpForeignKey *key);
/* Note a reference that has to be looked up. */
void rp_key_notes_add_value(const RpForeignKey *key, const RpKeyValue *value);
/* Note that a key of a table is deleted, or has lost a conflict. It need not have had a row. */
void rp_key_notes_shrink(Relation rel);

static inline bool
rp_note_list_is_empty(const RpNoteList *list)
{
	return list->latest.len == 0 && list->earlier == NULL;
}

/* Gets a note in memory that is reset afterwards. */
typedef void (*RpNoteVisit)(const RpKeyNote *note, void *arg);

/* Empty a list, and visit its notes. The visitor can cause further ones. */
void rp_note_list_take(RpNoteList *list, const RpForeignKey *key, RpNoteVisit visit, void *arg);
/* Forget all notes, before the commit. */
void rp_key_notes_end(void);
/* The same after an abort. */
void rp_key_notes_abort(void);

#endif /* RP_ROWS_KEY_NOTES_H */
