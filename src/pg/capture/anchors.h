/*
 * anchors.h
 *	  Makes anchors, lets them expire, and decides when a leader may omit values.
 */
#ifndef RP_CAPTURE_ANCHORS_H
#define RP_CAPTURE_ANCHORS_H

#include "postgres.h"

#include "capture/capture.h"
#include "node/subjects/anchors.h"

/* Begin without anchors. durable_hold is that of the last position, and capture->seq is set. */
void rp_anchors_start(RpCapture *capture, uint64 durable_hold);
/* Return whether values of this type can have anchors now. Call this in a decoding callback. */
bool rp_anchors_are_possible(const RpCapture *capture, Oid type);
/* Note that the last change of the open transaction has sent a value in this column, from 0. */
void rp_anchor_make(RpCapture *capture, const RpAnchorKey *key, uint32 column, uint32 size);
/* Do what is due. Call this between two batches. */
void rp_anchors_upkeep(RpCapture *capture);

#endif /* RP_CAPTURE_ANCHORS_H */
