/*
 * decode_toast.h
 *	  TOAST values that an update left unchanged.
 */
#ifndef RP_CAPTURE_DECODE_TOAST_H
#define RP_CAPTURE_DECODE_TOAST_H

#include "postgres.h"

/*
 * Read a TOAST value by its on-disk pointer, even if no visible row refers to it any more. The
 * result is decompressed, in CurrentMemoryContext. NULL: a part of it is gone, or its table is
 * locked. If patient, locks are retried for some milliseconds.
 */
struct varlena *rp_decode_toast_fetch(struct varlena *pointer, bool patient);

#endif /* RP_CAPTURE_DECODE_TOAST_H */
