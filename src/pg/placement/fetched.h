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

typedef struct RpFetched
{
	RpShell *shell;
	RpReading reading; /* of all its rows */
	uint32 first;      /* the number of the first row that is still kept */
	uint32 count;      /* number of rows ever added */

	/* Later versions of some rows, from number newer_first on; NULL: deleted. Writer: claim.c. */
	HeapTuple *newer;
	uint32 newer_first;
	uint32 nnewer;
	RpReading *newer_reading;
	MemoryContext newer_memory;

	/* private */
	int id;
	MemoryContext memory; /* of the rows */
	struct RpFetchedRow *rows;
	uint32 room;
	BufFile *file; /* has the rows that exceed work_mem */
	off_t file_size;
	MemoryContextCallback freed;
} RpFetched;

/* Begin an empty list, which lasts as long as CurrentMemoryContext. */
RpFetched *rp_fetched_make(RpShell *shell);
/* Add a copy of a row. */
void rp_fetched_add(RpFetched *fetched, HeapTuple row);
/* Return a row by its number. It may be allocated in CurrentMemoryContext. Do not change it. */
HeapTuple rp_fetched_row(RpFetched *fetched, uint32 number);
/* Forget all rows. Their numbers are not reused. */
void rp_fetched_forget(RpFetched *fetched);
/* Return the ctid of a row. */
ItemPointerData rp_fetched_ctid(const RpFetched *fetched, uint32 number);
/* Return the list and the number of the row with this ctid, or NULL if the ctid is a real one. */
RpFetched *rp_fetched_find(ItemPointer ctid, uint32 *number);

#endif /* RP_PLACEMENT_FETCHED_H */
