/*
 * overdue.c
 *	  Changes for which code of the table's owner takes too long (support/time_limit.h).
 *
 * One process serves all origins, so a function in an index of one table could block all origins.
 * It is cancelled after replp2p.change_timeout, and the change fails like any other
 * (failed_changes.c). The next attempt is made after ten times the limit, so a table that always
 * takes too long costs the other origins a tenth of the time.
 *
 *	  runs -> slow       for a second or more: health() names the table
 *	  slow -> cancelled  after replp2p.change_timeout
 *	  cancelled -> failed, in an attempt that records failures
 *	  cancelled -> noted -> failed
 *						 in a commit group or an early attempt, which records none. Then the next
 *						 attempt raises the error without running the code.
 *
 * A change can also terminate the worker, or the whole server (node/subjects/ended.c). The next
 * worker applies that transaction row by row. If that worker exits during the same change, the
 * third worker notes the change.
 *
 * A deferred constraint is checked when the stream has passed the change of its row. So that change
 * is noted for any error, and the next attempt raises the error there.
 *
 * A schema change has no time limit, since it may have to read a whole table. If an operator
 * terminates the worker during a long schema change, that change is noted, too. Otherwise the next
 * worker would run it again at once, and nobody could skip it. The note is in shared memory, so
 * that it survives the worker.
 *
 * Called by apply.c and failed_changes.c.
 */
#include "postgres.h"

#include "utils/builtins.h"
#include "utils/memutils.h"

#include "apply/fail/overdue.h"
#include "node/progress/apply_status.h"
#include "node/subjects/ended.h"
#include "node/workers/worker.h"
#include "rights/actor.h"
#include "rows/triggers.h"
#include "server/callbacks.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/time_limit.h"
#include "tables/replicated.h"

const P2pRelation *volatile rp_applying_table = NULL;

static const RpCommit *commit;       /* the worker's current local transaction */
static bool failing = false;         /* rp_overdue_fail() has raised an ERROR */
static bool has_ended = false;       /* the noted change has terminated workers, and was not slow */
static RpOverdueChange last;         /* the change that is or was being applied; change 0: none */
static ErrorData *late_error = NULL; /* of the noted change, if it was not slow */

static void last_end_follow(void);
static void place_note(void);
static void code_watch(bool is_slow);
static void worker_ends(int code, Datum arg);

void
rp_overdue_watch(const RpCommit *of_commit)
{
	commit = of_commit;
	rp_this_node()->applying->overdue.since = 0;
	rp_time_limit_watch(code_watch);
	rp_owners_limit();
	rp_before_exit(worker_ends, (Datum) 0);
	last_end_follow();
}

/*
 * If the previous worker exited during a transaction, arrange to apply that transaction row by row.
 * If two workers exited during the same change, note the change. A parallel worker can have caused
 * the exit, so its transactions go to none again.
 */
static void
last_end_follow(void)
{
	RpNode *node = rp_this_node();
	bool again;
	RpOverdueChange ended = rp_ended_open(node->dboid, &again);
	RpApplyOrigin *origin;

	for (int slot = 0; slot < RP_MAX_MEMBERS; slot++)
	{
		rp_apply_origins[slot].serial_until = rp_apply_origins[slot].own_until =
			rp_offered_seqs[slot];
		rp_offered_seqs[slot] = 0;
	}
	if (ended.change == 0)
		return;
	origin = &rp_apply_origins[ended.slot];
	origin->alone_until = origin->careful_until = origin->suspect_seq = ended.seq;
	has_ended = again && node->applying->overdue.fails.change == 0;
	if (has_ended)
		node->applying->overdue.fails = ended;
}

void
rp_overdue_explain(ErrorData *error, RpStream *stream)
{
	RpStreamChange change;
	bool known = rp_stream_change(stream, &change);

	rp_time_limit_explain(error, known ? quote_qualified_identifier(change.relation->schema,
																	change.relation->name)
									   : NULL);
	if (!known || change.change != rp_this_node()->applying->overdue.fails.change)
		return;
	if (has_ended)
		error->message = pstrdup("the apply worker has ended twice during this change");
	else if (rp_overdue_is_command(&change))
		error->message = pstrdup("the apply worker was terminated during this schema change");
	else
		return;
	error->detail = pstrdup("The server log says why.");
	error->hint = pstrdup(
		"Look at the functions that the change calls on this node. It is retried automatically."
		" To skip it, call replp2p.skip_failed().");
}

bool
rp_overdue_is_command(const RpStreamChange *change)
{
	return strcmp(change->relation->schema, RP_SCHEMA) == 0 &&
		   strcmp(change->relation->name, RP_SCHEMA_LOG) == 0;
}

/* Exit callback: note a schema change that was running for long. */
static void
worker_ends(int code, Datum arg)
{
	RpStreamChange change;

	(void) code;
	(void) arg;
	if (commit->origin != NULL && rp_stream_change(commit->origin->stream, &change) &&
		rp_overdue_is_command(&change) &&
		rp_monotonic_us() - commit->began_us > rp_change_timeout_ms * INT64CONST(1000))
		rp_overdue_note();
}

/* Note in `last` what is being applied. Also called in a signal handler. */
static void
place_note(void)
{
	RpNode *node = rp_this_node();
	const P2pRelation *table = rp_applying->change != 0 ? rp_applying_table : NULL;
	RpStreamChange change;

	if (table != NULL)
		last = *rp_applying;
	else if (commit->origin != NULL && rp_stream_change(commit->origin->stream, &change))
	{
		last = (RpOverdueChange) {commit->origin->slot, commit->seq, change.change};
		table = change.relation;
	}
	else
	{
		/* apply checks deferred constraints, or works on something other than a change */
		last = rp_overdue_is_late() ? *rp_applying : (RpOverdueChange) {0};
		node->applying->overdue.table[0] = '\0';
		return;
	}
	strlcpy(node->applying->overdue.schema, table->schema, NAMEDATALEN);
	strlcpy(node->applying->overdue.table, table->name, NAMEDATALEN);
	node->applying->overdue.slot = last.slot;
}

/*
 * Called when code takes long, in a signal handler. That interrupts code of an owner, so the stream
 * is not being changed.
 */
static void
code_watch(bool is_slow)
{
	if (is_slow)
		place_note();
	pg_write_barrier();
	rp_this_node()->applying->overdue.since = is_slow ? GetCurrentTimestamp() : 0;
}

void
rp_overdue_note(void)
{
	if (rp_overdue_is_misplaced())
		return;
	place_note();
	rp_this_node()->applying->overdue.fails = last;
}

bool
rp_overdue_is_late(void)
{
	return commit->txn.complete && rp_applying->change != 0;
}

void
rp_overdue_note_late(bool overdue)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);

	rp_overdue_forget();
	rp_overdue_note();
	if (!overdue)
		late_error = CopyErrorData();
	MemoryContextSwitchTo(old);
}

uint64
rp_overdue_change(int slot, uint64 seq)
{
	const RpOverdueChange *fails = &rp_this_node()->applying->overdue.fails;

	return fails->slot == slot && fails->seq == seq ? fails->change : 0;
}

bool
rp_overdue_any(int slot)
{
	RpNode *node = rp_this_node();

	return node->applying->overdue.fails.change != 0 && node->applying->overdue.fails.slot == slot;
}

void
rp_overdue_fail(void)
{
	if (late_error != NULL)
		ReThrowError(late_error);
	failing = true;
	ereport(ERROR, errcode(ERRCODE_QUERY_CANCELED),
			errmsg("code of the table's owner was canceled before"));
}

bool
rp_overdue_caught(void)
{
	bool overdue = rp_time_limit_stop() || failing;

	place_note();
	failing = false;
	return overdue;
}

void
rp_overdue_forget(void)
{
	rp_this_node()->applying->overdue.fails.change = 0;
	has_ended = false;
	if (late_error != NULL)
		FreeErrorData(late_error);
	late_error = NULL;
}

bool
rp_overdue_is_misplaced(void)
{
	return rp_triggers_are_firing() && commit->origin != NULL &&
		   commit->origin->suspect_seq != commit->seq;
}
