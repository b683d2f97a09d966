/*
 * plants.h
 *	  Planted bugs: each replaces one decision by the obvious simpler one at run time.
 */
#ifndef SIM_PLANTS_H
#define SIM_PLANTS_H

#include <stdint.h>

#define PLANT_LIST(X) \
	X(raw_stamps, "stamps are the commit times as they come") \
	X(no_floor, "apply notes no stamp before it looks, and its commits tell none") \
	X(late_floor, "apply notes a stamp when it commits, not before it looks") \
	X(floor_as_read, \
	  "the floor is what apply has begun with when capture reads, not what the WAL says") \
	X(assumed_floor, "after a start apply takes the stamps in the logs for noted") \
	X(kept_stamp, "a stamp that capture gave before it ended, and forgot, raises the next") \
	X(arrival_wins, "the last version to arrive wins") \
	X(skip_missing, "an update that finds no row is skipped") \
	X(no_deps, "apply does not wait for what a transaction depends on") \
	X(shared_deps, "deps are what apply has done by now, not what the WAL says") \
	X(immature_acks, "stable is what all have acked, ripe or not") \
	X(gossip_admission, \
	  "a new member counts once it is heard of, not once its admission is applied") \
	X(early_ack, "an ack is told before it is durable") \
	X(forgotten_tombstones, "tombstones are not read again at a restart") \
	X(short_tombstones, "tombstones go when the own node has no more use for them") \
	X(early_tombstones, "tombstones of a transaction stay when it is given up") \
	X(forgotten_truncates, "a TRUNCATE is not remembered") \
	X(unchecked_inserts, "an insert does not ask for undecoded deletes") \
	X(no_wait_for_version, "a row that capture has not read counts as ancient") \
	X(kept_versions, "version entries of lost xids survive a crash") \
	X(no_refill, "version entries that a crash lost are not put again") \
	X(again_from_slot, "capture begins at the slot's position with the log's seqs") \
	X(served_unsynced, "all batches are served before they are synced") \
	X(unmade_own, "apply does not wait for what capture makes again of the own log") \
	X(sealed_with_more, "what others may have is sealed again with what came after it") \
	X(unnoted, "what its log may yet lose is applied without a note of its batch") \
	X(late_batch_note, "the note of a batch stands behind the commit") \
	X(confirmed_notes, "the slot is confirmed past notes of what logs may yet lose") \
	X(closed_log_notes, "apply notes what it has read of a log before that was opened again") \
	X(early_confirm, "the slot is confirmed before the log is durable") \
	X(lost_progress, "apply's progress is not in its transaction") \
	X(copied_now, "a joiner's copied rows are as new as the copy") \
	X(copied_ancient, "a joiner's copied rows are all ancient") \
	X(snapshot_vector, "a snapshot's vector is what is captured, whatever the snapshot sees") \
	X(late_admission, "the copy is taken before the admission") \
	X(early_join_ack, "a joiner acks before its logs hold what its copy covers") \
	X(any_donor, "a joiner takes the versions of its copy from anybody") \
	X(no_copy_floor, "a joiner's floor is not raised to the copy's") \
	X(late_trim, "what was stable before a join is trimmed while the joiner pulls it") \
	X(late_writes, "what a member commits after it left is applied where it is stored") \
	X(early_farewell, \
	  "a leaving node waits neither for nodes that copy from it, nor until all have what it had") \
	X(early_leave, "a leaving node goes at once") \
	X(hasty_leave, \
	  "a leave is written at once, before all have applied what the leaving node had") \
	X(early_drop, "an evicted node stops to count for stability at once") \
	X(own_cut, "an evicted node's cut is what is stored here") \
	X(some_freezes, "the freeze of one member tells the cut") \
	X(open_evicted, "an evicted node is still asked for its batches") \
	X(open_replies, "what an evicted node was asked for before is still taken") \
	X(hasty_freeze, "a freeze tells what is published, not what is under way") \
	X(single_freeze, "a freeze is not told again when another node is gone") \
	X(open_leavers, "nodes that have left are not frozen") \
	X(cut_unapplied, "an evicted node stops to count when its cut is known, applied or not") \
	X(endless, "what depends on what nobody has is waited for") \
	X(any_conflict, "a different origin is a conflict") \
	X(held_skipped, "a transaction held for its stamp is left out") \
	X(kept_step, "a sponsor that gives numbers which it uses goes on using them") \
	X(hasty_heir, "an heir takes an evicted node's numbers before all that the node did is known") \
	X(many_heirs, "every member that has evicted a node is its heir")

typedef enum Plant
{
	PLANT_none = 0,
#define PLANT_ENUM(name, text) PLANT_##name,
	PLANT_LIST(PLANT_ENUM) PLANTS
} Plant;

/* The bug that is planted in this run. */
extern Plant planted;
extern const char *const plant_names[PLANTS];
extern const char *const plant_texts[PLANTS];

#define PLANTED(name) (planted == PLANT_##name)

/* Return the planted bug with this name, or PLANT_none. */
Plant plant_by_name(const char *name);

#endif /* SIM_PLANTS_H */
