/*
 * fetched.c
 *	  Keeps the rows that a scan has fetched, and gives them made-up ctids.
 *
 * Such a ctid has the highest bit of its block number set, which no shell reaches. The other bits
 * say which scan has fetched the row, and its number there.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "placement/fetched.h"

#define MADE_UP 0x80000000u
/* The low OFFSET_BITS bits of a row's number are in the offset, the rest in the block number. */
#define OFFSET_BITS 15
#define BLOCK_BITS (32 - OFFSET_BITS)
#define MAX_LISTS ((1 << (31 - BLOCK_BITS)) - 1)

/* A row in memory, or its place in the file. */
typedef struct RpFetchedRow
{
	HeapTuple tuple;
	off_t offset;
} RpFetchedRow;

static RpFetched *lists[MAX_LISTS];

/* Memory context callback. A file that is still open is closed by its resource owner. */
static void
list_freed(void *fetched)
{
	Assert(lists[((RpFetched *) fetched)->id] == fetched);
	lists[((RpFetched *) fetched)->id] = NULL;
}

RpFetched *
rp_fetched_make(RpShell *shell)
{
	RpFetched *fetched = palloc0_object(RpFetched);

	while (fetched->id < MAX_LISTS && lists[fetched->id] != NULL)
		fetched->id++;
	if (fetched->id == MAX_LISTS)
		rp_shell_refuse(shell, "open one more scan of");
	fetched->shell = shell;
	fetched->memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p fetched rows", ALLOCSET_DEFAULT_SIZES);
	fetched->room = 16;
	fetched->rows = palloc_array(RpFetchedRow, fetched->room);
	fetched->freed = (MemoryContextCallback) {.func = list_freed, .arg = fetched};
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &fetched->freed);
	lists[fetched->id] = fetched;
	return fetched;
}

static void
file_seek(RpFetched *fetched, off_t offset)
{
	if (BufFileSeek(fetched->file, 0, offset, SEEK_SET) != 0)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not seek in a temporary file"));
}

static void
file_read(RpFetched *fetched, void *bytes, size_t length)
{
	if (BufFileRead(fetched->file, bytes, length) != length)
		ereport(ERROR, errcode_for_file_access(), errmsg("could not read from a temporary file"));
}

void
rp_fetched_add(RpFetched *fetched, HeapTuple row)
{
	uint32 i = fetched->count - fetched->first;
	MemoryContext old;

	if (fetched->count == PG_UINT32_MAX / 2 && fetched->first == 0)
		rp_shell_refuse(fetched->shell, "keep so many rows of");
	if (i == fetched->room)
	{
		fetched->rows = repalloc_huge(fetched->rows, 2 * sizeof(RpFetchedRow) * fetched->room);
		fetched->room *= 2;
	}
	old = MemoryContextSwitchTo(fetched->memory);
	if (fetched->file == NULL &&
		MemoryContextMemAllocated(fetched->memory, false) > work_mem * (Size) 1024)
		fetched->file = BufFileCreateTemp(false);
	fetched->rows[i] =
		(RpFetchedRow) {fetched->file == NULL ? heap_copytuple(row) : NULL, fetched->file_size};
	if (fetched->file != NULL)
	{
		file_seek(fetched, fetched->file_size);
		BufFileWrite(fetched->file, &row->t_len, sizeof(row->t_len));
		BufFileWrite(fetched->file, row->t_data, row->t_len);
		fetched->file_size += (off_t) (sizeof(row->t_len) + row->t_len);
	}
	MemoryContextSwitchTo(old);
	fetched->count++;
}

HeapTuple
rp_fetched_row(RpFetched *fetched, uint32 number)
{
	HeapTuple row;
	uint32 length;

	if (number - fetched->first >= fetched->count - fetched->first)
		elog(ERROR, "a fetched row is not kept any more");
	if (fetched->rows[number - fetched->first].tuple != NULL)
		return fetched->rows[number - fetched->first].tuple;
	file_seek(fetched, fetched->rows[number - fetched->first].offset);
	file_read(fetched, &length, sizeof(length));
	row = palloc(HEAPTUPLESIZE + length);
	*row = (HeapTupleData) {.t_len = length,
							.t_data = (HeapTupleHeader) ((char *) row + HEAPTUPLESIZE)};
	file_read(fetched, row->t_data, length);
	return row;
}

void
rp_fetched_forget(RpFetched *fetched)
{
	if (fetched->file != NULL)
		BufFileClose(fetched->file);
	fetched->file = NULL;
	fetched->file_size = 0;
	fetched->first = fetched->count;
	MemoryContextReset(fetched->memory);
}

ItemPointerData
rp_fetched_ctid(const RpFetched *fetched, uint32 number)
{
	ItemPointerData ctid;

	Assert(number - fetched->first < fetched->count - fetched->first);
	ItemPointerSet(&ctid, MADE_UP | (uint32) fetched->id << BLOCK_BITS | number >> OFFSET_BITS,
				   (OffsetNumber) (number % (1 << OFFSET_BITS) + 1));
	return ctid;
}

RpFetched *
rp_fetched_find(ItemPointer ctid, uint32 *number)
{
	BlockNumber block = ItemPointerGetBlockNumberNoCheck(ctid);
	uint32 id = (block & ~MADE_UP) >> BLOCK_BITS;

	if ((block & MADE_UP) == 0 || id >= MAX_LISTS || lists[id] == NULL)
		return NULL;
	*number = block << OFFSET_BITS | (ItemPointerGetOffsetNumber(ctid) - 1u);
	return lists[id];
}
