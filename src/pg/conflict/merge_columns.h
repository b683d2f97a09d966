/*
 * merge_columns.h
 *	  Column merges: counter, max and min.
 */
#ifndef RP_CONFLICT_MERGE_COLUMNS_H
#define RP_CONFLICT_MERGE_COLUMNS_H

#include "postgres.h"

#include "p2p_types.h"

#include "conflict/tracked_image.h"

/* Return the merge of a column (from 1) that applies to a version. */
RpMergeKind rp_merge_obeyed(const RpTableHandlers *handlers, AttrNumber attno,
							const P2pKeyVersion *version);
/*
 * Compute the columns of t->row that have a merge (counter, max or min) from the versions in
 * t->set.
 */
void rp_merge_columns(RpTrackedKey *t);
/*
 * Add the counter columns of displaced to those of t->here. displaced is the key's displaced row,
 * and version is its version. t->here is the row that a local client has inserted with the same
 * key.
 */
void rp_merge_displaced(RpTrackedKey *t, const RpImage *displaced, const P2pVersion *version);

#endif /* RP_CONFLICT_MERGE_COLUMNS_H */
