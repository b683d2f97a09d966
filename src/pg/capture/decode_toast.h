/*
 * decode_toast.h
 *	  TOAST values that an update left unchanged.
 */
#ifndef RP_CAPTURE_DECODE_TOAST_H
#define RP_CAPTURE_DECODE_TOAST_H

#include "postgres.h"

#include "capture/capture.h"
#include "capture/decode_relation.h"
#include "wal/wal_note.h"

/* What a note says of a value. */
typedef struct RpNotedValue
{
	RpReferenceNote toast;
	XLogRecPtr lsn; /* the start of a note that has the value; invalid for a REFERENCE note */
} RpNotedValue;

/* Remember a note for the update that follows it. xid is that of the top transaction. */
void rp_decode_toast_expect(const RpNotedValue *value, TransactionId xid);

/*
 * Decide how to send a value that an update of transaction xid has left unchanged. *value is its
 * on-disk pointer. If the value must be sent, it replaces the pointer: decompressed, and in
 * CurrentMemoryContext. Sets column->unchanged.
 */
void rp_decode_toast_resolve(RpCapture *capture, RpDecodeColumn *column, Datum *value,
							 TransactionId xid);

#endif /* RP_CAPTURE_DECODE_TOAST_H */
