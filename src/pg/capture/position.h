/*
 * position.h
 *	  Where capture starts to read, and what it restores then.
 */
#ifndef RP_CAPTURE_POSITION_H
#define RP_CAPTURE_POSITION_H

#include "postgres.h"

#include "capture/capture.h"

/*
 * Prepare a new capture worker for decoding. This opens the node's own change log, acquires or
 * creates the replication slot, finds the position at which to continue, and creates the decoding
 * context.
 */
void rp_capture_open(RpCapture *capture);
/*
 * Remember a local commit whose entries in the version index may have been lost in a crash. Call
 * this at startup, for each local commit between the slot's confirmed position and the last
 * position record of the change log.
 */
void rp_capture_refill_note(RpCapture *capture, const RpCommitRecord *commit);
/*
 * Add the commits from rp_capture_refill_note() to the version index. Their seqs and stamps are
 * read from the node's own change log.
 */
void rp_capture_refill_finish(RpCapture *capture);

#endif /* RP_CAPTURE_POSITION_H */
