/*
 * decode_toast.h
 *	  TOAST values that an update left unchanged.
 */
#ifndef RP_CAPTURE_DECODE_TOAST_H
#define RP_CAPTURE_DECODE_TOAST_H

#include "postgres.h"

#include "access/attnum.h"

#include "wal/wal_note.h"

/* Where the WAL has a value. feed.c gives this to decoding as a message. */
typedef struct RpNotedValue
{
	RpToastId id;
	XLogRecPtr lsn; /* the start of the note */
} RpNotedValue;

/* Remember a note for the update that follows it. */
void rp_decode_toast_expect(const RpNotedValue *value);

/*
 * Read a TOAST value by its on-disk pointer, even if no visible row refers to the value any more.
 * The result is decompressed, and is allocated in CurrentMemoryContext.
 *
 * Returns NULL if the value has no note, and its chunks are gone or locked. If `may_wait` is true,
 * a lock that is not free is retried for a few milliseconds.
 */
struct varlena *rp_decode_toast_fetch(struct varlena *pointer, AttrNumber column, bool may_wait);

#endif /* RP_CAPTURE_DECODE_TOAST_H */
