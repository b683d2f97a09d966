/*
 * decode_toast.h
 *	  TOAST values that an update left unchanged.
 */
#ifndef RP_CAPTURE_DECODE_TOAST_H
#define RP_CAPTURE_DECODE_TOAST_H

#include "postgres.h"

/*
 * Read a TOAST value by its on-disk pointer, even if no visible row refers to the value any more.
 * The result is decompressed, and is allocated in CurrentMemoryContext.
 *
 * Returns NULL if a chunk of the value is gone, or if the TOAST table or its index is locked. If
 * `patient` is true, a lock that is not free is retried for a few milliseconds.
 */
struct varlena *rp_decode_toast_fetch(struct varlena *pointer, bool patient);

#endif /* RP_CAPTURE_DECODE_TOAST_H */
