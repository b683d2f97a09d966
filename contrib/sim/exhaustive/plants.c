/*
 * plants.c
 *	  The planted bugs: their names, and where they are found.
 */
#include "plants.h"

#include <string.h>

Plant plant = NOTHING;

const char *const plant_names[N_PLANTS] = {"nothing",
#define PLANT_TEXT(name, text) #name,
										   PLANTS(PLANT_TEXT)
#undef PLANT_TEXT
};

const PlantPlace plant_places[N_PLANTS] = {
	[PLANT_no_floor] = {"last_writer_wins", 3, 1},
	[PLANT_follow_rows_only] = {"custom", 3, 2},
	[PLANT_lost_touch] = {"custom", 3, 2},
	[PLANT_truncate_rows_only] = {"custom", 3, 2},
	[PLANT_covered_changes] = {"by_column", 3, 1},
	[PLANT_columns_pairwise] = {"by_column_and_check", 3, 1},
	[PLANT_stable_once] = {"by_column", 3, 1},
	[PLANT_stable_twice] = {"by_statement", 4, 1, {"insert", "insert", "update", "update"}},
	[PLANT_void_deltas] = {"by_statement_and_counter", 3, 1},
	[PLANT_unchecked_merge] = {"by_column_and_check", 3, 1},
	[PLANT_violation_keeps_row] = {"by_column_and_check", 3, 1},
	[PLANT_no_epochs] = {"counter_and_vector_clock", 3, 1},
	[PLANT_delete_by_stamp] = {"counter_and_vector_clock", 3, 1},
	[PLANT_arrival_handler] = {"to_custom", 3, 1},
	[PLANT_late_count] = {"unique_and_custom", 3, 2},
	[PLANT_truncate_displaced] = {"unique_and_custom", 3, 2},
	[PLANT_early_superseded] = {"unique_and_counter", 3, 2},
	[PLANT_fold_winner] = {"unique_and_custom", 3, 2},
	[PLANT_known_notes] = {"unique_and_custom", 3, 2},
	[PLANT_unheld] = {"unique_and_custom", 3, 2},
	[PLANT_no_notes] = {"unique_and_custom", 3, 2},
	[PLANT_late_pin] = {"unique_max", 3, 3},
	[PLANT_unread_truncate] = {"unique_and_counter",
							   4,
							   2,
							   {"insert", "insert", "truncate", "insert"}},
	[PLANT_lost_count] = {"unique_and_counter", 4, 2, {"insert", "insert", "insert", "update"}},
	[PLANT_late_notes] = {"unique_and_counter", 4, 2, {"insert", "insert", "truncate", "insert"}},
	[PLANT_delete_of_old] = {"unique_to_custom",
							 4,
							 2,
							 {"handler", "write both", "delete", "update"}},
	[PLANT_truncate_of_old] = {"unique_to_custom",
							   4,
							   2,
							   {"handler", "insert", "truncate", "insert"}},
};

Plant
plant_by_name(const char *name)
{
	Plant found = NOTHING + 1;

	while (found < N_PLANTS && strcmp(name, plant_names[found]) != 0)
		found++;
	return found;
}
