/*
 * captured.h
 *	  Capture's list of members, and the captured vector: up to which seq capture has read the
 *	  commits of each member's transactions.
 */
#ifndef RP_CAPTURE_CAPTURED_H
#define RP_CAPTURE_CAPTURED_H

#include "postgres.h"

#include "capture/capture.h"
#include "versions/xid_versions.h"

/*
 * Return the slot of the member whose transactions are applied under this replication origin.
 * Returns RP_SELF for the origin under which this node's own displaced rows are restored. Returns
 * -1 if the origin belongs to no member, as for RP_COPY_ORIGIN.
 */
int rp_capture_origin_slot(RpCapture *capture, RepOriginId origin);
/*
 * Update capture's list of members from shared memory, if the members have changed. This may seal
 * the body (rp_capture_seal).
 */
void rp_capture_members_refresh(RpCapture *capture);
/*
 * Record in the captured vector that the member in `slot` is captured up to seq. A lower seq than
 * before is ignored. This may seal the body, so a decoding callback must not call it.
 */
void rp_capture_vector_raise(RpCapture *capture, int slot, uint64 seq);
/*
 * Store `entry` in the version index, under the xid of the committed transaction and under the xids
 * of all its subtransactions.
 */
void rp_capture_versions_put(const RpCommitRecord *commit, const RpVersionEntry *entry);

/* Remove released members from the captured vector, if apply asks for it (apply/free_slots.c). */
void rp_capture_forget_released(RpCapture *capture);

#endif /* RP_CAPTURE_CAPTURED_H */
