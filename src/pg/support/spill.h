/*
 * spill.h
 *	  Memory for indexes that grow while a member is down. The first megabytes of a process are
 *	  private memory, and the rest is in files.
 */
#ifndef RP_SUPPORT_SPILL_H
#define RP_SUPPORT_SPILL_H

#include "postgres.h"

/* A "spill": chunks that can be freed one by one or all at once, like those of a MemoryContext. */
typedef struct RpSpill RpSpill;

/* Return an empty spill. It lasts until rp_spill_destroy(), whatever becomes of the transaction. */
RpSpill *rp_spill_make(void);
/* Free a spill with all its chunks. */
void rp_spill_destroy(RpSpill *spill);

/* Return a chunk that is filled with zeros. Raises an ERROR if the disk is full. */
void *rp_spill_alloc(RpSpill *spill, Size size);
/*
 * Return a new chunk of `size` bytes that begins with the first `used` bytes of `chunk`, and free
 * that one. It may be NULL. After an ERROR, it is unchanged.
 */
void *rp_spill_move(RpSpill *spill, void *chunk, Size used, Size size);
/* Free a chunk, or do nothing for NULL. Raises no error. */
void rp_spill_free(void *chunk);

/* Return unused memory and files to the system. Call this after freeing many chunks. */
void rp_spill_trim(RpSpill *spill);
/*
 * Return whether a chunk is in a file that was nearly empty at the last rp_spill_trim(). The owner
 * of a long-lived chunk should move it then, so that the file can go.
 */
bool rp_spill_should_move(const void *chunk);

/* Return the size of the files of all spills of this process. */
uint64 rp_spill_file_bytes(void);

#endif /* RP_SUPPORT_SPILL_H */
