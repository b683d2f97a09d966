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
 * Return the member slot of a replication origin. Returns RP_SELF for the origin under which
 * displaced rows of this node are restored, and -1 if the origin is not one of ours.
 */
int rp_capture_origin_slot(RpCapture *capture, RepOriginId origin);
/* Read the members from shared memory if they have changed. May seal the body. */
void rp_capture_members_refresh(RpCapture *capture);
/* Raise the captured vector. May seal the body, so a decoding callback must not call it. */
void rp_capture_vector_raise(RpCapture *capture, int slot, uint64 seq);
/* Put the same version entry for a transaction and its subtransactions. */
void rp_capture_versions_put(const RpCommitRecord *commit, const RpVersionEntry *entry);

#endif /* RP_CAPTURE_CAPTURED_H */
