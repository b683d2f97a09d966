/*
 * feed.h
 *	  Hands WAL records to the server's decoding, in a form that it can process.
 */
#ifndef RP_CAPTURE_FEED_H
#define RP_CAPTURE_FEED_H

#include "postgres.h"

#include "capture/capture.h"
#include "capture/decode_toast.h"

/* A note of a client, as a message for the output plugin. It ends with the bytes in use. */
typedef struct RpFedNote
{
	RpWalNoteKind kind;
	union
	{
		RpNotedValue value; /* VALUE, REFERENCE */
		RpShapeNote shape;  /* SHAPE, UPSERT */
	};
} RpFedNote;

/*
 * Let the server decode the record that capture has just read. This calls the output plugin, and
 * can change the record.
 */
void rp_feed_record(RpCapture *capture);
/* Publish the position and the transaction of that record, for health(). */
void rp_feed_show(const RpCapture *capture);
/* Note that an abort has ended a run of this top-level transaction. For the output plugin. */
void rp_feed_run_interrupted(TransactionId xid);

#endif /* RP_CAPTURE_FEED_H */
