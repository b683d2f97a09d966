/*
 * early.h
 *	  Lets a leader send batches while their commit records are being flushed.
 */
#ifndef RP_CAPTURE_EARLY_H
#define RP_CAPTURE_EARLY_H

#include "postgres.h"

#include "capture/capture.h"

/* Begin or stop sending early, as the election says. Call this between two rounds. */
void rp_early_follow(RpCapture *capture);
/* Stop sending early, so that the next start needs no reserve. Returns whether the log was flushed. */
bool rp_early_end(RpCapture *capture);
/* Return whether the appended batches, which are repeatable, may be sent before the flush. */
bool rp_early_may_send(const RpCapture *capture);
/* At a record that a start of the server follows, append a reserve if batches may be lost. */
void rp_early_server_start(RpCapture *capture);

#endif /* RP_CAPTURE_EARLY_H */
