/*
 * early.h
 *	  Lets a leader send batches while their commit records are being flushed.
 */
#ifndef RP_CAPTURE_EARLY_H
#define RP_CAPTURE_EARLY_H

#include "postgres.h"

#include "capture/capture.h"

/* The state of rp_early_gather() in one round. */
typedef struct RpGathering
{
	uint64 seq;     /* of the last transaction that it has seen; first, that before the round */
	int64 began_us; /* 0 at first */
} RpGathering;

/* Begin or stop sending early, as the election says. Call this between two rounds. */
void rp_early_follow(RpCapture *capture);
/* Stop sending early, so that the next start needs no reserve. Returns whether the log was flushed.
 */
bool rp_early_end(RpCapture *capture);
/*
 * Return whether a transaction should get a batch of its own, so that it can be early. So many
 * bytes of WAL are not read yet.
 */
bool rp_early_signs_each(const RpCapture *capture, uint64 unread_bytes);
/* Sleep briefly if further commits are likely to follow at once. Returns whether it has slept. */
bool rp_early_gather(RpCapture *capture, RpGathering *gathering);
/* At a record that a start of the server follows, append a reserve if batches may be lost. */
void rp_early_server_start(RpCapture *capture);

#endif /* RP_CAPTURE_EARLY_H */
