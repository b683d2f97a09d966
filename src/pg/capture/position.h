/*
 * position.h
 *	  Where capture starts to read, and what it restores then.
 */
#ifndef RP_CAPTURE_POSITION_H
#define RP_CAPTURE_POSITION_H

#include "postgres.h"

#include "capture/capture.h"

/* Open the log and the slot, find the start position, and create the decoding context. */
void rp_capture_open(RpCapture *capture);
/*
 * Remember a local commit between the slot's confirmed position and the log's last position: its
 * version entries may be missing.
 */
void rp_capture_refill_note(RpCapture *capture, const RpCommitRecord *commit);
/* Put the version entries of the remembered commits, which are looked up in the log. */
void rp_capture_refill_finish(RpCapture *capture);

#endif /* RP_CAPTURE_POSITION_H */
