/*
 * token.c
 *	  current_token(), wait_for_token() and wait_for_replication(): consistency across nodes, for
 *	  clients that ask for it.
 *
 * A token is a version vector as text. It covers everything that was committed on this node when
 * the token was made. To find that out, current_token() writes a barrier into the WAL and waits
 * until capture has decoded the WAL up to it. The captured vector then covers every earlier
 * commit, of all origins. Another node has reached the token when its applied vector covers it.
 *
 * None of these functions assigns an xid or writes a row, so they work in read-only
 * transactions. A statement that waits and reads tables has already taken its snapshot, so only
 * later statements see the rows that it waited for.
 *
 * For a short time after a server start, the launcher and the gossip worker have not yet loaded
 * the node. All three functions wait for that, too.
 */
#include "postgres.h"

#include "access/xact.h"
#include "access/xlog.h"
#include "fmgr.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "pgstat.h"
#include "storage/latch.h"
#include "utils/builtins.h"
#include "utils/timestamp.h"

#include "p2p_token.h"

#include "membership/node_view.h"
#include "membership/setup.h"
#include "node/progress/acks.h"
#include "node/progress/applied.h"
#include "node/progress/progress.h"
#include "node/progress/released.h"
#include "node/progress/status_wait.h"
#include "node/progress/sync_state.h"
#include "node/shmem.h"
#include "server/query_snapshot.h"
#include "support/monotonic.h"
#include "wal/barrier.h"

PG_FUNCTION_INFO_V1(rp_current_token);
PG_FUNCTION_INFO_V1(rp_wait_for_token);
PG_FUNCTION_INFO_V1(rp_is_judged);
PG_FUNCTION_INFO_V1(rp_wait_for_replication);

/* How long current_token waits for capture. */
#define TOKEN_BARRIER_TIMEOUT_MS 30000
/* No process is signalled when the acks of members arrive, so poll at this interval. */
#define LOOK_FOR_ACKS_MS 500
/* Limit of a timeout, so that adding it to the current time cannot overflow. */
#define LONGEST_TIMEOUT_US ((double) PG_INT64_MAX / 4)

/* Result of count_acks. */
typedef struct AckCount
{
	int others; /* members besides this node */
	int acked;
	StringInfoData lacking; /* names of members that have not acked */
} AckCount;

static RpNode *node_await(int64 deadline_us);
static void node_not_started(RpNode *node);
static void token_of_now(RpNode *node, P2pVector *vector);
static void token_read(RpNode *node, const char *token, P2pVector *vector);
static int64 deadline_after(const Interval *timeout);
static void describe_missing(RpNode *node, const P2pVector *wanted, StringInfo out);
static void count_acks(const P2pVector *wanted, AckCount *count);
static void require_nodes(const AckCount *count, int nodes);

/* SQL: current_token() -> text: a token for everything that is committed on this node now. */
Datum
rp_current_token(PG_FUNCTION_ARGS)
{
	RpNode *node = node_await(rp_monotonic_us() + TOKEN_BARRIER_TIMEOUT_MS * INT64CONST(1000));
	P2pVector vector;
	char *out = palloc(P2P_TOKEN_TEXT_SIZE);
	P2pId group;

	token_of_now(node, &vector);
	LWLockAcquire(&node->lock, LW_SHARED);
	group = node->group;
	LWLockRelease(&node->lock);
	if (p2p_token_to_text(&group, &vector, out, P2P_TOKEN_TEXT_SIZE) != P2P_OK)
		elog(ERROR, "a token did not fit");
	PG_RETURN_TEXT_P(cstring_to_text(out));
}

/*
 * Return this database's node, after waiting until its workers have loaded it. ERROR if that takes
 * longer than the deadline. A database that is not a node has no key file, and gets its ERROR at
 * once.
 */
static RpNode *
node_await(int64 deadline_us)
{
	RpNode *node = rp_node_start_await(deadline_us);

	if (rp_node_is_starting(node))
		node_not_started(node);
	return rp_node_required();
}

/* Report that the node has not started in time. node may be NULL: the launcher has no entry yet. */
static void
node_not_started(RpNode *node)
{
	char why[RP_ERROR_TEXT_SIZE] = "";

	if (node != NULL)
	{
		LWLockAcquire(&node->lock, LW_SHARED);
		strlcpy(why, node->workers[RP_WORKER_GOSSIP].last_error.message, sizeof(why));
		LWLockRelease(&node->lock);
	}
	ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
			errmsg("the workers of this node have not started yet"),
			why[0] != '\0' ? errdetail("Last error: %s", why) : 0,
			errhint("Try again with a longer timeout. The server log shows what the workers "
					"wait for."));
}

/* Set vector to everything that is committed here now. ERROR after TOKEN_BARRIER_TIMEOUT_MS. */
static void
token_of_now(RpNode *node, P2pVector *vector)
{
	if (TransactionIdIsValid(GetTopTransactionIdIfAny()))
		ereport(ERROR, errcode(ERRCODE_ACTIVE_SQL_TRANSACTION),
				errmsg("cannot create a token in a transaction that has written"),
				errdetail("A token covers only committed changes."),
				errhint("Commit first, then call replp2p.current_token()."));

	rp_barrier(node, TOKEN_BARRIER_TIMEOUT_MS);
	rp_vector_captured(node, vector);
}

/* Read a user's token into vector; ERROR if it is malformed or belongs to another group. */
static void
token_read(RpNode *node, const char *token, P2pVector *vector)
{
	P2pId group;
	bool same;

	if (p2p_token_from_text(token, &group, vector) != P2P_OK)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE), errmsg("malformed token"),
				errhint("Use the text that replp2p.current_token() returned, unchanged. "
						"If you want to give only a timeout, name it: timeout => '1 min'."));

	LWLockAcquire(&node->lock, LW_SHARED);
	same = p2p_id_compare(&group, &node->group) == 0;
	LWLockRelease(&node->lock);
	if (!same)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("token belongs to another group"),
				errhint("Use a token that was created on a node of this group."));
}

/* Return the monotonic time, in microseconds, at which a timeout that starts now ends. */
static int64
deadline_after(const Interval *timeout)
{
	double us = (double) timeout->time +
				((double) timeout->day + (double) timeout->month * DAYS_PER_MONTH) * USECS_PER_DAY;

	if (us < 0)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("timeout must not be negative"),
				errhint("Use '0 s' to check once without waiting."));
	return rp_monotonic_us() + (int64) Min(us, LONGEST_TIMEOUT_US);
}

/* SQL: wait_for_token(token text, timeout interval): wait until this node has reached a token. */
Datum
rp_wait_for_token(PG_FUNCTION_ARGS)
{
	const char *token;
	RpNode *node;
	P2pVector wanted;
	int64 deadline_us;
	bool is_released;

	rp_arg_required(fcinfo, 1, "timeout");
	token = RP_ARG_TEXT(0, "token");
	deadline_us = deadline_after(PG_GETARG_INTERVAL_P(1));
	node = node_await(deadline_us);
	token_read(node, token, &wanted);

	/* apply may wait for an index, and the process that builds it waits for all older snapshots */
	is_released = rp_query_snapshot_release(fcinfo);
	if (!rp_applied_await(node, &wanted, deadline_us))
	{
		StringInfoData missing;

		initStringInfo(&missing);
		rp_released_strip(node, &wanted);
		describe_missing(node, &wanted, &missing);
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("timed out before all changes of the token arrived"),
				errdetail("Missing transactions: %s.", missing.data),
				errhint("See replp2p.stat_lag, or try again with a longer timeout."));
	}
	if (is_released)
		rp_query_snapshot_renew();
	PG_RETURN_VOID();
}

/* Append the number of missing transactions of each origin that is not applied far enough. */
static void
describe_missing(RpNode *node, const P2pVector *wanted, StringInfo out)
{
	P2pVector applied;

	rp_vector_applied(node, &applied);
	for (uint32 i = 0; i < wanted->count; i++)
	{
		const P2pVectorEntry *entry = &wanted->entries[i];
		uint64 have = p2p_vector_get(&applied, &entry->origin);
		char name[Max(NAMEDATALEN, P2P_ID_TEXT_SIZE)];
		int slot;

		if (have >= entry->seq)
			continue;
		slot = rp_member_by_origin(node, &entry->origin);
		if (slot < 0)
			p2p_id_to_text(&entry->origin.id, name);
		else
		{
			LWLockAcquire(&node->lock, LW_SHARED);
			rp_member_label(node, slot, name);
			LWLockRelease(&node->lock);
		}
		appendStringInfo(out, "%s" UINT64_FORMAT " of node \"%s\"", out->len > 0 ? ", " : "",
						 entry->seq - have, name);
	}
	if (out->len == 0)
		appendStringInfoString(out, "nothing any more");
}

/*
 * SQL: _is_judged(token text) -> boolean. A displaced row returns after the transaction that frees
 * its value. wait_for_token() does not wait for that, since any open transaction can prevent it.
 */
Datum
rp_is_judged(PG_FUNCTION_ARGS)
{
	RpNode *node = rp_node_required();
	P2pVector wanted;

	token_read(node, RP_ARG_TEXT(0, "token"), &wanted);
	PG_RETURN_BOOL(rp_is_judged_after(node, &wanted));
}

/*
 * SQL: wait_for_replication(token text, nodes int, timeout interval): wait until other members have
 * applied what a token covers. token NULL: everything committed here now. nodes NULL: all members.
 */
Datum
rp_wait_for_replication(PG_FUNCTION_ARGS)
{
	RpNode *node;
	P2pVector wanted;
	AckCount count;
	int64 deadline_us;
	int nodes;
	bool in_time = true;

	rp_arg_required(fcinfo, 2, "timeout");
	deadline_us = deadline_after(PG_GETARG_INTERVAL_P(2));
	node = node_await(deadline_us);
	initStringInfo(&count.lacking);
	if (!PG_ARGISNULL(0))
		token_read(node, text_to_cstring(PG_GETARG_TEXT_PP(0)), &wanted);
	else
		token_of_now(node, &wanted);
	nodes = PG_ARGISNULL(1) ? -1 : PG_GETARG_INT32(1);
	if (!PG_ARGISNULL(1) && nodes < 0)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("number of nodes must not be negative"),
				errhint("Use NULL to wait for all other nodes."));

	ConditionVariablePrepareToSleep(&node->progress->applied_cv);
	count_acks(&wanted, &count);
	require_nodes(&count, nodes);
	while (count.acked < (nodes < 0 ? count.others : nodes) && in_time)
	{
		rp_acks_await(node, RP_ACK_APPLIED);
		rp_acks_await(node, RP_ACK_STATE);
		in_time = rp_applied_sleep(node, deadline_us, LOOK_FOR_ACKS_MS);
		count_acks(&wanted, &count);
	}
	ConditionVariableCancelSleep();

	if (count.acked < (nodes < 0 ? count.others : nodes))
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("timed out after %d of %d nodes have acknowledged the changes", count.acked,
					   nodes < 0 ? count.others : nodes),
				errdetail("These nodes have not acknowledged them: %s.", count.lacking.data),
				errhint("See replp2p.stat_members and replp2p.stat_log. The changes stay "
						"committed here, and will be replicated."));
	PG_RETURN_VOID();
}

/* ERROR if the caller asks for more nodes than there are other members. */
static void
require_nodes(const AckCount *count, int nodes)
{
	if (nodes > count->others)
		ereport(ERROR, errcode(ERRCODE_INVALID_PARAMETER_VALUE),
				errmsg("cannot wait for %d other nodes: the group has %d", nodes, count->others),
				errhint("Use NULL to wait for all other nodes. See replp2p.stat_members."));
}

/* Count the other members, and those of them whose newest ack covers the wanted vector. */
static void
count_acks(const P2pVector *wanted, AckCount *count)
{
	RpNodeView *view = rp_node_view();

	count->others = count->acked = 0;
	resetStringInfo(&count->lacking);
	if (view == NULL)
		return;
	for (int slot = RP_SELF + 1; slot < view->nmembers; slot++)
	{
		const RpMemberView *member = &view->members[slot];
		P2pVector others = *wanted;

		if (member->m.status != RP_MEMBER_ADMITTED)
			continue;
		count->others++;
		/* a member has applied its own transactions, even if its ack does not say so yet */
		if (p2p_vector_get(&others, &member->m.origin) > 0)
			(void) p2p_vector_set(&others, &member->m.origin, 0);
		if (member->has_state && rp_vector_covers(rp_node_required(), &member->state.ack, &others))
			count->acked++;
		else
			appendStringInfo(&count->lacking, "%s\"%s\"", count->lacking.len > 0 ? ", " : "",
							 member->m.name);
	}
	pfree(view);
}
