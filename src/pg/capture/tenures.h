/*
 * tenures.h
 *	  Finds the tenure of each local commit.
 */
#ifndef RP_CAPTURE_TENURES_H
#define RP_CAPTURE_TENURES_H

#include "postgres.h"

#include "capture/capture.h"

/*
 * Call for each WAL record, after capture->commit is parsed, and before the record is decoded. Sets
 * the tenure of a commit, and ends the batch if that commit does not fit into it.
 */
void rp_capture_tenure_follow(RpCapture *capture);

#endif /* RP_CAPTURE_TENURES_H */
