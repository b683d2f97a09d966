/*
 * lock.c
 *	  The schema lock, so that only one node at a time changes the schema.
 *
 * Most pairs of schema changes of the same object cannot be merged (overlap.c). So a transaction
 * that is about to change the schema asks all other members for their permission. core/p2p_lock.h
 * has the rules, and lock_serve.c answers. The transaction then waits until this node has applied
 * the last schema changes of the members that it has asked. Writing rows needs no permission.
 *
 * A node that has all permissions asks nobody until another node has changed the schema. So in a
 * series of schema changes only the first one waits.
 *
 * A member that this node cannot reach is skipped, unless replp2p.ddl_lock is "all". If both sides
 * of a network partition change the same object, overlap.c decides.
 *
 * Called by publish.c.
 */
#include "postgres.h"

#include "access/xact.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "storage/condition_variable.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "link/link_set.h"
#include "node/contacts.h"
#include "node/identity.h"
#include "node/leadership.h"
#include "node/progress.h"
#include "node/schema_state.h"
#include "query/blocking.h"
#include "rows/row_decode.h"
#include "schema/lock.h"
#include "support/duration.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "support/wait.h"
#include "tables/placement_label.h"

/* How often to check whether apply waits for a lock of this transaction. */
#define LOOK_FOR_APPLY_MS 100
/* How long after the deadline other members may still report why they refuse permission. */
#define LAST_ANSWERS_MS 500

/* Another member, and what is known of its permission. */
typedef struct Other
{
	int slot;
	P2pId id;
	char name[NAMEDATALEN];
	char dsn[P2P_DSN_SIZE];
	bool unreachable;
	bool refused;         /* it has not given its permission in time */
	P2pLockHolder holder; /* the session that holds the lock on that member */
	RpLink *link;         /* open while it is asked */
	int number;           /* in the set of links */
} Other;

/* the node on which this transaction has requested the lock, or NULL */
static RpNode *locked = NULL;
static int request;
static SubTransactionId locked_in;

static Other *others_read(RpNode *node, int *nothers);
static void others_ask(RpNode *node, Other *others, int nothers, int64 deadline_us);
static void links_open(RpNode *node, const RpIdentity *me, Other *others, int nothers);
static void answers_await(RpNode *node, Other *others, int nothers, int64 deadline_us);
static bool other_is_missing(RpNode *node, const Other *other);
static void other_step(RpNode *node, Other *other, bool ready, int64 deadline_us);
static void answer_take(RpNode *node, Other *other);
static void unreachable_refuse(const Other *others, int nothers);
static void timeout_report(const Other *others, int nothers);
static bool lock_enter(RpNode *node, const Other *others, int nothers);
static void changes_await(RpNode *node, const Other *other, int64 deadline_us);
static bool apply_waits_for_me(RpNode *node);

bool
rp_schema_lock(RpNode *node)
{
	int64 deadline_us = rp_monotonic_us() + rp_ddl_lock_timeout_ms * INT64CONST(1000);
	Other *others;
	int nothers;
	P2pId me;

	Assert(IsTransactionState());
	if (locked != NULL || rp_ddl_lock == RP_DDL_LOCK_OFF)
		return false;
	/* beside a leader, other nodes change only the lists of placed tables */
	if (p2p_duty_leads(rp_gate(node).duty) && rp_tables_listed() == NIL)
		return false;
	others = others_read(node, &nothers);
	LWLockAcquire(&node->lock, LW_SHARED);
	me = node->members[RP_SELF].origin.id;
	LWLockRelease(&node->lock);
	LWLockAcquire(&node->schema->lock, LW_EXCLUSIVE);
	request = p2p_lock_open(&node->schema->group_lock, &me, GetCurrentTimestamp());
	if (request >= 0)
		node->schema->pids[request] = MyProcPid;
	LWLockRelease(&node->schema->lock);
	if (request < 0)
		ereport(ERROR, errcode(ERRCODE_TOO_MANY_CONNECTIONS),
				errmsg("too many transactions change the schema at the same time"),
				errhint("Run the command again."));
	locked = node;
	locked_in = GetCurrentSubTransactionId();

	for (;;)
	{
		int64 left_us;

		others_ask(node, others, nothers, deadline_us);
		unreachable_refuse(others, nothers);
		ConditionVariablePrepareToSleep(&node->schema->changed_cv);
		if (lock_enter(node, others, nothers))
			break;
		left_us = deadline_us - rp_monotonic_us();
		if (left_us <= 0)
			timeout_report(others, nothers);
		/* a request of another node comes first, or a permission was given away in the meantime */
		(void) rp_sleep_on(&node->schema->changed_cv, deadline_us, LOOK_FOR_APPLY_MS,
						   RP_WAIT_SCHEMA_LOCK);
	}
	ConditionVariableCancelSleep();
	for (int i = 0; i < nothers; i++)
	{
		if (!others[i].unreachable)
			changes_await(node, &others[i], deadline_us);
	}
	pfree(others);
	return true;
}

/* Return the other members. Those to which there is no link at present count as unreachable. */
static Other *
others_read(RpNode *node, int *nothers)
{
	Other *others = palloc0(sizeof(Other) * RP_MAX_MEMBERS);
	int n = 0;

	LWLockAcquire(&node->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];

		if (member->status != RP_MEMBER_ADMITTED)
			continue;
		others[n].slot = slot;
		others[n].id = member->origin.id;
		strlcpy(others[n].name, member->name, NAMEDATALEN);
		strlcpy(others[n].dsn, member->dsn, P2P_DSN_SIZE);
		n++;
	}
	LWLockRelease(&node->lock);
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int i = 0; i < n; i++)
		others[i].unreachable = !node->contacts->members[others[i].slot].connected;
	LWLockRelease(&node->contacts->lock);
	*nothers = n;
	return others;
}

/* Ask all members whose permission is missing, in parallel, and wait for their answers. */
static void
others_ask(RpNode *node, Other *others, int nothers, int64 deadline_us)
{
	MemoryContext caller = CurrentMemoryContext;
	MemoryContext memory;
	RpIdentity *me;
	bool any = false;

	for (int i = 0; i < nothers; i++)
		any |= other_is_missing(node, &others[i]);
	if (!any)
		return;
	memory =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p schema lock", ALLOCSET_DEFAULT_SIZES);
	MemoryContextSwitchTo(memory);
	rp_crypto_required();
	me = rp_secret_alloc(sizeof(RpIdentity));
	rp_identity_read(MyDatabaseId, me);
	links_open(node, me, others, nothers);
	answers_await(node, others, nothers, deadline_us);
	MemoryContextSwitchTo(caller);
	MemoryContextDelete(memory);
}

static void
links_open(RpNode *node, const RpIdentity *me, Other *others, int nothers)
{
	for (int i = 0; i < nothers; i++)
	{
		RpLinkTarget target = {.me = me,
							   .group = me->group,
							   .peer = others[i].id,
							   .dsn = others[i].dsn,
							   .application_name = "replp2p schema lock"};

		others[i].refused = false;
		others[i].link = other_is_missing(node, &others[i]) ? rp_link_make(&target) : NULL;
	}
}

/* Serve the links until each is closed. */
static void
answers_await(RpNode *node, Other *others, int nothers, int64 deadline_us)
{
	RpLinkSet *set = rp_linkset_make();
	bool any = true;

	while (any)
	{
		int64 now_us = rp_monotonic_us();
		long timeout_ms = (long) Max((deadline_us - now_us) / 1000 + LAST_ANSWERS_MS, 0) + 1;

		rp_linkset_begin(set);
		for (int i = 0; i < nothers; i++)
		{
			long link_ms;

			if (others[i].link == NULL)
				continue;
			others[i].number = rp_linkset_add(set, others[i].link);
			link_ms = rp_link_timeout(others[i].link, now_us);
			timeout_ms = link_ms >= 0 ? Min(timeout_ms, link_ms) : timeout_ms;
		}
		rp_linkset_wait(set, timeout_ms);
		CHECK_FOR_INTERRUPTS();
		any = false;
		for (int i = 0; i < nothers; i++)
		{
			if (others[i].link == NULL)
				continue;
			other_step(node, &others[i], rp_linkset_ready(set, others[i].number), deadline_us);
			any |= others[i].link != NULL;
			if (others[i].link == NULL)
				rp_linkset_forget(set);
		}
	}
}

/* Return whether this node has to ask the member. */
static bool
other_is_missing(RpNode *node, const Other *other)
{
	bool permitted;

	LWLockAcquire(&node->schema->lock, LW_SHARED);
	permitted = node->schema->group_lock.permitted[other->slot];
	LWLockRelease(&node->schema->lock);
	return !permitted && !other->unreachable;
}

/*
 * Advance the request to one member. Close the link when the member has answered, or cannot answer.
 */
static void
other_step(RpNode *node, Other *other, bool ready, int64 deadline_us)
{
	int64 passed_ms = (rp_monotonic_us() - deadline_us) / 1000;
	int64 left_ms = Max(-passed_ms, 0);
	uint8 bytes[P2P_LOCK_MESSAGE_SIZE];
	P2pWriter w;
	P2pLockAsk ask;

	Assert(locked == node);
	switch (rp_link_step(other->link, ready))
	{
		case RP_LINK_NOTHING:
			if (passed_ms < LAST_ANSWERS_MS)
				return;
			other->refused = true;
			break;
		case RP_LINK_OPENED:
			LWLockAcquire(&node->schema->lock, LW_SHARED);
			ask.stamp = node->schema->group_lock.requests[request].stamp;
			LWLockRelease(&node->schema->lock);
			ask.wait_ms = (uint32) left_ms;
			p2p_writer_init(&w, bytes, sizeof(bytes));
			p2p_put_lock(&w, &ask);
			rp_link_send(other->link, bytes, w.length,
						 left_ms + rp_connect_timeout_s * INT64CONST(1000));
			return;
		case RP_LINK_REPLIED:
			answer_take(node, other);
			break;
		case RP_LINK_FAILED:
			other->unreachable = true;
			break;
	}
	rp_link_free(other->link);
	other->link = NULL;
}

/* Process the answer of a member. */
static void
answer_take(RpNode *node, Other *other)
{
	P2pLockAnswer answer;
	P2pReader r;

	Assert(other->slot > RP_SELF && other->slot < RP_MAX_MEMBERS);
	p2p_reader_init(&r, other->link->reply.data, (size_t) other->link->reply.len);
	if (p2p_get_u8(&r) != P2P_MSG_LOCK_REPLY || p2p_get_lock_reply(&r, &answer) != P2P_OK)
	{
		other->unreachable = true; /* it is joining or leaving, for example */
		return;
	}
	other->refused = !answer.permitted;
	other->holder = answer.holder;
	if (!answer.permitted)
		return;
	LWLockAcquire(&node->schema->lock, LW_EXCLUSIVE);
	node->schema->known_seqs[other->slot] =
		Max(node->schema->known_seqs[other->slot], answer.schema_seq);
	node->schema->group_lock.permitted[other->slot] = true;
	LWLockRelease(&node->schema->lock);
}

/* ERROR if a member is unreachable whose permission is needed. */
static void
unreachable_refuse(const Other *others, int nothers)
{
	for (int i = 0; i < nothers && rp_ddl_lock == RP_DDL_LOCK_ALL; i++)
	{
		if (others[i].unreachable)
			ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
					errmsg("cannot change the schema: node \"%s\" cannot be reached",
						   others[i].name),
					errdetail("replp2p.ddl_lock is \"all\"."),
					errhint("Run the command again when the node is back, or set replp2p.ddl_lock "
							"to \"reachable\"."));
	}
}

/* ERROR: the lock was not free in time. Name the lock holder, if a member has reported one. */
static void
timeout_report(const Other *others, int nothers)
{
	const Other *holder = NULL;

	for (int i = 0; i < nothers; i++)
	{
		if (holder == NULL ||
			(others[i].refused && (!holder->refused || others[i].holder.pid != 0)))
			holder = &others[i];
	}
	if (holder == NULL)
		elog(ERROR, "the schema lock is not free, although there is no other node");
	if (holder->holder.pid == 0)
		ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
				errmsg("node \"%s\" is changing the schema", holder->name),
				errhint("Run the command again."));
	ereport(
		ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
		errmsg("node \"%s\" is changing the schema", holder->name),
		errdetail("The session with PID %u of user \"%s\" there %s for %s.", holder->holder.pid,
				  rp_text_valid(holder->holder.role),
				  holder->holder.idle
					  ? "has changed the schema, and has been idle in its transaction"
					  : "has been running a command",
				  rp_duration_text((int64) holder->holder.since_us)),
		holder->holder.idle
			? errhint(
				  "Run the command again. To end that session, call pg_terminate_backend(%u) on "
				  "node \"%s\".",
				  holder->holder.pid, holder->name)
			: errhint("Run the command again."));
}

/* Take the lock if all permissions are here. */
static bool
lock_enter(RpNode *node, const Other *others, int nothers)
{
	bool may;

	Assert(locked == node);
	LWLockAcquire(&node->schema->lock, LW_EXCLUSIVE);
	may = p2p_lock_is_first(&node->schema->group_lock, request);
	for (int i = 0; i < nothers; i++)
		may &= others[i].unreachable || node->schema->group_lock.permitted[others[i].slot];
	if (may)
		node->schema->group_lock.requests[request].entered = true;
	LWLockRelease(&node->schema->lock);
	return may;
}

/* Wait until the last schema change of a member is applied here. */
static void
changes_await(RpNode *node, const Other *other, int64 deadline_us)
{
	/* as a leader, it has changed the schema without the lock */
	uint64 led_seq =
		p2p_vector_get(&rp_outcome(node)->record.history.cuts, &node->members[other->slot].origin);

	Assert(locked == node && !other->unreachable);
	ConditionVariablePrepareToSleep(&node->progress->applied_cv);
	for (;;)
	{
		bool applied;
		int64 left_us = deadline_us - rp_monotonic_us();

		LWLockAcquire(&node->schema->lock, LW_SHARED);
		applied = rp_origin_progress(node, other->slot).applied_seq >=
				  Max(led_seq, node->schema->known_seqs[other->slot]);
		LWLockRelease(&node->schema->lock);
		if (applied)
			break;
		if (apply_waits_for_me(node))
			ereport(ERROR, errcode(ERRCODE_T_R_DEADLOCK_DETECTED),
					errmsg("cannot change the schema: this transaction blocks an earlier schema "
						   "change"),
					errdetail("The change comes from node \"%s\", and needs a lock that this "
							  "transaction has.",
							  other->name),
					errhint("Run the transaction again."));
		if (left_us <= 0)
			ereport(ERROR, errcode(ERRCODE_LOCK_NOT_AVAILABLE),
					errmsg("cannot change the schema: an earlier schema change of node \"%s\" is "
						   "not applied here yet",
						   other->name),
					errhint("See replp2p.schema_changes and replp2p.stat_lag, and run the command "
							"again. To change only this node, set replp2p.replicate_ddl to "
							"\"off\"."));
		(void) rp_sleep_on(&node->progress->applied_cv, deadline_us, LOOK_FOR_APPLY_MS,
						   RP_WAIT_APPLIED);
	}
	ConditionVariableCancelSleep();
}

/* Return whether the apply worker waits for a lock that this transaction holds. */
static bool
apply_waits_for_me(RpNode *node)
{
	pid_t blocking[RP_BLOCKING_MAX];
	pid_t apply;
	bool mine = false;
	int n;

	LWLockAcquire(&node->lock, LW_SHARED);
	apply = node->workers[RP_WORKER_APPLY].pid;
	LWLockRelease(&node->lock);
	if (apply == 0)
		return false;
	n = rp_blocking_pids(apply, blocking);
	for (int i = 0; i < n; i++)
		mine |= blocking[i] == MyProcPid;
	return mine;
}

void
rp_schema_unlock(void)
{
	RpNode *node = locked;

	if (node == NULL)
		return;
	Assert(request >= 0 && request < P2P_LOCK_REQUESTS);
	locked = NULL;
	LWLockAcquire(&node->schema->lock, LW_EXCLUSIVE);
	p2p_lock_close(&node->schema->group_lock, request);
	LWLockRelease(&node->schema->lock);
	ConditionVariableBroadcast(&node->schema->changed_cv);
}

void
rp_schema_lock_xact_event(XactEvent event)
{
	if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT || event == XACT_EVENT_PREPARE)
		rp_schema_unlock();
}

void
rp_schema_lock_subxact_event(SubXactEvent event, SubTransactionId subtransaction)
{
	if (event == SUBXACT_EVENT_ABORT_SUB && locked_in >= subtransaction)
		rp_schema_unlock();
}

bool
rp_schema_lock_is_held(void)
{
	return locked != NULL;
}
