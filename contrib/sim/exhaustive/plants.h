/*
 * plants.h
 *	  Planted bugs, to test that they are found.
 */
#ifndef EXHAUSTIVE_PLANTS_H
#define EXHAUSTIVE_PLANTS_H

#include "history.h"

/* The names are words for the command line. */
#define PLANTS(X) \
	X(no_floor, "no note says before apply looks with which stamp it does") \
	X(late_floor, "the note stands behind the look-ups of what it is for") \
	X(floor_as_read, \
	  "the floor is that of the moment when capture reads, not that of the WAL's order") \
	X(unmoved, "what is applied is looked for where it was before lower local versions were read") \
	X(unread_truncate, "a displaced row is added to before local truncates of it are read") \
	X(no_batch_note, "what its log may yet lose is applied without a note of its batch") \
	X(unread_batch_notes, \
	  "logs are read after a power loss before noted batches are back in them") \
	X(all_acked, "forgotten once all have it, though older writes of theirs may be on the way") \
	X(last_arrival, "the last version to arrive wins") \
	X(no_tombstone, "deletes are not remembered") \
	X(no_delete_barrier, "undecoded local deletes are not waited for after an insert") \
	X(siblings_by_stamp, "what is lower than a local write counts as covered") \
	X(fold_pairwise, "custom folds the newcomer into the row") \
	X(no_follow_up, "a row is not folded again after a local write") \
	X(sweep_before_follow_up, "stable versions are dropped though rows are to be folded again") \
	X(follow_rows_only, "a key without a row is not looked at again after a local write") \
	X(lost_touch, "which keys without a row are to be looked at again is lost in a crash") \
	X(truncate_rows_only, "a truncate judges the rows that are here, not the sets") \
	X(losing_delta, "the delta of a version that loses is not added") \
	X(losing_delete, "a delete that loses leaves a counter as it is") \
	X(deleted_deltas, "deltas count whatever was deleted") \
	X(max_pairwise, "max and min compare row and newcomer") \
	X(covered_changes, "by_column forgets what covered versions have changed") \
	X(columns_pairwise, "by_column writes the columns of the newcomer into the row") \
	X(stable_once, "by_column forgets a version while a concurrent one is not stable") \
	X(stable_twice, "by_statement forgets a version as early as by_column does") \
	X(void_deltas, "by_statement adds the delta of an update whose row was deleted") \
	X(unchecked_merge, "a merged row may violate a CHECK") \
	X(violation_keeps_row, "the row stays as it is if the merged one violates a CHECK") \
	X(no_epochs, "versions are compared by stamp alone") \
	X(delete_by_stamp, "where a counter restarts is found by stamp alone") \
	X(arrival_handler, "a conflict is judged by the handler set here on arrival") \
	X(no_chain, "only the newcomer and its neighbours are judged") \
	X(drop_loser, "a displaced row is thrown away") \
	X(no_pins, "a row that displaces another becomes older than everything once stable") \
	X(low_winner, "a row that displaces another has the version that is left in its key's set") \
	X(late_count, "what capture has read while a row was stored is not judged") \
	X(truncate_displaced, "a truncate removes displaced rows by their versions") \
	X(early_superseded, "the version of a write over a displaced row is not waited for") \
	X(fold_winner, "a row that came back under this node's version is folded again") \
	X(unheld, "clients may insert a key while its row is being displaced") \
	X(late_pin, "a row that comes back is not pinned before the walk has met whom it displaces") \
	X(lost_count, \
	  "what a displaced row has counted is lost if who wrote over it is displaced, too") \
	X(delete_of_old, "a row that comes back is taken for deleted by its version alone") \
	X(truncate_of_old, "a local truncate supersedes displaced rows by their versions alone") \
	X(known_notes, "what was known when a row was displaced is noted again after a restart") \
	X(late_notes, "a displaced row counts though a local write has superseded it") \
	X(lost_pin, "a walk takes away pins that are still needed") \
	X(tie_in_hand, "of two rows of one transaction the one in hand counts as the greater") \
	X(no_notes, "a displaced row stays though a client has written its key again") \
	X(lost_dirty, "that displaced rows are to be judged is lost in a crash")

typedef enum Plant
{
	NOTHING,
#define PLANT_NAME(name, text) PLANT_##name,
	PLANTS(PLANT_NAME)
#undef PLANT_NAME
	N_PLANTS
} Plant;

/*
 * The setting and size in which a planted bug is found, if it takes more than two operations. If
 * there are too many histories of that length, only transactions of the given kinds are tried, with
 * everything else open.
 */
typedef struct PlantPlace
{
	const char *setting;
	int ops;
	int keys;
	const char *kinds[MAX_TXNS];
} PlantPlace;

extern Plant plant; /* the one that is planted now */
extern const char *const plant_names[N_PLANTS];
extern const PlantPlace plant_places[N_PLANTS];

/* Return the planted bug with this name, or N_PLANTS. */
Plant plant_by_name(const char *name);

#endif /* EXHAUSTIVE_PLANTS_H */
