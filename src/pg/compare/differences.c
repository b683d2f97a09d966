/*
 * differences.c
 *	  Finds the keys whose rows differ between this node and another member, while both are written
 *	  to.
 *
 *	  1  Both nodes add up the hashes of their rows in 4096 ranges. Ranges with the same sum are
 *		 equal.
 *	  2  Of the other ranges, both list the hash of each row by the hash of its key. A key that
 *		 differs may be one that has changed on one node, and not yet on the other.
 *	  3  So both list them again, in a second snapshot. It covers what the first snapshots of both
 *		 nodes have seen. A key counts as different if
 *		   - its rows still differ, and
 *		   - no transaction has changed it between the first and the second snapshot, on either
 *			 node.
 *		 If a transaction has changed it, this step is repeated.
 *
 * There are no false positives. Let A and B be the transactions that have changed the key, and that
 * the two nodes had seen in their first snapshots. In the second snapshots each node has seen A and
 * B, and nothing else that changed the key. So A and B are equal: both nodes have applied the same
 * transactions to the key, and must have the same row.
 *
 * In a table without a key, and in a materialized view, all values of a row are its key. Such a key
 * differs if the nodes have different numbers of such rows.
 *
 * repair.c uses the lists of step 2 to find what it has to copy.
 *
 * Large tables. All of this is done for one piece of the table after the other (piece.c), so that
 * no snapshot is held for more than about half a minute. The node that compares reads a number of
 * rows, and the last one ends the piece. A member that has many more rows there, or is much slower,
 * ends the piece earlier. Then all nodes begin again with the shorter piece.
 *
 * On all nodes, each key belongs to the same piece. So the argument above holds for each key, no
 * matter when the other pieces are compared. But an update can change the key of a row, and move it
 * from a piece that is still to be compared to a piece that was already compared. No difference
 * moves with the row, because the update is sent with all values of the row, and every node stores
 * these (apply/write/change.c). contrib/sim/verify tries this in every order of events.
 *
 * Displaced rows. Clients know nothing of them. If a client has written the key of such a row, it
 * counts as changed until apply has processed that write (look.c).
 *
 * Whether a row is displaced also depends on rows with other keys, and apply brings it back only a
 * moment after the change that allows this. So a row that is displaced on one node only needs
 * several rounds of step 3, in which it keeps its place on both nodes. A round counts only if apply
 * on both nodes has judged the displaced rows after all that the previous round has seen. The row
 * was then displaced by one version of one row all the time. The other node has applied this
 * version, and no later one, and has kept the row in its table nevertheless.
 */
#include "postgres.h"

#include <math.h>

#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/pg_statistic.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/hsearch.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "p2p_answer.h"

#include "compare/differences.h"
#include "link/dsn.h"
#include "support/hash_table.h"
#include "support/monotonic.h"
#include "support/random.h"
#include "support/settings.h"
#include "support/wait.h"
#include "tables/excluded.h"
#include "tables/replica_identity.h"

/* How often step 3 is repeated for keys that change all the time. */
#define MAX_ROUNDS 10
/* Rounds for which a row must stay displaced on only one node. The argument above needs two. */
#define DISPLACED_ROUNDS 3
/* Apply gets this much more time before each round to judge such rows. */
#define JUDGE_US 100000
/* Approximate maximum number of rows that a node lists at a time. */
#define MAX_LISTED 200000
/*
 * Rows of the first piece. Then pieces grow up to MAX_LISTED while all nodes read them in less than
 * FAST_US, and shrink if one needs more than SLOW_US. By CHANGE_FACTOR each time.
 */
#define FIRST_ROWS 1000
#define LEAST_ROWS 100
#define FAST_US (4 * USECS_PER_SEC)
#define SLOW_US (15 * USECS_PER_SEC)
#define CHANGE_FACTOR 4
/*
 * A table with random keys is read as a whole if it has at most this size, and replp2p.verify_rate
 * allows it in this time.
 */
#define WHOLE_MB 1024
#define WHOLE_SECONDS 30

static HTAB *
keys_make(const char *name, Size entry)
{
	return rp_hash_make(name, CurrentMemoryContext, 1024, P2P_COMPARE_KEY_SIZE, entry);
}

/*
 * Return whether it is better to scan the whole table sequentially. If the keys are random, like
 * UUIDs, each row of a piece is on another page. And a table of this size can be read in one
 * snapshot.
 */
static bool
is_better_whole(Relation rel)
{
	double mb = (double) RelationGetNumberOfBlocks(rel) * BLCKSZ / (1024 * 1024);
	Bitmapset *key = rp_relation_key(rel);
	int first = bms_next_member(key, -1);
	HeapTuple tuple = first < 0
						  ? NULL
						  : SearchSysCache3(STATRELATTINH, ObjectIdGetDatum(RelationGetRelid(rel)),
											Int16GetDatum(first), BoolGetDatum(false));
	AttStatsSlot slot;
	bool random = false;

	if (!HeapTupleIsValid(tuple))
		return false;
	if (get_attstatsslot(&slot, tuple, STATISTIC_KIND_CORRELATION, InvalidOid,
						 ATTSTATSSLOT_NUMBERS))
	{
		random = slot.nnumbers == 1 && fabsf(slot.numbers[0]) < 0.5f;
		free_attstatsslot(&slot);
	}
	ReleaseSysCache(tuple);
	return random && mb <= WHOLE_MB &&
		   (rp_verify_rate_mb == 0 || mb <= WHOLE_SECONDS * rp_verify_rate_mb);
}

void
rp_comparison_renew(const RpComparison *comparison)
{
	if (!comparison->renews)
		return;
	PopActiveSnapshot();
	InvalidateCatalogSnapshot();
	PushActiveSnapshot(GetTransactionSnapshot());
}

void
rp_comparison_look(const RpComparison *comparison, const P2pVector *covers, RpLook *look)
{
	rp_look_begin(look, comparison->node, comparison->relid, comparison->seed,
				  comparison->still ? NULL : covers);
	if (!comparison->counts && !look->has_key)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("table \"%s\" has no key by which its rows can be compared",
					   RelationGetRelationName(look->rel)),
				errhint("Add a primary key."));
	if (rp_table_aside(comparison->relid) == RP_ASIDE)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("this node has no complete replica of table \"%s\" any more",
					   get_rel_name(comparison->relid)));
	if (!rp_look_limit(look, &comparison->piece))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("the key of table \"%s\" was changed during the comparison",
					   get_rel_name(comparison->relid)),
				errhint("Call the function again."));
}

/* End the piece after this key. */
static void
piece_end(RpComparison *comparison, const void *key, uint32 length)
{
	uint8 *copy = MemoryContextAlloc(comparison->memory, length);

	memcpy(copy, key, length);
	comparison->piece.upto = copy;
	comparison->piece.upto_length = length;
}

/* Read the present piece here. If it has no end yet, choose one. */
static void
piece_read(RpComparison *comparison)
{
	static const P2pVector nothing;
	bool open = comparison->piece.upto == NULL && comparison->piece.limit > 0;
	int64 begun_us = rp_monotonic_us();
	RpLook *look = palloc(sizeof(RpLook));
	bytea *last;

	rp_comparison_renew(comparison);
	rp_comparison_look(comparison, &nothing, look);
	last = rp_look_sums(look, open ? comparison->at_most : 0, comparison->sums);
	comparison->nrows = look->nrows;
	rp_look_end(look);
	pfree(look);
	if (last != NULL)
		piece_end(comparison, VARDATA(last), VARSIZE(last) - VARHDRSZ);
	comparison->slowest_us = rp_monotonic_us() - begun_us;
	comparison->again = false;
	comparison->restless = 0;
	if (comparison->found != NULL)
		hash_destroy(comparison->found);
	comparison->found = rp_hash_make("replp2p differences", comparison->memory, 64,
									 P2P_COMPARE_KEY_SIZE, P2P_COMPARE_KEY_SIZE);
}

void
rp_comparison_begin(RpComparison *comparison)
{
	P2pPiece *piece = &comparison->piece;
	Relation rel = table_open(comparison->relid, AccessShareLock);

	rp_random(comparison->seed, sizeof(comparison->seed));
	comparison->memory = CurrentMemoryContext;
	comparison->sums = palloc_array(uint64, P2P_COMPARE_RANGES);
	comparison->found = NULL;
	comparison->at_most = FIRST_ROWS;
	comparison->npieces = 1;
	memset(piece, 0, sizeof(*piece));
	piece->ordered =
		!comparison->still && !is_better_whole(rel) && rp_piece_order(rel, piece->order);
	piece->limit = 2 * FIRST_ROWS;
	comparison->counts = comparison->may_count && bms_is_empty(rp_relation_key(rel));
	if (piece->ordered && comparison->from != NULL)
	{
		piece->after = (const uint8 *) VARDATA(comparison->from);
		piece->after_length = VARSIZE(comparison->from) - VARHDRSZ;
	}
	table_close(rel, AccessShareLock);
	piece_read(comparison);
}

bool
rp_comparison_next(RpComparison *comparison)
{
	P2pPiece *piece = &comparison->piece;

	Assert(comparison->at_most >= LEAST_ROWS && comparison->at_most <= MAX_LISTED);
	if (comparison->again)
		piece->limit *= 2; /* rows can have been added since */
	else if (piece->upto == NULL)
		return false;
	else
	{
		if (comparison->slowest_us < FAST_US)
			comparison->at_most = Min(comparison->at_most * CHANGE_FACTOR, MAX_LISTED);
		else if (comparison->slowest_us > SLOW_US)
			comparison->at_most = Max(comparison->at_most / CHANGE_FACTOR, LEAST_ROWS);
		comparison->npieces++;
		piece->limit = 2 * comparison->at_most;
		piece->after = piece->upto;
		piece->after_length = piece->upto_length;
		piece->upto = NULL;
		piece->upto_length = 0;
	}
	piece_read(comparison);
	return true;
}

void
rp_comparison_revisit(RpComparison *comparison, const P2pPiece *piece)
{
	comparison->piece = *piece;
	comparison->piece.limit = 0;
	piece_read(comparison);
}

/* Send a request about the present piece to several members. */
static void
request_send(const RpComparison *comparison, const List *others, P2pCompare *request)
{
	const char *name = get_rel_name(comparison->relid); /* no lock is held between two scans */
	const char *schema = get_namespace_name(get_rel_namespace(comparison->relid));

	if ((name == NULL || schema == NULL) && OidIsValid(comparison->relid))
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("the table was dropped during the comparison"));
	rp_others_open(others, comparison->me, comparison->sessions);
	memcpy(request->seed, comparison->seed, sizeof(request->seed));
	if (request->what != P2P_COMPARE_FETCH) /* which can ask for keys of several pieces */
		request->piece = comparison->piece;
	if (name != NULL && schema != NULL)
	{
		strlcpy(request->schema, schema, sizeof(request->schema));
		strlcpy(request->table, name, sizeof(request->table));
	}
	rp_others_ask(others, request);
}

static bool
answer_wait(const RpComparison *comparison, RpOther *other, StringInfo answer)
{
	rp_others_wait(list_make1(other), comparison->renews);
	*answer = other->call.answer;
	return other->call.error == NULL;
}

/* The answer is malformed: only a damaged or hostile member sends that. */
static bool
answer_refuse(RpOther *other)
{
	other->call.error = pstrdup("It has sent an invalid answer.");
	return false;
}

bool
rp_comparison_ask(const RpComparison *comparison, RpOther *other, P2pCompare *request,
				  StringInfo answer)
{
	request_send(comparison, list_make1(other), request);
	return answer_wait(comparison, other, answer);
}

bool
rp_comparison_ask_once(const RpComparison *comparison, RpOther *other, P2pCompare *request,
					   StringInfo answer)
{
	bool answered = rp_comparison_ask(comparison, other, request, answer);

	rp_peers_close(list_make1(other));
	return answered;
}

/* The member has another order of keys. So compare the table as a whole. */
static int
order_give_up(RpComparison *comparison, RpOther *other)
{
	if (comparison->npieces > 1)
	{
		other->call.error =
			psprintf("The key of table \"%s\" was changed there.", get_rel_name(comparison->relid));
		return -1;
	}
	memset(&comparison->piece, 0, sizeof(comparison->piece));
	comparison->again = true;
	return 0;
}

void
rp_comparison_sums_ask(RpComparison *comparison, const List *others)
{
	P2pCompare *request = palloc0(sizeof(P2pCompare));

	request->what = P2P_COMPARE_SUMS;
	request_send(comparison, others, request);
	rp_others_wait(others, comparison->renews);
	pfree(request);
}

/*
 * Step 1, with the member's sums: set a bit in ranges for each one that differs. Return their
 * number, or -1 if the member fails. If the member has shortened the piece, it is 0.
 */
static int
ranges_compare(RpComparison *comparison, RpOther *other, uint8 *ranges)
{
	StringInfoData answer = other->call.answer;
	P2pSums *there = palloc_object(P2pSums);
	const P2pBytes *last = &there->last;
	P2pReader r;
	int n = 0;

	if (other->call.error != NULL)
		return -1;
	comparison->slowest_us = Max(comparison->slowest_us, other->call.waited_us);
	if (answer.len == 0 && comparison->piece.ordered)
		return order_give_up(comparison, other);
	p2p_reader_init(&r, answer.data, (size_t) answer.len);
	if (p2p_get_sums(&r, there) != P2P_OK || (last->length > 0 && !comparison->piece.ordered))
	{
		(void) answer_refuse(other);
		return -1;
	}
	memset(ranges, 0, P2P_COMPARE_RANGES / 8);
	for (int i = 0; i < P2P_COMPARE_RANGES; i++)
	{
		if (there->sums[i] == comparison->sums[i])
			continue;
		ranges[i / 8] |= 1 << (i % 8);
		n++;
	}
	if (last->length == 0 || (last->length == comparison->piece.upto_length &&
							  memcmp(last->bytes, comparison->piece.upto, last->length) == 0))
		return n;
	piece_end(comparison, last->bytes, (uint32) last->length);
	comparison->again = true;
	return 0;
}

/* Add a row to a list. It replaces a displaced row of its key. Equal rows without a key add up. */
static void
list_add(HTAB *rows, const uint8 *key, uint64 hash, uint64 place)
{
	bool found;
	RpListed *listed = hash_search(rows, key, HASH_ENTER, &found);

	if (found && !rp_place_is_displaced(listed->place))
	{
		listed->hash += hash;
		listed->others =
			lappend(listed->others, memcpy(palloc(sizeof(place)), &place, sizeof(place)));
		return;
	}
	listed->hash = hash;
	listed->place = place;
	listed->others = NIL;
}

/* Callback of rp_look_rows(). */
static void
row_list(const uint8 *key, uint64 hash, TupleTableSlot *row, void *rows)
{
	list_add(rows, key, hash, rp_look_place(row));
}

/*
 * List the displaced rows, as the other node does. A row of the table with the same key follows,
 * and replaces one.
 */
static void
displaced_list(RpLook *look, const uint8 *ranges, HTAB *rows)
{
	HTAB *displaced = rp_look_displaced(look);
	HASH_SEQ_STATUS scan;
	const RpDisplacedKey *row;

	if (displaced == NULL)
		return;
	hash_seq_init(&scan, displaced);
	while ((row = hash_seq_search(&scan)) != NULL)
	{
		if (p2p_ranges_have(ranges, row->key))
			list_add(rows, row->key, row->hash, row->place);
	}
}

/* Return a set of n keys. */
static HTAB *
keys_read(const uint8 *keys, uint32 n)
{
	HTAB *set = keys_make("replp2p changed keys", P2P_COMPARE_KEY_SIZE);

	for (uint32 i = 0; i < n; i++)
		(void) hash_search(set, keys + (size_t) i * P2P_COMPARE_KEY_SIZE, HASH_ENTER, NULL);
	return set;
}

/* List the rows of these ranges here. since: the vector of the last list, or NULL. */
static void
list_here(const RpComparison *comparison, const uint8 *ranges, const P2pVector *covers,
		  const P2pVector *since, RpList *here)
{
	RpLook *look = palloc(sizeof(RpLook));
	uint8 *changes;
	uint32 n;

	rp_comparison_renew(comparison);
	rp_comparison_look(comparison, covers, look);
	here->rows = keys_make("replp2p rows here", sizeof(RpListed));
	here->changes = NULL;
	changes = since != NULL ? rp_look_changes(look, since, &n) : NULL;
	if (changes != NULL)
		here->changes = keys_read(changes, n);
	if (!comparison->still)
		displaced_list(look, ranges, here->rows);
	rp_look_rows(look, ranges, row_list, here->rows);
	here->vector = look->vector;
	here->is_judged = look->is_judged;
	rp_look_end(look);
	pfree(look);
}

/* Read the list of another member. */
static bool
list_read(const RpComparison *comparison, RpOther *other, RpList *there)
{
	StringInfoData answer;
	P2pReader r;
	P2pHashes hashes;
	P2pHashedRow row;

	if (!answer_wait(comparison, other, &answer))
		return false;
	p2p_reader_init(&r, answer.data, (size_t) answer.len);
	if (p2p_get_hashes(&r, &hashes) != P2P_OK)
		return answer_refuse(other);
	there->vector = hashes.vector;
	there->is_judged = hashes.judged;
	there->changes = hashes.known ? keys_read(hashes.changes, hashes.nchanges) : NULL;
	there->rows = keys_make("replp2p rows there", sizeof(RpListed));
	while (p2p_hashes_next(&r, &row))
		list_add(there->rows, row.key, row.hash, row.place);
	pfree(answer.data);
	return true;
}

/* Free what a node has listed before. */
static void
side_forget(RpList *side)
{
	hash_destroy(side->rows);
	if (side->changes != NULL)
		hash_destroy(side->changes);
	side->rows = NULL;
	side->changes = NULL;
}

bool
rp_comparison_list(RpComparison *comparison, RpOther *other, const uint8 *ranges,
				   const P2pVector *covers, RpList *here, RpList *there)
{
	P2pCompare *request = palloc0(sizeof(P2pCompare));
	P2pVector *since = NULL;

	Assert((here->rows == NULL) == (there->rows == NULL));
	request->what = P2P_COMPARE_HASHES;
	if (covers != NULL)
		request->covers = *covers;
	memcpy(request->ranges, ranges, sizeof(request->ranges));
	if (here->rows != NULL)
	{
		since = palloc(sizeof(P2pVector));
		*since = here->vector;
		request->has_since = true;
		request->since = there->vector;
		side_forget(here);
		side_forget(there);
	}
	request_send(comparison, list_make1(other), request);
	if (other->call.session == NULL)
		return false;
	list_here(comparison, ranges, covers, since, here);
	if (!list_read(comparison, other, there))
		return false;
	comparison->listed = Max(hash_get_num_entries(here->rows), hash_get_num_entries(there->rows));
	return true;
}

bool
rp_list_row_is_equal(const RpList *here, const RpList *there, const uint8 *key)
{
	const RpListed *a = hash_search(here->rows, key, HASH_FIND, NULL);
	const RpListed *b = hash_search(there->rows, key, HASH_FIND, NULL);

	return a == NULL || b == NULL ? a == b : a->hash == b->hash;
}

/* A key whose rows differ, but perhaps only for the moment. */
typedef struct OpenKey
{
	uint8 key[P2P_COMPARE_KEY_SIZE];
	uint64 here; /* the places of its row in the last round; 0: there was none */
	uint64 there;
	int rounds; /* judged rounds since the key or one of its places has changed */
} OpenKey;

/* Add the keys of one list whose rows differ from those of the other one. */
static void
differences_add(HTAB *open, const RpList *side, const RpList *other)
{
	HASH_SEQ_STATUS scan;
	const RpListed *row;

	hash_seq_init(&scan, side->rows);
	while ((row = hash_seq_search(&scan)) != NULL)
	{
		OpenKey *key;

		if (rp_list_row_is_equal(side, other, row->key))
			continue;
		key = hash_search(open, row->key, HASH_ENTER, NULL);
		key->here = key->there = 0;
		key->rounds = 0;
	}
}

static bool
has_changed(const RpList *side, const uint8 *key)
{
	return side->changes == NULL || hash_search(side->changes, key, HASH_FIND, NULL) != NULL;
}

static uint64
place_in(const RpList *side, const uint8 *key)
{
	const RpListed *row = hash_search(side->rows, key, HASH_FIND, NULL);

	return row == NULL ? 0 : row->place;
}

/* Return whether the row of a key is displaced on one node, and in its table on the other one. */
static bool
is_displaced_once(const OpenKey *key)
{
	return key->here != 0 && key->there != 0 &&
		   rp_place_is_displaced(key->here) != rp_place_is_displaced(key->there);
}

/* Count a round for a key whose rows still differ. Return whether the difference is certain. */
static bool
difference_confirm(OpenKey *key, const RpList *here, const RpList *there)
{
	OpenKey before = *key;
	bool changed = has_changed(here, key->key) || has_changed(there, key->key);

	key->here = place_in(here, key->key);
	key->there = place_in(there, key->key);
	if (changed || key->here != before.here || key->there != before.there)
		key->rounds = 0;
	else if (here->is_judged && there->is_judged)
		key->rounds++;
	return is_displaced_once(key) ? key->rounds >= DISPLACED_ROUNDS : !changed;
}

/*
 * Step 3 for each undecided key: remove it from `open` if it is equal or certainly different. Set
 * the bits in `ranges` for the keys that remain. Returns whether one of these is displaced on only
 * one node.
 */
static bool
open_judge(RpComparison *comparison, HTAB *open, const RpList *here, const RpList *there,
		   uint8 *ranges)
{
	bool displaced = false;
	HASH_SEQ_STATUS scan;
	OpenKey *key;

	memset(ranges, 0, P2P_COMPARE_RANGES / 8);
	hash_seq_init(&scan, open);
	while ((key = hash_seq_search(&scan)) != NULL)
	{
		bool equal = rp_list_row_is_equal(here, there, key->key);

		if (!equal && !difference_confirm(key, here, there))
		{
			p2p_ranges_add(ranges, key->key);
			displaced |= is_displaced_once(key);
			continue;
		}
		if (!equal && hash_get_num_entries(comparison->found) < P2P_COMPARE_MAX_KEYS)
			(void) hash_search(comparison->found, key->key, HASH_ENTER, NULL);
		(void) hash_search(open, key->key, HASH_REMOVE, NULL);
	}
	return displaced;
}

/* Callback of rp_comparison_ranges(): steps 2 and 3. */
static bool
rows_compare(RpComparison *comparison, RpOther *other, const uint8 *ranges, void *arg)
{
	HTAB *open = keys_make("replp2p open keys", sizeof(OpenKey));
	P2pVector *covers = palloc0(sizeof(P2pVector));
	RpList *here = palloc0(sizeof(RpList));
	RpList *there = palloc0(sizeof(RpList));
	uint8 left[P2P_COMPARE_RANGES / 8];
	bool displaced = false;

	(void) arg;
	if (hash_get_num_entries(comparison->found) >= P2P_COMPARE_MAX_KEYS)
		return true;
	if (!rp_comparison_list(comparison, other, ranges, covers, here, there))
		return false;
	differences_add(open, here, there);
	differences_add(open, there, here);
	memcpy(left, ranges, sizeof(left));
	for (int round = 0; round < MAX_ROUNDS && hash_get_num_entries(open) > 0; round++)
	{
		if (displaced)
			rp_pause_until(rp_monotonic_us() + round * JUDGE_US, RP_WAIT_APPLIED);
		*covers = here->vector;
		if (!p2p_vector_merge(covers, &there->vector))
			return answer_refuse(other);
		if (!rp_comparison_list(comparison, other, left, covers, here, there))
			return false;
		displaced = open_judge(comparison, open, here, there, left);
	}
	comparison->restless += hash_get_num_entries(open);
	return true;
}

/* Like rp_comparison_ranges(), after rp_comparison_sums_ask(). */
static int
ranges_visit(RpComparison *comparison, RpOther *other, RpRangesVisit visit, void *arg)
{
	MemoryContext memory = AllocSetContextCreate(CurrentMemoryContext, "replp2p compared rows",
												 ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory);
	uint8 differing[P2P_COMPARE_RANGES / 8];
	int found = ranges_compare(comparison, other, differing);
	bool answered = found >= 0;
	/*
	 * with few rows here, begin with one range: the other node may have many more, unless it has
	 * limited the piece
	 */
	int at_once = comparison->piece.ordered ? P2P_COMPARE_RANGES
				  : comparison->nrows < P2P_COMPARE_RANGES
					  ? 1
					  : (int) Max(MAX_LISTED / (comparison->nrows / P2P_COMPARE_RANGES + 1), 1);
	int next = 0;

	for (int left = found; visit != NULL && answered && left > 0;)
	{
		uint8 ranges[P2P_COMPARE_RANGES / 8] = {0};
		int n = 0;

		MemoryContextReset(memory);
		for (; n < at_once && left > 0; next++)
		{
			if ((differing[next / 8] & (1 << (next % 8))) == 0)
				continue;
			ranges[next / 8] |= 1 << (next % 8);
			left--;
			n++;
		}
		answered = visit(comparison, other, ranges, arg);
		MemoryContextSwitchTo(memory);
		at_once = (int) Min(Max(n * (int64) MAX_LISTED / (comparison->listed + 1), 1),
							P2P_COMPARE_RANGES);
	}
	MemoryContextSwitchTo(old);
	if (!answered)
		other->call.error = pstrdup(other->call.error != NULL ? other->call.error
															  : "It has sent an invalid answer.");
	MemoryContextDelete(memory);
	return answered ? found : -1;
}

int
rp_comparison_ranges(RpComparison *comparison, RpOther *other, RpRangesVisit visit, void *arg)
{
	rp_comparison_sums_ask(comparison, list_make1(other));
	return ranges_visit(comparison, other, visit, arg);
}

bool
rp_comparison_run(RpComparison *comparison, RpOther *other)
{
	return ranges_visit(comparison, other, rows_compare, NULL) >= 0;
}
