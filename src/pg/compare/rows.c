/*
 * rows.c
 *	  Finds the rows of a table that differ from those of another member, and copies them from
 *	  there.
 *
 * The rows arrive as a body, like those of a transaction. So their values are checked and converted
 * in the same way.
 */
#include "postgres.h"

#include "storage/lockdefs.h"
#include "utils/lsyscache.h"

#include "p2p_answer.h"

#include "compare/rows.h"
#include "rows/row.h"
#include "rows/row_decode.h"

/* Differences that are being collected. */
typedef struct Found
{
	bool counts; /* the table has no key */
	RpDifference *differences;
	uint32 n;
	uint32 room;
} Found;

static void
found_add(Found *found, const uint8 *key, uint64 here, uint64 there)
{
	if (found->n == found->room)
	{
		found->room *= 2;
		found->differences = repalloc_huge(found->differences, sizeof(RpDifference) * found->room);
	}
	found->differences[found->n] = (RpDifference) {.here = here, .there = there};
	memcpy(found->differences[found->n++].key, key, P2P_COMPARE_KEY_SIZE);
}

/* Return the place of one of the rows that are listed for a key, from 0 on; or 0 after the last. */
static uint64
place_of(const RpListed *listed, int n)
{
	if (listed == NULL || n > list_length(listed->others))
		return 0;
	return n == 0 ? listed->place : *(uint64 *) list_nth(listed->others, n - 1);
}

/*
 * Add a key if its rows differ. Without a key, add each of the equal rows that only one node has.
 * If both nodes have the same number, only generated columns can differ, and all rows are added.
 */
static void
key_compare(Found *found, const RpList *here, const RpList *there, const uint8 *key)
{
	const RpListed *a = hash_search(here->rows, key, HASH_FIND, NULL);
	const RpListed *b = hash_search(there->rows, key, HASH_FIND, NULL);
	bool same_number = a != NULL && b != NULL && list_length(a->others) == list_length(b->others);

	if (rp_list_row_is_equal(here, there, key))
		return;
	if (!found->counts)
		found_add(found, key, place_of(a, 0), place_of(b, 0));
	for (int n = 0; found->counts && (place_of(a, n) != 0 || place_of(b, n) != 0); n++)
	{
		if (same_number || place_of(a, n) == 0 || place_of(b, n) == 0)
			found_add(found, key, place_of(a, n), place_of(b, n));
	}
}

RpDifference *
rp_differences_find(RpComparison *comparison, RpOther *other, const uint8 *ranges,
					const P2pVector *covers, uint32 *n)
{
	RpList *here = palloc0_object(RpList);
	RpList *there = palloc0_object(RpList);
	Found found = {comparison->counts, palloc_object(RpDifference), 0, 1};
	HASH_SEQ_STATUS scan;
	const RpListed *row;

	if (!rp_comparison_list(comparison, other, ranges, covers, here, there))
		return NULL;
	hash_seq_init(&scan, here->rows);
	while ((row = hash_seq_search(&scan)) != NULL)
		key_compare(&found, here, there, row->key);
	hash_seq_init(&scan, there->rows);
	while ((row = hash_seq_search(&scan)) != NULL)
	{
		if (hash_search(here->rows, row->key, HASH_FIND, NULL) == NULL)
			key_compare(&found, here, there, row->key);
	}
	*n = found.n;
	return found.differences;
}

/* Read values up to a NULL. */
static List *
values_read(P2pReader *r)
{
	List *values = NIL;
	char *value;

	while ((value = rp_peer_answer_value(r)) != NULL)
		values = lappend(values, value);
	return values;
}

/* Read the next item. Returns whether it has this tag. */
static bool
item_next(RpSentRows *sent, P2pTag tag)
{
	if (p2p_body_next(&sent->reader, &sent->item) == P2P_OK && sent->item.tag == tag)
		return true;
	sent->other->call.error = pstrdup("It has sent invalid rows.");
	return false;
}

RpSentRows *
rp_rows_request(RpComparison *comparison, RpOther *other, const P2pVector *covers,
				RpDifference *differences, uint32 n)
{
	static const P2pVector none = {0};
	P2pCompare *request = palloc0(sizeof(P2pCompare));
	uint8 *keys = palloc((size_t) n * P2P_COMPARE_KEY_SIZE);
	uint8 *places = palloc((size_t) n * P2P_COMPARE_PLACE_SIZE);
	RpSentRows *sent = palloc0_object(RpSentRows);
	StringInfo answer = makeStringInfo();
	const uint8 *fetched;
	P2pWriter w;
	P2pReader r;

	p2p_writer_init(&w, places, (size_t) n * P2P_COMPARE_PLACE_SIZE);
	for (uint32 i = 0; i < n; i++)
	{
		memcpy(keys + (size_t) i * P2P_COMPARE_KEY_SIZE, differences[i].key, P2P_COMPARE_KEY_SIZE);
		p2p_put_u64(&w, differences[i].there);
	}
	request->what = P2P_COMPARE_FETCH;
	request->covers = *covers;
	request->keys = keys;
	request->places = places;
	request->nkeys = n;
	if (!rp_comparison_ask(comparison, other, request, answer))
		return NULL;
	sent->comparison = comparison;
	sent->other = other;
	sent->bytes = (uint64) answer->len;
	p2p_reader_init(&r, answer->data, (size_t) answer->len);
	if (p2p_get_fetched(&r, n, &sent->shown, &fetched) != P2P_OK)
	{
		other->call.error = pstrdup("It has sent an invalid answer.");
		return NULL;
	}
	for (uint32 i = 0; i < n; i++)
		differences[i].fetched = (P2pFetched) fetched[i];
	sent->displaced = values_read(&r);
	sent->displacing = values_read(&r);
	p2p_body_reader_init(&sent->reader, palloc(p2p_body_reader_memory()),
						 answer->data + answer->len - p2p_reader_left(&r), p2p_reader_left(&r),
						 &none);
	if (r.bad)
		other->call.error = pstrdup("Its answer is too short.");
	return !r.bad && item_next(sent, P2P_TAG_RELATION) ? sent : NULL;
}

RpRelationMap *
rp_rows_map(RpSentRows *sent, LOCKMODE lock)
{
	RpRelationMap *map = rp_relation_map(&sent->item.relation, NULL, lock, true);

	/* a column that the other node lacks would lose its values here */
	if (map->relid != sent->comparison->relid || map->has_key == sent->comparison->counts ||
		map->ndefaults > 0 || map->converts)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("table \"%s\" has another definition on node \"%s\"",
					   get_rel_name(sent->comparison->relid), sent->other->name),
				errhint("Try again when both nodes have the same schema changes. "
						"See replp2p.schema_changes."));
	return map;
}

RpSentRow
rp_rows_next(RpSentRows *sent, const RpDifference *difference, RpOpenRelation *open,
			 RpRowHasher *hasher, bool store)
{
	uint8 key[P2P_COMPARE_KEY_SIZE];

	Assert(difference->fetched == P2P_FETCHED_ROW);
	if ((sent->item.tag == P2P_TAG_RELATION && !item_next(sent, P2P_TAG_BEGIN)) ||
		!item_next(sent, P2P_TAG_INSERT))
		return RP_SENT_INVALID;
	if (!store)
		return RP_SENT_STORED;
	rp_values_to_slot(open->map, sent->reader.new_values, open->incoming, open->given,
					  open->unavailable);
	rp_row_build(open, NULL);
	rp_row_hash_key(hasher, open->store, key);
	if (memcmp(key, difference->key, sizeof(key)) != 0)
	{
		sent->other->call.error = pstrdup("It has sent a row that was not requested.");
		return RP_SENT_INVALID;
	}
	return rp_row_insert(open) ? RP_SENT_STORED : RP_SENT_REFUSED;
}
