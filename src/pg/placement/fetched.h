/*
 * fetched.h
 *	  Keeps the rows that a scan has fetched, and gives them made-up ctids.
 *
 * The executor names a row by its ctid when it locks, changes or rechecks it. That can be long
 * after the scan has returned the row, for example after a sort.
 */
#ifndef RP_PLACEMENT_FETCHED_H
#define RP_PLACEMENT_FETCHED_H

#include "postgres.h"

#include "storage/buffile.h"

#include "placement/request.h"

/* The list of rows that one scan has fetched from a holder. The rows are numbered from 0. */
typedef struct RpFetched
{
	RpShell *shell;
	RpReading reading; /* which commits the fetched rows reflect */
	uint32 first;      /* the number of the first row that is still kept */
	uint32 count;      /* number of rows ever added */

	/*
	 * The current versions of nnewer consecutive rows, which key_lock.c has fetched a second time.
	 * newer[0] belongs to row number newer_first. An element is NULL if the row was deleted.
	 */
	HeapTuple *newer;
	uint32 newer_first;
	uint32 nnewer;
	RpReading *newer_reading;
	MemoryContext newer_memory;

	/* private */
	int id;               /* identifies this list in made-up ctids */
	MemoryContext memory; /* holds the rows */
	struct RpFetchedRow *rows;
	uint32 room;   /* allocated length of `rows` */
	BufFile *file; /* has the rows that exceed work_mem */
	off_t file_size;
	MemoryContextCallback freed;
} RpFetched;

/*
 * Create an empty list for the rows that a scan of `shell` fetches. The list lasts as long as
 * CurrentMemoryContext.
 */
RpFetched *rp_fetched_make(RpShell *shell);
/* Append a duplicate of `row` to the list. Rows beyond work_mem go to a temporary file. */
void rp_fetched_add(RpFetched *fetched, HeapTuple row);
/*
 * Return the fetched row with the given number. A row from the temporary file is allocated in
 * CurrentMemoryContext. The caller must not modify the row.
 */
HeapTuple rp_fetched_row(RpFetched *fetched, uint32 number);
/* Free all rows of the list. Their numbers are not reused. */
void rp_fetched_forget(RpFetched *fetched);
/* Return the made-up ctid of a fetched row. The ctid encodes the list and the row's number. */
ItemPointerData rp_fetched_ctid(const RpFetched *fetched, uint32 number);
/*
 * Decode a ctid from rp_fetched_ctid(). Returns the list that contains the row, and sets *number to
 * the row's number. Returns NULL if the ctid is a real one.
 */
RpFetched *rp_fetched_find(ItemPointer ctid, uint32 *number);

#endif /* RP_PLACEMENT_FETCHED_H */
