/*
 * change_set.h
 *	  A copy of changes from the logs, in one piece of memory that another process can get.
 */
#ifndef RP_APPLY_CHANGE_SET_H
#define RP_APPLY_CHANGE_SET_H

#include "postgres.h"

#include "apply/choose/stream.h"
#include "wal/commit_group_note.h"

#define RP_SET_TABLES 64 /* a set has changes of at most this many tables */

/* A table as one origin describes it. Other origins can have seen other schema changes. */
typedef struct RpSetTable
{
	P2pRelation described;
	int slot;           /* of that origin */
	uint64 description; /* the number that the stream has given it last */
	uint64 name_hash;
	int transaction; /* the first one that changes the table */
	bool may_skip;   /* superseded updates need not be written, and changes can be postponed */
	bool has_inserts;
	Oid relid;       /* set by the process that applies the changes */
	bool has_marks;  /* likewise: its rows are marks of sequences */
	bool is_tracked; /* likewise; never true in a parallel worker */
} RpSetTable;

/* A transaction. Only the used entries of its deps are stored. */
typedef struct RpSetTransaction
{
	P2pBegin begin;
	P2pVector *deps;
	int slot;       /* of its origin */
	int npostponed; /* its changes that are postponed, and not superseded */
} RpSetTransaction;

typedef struct RpSetChange
{
	struct RpSetChange *next;
	P2pTag tag;
	P2pInsertKind insert_kind; /* see P2pItem */
	int table;
	int transaction;
	P2pValue *old_values; /* NULL if the change has no such row */
	P2pValue *new_values;
	bool is_superseded;
	bool is_postponed;         /* a parallel worker writes it after the others */
	struct RpSetChange *since; /* the first update that this one supersedes, or NULL */
	uint64 after;  /* the number of the last earlier commit group with the same key, or 0 */
	RpKeyHash key; /* set by a parallel worker */
} RpSetChange;

/* How much of a set is used. */
typedef struct RpSetExtent
{
	size_t bytes;
	int tables;
	int transactions;
	int changes;
	RpSetChange *last;
} RpSetExtent;

/* All pointers refer to the memory that follows this struct. */
typedef struct RpChangeSet
{
	uintptr_t address; /* at which the pointers are valid */
	size_t size;
	int slot; /* of the origin whose changes are added next */
	RpSetExtent used;
	RpSetChange *first;
	RpSetTransaction transactions[RP_COMMIT_GROUP_MAX];
	RpSetTable tables[RP_SET_TABLES];
} RpChangeSet;

/* Make `size` bytes at `set` an empty set, whose first changes are of the origin in slot. */
void rp_set_init(RpChangeSet *set, size_t size, int slot);
/* Begin another transaction of the origin in set->slot. Returns false if there is no room. */
bool rp_set_add_transaction(RpChangeSet *set, const P2pBegin *begin, const P2pVector *deps);
/*
 * Add an insert, update or delete to the last transaction, if there is one. Values of more than
 * max_value bytes become absent. Returns NULL if there is no room.
 */
RpSetChange *rp_set_add(RpChangeSet *set, const RpStreamChange *change, size_t max_value);
/* Remove all that was added since set->used had this value. */
void rp_set_truncate(RpChangeSet *set, RpSetExtent extent);
/* Make the pointers of a set valid after its used bytes were copied to another address. */
void rp_set_relocate(RpChangeSet *set);

static inline RpSlotVersion
rp_set_version(const RpSetTransaction *transaction)
{
	return (RpSlotVersion) {(uint16) transaction->slot, transaction->begin.seq,
							transaction->begin.stamp};
}

/* Return the address of something that is in `set`, in a copy of that set. */
static inline void *
rp_set_in_copy(const RpChangeSet *set, RpChangeSet *copy, const void *pointer)
{
	return pointer == NULL ? NULL : (char *) copy + ((uintptr_t) pointer - set->address);
}

#endif /* RP_APPLY_CHANGE_SET_H */
