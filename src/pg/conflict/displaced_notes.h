/*
 * displaced_notes.h
 *	  Displaced rows that a local write supersedes.
 */
#ifndef RP_CONFLICT_DISPLACED_NOTES_H
#define RP_CONFLICT_DISPLACED_NOTES_H

#include "postgres.h"

#include "conflict/displaced.h"
#include "rows/log_pass.h"

/*
 * Read one item of the own log, or an item whose effect a join has copied, and note which displaced
 * rows it supersedes.
 */
void rp_displaced_visit(const RpPassItem *item);
/*
 * A local client has inserted the key of a displaced row. Return whether the counters of both rows
 * must be added up before the displaced one is deleted. If so, touch the key, so that
 * tracked_follow.c does this.
 */
bool rp_displaced_is_followed(Oid relid, RpKeyHash hash);
/* Return whether a note says that this displaced row must be deleted. */
bool rp_displaced_is_superseded(Oid relid, const RpDisplacedRow *row);
/*
 * Delete the displaced rows that the notes supersede; returns whether there were any notes. The
 * notes are kept until the caller calls rp_displaced_notes_done() after the commit. Processing a
 * note twice is harmless.
 */
bool rp_displaced_notes_apply(void);
void rp_displaced_notes_done(void);

#endif /* RP_CONFLICT_DISPLACED_NOTES_H */
