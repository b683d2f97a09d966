/*
 * restored_watch.c
 *	  Detects that this node runs on a restored data directory.
 *
 * A member says in its state how many transactions it has of this node. If these are more than the
 * node has itself, the end of its log may only be missing: a capture worker that starts can
 * truncate the log, and then produces the last batches again from the WAL. So the log counts
 * as complete only when capture has read a barrier that was inserted after it opened the log. No
 * member is asked before that. If the log is opened again, all answers so far are void, and members
 * are asked again. That also covers an answer that was compared while the file was being truncated.
 *
 * If a restored node has written as many new transactions as it lost, the seqs match but the
 * transactions differ. So after each start it also asks each member for the last transaction of
 * this node that the member has, and compares it with its own. Each batch contains the hash of the
 * one before, so all earlier ones are equal, too.
 *
 * While another server runs as this node, that server creates the additional transactions, and
 * nothing is lost. This server has then given up (membership/clones.c), and checks for them only
 * when an operator calls confirm_node() here. The last state of a member may be a second old, which
 * is too stale for that decision. So the member is then also asked for the transaction after this
 * node's last one, whatever its state says.
 *
 * A leader that has crashed expects to lack some batches. It asks for these first (regain.c).
 *
 * A hostile member could lie. So the node asks for the first of these transactions. Only a batch
 * that this node has signed itself proves that they existed.
 *
 * A member may also be slow to answer, or never answer. So the request has its own link, on which
 * the event loop waits together with all other links (peers.c), and the next attempt asks another
 * member.
 */
#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "utils/memutils.h"

#include "gossip/own_batch.h"
#include "gossip/regain.h"
#include "gossip/restored_watch.h"
#include "membership/clones.h"
#include "membership/member_states.h"
#include "node/progress/contacts.h"
#include "node/progress/progress.h"
#include "node/status/faults.h"
#include "node/status/incarnation.h"
#include "node/workers/worker.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/settings.h"
#include "wal/barrier.h"

/* Time between two requests to a member that could not give a proof. */
#define ASK_AGAIN_US INT64CONST(60000000)
/* Time between two requests if the member has sent a transaction that this node has. */
#define ASK_SOON_US INT64CONST(1000000)
/* All early batches of a reserve fit into a reply of this size. */
#define REGAIN_BYTES (2 * 1024 * 1024)
/*
 * How long an operator's first decision waits for capture. It also waits this long for contact with
 * a member, if it may be taken without one.
 */
#define CONTACT_US INT64CONST(3000000)

/* What this node knows from each member. */
typedef struct Told
{
	bool is_equal;   /* it has the same transactions of this node, as far as it has any */
	int64 ask_us;    /* monotonic; it is not asked before, unless an operator waits */
	int64 regain_us; /* when it was last asked for early batches */
} Told;

/* A member is asked for the batch with this node's transaction after after_seq. */
typedef struct Question
{
	RpLink *link; /* NULL: none is asked */
	int slot;
	uint64 after_seq;
	uint64 own_seq; /* of this node's last transaction */
	bool is_ahead;  /* the member says that it has more than this node */
	uint64 decided; /* RpClones.decided when it was asked */
	bool is_answered;
	bool regains; /* it is asked for the early batches that this node has lost */
} Question;

/* The own log has all that was ever served from it, once capture has read up to lsn. */
typedef struct Opening
{
	uint64 opened; /* RpLogExtent.opened; lsn counts only while it has this value */
	XLogRecPtr lsn;
} Opening;

static void opening_note(RpNode *node, uint64 opened);
static bool log_is_reopened(RpNode *node);
static bool contact_is_due(RpNode *node);
static int member_choose(RpNode *node, const RpIdentity *me, uint64 own_seq, bool is_asked,
						 bool *any_ahead, uint64 *told_seq);
static bool regain_begin(RpNode *node, const RpIdentity *me);
static void reply_judge(RpNode *node, const RpIdentity *me);
static void question_begin(RpNode *node, const RpIdentity *me);
static void question_send(const RpIdentity *me);
static void batch_judge(RpNode *node, const RpIdentity *me, const P2pBatch *batch);

static Told told[RP_MAX_MEMBERS];
static Question question; /* the present one, or the last */
static Opening opening;   /* does not change while a member is asked */

bool
rp_restored_watch(RpNode *node, const RpIdentity *me)
{
	uint64 decided = pg_atomic_read_u64(&node->clones->decided);
	bool is_asked = decided != 0;
	XLogRecPtr captured_lsn;
	uint64 own_seq;
	uint64 opened;
	uint64 told_seq = 0;
	bool is_ahead;
	int slot;

	if (question.link != NULL || (!is_asked && regain_begin(node, me)))
		return !is_asked;
	if (rp_node_has_fault(node, RP_FAULT_RESTORED) || (!is_asked && rp_rival_may_run(node)) ||
		(is_asked && question.decided == decided && question.is_answered))
		return true;
	if (is_asked && contact_is_due(node))
		return false;
	LWLockAcquire(&node->progress->lock, LW_SHARED);
	captured_lsn =
		node->progress->capture.ready ? node->progress->capture.captured_lsn : InvalidXLogRecPtr;
	own_seq = node->progress->origins[RP_SELF].written_seq;
	opened = node->progress->origins[RP_SELF].opened;
	LWLockRelease(&node->progress->lock);
	if (opened != opening.opened)
		opening_note(node, opened);
	for (int i = 0; is_asked && i < RP_MAX_MEMBERS; i++)
		told[i].is_equal = false; /* a clone may have written since the last answer */
	slot = member_choose(node, me, own_seq, is_asked, &is_ahead, &told_seq);
	/*
	 * capture begins only after the decision if another server may use the change logs
	 * (log/log_dir.c)
	 */
	if (captured_lsn == InvalidXLogRecPtr)
		return !is_asked || rp_logs_may_be_shared(node->dboid);
	if (captured_lsn < opening.lsn)
		return !is_asked && !is_ahead;
	if (slot < 0)
		return true;
	question = (Question) {.slot = slot,
						   .after_seq = told_seq == 0 ? own_seq : Min(told_seq - 1, own_seq),
						   .own_seq = own_seq,
						   .is_ahead = told_seq > own_seq,
						   .decided = decided};
	told[slot].ask_us = rp_monotonic_us() + ASK_AGAIN_US;
	question_begin(node, me);
	return !is_asked;
}

/* Begin again, because capture has opened the own log. */
static void
opening_note(RpNode *node, uint64 opened)
{
	/* a barrier, because the flushed WAL can end inside a record */
	opening = (Opening) {.opened = opened, .lsn = rp_barrier_insert()};
	rp_worker_wake(node, RP_WORKER_CAPTURE);
	memset(told, 0, sizeof(told));
	RP_CRASH_POINT("gossip_after_barrier");
}

/* Has capture opened the own log again since the present question began? */
static bool
log_is_reopened(RpNode *node)
{
	return rp_origin_progress(node, RP_SELF).opened != opening.opened;
}

/*
 * Must a decision wait for contact with a member, or for capture, because the node has just
 * started? Without contact, nobody can say whether this data directory is a restored backup.
 */
static bool
contact_is_due(RpNode *node)
{
	static int64 since_us = 0;
	bool is_ready = rp_capture_progress(node).ready;
	bool any = false;
	bool heard = false;
	bool is_late;

	if (since_us == 0)
		since_us = rp_monotonic_us();
	is_late = rp_monotonic_us() - since_us > CONTACT_US;
	LWLockAcquire(&node->contacts->lock, LW_SHARED);
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		const RpMember *member = &node->members[slot];
		const RpContact *contact = &node->contacts->members[slot];

		any |= member->status == RP_MEMBER_ADMITTED;
		heard |= contact->connected && contact->heard_us != 0;
	}
	LWLockRelease(&node->contacts->lock);
	if (any && !heard)
		return !is_late || pg_atomic_read_u32(&node->clones->decided_alone) == 0;
	return !is_ready && !is_late;
}

/* Return how many transactions of this node a member says that it has; -1 if it is not linked. */
static int64
stored_seq_of(RpNode *node, const RpIdentity *me, int slot)
{
	static uint8 memory[P2P_STATE_MAX_SIZE];
	static P2pNodeState state;

	/* these two are written by this process */
	if (!node->contacts->members[slot].connected ||
		node->members[slot].status != RP_MEMBER_ADMITTED ||
		!rp_state_read(node, slot, memory, &state))
		return -1;
	return (int64) Min(p2p_vector_get(&state.stored, &me->self), PG_INT64_MAX);
}

/*
 * Return a linked member to ask, or -1: one that advertises transactions after own_seq of this
 * node, or else one whose last transaction of this node was not compared yet. *told_seq is the last
 * one that it has. *any_ahead: does any linked member advertise more? For an operator, a member
 * that was asked a short time ago is the last choice.
 */
static int
member_choose(RpNode *node, const RpIdentity *me, uint64 own_seq, bool is_asked, bool *any_ahead,
			  uint64 *told_seq)
{
	int found = -1;
	int greatest = -1;

	*any_ahead = false;
	for (int slot = RP_SELF + 1; slot < node->nmembers; slot++)
	{
		bool is_due = rp_monotonic_us() >= told[slot].ask_us;
		int64 stored = stored_seq_of(node, me, slot);
		uint64 seq = (uint64) stored;
		int rank;

		if (stored < 0)
			continue;
		*any_ahead |= seq > own_seq;
		if (!is_asked && (seq == 0 || (told[slot].is_equal && seq <= own_seq) || !is_due))
			continue;
		rank = 4 * is_due + 2 * (seq > own_seq) + (seq > 0);
		if (rank > greatest)
		{
			greatest = rank;
			found = slot;
			*told_seq = seq;
		}
	}
	return found;
}

/* Ask a linked member that has early batches which this node lacks. The members take turns. */
static bool
regain_begin(RpNode *node, const RpIdentity *me)
{
	uint64 after_seq = rp_node_faults(node) == 0 ? rp_regain_wanted_after(node, me) : PG_UINT64_MAX;
	int found = -1;

	for (int slot = RP_SELF + 1; slot < node->nmembers && after_seq != PG_UINT64_MAX; slot++)
	{
		if (stored_seq_of(node, me, slot) > (int64) after_seq &&
			(found < 0 || told[slot].regain_us < told[found].regain_us))
			found = slot;
	}
	if (found < 0)
		return false;
	told[found].regain_us = rp_monotonic_us();
	question = (Question) {.slot = found, .after_seq = after_seq, .regains = true};
	question_begin(node, me);
	return true;
}

/* Open the link of the question. */
static void
question_begin(RpNode *node, const RpIdentity *me)
{
	MemoryContext old = MemoryContextSwitchTo(TopMemoryContext);
	char dsn[P2P_DSN_SIZE];
	RpLinkTarget target = {.me = me, .group = me->group, .dsn = dsn, .application_name = "replp2p"};

	RP_CRASH_POINT("gossip_before_question");
	LWLockAcquire(&node->lock, LW_SHARED);
	strlcpy(dsn, node->members[question.slot].dsn, sizeof(dsn));
	target.peer = node->members[question.slot].origin.id;
	LWLockRelease(&node->lock);
	question.link = rp_link_make(&target);
	MemoryContextSwitchTo(old);
}

bool
rp_restored_is_unproven(void)
{
	return question.is_ahead && question.is_answered;
}

RpLink *
rp_restored_link(void)
{
	return question.link;
}

void
rp_restored_continue(RpNode *node, const RpIdentity *me, bool socket_ready)
{
	switch (rp_link_step(question.link, socket_ready))
	{
		case RP_LINK_NOTHING:
			return;
		case RP_LINK_OPENED:
			question_send(me);
			return;
		case RP_LINK_REPLIED:
			reply_judge(node, me);
			if (question.decided != 0 && question.after_seq < question.own_seq)
			{
				question.after_seq = question.own_seq;
				question_send(me);
				return;
			}
			/* also without a batch, since its log may be trimmed */
			question.is_answered = !log_is_reopened(node);
			break;
		case RP_LINK_FAILED:
			break;
	}
	rp_link_free(question.link);
	question.link = NULL;
}

static void
question_send(const RpIdentity *me)
{
	uint8 *request = palloc(P2P_PULL_MAX_SIZE);
	P2pWriter w;

	p2p_writer_init(&w, request, P2P_PULL_MAX_SIZE);
	rp_own_batches_ask(me, question.after_seq, question.regains ? REGAIN_BYTES : 1, &w);
	rp_link_send(question.link, request, w.length, (int64) rp_connect_timeout_s * 1000);
}

static void
reply_judge(RpNode *node, const RpIdentity *me)
{
	P2pReader r;
	P2pBlock bytes;
	P2pBatch batch;

	if (question.regains)
	{
		if (!rp_regain_store(node, me, &question.link->reply) && !rp_rival_may_run(node))
			rp_node_restored_found(node, rp_member_name(node, question.slot));
	}
	else if (rp_own_batches_open(&question.link->reply, &r) &&
			 rp_own_batch_next(me, question.after_seq, &r, &bytes, &batch))
		batch_judge(node, me, &batch);
}

/* Compare the batch with this node's own log. */
static void
batch_judge(RpNode *node, const RpIdentity *me, const P2pBatch *batch)
{
	/* this node may have written transactions with these numbers meanwhile */
	uint64 own_seq = rp_origin_progress(node, RP_SELF).written_seq;
	bool is_lost =
		batch->span.first_seq > own_seq || !rp_own_batch_is_same(node, me, batch, own_seq);

	/* only now, because the log can be truncated during the comparison */
	if (log_is_reopened(node))
		return;
	if (is_lost)
		rp_node_restored_found(node, rp_member_name(node, question.slot));
	else if (question.is_ahead)
		told[question.slot].ask_us = rp_monotonic_us() + ASK_SOON_US;
	else
		told[question.slot].is_equal = true;
}
