/*
 * claims.c
 *	  Displaced rows of a cycle of tables that lack nothing but a parent in that cycle.
 *
 * Usually an orphan has no part in unique conflicts: the parents are decided first. In a cycle,
 * such as a table employees with a column boss, there is no first table. A renames employee 1 to
 * 'bob', while B inserts a greater 'bob' whose boss is 1. If the new row wins the name, it is an
 * orphan. If orphans did not count, employee 1 would return, and lose again, without an end.
 *
 * So within a cycle, unique values are decided first, and then the orphans are removed. A row that
 * has won its unique values, and has all parents outside the cycle, is a "claim". It keeps lesser
 * rows out of the table, although it is displaced itself. In the example, both rows are displaced.
 *
 * Claims can reference each other, like a team and its leader. None of them can return alone. So
 * they return in one commit, as soon as all their missing parents are claims, too.
 *
 * A displaced row is in no index. Instead, a claim watches the hashes of its unique and referenced
 * values in a form that no write touches, and is found by them. That is only in memory: the first
 * walk of apply judges all rows.
 *
 * contrib/sim/integrity is the model. Called by displaced_follow.c.
 */
#include "postgres.h"

#include "executor/executor.h"
#include "miscadmin.h"

#include "conflict/claims.h"
#include "conflict/missing_parents.h"
#include "conflict/neighbours.h"
#include "rights/owner.h"
#include "rows/row_body.h"
#include "support/hash_table.h"
#include "support/scratch.h"
#include "versions/key_index.h"

/* A claim that a search has reached. */
typedef struct Reached
{
	RpKeyHash hash;
	RpTableRow claim;
	struct Reached *child; /* by which it was reached */
	int search;
	bool is_dead_end; /* it has an ancestor that is neither in its table nor a claim */
} Reached;

typedef struct Search
{
	MemoryContext memory;
	HTAB *reached;
	List *tables; /* RpOpenRelation * */
	int number;
	List *queue; /* Reached * */
} Search;

/* The first half of such a hash is an OID. */
static RpKeyHash
claimed(RpKeyHash value)
{
	return (RpKeyHash) {~value.h1, value.h2};
}

/* Return the claims (RpDisplacedRow *) of a table that may have a value. */
static List *
claims_with(Oid relid, RpKeyHash value)
{
	List *rows = NIL;
	const ListCell *cell;

	foreach(cell, rp_displaced_watchers(relid, claimed(value)))
	{
		const RpKeyHash *hash = lfirst(cell);

		if (rp_displaced_is_claim(*hash))
			rows = list_concat(rows, rp_displaced_get(relid, *hash));
	}
	return rows;
}

void
rp_claim_set(RpOpenRelation *open, const RpDisplacedRow *row, bool is_claim)
{
	Oid relid = open->map->relid;
	bool is_news = rp_displaced_set_claim(row->hash, is_claim);
	const ListCell *cell;

	foreach(cell, is_claim || is_news ? rp_neighbour_hashes(open, open->image) : NIL)
	{
		const RpKeyHash *value = lfirst(cell);

		if (is_news) /* that can decide about lesser rows with the value */
			rp_displaced_touch_hash(relid, *value);
		if (is_claim)
			rp_displaced_watch(relid, claimed(*value), row->hash);
	}
	foreach(cell, is_claim ? rp_key_ends(open->rel) : NIL)
	{
		const RpKeyEnd *end = lfirst(cell);
		RpKeyValue value;

		if (end->side == RP_PARENT && rp_key_value(end, open->image, &value))
			rp_displaced_watch(relid, claimed(rp_parent_hash(end->key, &value)), row->hash);
	}
}

/* Return whether the claim `other` keeps the row in open->image out. Reads it into open->base. */
static bool
claim_wins(RpOpenRelation *open, const RpDisplacedRow *other, const RpDisplacedRow *row)
{
	int order = rp_slot_version_compare(&other->version, &row->version);

	if (order < 0 || memcmp(&other->hash, &row->hash, sizeof(RpKeyHash)) == 0)
		return false;
	rp_displaced_read(open, other, open->base);
	/* a claim is not judged again when it loses an outer parent */
	return (order > 0 || rp_rowbody_key_compare(open, open->base, open->image) > 0) &&
		   rp_rows_conflict(open, open->base, open->image) &&
		   rp_missing_parents(open, open->base).outer == NIL;
}

bool
rp_claim_find_greater(RpOpenRelation *open, const RpDisplacedRow *row, RpDisplacer *by)
{
	Oid relid = open->map->relid;
	const ListCell *value;
	const ListCell *cell;

	foreach(value, rp_neighbour_hashes(open, open->image))
	{
		foreach(cell, claims_with(relid, *(const RpKeyHash *) lfirst(value)))
		{
			const RpDisplacedRow *other = lfirst(cell);

			if (!claim_wins(open, other, row))
				continue;
			*by = rp_displacer_of(open, open->base, &other->version);
			rp_displaced_watch(relid, other->hash, row->hash);
			rp_all_parents_watch(open, row->hash);
			return true;
		}
	}
	return false;
}

/* Return a table that stays open for the search, or NULL if it is gone. */
static RpOpenRelation *
table_of(Search *search, Oid relid)
{
	const ListCell *cell;
	MemoryContext old;
	RpOpenRelation *open;

	foreach(cell, search->tables)
	{
		if (((RpOpenRelation *) lfirst(cell))->map->relid == relid)
			return lfirst(cell);
	}
	old = MemoryContextSwitchTo(search->memory);
	if ((open = rp_displaced_open(relid)) != NULL)
		search->tables = lappend(search->tables, open);
	MemoryContextSwitchTo(old);
	return open;
}

/* Add a claim to the search. Return false if it is known to be a dead end. */
static bool
claim_reach(Search *search, const RpTableRow *claim, Reached *child)
{
	bool found;
	Reached *reached = hash_search(search->reached, &claim->row.hash, HASH_ENTER, &found);
	MemoryContext old;

	if (found && (reached->is_dead_end || reached->search == search->number))
		return !reached->is_dead_end;
	*reached = (Reached) {claim->row.hash, *claim, child, search->number};
	old = MemoryContextSwitchTo(search->memory);
	search->queue = lappend(search->queue, reached);
	MemoryContextSwitchTo(old);
	return true;
}

static bool
has_value(RpOpenRelation *open, const RpDisplacedRow *row, const RpMissingParent *parent)
{
	RpKeyEnd end = rp_key_end(parent->key, RP_PARENT, open->map->relid);
	RpKeyValue value;

	rp_displaced_read(open, row, open->base);
	return rp_key_value(&end, open->base, &value) &&
		   rp_key_values_match(parent->key, &value, &parent->value);
}

/* Add the claim that is a missing parent to the search. Return false if that leads nowhere. */
static bool
parent_reach(Search *search, const RpMissingParent *parent, Reached *child)
{
	const ListCell *leaf;
	const ListCell *cell;

	foreach(leaf, parent->key->leaves[RP_PARENT])
	{
		foreach(cell, claims_with(lfirst_oid(leaf), rp_parent_hash(parent->key, &parent->value)))
		{
			RpTableRow claim = {lfirst_oid(leaf), *(RpDisplacedRow *) lfirst(cell)};
			RpOpenRelation *open = table_of(search, claim.relid);

			if (open != NULL && has_value(open, &claim.row, parent))
				return claim_reach(search, &claim, child);
		}
	}
	return false;
}

/* Add the missing parents of a claim to the search. Return false if one is no claim. */
static bool
parents_reach(Search *search, Reached *reached)
{
	RpOpenRelation *open = table_of(search, reached->claim.relid);
	RpMissingParents missing;
	const ListCell *cell;
	bool are_claims;

	if (open == NULL)
		return false;
	rp_displaced_read(open, &reached->claim.row, open->image);
	missing = rp_missing_parents(open, open->image);
	are_claims = missing.outer == NIL;
	foreach(cell, missing.cyclic)
		are_claims = are_claims && parent_reach(search, lfirst(cell), reached);
	return are_claims;
}

/* Return whether all missing ancestors of a claim are claims. search->queue then has them all. */
static bool
is_closed(Search *search, const RpTableRow *start)
{
	const List *present = rp_displaced_is_claim(start->row.hash)
							  ? rp_displaced_get(start->relid, start->row.hash)
							  : NIL;

	search->number++;
	search->queue = list_truncate(search->queue, 0);
	if (present == NIL ||
		!claim_reach(search, &(RpTableRow) {start->relid, *(RpDisplacedRow *) linitial(present)},
					 NULL))
		return false;
	for (int i = 0; i < list_length(search->queue); i++)
	{
		Reached *reached = list_nth(search->queue, i);

		CHECK_FOR_INTERRUPTS();
		if (parents_reach(search, reached))
			continue;
		for (; reached != NULL; reached = reached->child)
			reached->is_dead_end = true;
		return false;
	}
	return true;
}

/* For list_sort(): the greater row comes first. */
static int
claim_compare(const ListCell *a, const ListCell *b)
{
	return rp_slot_version_compare(&((RpTableRow *) lfirst(b))->row.version,
								   &((RpTableRow *) lfirst(a))->row.version);
}

List *
rp_claims_find_closed(const List *claims, int *next)
{
	Search search = {CurrentMemoryContext, rp_hash_make("replp2p claims", CurrentMemoryContext, 64,
														sizeof(RpKeyHash), sizeof(Reached))};
	List *closed = NIL;
	bool has_found = false;
	const ListCell *cell;

	while (!has_found && *next < list_length(claims))
	{
		RpScratch scratch = rp_scratch_begin();

		has_found = is_closed(&search, list_nth(claims, (*next)++));
		rp_scratch_end(scratch);
	}
	foreach(cell, has_found ? search.queue : NIL)
		closed = lappend(closed, &((Reached *) lfirst(cell))->claim);
	foreach(cell, search.tables)
		rp_relation_close(lfirst(cell));
	list_sort(closed, claim_compare);
	return closed;
}
