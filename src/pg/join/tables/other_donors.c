/*
 * other_donors.c
 *	  Copies tables from other members, too, not only from the sponsor.
 *
 * This saves time, but must not change the result: in the end, all tables are as in the snapshot of
 * the sponsor A, which has the vector V_A. Another donor B sends whole tables from a snapshot of
 * its own, with the vector V_B. Then patch.c brings these tables from V_B to V_A, and proves that
 * this is correct under four conditions:
 *
 *	  V_B <= V_A	 B takes its snapshot first. Then A takes new snapshots until one covers B's.
 *					 So the change logs at A have all transactions between the two, and B is not
 *					 needed any more when its tables are copied.
 *	  keys only		 The row with a key depends only on the transactions that have changed this
 *					 key. So the table must have one unique index, which is its replica identity,
 *					 with columns of built-in types. It must have no exclusion constraint, conflict
 *					 handler, merge or displaced row.
 *	  same table	 The table has the same columns, key and owner (its definition) at A and B. Each
 *					 of them reports definition, oid and filenode before its snapshot, and again
 *					 when it has locked the table. If both reports are equal, no command has
 *					 renamed, truncated or rewritten the table in between.
 *	  no gaps		 Neither A nor B has failed transactions or skipped changes. If A has any,
 *					 all tables are copied from A. If B has any, it is not used as a donor.
 *
 * These conditions do not cover tables whose rows differ between members for other reasons: an
 * operator has excluded a table and included it again, or has repaired it on one node only. After
 * the join, such a table can have the rows of A or of B.
 *
 * The members are tried in an order that differs between joining nodes, which distributes the load.
 * A member is not used if it does not answer, is not active, is far behind A, has stamps that are
 * too far ahead, or does not apply the admission of this node soon. If B fails during the copy, the
 * rest of its tables is copied from A.
 *
 * After a crash, the next attempt continues with the same donors and later snapshots
 * (join_tables.donor_id). join_tables.donor_vector remains the vector of B's first snapshot, so
 * that the patch includes everything that has changed since then.
 */
#include "postgres.h"

#include "common/hashfn.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/wait_event.h"

#include "p2p_message.h"

#include "join/plan/plan.h"
#include "join/progress.h"
#include "join/tables/other_donors.h"
#include "join/write.h"
#include "link/linkage.h"
#include "node/subjects/join_progress.h"
#include "node/workers/worker.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "transfer/list_columns.h"

/* How long a donor's session may wait for a lock on a table. */
#define LOCK_WAIT_MS 2000
/* Smaller tables come from the sponsor, because each patch takes up to three round trips. */
#define LEAST_TABLE_BYTES (1024 * 1024)
/*
 * A member is not used if it lacks more than this many of the sponsor's transactions. The patch
 * would be too large.
 */
#define MAX_LAG UINT64CONST(100000)
/* How long to wait until a member has applied the admission of this node, and how often to ask. */
#define ADMISSION_TIMEOUT_US INT64CONST(3000000)
#define ADMISSION_WAIT_MS 300
/* When this many members could not be used, no further ones are tried. */
#define MAX_FAILURES 4

static List *facts_read(RpJoin *join);
static List *facts_stable(List *before, List *after);
static bool changes_are_missing(RpJoin *join);
static RpJoin *donor_try(RpJoin *join, const P2pId *id, const char *name, const char *dsn);
static void donor_prepare(RpJoin *other);
static void donor_close(RpJoin *join, RpJoin *other, const char *why);

/* Find a table by its name. Returns NULL if it is not in the list. */
static const RpJoinFacts *
facts_find(const List *facts, const char *schema, const char *name)
{
	ListCell *cell;

	foreach(cell, facts)
	{
		const RpJoinFacts *of = lfirst(cell);

		if (strcmp(of->name, name) == 0 && strcmp(of->schema, schema) == 0)
			return of;
	}
	return NULL;
}

void
rp_join_donors_begin(RpJoin *join)
{
	join->facts = NIL;
	if (rp_join_donors > 1 && rp_join_workers > 1 && !changes_are_missing(join))
		join->facts = facts_read(join);
}

/* Return whether a donor has failed transactions, or has skipped changes. */
static bool
changes_are_missing(RpJoin *join)
{
	return rp_join_list(join, P2P_COPY_MISSING_CHANGES)->nrows > 0;
}

/*
 * Read which tables of a donor can be copied from any member. Within a transaction of the donor,
 * this also locks them there.
 */
static List *
facts_read(RpJoin *join)
{
	RpJoinRows *rows = rp_join_list(join, P2P_COPY_SHARED_TABLES);
	List *facts = NIL;

	for (int i = 0; i < rows->nrows; i++)
	{
		RpJoinFacts *of = palloc0(sizeof(RpJoinFacts));

		if (rp_join_value(rows, i, RP_LIST_TABLE_FILE) == NULL ||
			rp_join_value(rows, i, RP_LIST_TABLE_BYTES) == NULL)
			continue; /* the table has just been dropped */
		of->oid = (Oid) rp_join_number(rows, i, RP_LIST_TABLE_OID);
		of->schema = rp_join_text(rows, i, RP_LIST_TABLE_SCHEMA);
		of->name = rp_join_text(rows, i, RP_LIST_TABLE_NAME);
		of->definition = rp_join_text(rows, i, RP_LIST_TABLE_KEY);
		of->file = (Oid) rp_join_number(rows, i, RP_LIST_TABLE_FILE);
		of->blocks = rp_join_number(rows, i, RP_LIST_TABLE_BLOCKS);
		of->bytes = rp_join_number(rows, i, RP_LIST_TABLE_BYTES);
		facts = lappend(facts, of);
	}
	return facts;
}

/* Return the tables of the second list that are also in the first one, with the same facts. */
static List *
facts_stable(List *before, List *after)
{
	List *stable = NIL;
	ListCell *cell;

	foreach(cell, after)
	{
		RpJoinFacts *now = lfirst(cell);
		const RpJoinFacts *then = facts_find(before, now->schema, now->name);

		if (then != NULL && then->oid == now->oid && then->file == now->file &&
			strcmp(then->definition, now->definition) == 0)
			stable = lappend(stable, now);
	}
	return stable;
}

/*
 * Read the sponsor's tables again, which locks them, and keep only those that are unchanged. In a
 * write.
 */
static void
facts_confirm(RpJoin *join)
{
	MemoryContext old = MemoryContextSwitchTo(join->memory);

	join->facts = facts_stable(join->facts, facts_read(join));
	MemoryContextSwitchTo(old);
}

/*
 * Return whether to try a member as a donor. For a new plan, any member is suitable. An existing
 * plan needs only the donors of tables that are not completely copied.
 */
static bool
member_is_wanted(const P2pId *id, bool planned, const List *foreign)
{
	ListCell *cell;

	if (!planned)
		return true;
	foreach(cell, foreign)
	{
		const RpJoinForeign *table = lfirst(cell);

		if (!table->complete && p2p_id_compare(&table->donor, id) == 0)
			return true;
	}
	return false;
}

/* A member that can become a donor. */
typedef struct Candidate
{
	P2pId id;
	const char *name;
	const char *dsn;
	uint64 place; /* in an order that differs between joining nodes */
} Candidate;

static int
compare_places(const ListCell *a, const ListCell *b)
{
	uint64 first = ((Candidate *) lfirst(a))->place;
	uint64 second = ((Candidate *) lfirst(b))->place;

	return first < second ? -1 : first > second ? 1 : 0;
}

/* Read the members that can become donors, in the order in which to try them. */
static List *
candidates_read(RpJoin *join)
{
	RpJoinRows *rows = rp_join_list(join, P2P_COPY_MEMBERS);
	uint64 seed = hash_bytes_extended(join->me.self.id.bytes, P2P_ID_SIZE, 0);
	List *candidates = NIL;

	for (int i = 0; i < rows->nrows; i++)
	{
		Candidate *candidate = palloc0(sizeof(Candidate));

		rp_join_id(rp_join_text(rows, i, RP_LIST_DONOR_ID), &candidate->id);
		candidate->name = rp_join_text(rows, i, RP_LIST_DONOR_NAME);
		candidate->dsn = rp_join_text(rows, i, RP_LIST_DONOR_DSN);
		candidate->place = hash_bytes_extended(candidate->id.bytes, P2P_ID_SIZE, seed);
		if (p2p_id_compare(&candidate->id, &join->me.self.id) != 0 &&
			rp_linkage_is_direct(join->dsn, candidate->name, candidate->dsn))
			candidates = lappend(candidates, candidate);
	}
	list_sort(candidates, compare_places);
	return candidates;
}

void
rp_join_donors_open(RpJoin *join)
{
	int max = Min(rp_join_donors, rp_join_workers) - 1;
	int failures = 0;
	List *candidates;
	ListCell *cell;
	List *foreign;
	bool planned;

	join->others = NIL;
	if (join->facts == NIL)
		return;
	rp_join_write_begin(join);
	MemoryContextSwitchTo(join->memory);
	planned = rp_join_plan_exists();
	foreign = rp_join_tables_of_other_donors();
	rp_join_write_commit(join);

	rp_join_phase_set(join->node, "admission", "other members to copy from");
	candidates = candidates_read(join);
	foreach(cell, candidates)
	{
		const Candidate *candidate = lfirst(cell);
		RpJoin *other;

		if (list_length(join->others) >= max || failures >= MAX_FAILURES)
			break;
		if (!member_is_wanted(&candidate->id, planned, foreign) ||
			rp_peer_is_blocked(candidate->name))
			continue;
		other = donor_try(join, &candidate->id, candidate->name, candidate->dsn);
		if (other != NULL)
			join->others = lappend(join->others, other);
		else
			failures++;
	}
}

/* Try to use a member as a donor. If that fails, log why and return NULL. */
static RpJoin *
donor_try(RpJoin *join, const P2pId *id, const char *name, const char *dsn)
{
	RpJoin *other = rp_join_for_donor(join, id, name, dsn);
	MemoryContext caller = CurrentMemoryContext;
	MemoryContext context =
		AllocSetContextCreate(join->memory, "replp2p join donor", ALLOCSET_DEFAULT_SIZES);
	volatile bool opened = false;

	MemoryContextSwitchTo(context);
	PG_TRY();
	{
		donor_prepare(other);
		opened = true;
	}
	PG_CATCH();
	{
		ErrorData *error;

		MemoryContextSwitchTo(caller);
		error = CopyErrorData();
		FlushErrorState();
		ereport(LOG, errmsg("not copying from node \"%s\"", name),
				errdetail_internal("%s", error->detail != NULL ? error->detail : error->message));
	}
	PG_END_TRY();
	MemoryContextSwitchTo(caller);
	if (opened)
		return other;
	MemoryContextDelete(context); /* this also closes the session */
	return NULL;
}

/*
 * Send a PULL for no origin, to see whether the donor accepts this node as a member. Returns false
 * if the donor does not know this node yet. ERROR if it refuses for another reason, or does not
 * answer.
 */
static bool
donor_greet(RpJoin *other)
{
	P2pPull *pull = palloc0(sizeof(P2pPull));
	uint8 *request = palloc(P2P_PULL_MAX_SIZE);
	StringInfoData answer;
	P2pErrorCode code;
	P2pWriter w;
	P2pReader r;
	char text[P2P_TEXT_SIZE] = "The reply is invalid.";
	char *error = NULL;

	p2p_writer_init(&w, request, P2P_PULL_MAX_SIZE);
	p2p_put_pull(&w, pull);
	initStringInfo(&answer);
	if (!rp_peer_session_call(other->donor, request, w.length, ADMISSION_TIMEOUT_US / 1000, &answer,
							  &error))
		rp_join_donor_error(other, error);
	p2p_reader_init(&r, answer.data, (size_t) answer.len);
	switch (p2p_get_u8(&r))
	{
		case P2P_MSG_PULL_REPLY:
			return true;
		case P2P_MSG_ERROR:
			if (p2p_get_error(&r, &code, text) == P2P_OK && code == P2P_ERROR_UNKNOWN_NODE)
				return false;
	}
	rp_join_donor_error(other, text);
}

/* Wait until the donor has applied the admission of this node. ERROR if that takes too long. */
static void
wait_for_admission(RpJoin *other)
{
	int64 until = rp_monotonic_us() + ADMISSION_TIMEOUT_US;

	while (!donor_greet(other))
	{
		if (rp_monotonic_us() >= until)
			rp_join_donor_error(other, "It has not applied the admission of this node yet.");
		rp_worker_wait(other->node, RP_WORKER_JOIN, ADMISSION_WAIT_MS);
	}
}

/*
 * Open the session with a donor, take its snapshot, and read its tables. ERROR if it cannot be
 * used.
 */
static void
donor_prepare(RpJoin *other)
{
	List *before;

	rp_join_donor_open(other);
	wait_for_admission(other);
	if (changes_are_missing(other))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("could not copy from node \"%s\"", other->donor_name),
				errdetail("It has failed transactions, or has skipped changes."),
				errhint("See its view failed_changes."));
	before = facts_read(other);
	rp_join_snapshot_take(other, LOCK_WAIT_MS);
	other->facts = facts_stable(before, facts_read(other));
	rp_join_snapshot_keep(other);
}

/* Return how many transactions the sponsor's snapshot covers and that of a donor does not. */
static uint64
donor_lag(const RpJoin *join, const RpJoin *other)
{
	uint64 lag = 0;

	for (uint32 i = 0; i < join->vector.count; i++)
		lag += join->vector.entries[i].seq -
			   Min(join->vector.entries[i].seq,
				   p2p_vector_get(&other->vector, &join->vector.entries[i].origin));
	return lag;
}

bool
rp_join_donors_covered(RpJoin *join)
{
	ListCell *cell;

	foreach(cell, join->others)
	{
		if (!p2p_vector_covers(&join->vector, &((RpJoin *) lfirst(cell))->vector))
			return false;
	}
	return true;
}

void
rp_join_donors_drop_ahead(RpJoin *join)
{
	ListCell *cell;

	foreach(cell, join->others)
	{
		RpJoin *other = lfirst(cell);

		if (!p2p_vector_covers(&join->vector, &other->vector))
			donor_close(join, other, "It is ahead of the sponsor.");
		else if (donor_lag(join, other) > MAX_LAG)
			donor_close(join, other, "It is far behind the sponsor.");
		else
			continue;
		join->others = foreach_delete_current(join->others, cell);
	}
}

/* Close the session with a donor. If why is not NULL, log it as the reason. */
static void
donor_close(RpJoin *join, RpJoin *other, const char *why)
{
	if (why != NULL)
		ereport(LOG, errmsg("not copying from node \"%s\"", other->donor_name),
				errdetail_internal("%s", why));
	rp_peer_close(other->donor);
	other->donor = NULL;
}

/*
 * Return what a donor has reported of a table. NULL if the table cannot be copied from this donor,
 * or has another definition than at the sponsor.
 */
static const RpJoinFacts *
shared_facts(const RpJoin *join, const RpJoin *other, const char *schema, const char *name)
{
	const RpJoinFacts *here = facts_find(join->facts, schema, name);
	const RpJoinFacts *there = facts_find(other->facts, schema, name);

	return here != NULL && there != NULL && strcmp(here->definition, there->definition) == 0 ? there
																							 : NULL;
}

/* Compare tables by size, larger ones first. */
static int
compare_sizes(const ListCell *a, const ListCell *b)
{
	int64 first = ((RpJoinTable *) lfirst(a))->bytes;
	int64 second = ((RpJoinTable *) lfirst(b))->bytes;

	return first > second ? -1 : first < second ? 1 : 0;
}

/* What one donor has to send. In an array of shares, that of the sponsor is the last one. */
typedef struct Share
{
	int processes; /* number of processes that begin with this donor */
	int64 bytes;
} Share;

/* Return a measure of the time that a donor needs for its share and more bytes. */
static double
share_time(const Share *share, int64 more)
{
	return (double) (share->bytes + more) / share->processes;
}

/* Assign a table to the donor that would finish sending it first. */
static void
table_assign(RpJoin *join, RpJoinTable *table, Share *shares)
{
	int sponsor = list_length(join->others);
	int best = sponsor;
	const RpJoinFacts *facts = NULL;

	for (int i = 0; i < sponsor && table->bytes >= LEAST_TABLE_BYTES; i++)
	{
		const RpJoinFacts *there =
			shared_facts(join, list_nth(join->others, i), table->schema, table->name);

		if (there == NULL ||
			share_time(&shares[i], table->bytes) >= share_time(&shares[best], table->bytes))
			continue;
		best = i;
		facts = there;
	}
	shares[best].bytes += table->bytes;
	if (facts == NULL)
		return;
	table->other = list_nth(join->others, best);
	table->donor_oid = facts->oid;
	table->donor_file = facts->file;
	table->blocks = facts->blocks;
	table->bytes = facts->bytes;
}

/* Log how much is copied from each donor, and close the sessions with those that have no table. */
static void
shares_finish(RpJoin *join, const Share *shares)
{
	MemoryContext old = MemoryContextSwitchTo(join->memory);
	List *others = NIL;
	ListCell *cell;

	foreach(cell, join->others)
	{
		RpJoin *other = lfirst(cell);
		int64 bytes = shares[foreach_current_index(cell)].bytes;

		if (bytes == 0)
		{
			donor_close(join, other, NULL);
			continue;
		}
		ereport(LOG, errmsg("copying tables of " INT64_FORMAT " bytes from node \"%s\"", bytes,
							other->donor_name));
		others = lappend(others, other);
	}
	join->others = others;
	MemoryContextSwitchTo(old);
}

void
rp_join_donors_assign(RpJoin *join, List *tables)
{
	int sponsor = list_length(join->others);
	Share shares[RP_JOIN_DONORS_LIMIT] = {{0}};
	ListCell *cell;

	if (sponsor == 0)
		return;
	facts_confirm(join);
	/* this process copies from the sponsor; copiers choose in turn (donor_number in pieces.c) */
	shares[sponsor].processes = 1;
	for (int i = 0; i < rp_join_workers - 1; i++)
		shares[i % (sponsor + 1)].processes++;
	list_sort(tables, compare_sizes);
	foreach(cell, tables)
	{
		RpJoinTable *table = lfirst(cell);

		if (!table->excluded && !table->aside)
			table_assign(join, table, shares);
	}
	shares_finish(join, shares);
}

/*
 * Return whether the copy of a table from another donor can continue. If all pieces are copied,
 * they only need the patch, and so the sponsor.
 */
static bool
foreign_can_continue(RpJoin *join, const RpJoinForeign *foreign, const char *schema,
					 const char *name)
{
	ListCell *cell;

	if (foreign->complete)
		return facts_find(join->facts, schema, name) != NULL;
	foreach(cell, join->others)
	{
		RpJoin *other = lfirst(cell);
		const RpJoinFacts *facts = shared_facts(join, other, schema, name);

		if (p2p_id_compare(&other->donor_id, &foreign->donor) == 0)
			return facts != NULL && facts->oid == foreign->donor_oid &&
				   facts->file == foreign->donor_file;
	}
	return false;
}

void
rp_join_donors_resume(RpJoin *join)
{
	List *foreign = rp_join_tables_of_other_donors();
	ListCell *cell;

	if (foreign == NIL)
		return;
	facts_confirm(join);
	foreach(cell, foreign)
	{
		const RpJoinForeign *table = lfirst(cell);

		if (!foreign_can_continue(join, table,
								  get_namespace_name(get_rel_namespace(table->relation)),
								  get_rel_name(table->relation)))
			rp_join_table_to_sponsor(join, table->relation, false);
	}
}

void
rp_join_donors_show(RpJoin *join)
{
	RpNode *node = join->node;
	StringInfoData names;
	ListCell *cell;

	Assert(list_length(join->others) <= lengthof(node->join->others));
	initStringInfo(&names);
	appendStringInfoString(&names, join->sponsor_name);
	LWLockAcquire(&node->join->lock, LW_EXCLUSIVE);
	node->join->nothers = 0;
	node->join->ncopiers = 0;
	foreach(cell, join->others)
	{
		const RpJoin *other = lfirst(cell);
		RpJoinDonor *donor = &node->join->others[node->join->nothers++];

		donor->id = other->donor_id;
		strlcpy(donor->name, other->donor_name, sizeof(donor->name));
		strlcpy(donor->dsn, other->donor_dsn, sizeof(donor->dsn));
		strlcpy(donor->snapshot, other->snapshot, sizeof(donor->snapshot));
		appendStringInfo(&names, ", %s", other->donor_name);
	}
	strlcpy(node->join->donors, names.data, sizeof(node->join->donors));
	LWLockRelease(&node->join->lock);
}

void
rp_join_donors_close(RpJoin *join)
{
	ListCell *cell;

	foreach(cell, join->others)
		donor_close(join, lfirst(cell), NULL);
	join->others = NIL;
}
