/*
 * log_lookup.c
 *	  Finds one stored row of a transaction in a change log.
 *
 * A transaction can be read only from its start. If each of its rows has a conflict, that would
 * take quadratic time. So the rows of a large transaction that is needed often are copied to a
 * temporary file. Their places in that file take 24 bytes of memory for each change. The same
 * holds for a transaction near the end of a long batch, such as the last update of a hot row.
 *
 * A copy reaches twice as far as the row that is wanted. It is made when the lookups in the log
 * have cost as much. If there is no room for it, they go on.
 *
 * A row in the file is its array of P2pValue, followed by the bytes of these values.
 *
 * Called by logged_row.c and references.c.
 */
#include "postgres.h"

#include "storage/fd.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "rights/owner.h"
#include "support/attempt.h"
#include "support/hash_table.h"
#include "support/monotonic.h"
#include "versions/kept_batches.h"
#include "versions/log_lookup.h"
#include "versions/step.h"

/* The first changes of a transaction are always read from the log, unless they are large. */
#define NEAR_CHANGES 128
#define NEAR_BYTES (128 * UINT64CONST(1024))
/* To copy a change costs about as much as to pass it this many times. */
#define COPY_COST 16
#define LARGE_ROW 4096
#define KEPT_US (10 * USECS_PER_SEC)

typedef struct Place
{
	const P2pRelation *table; /* NULL: the change has stored no row */
	off_t offset;
	int length;
} Place;

/* A large transaction that was needed lately. */
typedef struct Copy
{
	uint64 version[3]; /* hash key: slot, seq and stamp */
	uint64 passed;     /* changes that lookups have read in the log since the last copy */
	uint64 read_bytes; /* by the last such lookup */
	uint64 skipped;    /* changes of other transactions that each lookup reads first */
	int64 used_us;
	MemoryContext memory; /* of the following; NULL: they are not set */
	P2pVector *deps;
	List *tables;   /* P2pRelation * */
	Place *places;  /* by the number of the change */
	uint64 nplaces; /* 0 while the copy is incomplete */
	File file;
	off_t size;
} Copy;

typedef struct Lookup
{
	RpNode *node;
	const RpSlotVersion *version;
	uint64 number;
	Copy *copy;
	RpRowVisit visit;
	void *arg;
	bool as_sent; /* then the stamp of the version is 0, so the transaction has a copy of its own */
	uint64 read_bytes;
	uint64 skipped;
} Lookup;

static HTAB *copies = NULL;

static void
copy_clear(Copy *copy)
{
	if (copy->file > 0)
		FileClose(copy->file);
	if (copy->memory != NULL)
		MemoryContextDelete(copy->memory);
	memset(&copy->memory, 0, sizeof(Copy) - offsetof(Copy, memory));
}

/* Return the entry of a transaction, or NULL. action is HASH_FIND or HASH_ENTER. */
static Copy *
copy_search(const RpSlotVersion *version, HASHACTION action)
{
	Copy new = {{version->slot, version->seq, (uint64) version->stamp}};
	Copy *copy;
	bool found;

	if (copies == NULL)
		copies = rp_hash_make("replp2p log lookups", TopMemoryContext, 16, sizeof(new.version),
							  sizeof(Copy));
	copy = hash_search(copies, new.version, action, &found);
	if (copy == NULL)
		return NULL;
	if (!found)
		*copy = new;
	copy->used_us = rp_monotonic_us();
	return copy;
}

/* Return the copy's own description of a table. Call this in its memory. */
static const P2pRelation *
table_keep(Copy *copy, const P2pRelation *described)
{
	size_t size = described->ncolumns * sizeof(P2pColumn);
	P2pRelation *kept;
	ListCell *cell;

	foreach(cell, copy->tables)
	{
		if (p2p_relation_equal(lfirst(cell), described))
			return lfirst(cell);
	}
	kept = palloc_object(P2pRelation);
	*kept = *described;
	kept->columns = memcpy(palloc(size), described->columns, size);
	copy->tables = lcons(kept, copy->tables);
	return kept;
}

/* Enter the place of a row that was just appended to the file. */
static void
place_add(Copy *copy, const RpPassItem *item, int length)
{
	MemoryContext old = MemoryContextSwitchTo(copy->memory);

	if (copy->tables == NIL)
		*copy->deps = *item->deps;
	copy->places[item->number] =
		(Place) {table_keep(copy, rp_pass_described(item->table)), copy->size, length};
	copy->size += length;
	MemoryContextSwitchTo(old);
}

static size_t
bytes_of(const P2pValue *value)
{
	return p2p_kind_has_data(value->kind) ? value->length : 0;
}

/* Log pass callback: append a row to the copy. */
static bool
row_write(const RpPassItem *item, void *arg)
{
	const Lookup *lookup = arg;
	Copy *copy = lookup->copy;
	const P2pValue *values = item->new_values;
	StringInfoData row;
	uint32 n;

	if (item->number >= 2 * lookup->number)
		return false;
	if (values == NULL)
		return true;
	n = rp_pass_described(item->table)->ncolumns;
	initStringInfo(&row);
	appendBinaryStringInfo(&row, (const char *) values, (int) (n * sizeof(P2pValue)));
	for (uint32 i = 0; i < n; i++)
	{
		if (bytes_of(&values[i]) > 0)
			appendBinaryStringInfo(&row, (const char *) values[i].data, (int) values[i].length);
	}
	if (FileWrite(copy->file, row.data, row.len, copy->size, WAIT_EVENT_BUFFILE_WRITE) != row.len)
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not write file \"%s\": %m", FilePathName(copy->file)));
	place_add(copy, item, row.len);
	return true;
}

static bool
transaction_visit(Lookup *lookup, RpPassVisit visit)
{
	return (lookup->as_sent ? rp_log_pass_one_as_sent
							: rp_log_pass_one)(lookup->node, lookup->version->slot,
											   lookup->version->seq, visit, lookup);
}

/* Callback of rp_attempt_if(): make the copy for a lookup. */
static void
copy_fill(void *arg)
{
	Lookup *lookup = arg;
	Copy *copy = lookup->copy;

	copy_clear(copy);
	copy->passed = copy->read_bytes = 0;
	copy->memory =
		AllocSetContextCreate(TopMemoryContext, "replp2p log lookup", ALLOCSET_SMALL_SIZES);
	copy->deps = MemoryContextAlloc(copy->memory, sizeof(P2pVector));
	copy->places = MemoryContextAllocExtended(copy->memory, 2 * lookup->number * sizeof(Place),
											  MCXT_ALLOC_HUGE | MCXT_ALLOC_ZERO);
	copy->file = OpenTemporaryFile(true);
	if (transaction_visit(lookup, row_write))
		copy->nplaces = 2 * lookup->number;
}

/* Return whether an error is about memory, the disk, or temp_file_limit. */
static bool
lacks_room(int sqlerrcode)
{
	return ERRCODE_TO_CATEGORY(sqlerrcode) == ERRCODE_INSUFFICIENT_RESOURCES;
}

/* Return whether a copy has the wanted change. Make one if that pays. */
static bool
copy_prepare(Lookup *lookup)
{
	Copy *copy = lookup->copy =
		copy_search(lookup->version, lookup->number > NEAR_CHANGES ? HASH_ENTER : HASH_FIND);

	if (copy != NULL && lookup->number >= copy->nplaces)
	{
		copy->passed += lookup->number + copy->skipped;
		/* to copy large rows costs hardly more than to read them */
		if ((copy->passed >= COPY_COST * (2 * lookup->number + copy->skipped) ||
			 copy->read_bytes / lookup->number > LARGE_ROW) &&
			rp_attempt_if(copy_fill, lookup, lacks_room) != NULL)
			copy_clear(copy);
	}
	return copy != NULL && lookup->number < copy->nplaces;
}

static const P2pValue *
row_read(const Copy *copy, const Place *place)
{
	P2pValue *values = palloc(place->length);
	const uint8 *data = (const uint8 *) (values + place->table->ncolumns);

	if (FileRead(copy->file, (char *) values, place->length, place->offset,
				 WAIT_EVENT_BUFFILE_READ) != place->length)
		ereport(ERROR, errcode_for_file_access(),
				errmsg("could not read file \"%s\": %m", FilePathName(copy->file)));
	for (uint32 i = 0; i < place->table->ncolumns; i++)
	{
		values[i].data = data;
		data += bytes_of(&values[i]);
	}
	return values;
}

/* Visit a row of a copy. */
static void
copy_visit(const Lookup *lookup)
{
	const Copy *copy = lookup->copy;
	const Place *place = &copy->places[lookup->number];
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p copied row", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory);

	lookup->visit(lookup->as_sent ? rp_pass_table_as_sent(place->table)
								  : rp_pass_table(place->table, lookup->version, copy->deps),
				  row_read(copy, place), lookup->arg);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(memory);
}

/* Log pass callback: visit the row that is wanted, and end the pass. */
static bool
log_visit(const RpPassItem *item, void *arg)
{
	Lookup *lookup = arg;

	lookup->read_bytes = item->read_bytes;
	lookup->skipped = item->skipped;
	if (item->number == lookup->number && item->new_values != NULL)
		lookup->visit(item->table, item->new_values, lookup->arg);
	return item->number < lookup->number;
}

static void
lookup_run(Lookup *lookup)
{
	RpOwner before;

	rp_owner_leave(&before);
	if (!copy_prepare(lookup))
		(void) transaction_visit(lookup, log_visit);
	else if (lookup->copy->places[lookup->number].table != NULL)
		copy_visit(lookup);
	if (lookup->read_bytes > NEAR_BYTES || lookup->skipped > NEAR_CHANGES)
	{
		Copy *copy = copy_search(lookup->version, HASH_ENTER);

		copy->read_bytes = lookup->read_bytes;
		copy->skipped = lookup->skipped;
	}
	rp_owner_end(&before);
}

void
rp_log_lookup(RpNode *node, const RpSlotVersion *version, uint32 step, RpRowVisit visit, void *arg)
{
	lookup_run(&(Lookup) {node, version, rp_step_change(step), NULL, visit, arg, false});
}

void
rp_log_lookup_as_sent(RpNode *node, int slot, uint64 seq, uint32 number, RpRowVisit visit,
					  void *arg)
{
	RpSlotVersion version = {(uint16) slot, seq, 0};

	lookup_run(&(Lookup) {node, &version, number, NULL, visit, arg, true});
}

void
rp_log_lookup_upkeep(void)
{
	static int64 next_us = 0;
	HASH_SEQ_STATUS scan;
	Copy *copy;

	if (rp_monotonic_us() < next_us)
		return;
	next_us = rp_monotonic_us() + KEPT_US;
	rp_kept_batches_forget(rp_monotonic_us() - KEPT_US);
	if (copies == NULL)
		return;
	for (hash_seq_init(&scan, copies); (copy = hash_seq_search(&scan)) != NULL;)
	{
		if (rp_monotonic_us() - copy->used_us < KEPT_US)
			continue;
		copy_clear(copy);
		(void) hash_search(copies, copy->version, HASH_REMOVE, NULL);
	}
}
