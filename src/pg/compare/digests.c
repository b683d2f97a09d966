/*
 * digests.c
 *	  Finds the small tables that are equal on other members, many tables in one round trip.
 *
 * Step 1 of differences.c costs a round trip and 32 kB for each table. A digest is a hash of the
 * sums of that step, so equal digests prove what equal sums prove. verify() first asks all members
 * for the digests of many tables, and computes its own meanwhile.
 *
 * Nothing else follows from a digest. If it differs, or a member sends none, or fails, then
 * differences.c compares the table with that member, and reports what is wrong. A digest also
 * differs while a change is being replicated. So the remaining tables are tried again, as long as
 * that finds more of them equal.
 *
 * Each table is read in a snapshot of its own, and only one table is locked at a time.
 */
#include "postgres.h"

#include "access/relation.h"
#include "miscadmin.h"
#include "storage/bufmgr.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"

#include "compare/digests.h"
#include "compare/serve.h"
#include "link/answer.h"
#include "link/session.h"
#include "support/random.h"
#include "transfer/altered.h"

/* A table of this size can be read in one snapshot, even at the lowest replp2p.verify_rate. */
#define SMALL_BYTES (INT64CONST(4) * 1024 * 1024)
/* The same rows can need more room on the node that answers. */
#define SMALL_THERE_BYTES (4 * SMALL_BYTES)
#define MAX_ROUNDS 10

static int64 stored_bytes(Oid relid);
static bool round_run(RpComparison *comparison, RpVerification *progress, const List *tables,
					  const List *others);
static List *member_ask(const RpComparison *comparison, RpOther *other, const List *tables);
static void table_read(RpComparison *comparison, RpVerification *progress, RpPendingTable *table);
static bool answer_match(RpOther *other, const List *tables);
static uint64 look_digest(RpLook *look);
static uint64 digest_serve(RpCopyAnswer *answer, const P2pCompare *table);

void
rp_digests_compare(const RpComparison *model, RpVerification *progress, const List *tables,
				   const List *others)
{
	RpComparison comparison = {.node = model->node, .renews = model->renews, .counts = true};
	List *small = NIL;
	const ListCell *cell;

	Assert(list_length(tables) <= P2P_COMPARE_MAX_TABLES);
	rp_random(comparison.seed, sizeof(comparison.seed));
	foreach(cell, tables)
	{
		if (stored_bytes(((RpPendingTable *) lfirst(cell))->relid) <= SMALL_BYTES)
			small = lappend(small, lfirst(cell));
	}
	for (int round = 0; round < MAX_ROUNDS; round++)
	{
		if (!round_run(&comparison, progress, small, others))
			break;
	}
}

/* Return the size of a table with its large values. It is infinite if there is no such table. */
static int64
stored_bytes(Oid relid)
{
	Relation rel = try_relation_open(relid, AccessShareLock);
	int64 bytes = PG_INT64_MAX / 2;

	if (rel == NULL)
		return bytes;
	if (RELKIND_HAS_TABLE_AM(rel->rd_rel->relkind))
		bytes = (int64) RelationGetNumberOfBlocks(rel) * BLCKSZ;
	if (OidIsValid(rel->rd_rel->reltoastrelid))
		bytes += stored_bytes(rel->rd_rel->reltoastrelid);
	relation_close(rel, AccessShareLock);
	return bytes;
}

/* Compare the digests once. Return whether a further table has been found equal on a member. */
static bool
round_run(RpComparison *comparison, RpVerification *progress, const List *tables,
		  const List *others)
{
	List *asked = NIL;
	List *wanted = NIL; /* for each of `asked`, a list of tables */
	List *all_wanted = NIL;
	bool found = false;
	const ListCell *cell;

	foreach(cell, others)
	{
		List *its = member_ask(comparison, lfirst(cell), tables);

		if (its == NIL)
			continue;
		asked = lappend(asked, lfirst(cell));
		wanted = lappend(wanted, its);
		all_wanted = list_concat_unique_ptr(all_wanted, its);
	}
	foreach(cell, all_wanted)
		table_read(comparison, progress, lfirst(cell));
	rp_others_wait(asked, comparison->renews);
	for (int i = 0; i < list_length(asked); i++)
		found |= answer_match(list_nth(asked, i), list_nth(wanted, i));
	return found;
}

/* Ask a member for the digests of the tables that it has yet to match. Return these tables. */
static List *
member_ask(const RpComparison *comparison, RpOther *other, const List *tables)
{
	P2pCompare *request;
	List *wanted = NIL;
	const ListCell *cell;
	P2pWriter names;

	if (other->call.session == NULL)
		return NIL;
	p2p_writer_init(&names, palloc(P2P_COMPARE_MAX_NAMES), P2P_COMPARE_MAX_NAMES);
	foreach(cell, tables)
	{
		RpPendingTable *table = lfirst(cell);
		const char *name = get_rel_name(table->relid);
		const char *schema = get_namespace_name(get_rel_namespace(table->relid));

		if (name == NULL || schema == NULL || !list_member_ptr(table->others, other))
			continue;
		p2p_put_text(&names, schema);
		p2p_put_text(&names, name);
		wanted = lappend(wanted, table);
	}
	Assert(!names.overflow);
	request = palloc0_object(P2pCompare);
	request->what = P2P_COMPARE_DIGESTS;
	memcpy(request->seed, comparison->seed, sizeof(request->seed));
	request->names = names.data;
	request->names_length = names.length;
	if (wanted != NIL)
		rp_others_ask(list_make1(other), request);
	pfree(names.data);
	pfree(request);
	return wanted;
}

/* Compute the digest of a table on this node. */
static void
table_read(RpComparison *comparison, RpVerification *progress, RpPendingTable *table)
{
	static const P2pVector nothing;
	MemoryContext memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p digest", ALLOCSET_DEFAULT_SIZES);
	MemoryContext old = MemoryContextSwitchTo(memory);
	RpLook *look = palloc_object(RpLook);

	CHECK_FOR_INTERRUPTS();
	(void) rp_verification_table(comparison->node, progress, table->relid, false, &table->rows);
	comparison->relid = table->relid;
	rp_comparison_renew(comparison);
	rp_comparison_look(comparison, &nothing, look);
	table->digest = look_digest(look);
	table->rows = (int64) look->nrows;
	table->is_read = true;
	rp_look_end(look);
	rp_verification_complete(comparison->node, progress);
	MemoryContextSwitchTo(old);
	MemoryContextDelete(memory);
}

/* Remove a member from the tables that are equal there. Return whether there is such a table. */
static bool
answer_match(RpOther *other, const List *tables)
{
	const StringInfoData *answer = &other->call.answer;
	bool found = false;
	const ListCell *cell;
	P2pReader r;

	if (other->call.error != NULL || (size_t) answer->len != list_length(tables) * sizeof(uint64))
		return false;
	p2p_reader_init(&r, answer->data, (size_t) answer->len);
	foreach(cell, tables)
	{
		RpPendingTable *table = lfirst(cell);

		if (p2p_get_u64(&r) != table->digest)
			continue;
		table->others = list_delete_ptr(table->others, other);
		found = true;
	}
	return found;
}

static uint64
look_digest(RpLook *look)
{
	uint64 *sums = palloc_array(uint64, P2P_COMPARE_RANGES);

	(void) rp_look_sums(look, 0, sums);
	return p2p_compare_digest(sums);
}

void
rp_serve_digests(RpNode *node, const P2pCompare *compare, StringInfo reply)
{
	MemoryContext each =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p digest", ALLOCSET_DEFAULT_SIZES);
	P2pCompare *table = memcpy(palloc_object(P2pCompare), compare, sizeof(P2pCompare));
	RpCopyAnswer answer;
	P2pReader names;

	rp_exchange_snapshot_release();
	rp_answer_begin(&answer, node, reply);
	rp_answer_keep(&answer, P2P_COMPARE_MAX_ANSWER);
	p2p_reader_init(&names, compare->names, compare->names_length);
	while (p2p_compare_name_next(&names, table))
	{
		MemoryContext old = MemoryContextSwitchTo(each);
		uint64 digest = digest_serve(&answer, table);

		MemoryContextSwitchTo(old);
		rp_exchange_renew_transaction(); /* gives up the lock, and the snapshot of the catalogs */
		MemoryContextReset(each);
		rp_answer_put_u64(&answer, digest);
		rp_answer_continue(&answer);
	}
	rp_answer_send_kept(&answer);
	rp_answer_end(&answer);
}

/* Return the digest of the table that a request names, or P2P_NO_DIGEST. */
static uint64
digest_serve(RpCopyAnswer *answer, const P2pCompare *table)
{
	const char *refusal;
	Oid relid = rp_compared_table_lock(table, &refusal);
	RpLook *look = palloc_object(RpLook);
	uint64 digest;

	if (!OidIsValid(relid) || stored_bytes(relid) > SMALL_THERE_BYTES)
		return P2P_NO_DIGEST;
	rp_look_begin(look, answer->node, relid, table->seed, &table->covers);
	rp_table_unaltered_required(relid, look->snapshot);
	digest = look_digest(look);
	rp_table_unaltered_required(relid, look->snapshot);
	rp_look_end(look);
	return digest;
}
