/*
 * merge_columns.h
 *	  Column merges: counter, max and min.
 */
#ifndef RP_CONFLICT_MERGE_COLUMNS_H
#define RP_CONFLICT_MERGE_COLUMNS_H

#include "postgres.h"

#include "p2p_types.h"

#include "conflict/tracked_image.h"

/* Set the columns of t->row that have a merge. */
void rp_merge_columns(RpTrackedKey *t);
/*
 * Add the counters of the key's displaced row, which has this version, to the counters of the row
 * in the table.
 */
void rp_merge_displaced(RpTrackedKey *t, const RpImage *displaced, const P2pVersion *version);

#endif /* RP_CONFLICT_MERGE_COLUMNS_H */
