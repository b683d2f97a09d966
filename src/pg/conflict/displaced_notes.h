/*
 * displaced_notes.h
 *	  Displaced rows that a local write supersedes.
 */
#ifndef RP_CONFLICT_DISPLACED_NOTES_H
#define RP_CONFLICT_DISPLACED_NOTES_H

#include "postgres.h"

#include "conflict/displaced.h"
#include "versions/log_pass.h"

/*
 * Note in memory which displaced rows the write in item supersedes. rp_displaced_notes_apply()
 * deletes them later. item is a change from this node's own log, or a change whose effect a join
 * has copied.
 */
void rp_displaced_visit(const RpPassItem *item);
/*
 * Return whether the displaced row with this key hash must be kept for now, although a local client
 * has inserted the key again. That is the case if the counters of both rows must first be added up.
 * The key is then marked as touched, so that tracked_follow.c adds them.
 */
bool rp_displaced_is_followed(Oid relid, RpKeyHash hash);
/*
 * Return whether rp_displaced_visit() has noted a write that supersedes the displaced row, so that
 * the row must be deleted.
 */
bool rp_displaced_is_superseded(Oid relid, const RpDisplacedRow *row);
/*
 * Delete the displaced rows that are superseded by the writes which rp_displaced_visit() has noted.
 * Return whether any writes were noted. They stay noted until rp_displaced_notes_done(). Processing
 * a write twice is harmless.
 */
bool rp_displaced_notes_apply(void);
/* The same, but only for the displaced row of one key. */
void rp_displaced_notes_apply_to(Oid relid, RpKeyHash hash);
/*
 * Forget the noted writes. Call after the commit of the transaction that ran
 * rp_displaced_notes_apply().
 */
void rp_displaced_notes_done(void);

#endif /* RP_CONFLICT_DISPLACED_NOTES_H */
