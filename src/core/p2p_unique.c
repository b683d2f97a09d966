/*
 * p2p_unique.c
 *	  Second unique keys: which rows stay in the table, and which are displaced.
 *
 * The rule: go through the live rows in descending order, and keep each row unless it conflicts
 * with one that is already kept. We call the rows with which a row conflicts its neighbours. A
 * row's verdict depends only on its greater neighbours:
 *
 *	  kept(row)  =  no greater neighbour of row is kept
 *
 * After a change, this equation can be false only for rows that have changed, for rows whose
 * neighbours have changed, and for lower neighbours of a row whose verdict changes. These rows are
 * judged in descending order. Judging a row can add only lower rows to the list. So all greater
 * rows have their final verdict already, each row is judged once, and the loop ends.
 *
 *	  judge row --- same verdict ------> nothing follows
 *	            \-- is now kept -------> judge its lower neighbours that are kept
 *	            \-- is now displaced --> judge its lower neighbours that are displaced
 *
 * (If one more row is kept, lower neighbours that are displaced already stay displaced. If one row
 * fewer is kept, lower neighbours that are kept already stay in the table.)
 *
 * The rows are in one array in descending order: first those that have been judged, then those that
 * are still to be judged. There are few, and a row that is reached twice is found there.
 *
 * Called by the apply worker in the transaction that makes the change, before the verdicts are
 * carried out. If a local write has freed a value, the worker calls it in a transaction of its own.
 */
#include "p2p_unique.h"

#include <assert.h>
#include <string.h>

/* The rows that were reached, in descending order. The first `judged` of them have been judged. */
typedef struct Agenda
{
	const P2pUniqueTable *table;
	uint32_t n;
	uint32_t judged;
	P2pUniqueRow rows[P2P_UNIQUE_MAX_ROWS];
} Agenda;

/* The neighbours of a row. */
typedef struct Neighbours
{
	uint32_t n;
	P2pUniqueRow rows[P2P_UNIQUE_MAX_ROWS];
} Neighbours;

static P2pStatus agenda_add(Agenda *agenda, P2pUniqueRow row);
static P2pStatus agenda_judge_next(Agenda *agenda);
static P2pStatus find_neighbours(const P2pUniqueTable *table, P2pUniqueRow row,
								 Neighbours *neighbours);
static bool deserves_its_place(const P2pUniqueTable *table, P2pUniqueRow row,
							   const Neighbours *neighbours);
static P2pStatus agenda_add_lower(Agenda *agenda, P2pUniqueRow row, bool kept,
								  const Neighbours *neighbours);

/* Decide again whether the given rows, and all rows that depend on them, are kept or displaced. */
P2pStatus
p2p_unique_judge(const P2pUniqueTable *table, const P2pUniqueRow *rows, uint32_t n)
{
	Agenda agenda = {.table = table};
	P2pStatus status = P2P_OK;

	for (uint32_t i = 0; i < n && status == P2P_OK; i++)
		if (rows[i] != 0)
			status = agenda_add(&agenda, rows[i]);
	while (agenda.judged < agenda.n && status == P2P_OK)
		status = agenda_judge_next(&agenda);
	return status;
}

/* Add a row at its place, unless it is there already; P2P_TOO_LARGE if there is no room. */
static P2pStatus
agenda_add(Agenda *agenda, P2pUniqueRow row)
{
	const P2pUniqueTable *table = agenda->table;
	uint32_t low = 0;
	uint32_t high = agenda->n;

	while (low < high)
	{
		uint32_t middle = low + (high - low) / 2;

		if (agenda->rows[middle] == row)
			return P2P_OK;
		if (table->compare(table->arg, agenda->rows[middle], row) > 0)
			low = middle + 1;
		else
			high = middle;
	}
	if (agenda->n == P2P_UNIQUE_MAX_ROWS)
		return P2P_TOO_LARGE;

	/* All rows that have been judged are greater than the new one. */
	assert(low >= agenda->judged);
	memmove(&agenda->rows[low + 1], &agenda->rows[low], (agenda->n - low) * sizeof agenda->rows[0]);
	agenda->rows[low] = row;
	agenda->n++;
	return P2P_OK;
}

/* Judge the greatest row that has not been judged yet. */
static P2pStatus
agenda_judge_next(Agenda *agenda)
{
	const P2pUniqueTable *table = agenda->table;
	P2pUniqueRow row = agenda->rows[agenda->judged++];
	Neighbours neighbours;
	P2pStatus status = find_neighbours(table, row, &neighbours);
	bool kept;

	if (status != P2P_OK)
		return status;
	kept = deserves_its_place(table, row, &neighbours);
	if (kept == table->is_kept(table->arg, row))
		return P2P_OK;
	table->set_kept(table->arg, row, kept);
	return agenda_add_lower(agenda, row, kept, &neighbours);
}

/* Find the neighbours of a row; P2P_TOO_LARGE if there are too many. */
static P2pStatus
find_neighbours(const P2pUniqueTable *table, P2pUniqueRow row, Neighbours *neighbours)
{
	neighbours->n = table->neighbours(table->arg, row, neighbours->rows, P2P_UNIQUE_MAX_ROWS);
	return neighbours->n > P2P_UNIQUE_MAX_ROWS ? P2P_TOO_LARGE : P2P_OK;
}

/* Is no greater neighbour of row kept? */
static bool
deserves_its_place(const P2pUniqueTable *table, P2pUniqueRow row, const Neighbours *neighbours)
{
	for (uint32_t i = 0; i < neighbours->n; i++)
		if (table->compare(table->arg, neighbours->rows[i], row) > 0 &&
			table->is_kept(table->arg, neighbours->rows[i]))
			return false;
	return true;
}

/*
 * Add the lower neighbours whose verdict may change, after the verdict of row has changed to kept.
 */
static P2pStatus
agenda_add_lower(Agenda *agenda, P2pUniqueRow row, bool kept, const Neighbours *neighbours)
{
	const P2pUniqueTable *table = agenda->table;

	for (uint32_t i = 0; i < neighbours->n; i++)
	{
		P2pUniqueRow other = neighbours->rows[i];
		P2pStatus status;

		if (table->compare(table->arg, other, row) > 0 || table->is_kept(table->arg, other) != kept)
			continue;
		status = agenda_add(agenda, other);
		if (status != P2P_OK)
			return status;
	}
	return P2P_OK;
}
