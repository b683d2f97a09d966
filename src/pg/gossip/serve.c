/*
 * serve.c
 *	  Answers to GOSSIP and PULL.
 *
 * GOSSIP. The backend stores the states that the peer sends. It answers with this node's clock, a
 * digest of the states known here, and the states that the peer lacks (core/p2p_spread.c).
 *
 * PULL. The peer requests batches of some origins. The backend sends them with the same bytes as in
 * the change logs here. The backend does so for all origins, so every member can be a relay. It
 * waits until one of these origins has more batches than the peer. Then it takes one batch of each
 * origin, round robin, until the reply has max_bytes, so that a long backlog of one origin does not
 * delay the others. If no new batch arrives within wait_ms, the reply is empty. If the peer allows
 * several replies, the backend then waits for the next batches in the same statement
 * (exchange/exchange.c).
 *
 * For example, node B has A's transactions up to seq 40, and sends PULL "origin A, after seq 40".
 * The log of A here ends at 40, too, so the backend waits. Then a batch with the seqs 41 to 43 is
 * appended. The backend wakes up, and replies with this batch. Its next reply continues after 43.
 *
 * A reply counts only if it arrives completely. So a peer can ask for short replies (reply_bytes).
 * The backend then sends max_bytes as a series of replies, and cuts longer batches into fragments
 * (pull_fragments.c). If the peer allows it, the next series follows without a new request. Only
 * TCP then limits how much of a backlog is on its way.
 *
 * If members wait for acknowledgements, a reply can also be ACKS (node/progress/acks.h).
 *
 * The batches that the peer needs can be trimmed, or damaged on this disk. If there is nothing else
 * to send, the reply is an ERROR (GONE or INTERNAL). Its text begins with the id and epoch of the
 * origin, so that the peer requests this origin from another member.
 *
 * A batch is served as soon as it is written, even if it is not durable here. This is safe because
 * the batch cannot change any more: its origin has it on disk, or will produce the same bytes again
 * from its WAL (capture/batch.c). If this node loses the batch in a crash, peers that have received
 * it keep it, and it remains valid. The same holds for an early batch of a leader, which never uses
 * its seq again (core/p2p_reserve.c).
 *
 * While the backend waits, it holds no snapshot, and no lock except that on its own virtual
 * transaction id (rp_exchange_snapshot_release). The process that appends a batch wakes the
 * backends that wait for this origin (node/progress/pollers.c). A command that needs the database
 * without other connections wakes them all (node/lifecycle/drops.c).
 *
 * The backend has a reader for each log. It stays open between requests, at the position where the
 * last reply ended, so the next request needs no seek. After an ERROR the position can be unknown,
 * and the next request seeks again.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgstat.h"
#include "postmaster/interrupt.h"
#include "storage/ipc.h"
#include "storage/latch.h"
#include "utils/memutils.h"
#include "utils/timestamp.h"

#include "gossip/events.h"
#include "gossip/flow.h"
#include "gossip/serve.h"
#include "link/libpq_server.h"
#include "link/session.h"
#include "log/changelog.h"
#include "membership/clones.h"
#include "membership/detector.h"
#include "membership/member_states.h"
#include "membership/members.h"
#include "node/lifecycle/shutdown.h"
#include "node/progress/acks.h"
#include "node/progress/contacts.h"
#include "node/progress/leadership.h"
#include "node/progress/pollers.h"
#include "node/progress/progress.h"
#include "node/progress/sync_state.h"
#include "node/status/faults.h"
#include "node/workers/worker.h"
#include "support/crashpoint.h"
#include "support/monotonic.h"
#include "support/wait.h"

/* A log that this backend reads for its peer. */
typedef struct ServedLog
{
	P2pOrigin origin;
	RpLogReader *reader;
	uint64 opened; /* RpLogExtent */
	bool placed;   /* the reader is positioned after (seq, parts) */
	uint64 seq;
	uint32 parts;
	/* The last batch that was read. Its bytes belong to the reader, and are valid if `placed`. */
	P2pBlock batch;
	P2pSpan span;
} ServedLog;

/* An origin that a PULL requests. */
typedef struct ServedWant
{
	P2pPullWant *want;
	int slot;
	ServedLog *log;
	RpLogExtent extent; /* when the reply was begun */
	bool done;          /* the reply gets no more batches of it */
} ServedWant;

static MemoryContext serve_context = NULL;
static ServedLog *served[RP_MAX_MEMBERS];
static int nserved = 0;
static P2pAcks told;           /* the last ACKS to the peer */
static bool told_last = false; /* the last reply was ACKS */

/* The entry of this process in RpPollers. */
typedef struct Polling
{
	RpNode *node;
	int number;
} Polling;

static void relays_await(RpNode *node, int peer, uint32 awaits_ms);
static int wants_prepare(RpNode *node, P2pPull *pull, ServedWant *wants);
static ServedLog *served_log_open(const P2pOrigin *origin);
static void fetch_note(const ServedWant *wants, int n, int64 reply_us);
static bool acks_reply(RpNode *node, int peer, StringInfo reply);
static void pull_wait(RpNode *node, int peer, const P2pPull *pull, const ServedWant *wants, int n);
static void poller_cleanup(int code, Datum arg);
static bool any_new_batch(RpNode *node, const ServedWant *wants, int n);
static bool latch_wait(long timeout_ms);
static bool pull_reply_fill(RpNode *node, const P2pPull *pull, ServedWant *wants, int n,
							StringInfo reply);
static void reply_send_ahead(RpNode *node, StringInfo reply, int start);
static bool want_is_served(RpNode *node, const ServedWant *want);
static P2pStatus batch_read(RpNode *node, ServedWant *want);
static void batch_put(ServedWant *want, uint32 reply_bytes, StringInfo reply);
static bool reader_seek(RpNode *node, ServedWant *want);
static void missing_batch_report(const ServedWant *want, P2pStatus status, StringInfo reply);

/* Answer GOSSIP. */
P2pStatus
rp_serve_gossip(RpNode *node, int peer, const P2pGossip *gossip, StringInfo reply)
{
	P2pGossip *answer = palloc0(sizeof(P2pGossip));
	bool any_newer = rp_renewals_hear(node, gossip);
	bool valid = true;
	P2pHeld held;

	for (uint32 i = 0; i < gossip->nstates && valid; i++)
	{
		bool newer;

		valid = rp_state_hear(node, &gossip->states[i], &newer);
		any_newer |= newer;
	}
	if (any_newer)
		rp_worker_wake(node, RP_WORKER_GOSSIP);
	if (gossip->awaits_state_ms != 0 && gossip->relays != P2P_RELAYS_NONE)
		relays_await(node, peer, gossip->awaits_state_ms);
	rp_acks_want(node, RP_ACK_STORED, gossip->awaits_stored_ms);
	rp_acks_want(node, RP_ACK_APPLIED, gossip->awaits_applied_ms);
	rp_acks_want(node, RP_ACK_STATE, gossip->awaits_state_ms);
	if (!valid)
		return P2P_BAD_SIGNATURE;
	if (!rp_events_answer(node, gossip, answer))
		return P2P_CORRUPT;
	if (rp_suspicions_receive(node, &rp_peer_session.peer_id, gossip))
		rp_worker_wake(node, RP_WORKER_GOSSIP);
	rp_rival_follow(node, gossip);
	if (MyProcPort->remote_host != NULL)
		rp_clone_locate(node, &rp_peer_session.peer_id, gossip, MyProcPort->remote_host);

	answer->relays = rp_detector_relays(node, peer);
	rp_states_hold(node, &held);
	p2p_spread_answer(&held, &node->members[peer].origin, gossip, answer);
	rp_states_release(node, answer);
	rp_suspicions_fill(node, answer);
	rp_flow_answer(node, peer, answer);
	answer->wants_push = node->contacts->members[peer].wants_push;
	answer->clock = GetCurrentTimestamp();
	rp_states_write(reply, P2P_MSG_GOSSIP_REPLY, answer);
	return P2P_OK;
}

/* Let the gossip worker forward the states of other members to the peer, for some time. */
static void
relays_await(RpNode *node, int peer, uint32 awaits_ms)
{
	int64 until_us = rp_monotonic_us() + Min(awaits_ms, RP_ACKS_HURRY_MS) * INT64CONST(1000);

	LWLockAcquire(&node->contacts->lock, LW_EXCLUSIVE);
	node->contacts->members[peer].awaits_relays_us = until_us;
	LWLockRelease(&node->contacts->lock);
}

/* Answer PULL of the member in slot `peer`. */
bool
rp_serve_pull(RpNode *node, int peer, P2pPull *pull, StringInfo reply)
{
	ServedWant *wants = palloc0(sizeof(ServedWant) * P2P_MAX_MEMBERS);
	int n = wants_prepare(node, pull, wants);
	uint32 wait_ms = Min(pull->wait_ms, RP_PULL_MAX_WAIT_MS);
	int64 rested_us = rp_monotonic_us() + Max(wait_ms, RP_PULL_MIN_WAIT_MS) * INT64CONST(1000);
	int start = reply->len;

	pull->max_bytes = Min(pull->max_bytes, RP_PULL_MAX_BYTES);
	pull->reply_bytes = Min(pull->reply_bytes, RP_PULL_MAX_BYTES);
	fetch_note(wants, n, rested_us);
	pull_wait(node, peer, pull, wants, n);
	/*
	 * Acknowledgements and batches alternate. A peer that does not wait only wants to know what is
	 * in the log.
	 */
	told_last = wait_ms > 0 && !(told_last && any_new_batch(node, wants, n)) &&
				acks_reply(node, peer, reply);
	if (told_last)
		return true;
	return pull_reply_fill(node, pull, wants, n, reply) &&
		   (reply->len > start + 1 || rp_monotonic_us() >= rested_us);
}

/* Close all readers. */
void
rp_serve_end(void)
{
	if (serve_context != NULL)
		MemoryContextDelete(serve_context);
	serve_context = NULL;
	nserved = 0;
	memset(&told, 0, sizeof(told));
}

/*
 * Record for a shutdown whether the peer fetches this node's own transactions. reply_us: the latest
 * time of the reply. The peer's next request can take as long as a connection.
 */
static void
fetch_note(const ServedWant *wants, int n, int64 reply_us)
{
	bool wants_own = false;

	for (int i = 0; i < n; i++)
		wants_own |= wants[i].slot == RP_SELF;
	rp_shutdown_note_fetch(wants_own ? reply_us + rp_connect_timeout_s * USECS_PER_SEC : 0);
}

/* Append ACKS if there is something new in them for the peer. */
static bool
acks_reply(RpNode *node, int peer, StringInfo reply)
{
	P2pAcks acks;
	P2pWriter w;

	if (!rp_acks_are_news(node, peer, &told, &acks))
		return false;
	told = acks;
	rp_acks_finish(node, &acks);
	enlargeStringInfo(reply, P2P_ACKS_SIZE);
	p2p_writer_init(&w, reply->data + reply->len, P2P_ACKS_SIZE);
	p2p_put_acks(&w, &acks);
	reply->len += (int) w.length;
	return true;
}

/* Close the logs of members that were released since the last call. */
static void
released_logs_close(RpNode *node)
{
	static uint32 nreleased = 0;

	if (nreleased == node->nreleased)
		return;
	nreleased = node->nreleased;
	for (int i = nserved - 1; i >= 0; i--)
	{
		if (rp_member_by_origin(node, &served[i]->origin) >= 0)
			continue;
		rp_log_close_reader(served[i]->reader);
		pfree(served[i]);
		served[i] = served[--nserved];
	}
}

/*
 * Fill wants with the requested origins that are members here, or former members. Returns their
 * number.
 */
static int
wants_prepare(RpNode *node, P2pPull *pull, ServedWant *wants)
{
	int n = 0;

	released_logs_close(node);
	for (uint32 i = 0; i < pull->nwants; i++)
	{
		int slot = rp_member_by_origin(node, &pull->wants[i].origin);
		ServedLog *log = slot >= 0 && node->members[slot].has_log
							 ? served_log_open(&pull->wants[i].origin)
							 : NULL;

		if (log == NULL)
			continue;
		wants[n].want = &pull->wants[i];
		wants[n].slot = slot;
		wants[n].log = log;
		n++;
	}
	return n;
}

/* Return the log of an origin, with an open reader. NULL if there are too many. */
static ServedLog *
served_log_open(const P2pOrigin *origin)
{
	MemoryContext old;
	ServedLog *log;

	for (int i = 0; i < nserved; i++)
	{
		if (p2p_origin_equal(&served[i]->origin, origin))
			return served[i];
	}
	if (nserved == RP_MAX_MEMBERS)
		return NULL;

	if (serve_context == NULL)
		serve_context =
			AllocSetContextCreate(TopMemoryContext, "replp2p serve", ALLOCSET_DEFAULT_SIZES);
	old = MemoryContextSwitchTo(serve_context);
	log = palloc0(sizeof(ServedLog));
	log->origin = *origin;
	log->reader = rp_log_open_reader(MyDatabaseId, origin);
	served[nserved++] = log;
	MemoryContextSwitchTo(old);
	return log;
}

/*
 * Wait until there is a new batch of a requested origin, or an acknowledgement to send, at most for
 * the time that the peer allows. The wait also ends if the client has closed the connection, or if
 * this backend must end the statement or exit.
 */
static void
pull_wait(RpNode *node, int peer, const P2pPull *pull, const ServedWant *wants, int n)
{
	uint32 wait_ms = Min(pull->wait_ms, RP_PULL_MAX_WAIT_MS);
	int64 until = rp_monotonic_us() + (int64) wait_ms * 1000;
	RpSlotSet slots = {0};
	P2pAcks acks;
	Polling polling = {node};

	if (wait_ms == 0 || any_new_batch(node, wants, n) || rp_acks_are_news(node, peer, &told, &acks))
		return;
	rp_exchange_snapshot_release();
	for (int i = 0; i < n; i++)
		rp_slots_add(&slots, wants[i].slot);
	polling.number = rp_poller_enter(node, &slots, peer, &told);
	if (polling.number < 0)
		return; /* the reply is empty, and the peer soon asks again */
	PG_ENSURE_ERROR_CLEANUP(poller_cleanup, PointerGetDatum(&polling));
	{
		for (;;)
		{
			int64 left_us = until - rp_monotonic_us();

			ResetLatch(MyLatch);
			CHECK_FOR_INTERRUPTS();
			/* settings are reloaded only between statements, and new ones may block this link */
			if (any_new_batch(node, wants, n) || rp_acks_are_news(node, peer, &told, &acks) ||
				rp_workers_are_stopped(node) || ConfigReloadPending || left_us <= 0 ||
				!latch_wait(rp_timeout_ms(left_us)))
				break;
		}
	}
	PG_END_ENSURE_ERROR_CLEANUP(poller_cleanup, PointerGetDatum(&polling));
	rp_poller_leave(node, polling.number);
}

/* Cleanup after an ERROR, and at exit. The node may be gone, but its entry stays valid. */
static void
poller_cleanup(int code, Datum arg)
{
	const Polling *polling = (const Polling *) DatumGetPointer(arg);

	rp_poller_leave(polling->node, polling->number);
}

/* Return whether a requested origin has batches that the peer lacks. */
static bool
any_new_batch(RpNode *node, const ServedWant *wants, int n)
{
	bool news = false;

	for (int i = 0; i < n && !news; i++)
		news = rp_served_extent(node, wants[i].slot).readable_seq > wants[i].want->after_seq;
	return news;
}

/*
 * Wait for the latch, at most timeout_ms, without resetting it. Returns false if the client has
 * closed the connection.
 */
static bool
latch_wait(long timeout_ms)
{
	WaitEvent events[FeBeWaitSetNEvents];
	int n;

	if (!WaitEventSetCanReportClosed())
	{
		(void) WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, timeout_ms,
						 rp_wait_event(RP_WAIT_BATCHES));
		CHECK_FOR_INTERRUPTS();
		return true;
	}
	/* These events need not be restored: every user of the set chooses those of the socket. */
	ModifyWaitEvent(FeBeWaitSet, FeBeWaitSetSocketPos, WL_SOCKET_CLOSED, NULL);
	n = WaitEventSetWait(FeBeWaitSet, timeout_ms, events, lengthof(events),
						 rp_wait_event(RP_WAIT_BATCHES));
	for (int i = 0; i < n; i++)
	{
		if (events[i].events & WL_SOCKET_CLOSED)
			return false;
		if (events[i].events & WL_POSTMASTER_DEATH)
			ereport(FATAL, errcode(ERRCODE_ADMIN_SHUTDOWN),
					errmsg("terminating connection due to unexpected postmaster exit"));
	}
	CHECK_FOR_INTERRUPTS();
	return true;
}

/*
 * Append PULL_REPLY with batches of all requested origins in turn. Append an ERROR instead if there
 * is none, and a log could not be read. Of a series of replies, all but the last are sent here.
 * Returns whether the request may go on.
 */
static bool
pull_reply_fill(RpNode *node, const P2pPull *pull, ServedWant *wants, int n, StringInfo reply)
{
	int start = reply->len;
	size_t sent = 0;
	bool progress = true;
	ServedWant *failed = NULL;
	P2pStatus failure = P2P_OK;

	appendStringInfoChar(reply, (char) P2P_MSG_PULL_REPLY);
	for (int i = 0; i < n; i++)
	{
		wants[i].extent = rp_served_extent(node, wants[i].slot);
		if (wants[i].want->parts > 0 && wants[i].extent.readable_seq > wants[i].want->after_seq)
			RP_CRASH_POINT("serve_further_parts");
	}

	while (progress)
	{
		progress = false;
		for (int i = 0; i < n; i++)
		{
			size_t length = (size_t) (reply->len - start);
			P2pStatus status;

			if (wants[i].done || !want_is_served(node, &wants[i]))
				continue;
			/* The first batch can have any size. The reply stays far below P2P_MAX_MESSAGE. */
			if (length > 1 &&
				length >= (pull->reply_bytes != 0 ? pull->reply_bytes : pull->max_bytes))
			{
				sent += length;
				if (pull->reply_bytes == 0 || sent >= pull->max_bytes)
					return pull->continues && failed == NULL;
				reply_send_ahead(node, reply, start);
			}
			CHECK_FOR_INTERRUPTS();
			status = batch_read(node, &wants[i]);
			if (status == P2P_OK)
				batch_put(&wants[i], pull->reply_bytes, reply);
			progress |= status == P2P_OK;
			wants[i].done = status != P2P_OK;
			if (status == P2P_CORRUPT)
				rp_worker_wake(node, RP_WORKER_GOSSIP); /* it repairs logs of other origins */
			if (status != P2P_OK && status != P2P_END)
			{
				failed = &wants[i];
				failure = status;
			}
		}
	}
	/* batches of other origins come first; a later reply reports the failure */
	if (failed != NULL && reply->len == start + 1)
	{
		reply->len = start;
		missing_batch_report(failed, failure, reply);
	}
	return failed == NULL;
}

/* Send the PULL_REPLY that begins at `start`, and begin the next one. */
static void
reply_send_ahead(RpNode *node, StringInfo reply, int start)
{
	bytea *message = rp_exchange_seal(node, reply->data + start, reply->len - start);

	rp_exchange_send_ahead(message, true);
	pfree(message);
	reply->len = start + 1;
}

/* Return whether there is more to send. A node with a fault must not spread its transactions. */
static bool
want_is_served(RpNode *node, const ServedWant *want)
{
	return want->extent.readable_seq > want->want->after_seq &&
		   (want->slot != RP_SELF || rp_node_faults(node) == 0);
}

/*
 * Make the next batch of a requested origin the `batch` of its log. P2P_END: there is none yet.
 * P2P_REFUSED: it was trimmed. P2P_CORRUPT: it is damaged on this disk.
 */
static P2pStatus
batch_read(RpNode *node, ServedWant *want)
{
	ServedLog *log = want->log;
	const P2pPullWant *w = want->want;
	/* batches that are not durable yet can vanish from the log; that is no damage */
	RpLogLimit limit = {want->extent.readable_seq, 0, w->after_seq >= want->extent.durable_seq};
	P2pBatch batch;
	P2pStatus status;

	/* a batch is read once for all its fragments */
	if (w->offset > 0 && log->placed && log->batch.length > 0 && !w->from_start &&
		log->opened == want->extent.opened && log->span.first_seq == w->after_seq + 1 &&
		log->span.part == w->parts)
		return P2P_OK;
	log->batch.length = 0;
	if (!reader_seek(node, want))
		return limit.unsure ? P2P_END : P2P_REFUSED;
	log->placed = false; /* also if reading raises an ERROR */
	status = rp_log_read_to(log->reader, &limit, &log->batch, &batch);
	if (status != P2P_OK)
	{
		log->batch.length = 0;
		log->placed = status == P2P_END;
		return status;
	}
	log->placed = true;
	log->span = batch.span;
	/* a transaction counts only with its last part */
	log->seq = batch.span.final ? batch.span.last_seq : batch.span.first_seq - 1;
	log->parts = batch.span.final ? 0 : batch.span.part + 1;
	return P2P_OK;
}

/* Append the batch that was read, or its next fragment, and advance the request. */
static void
batch_put(ServedWant *want, uint32 reply_bytes, StringInfo reply)
{
	const ServedLog *log = want->log;
	uint32 whole = (uint32) log->batch.length;
	/* an offset beyond the end belongs to another batch, which the peer then discards */
	uint32 offset = want->want->offset < whole ? want->want->offset : 0;
	uint32 length = reply_bytes == 0 ? whole : Min(whole - offset, reply_bytes);
	P2pFragment fragment = {
		log->origin, log->span, whole, offset, {log->batch.bytes + offset, length}};
	P2pWriter w;

	enlargeStringInfo(reply, (int) length + P2P_FRAGMENT_OVERHEAD);
	p2p_writer_init(&w, reply->data + reply->len, length + P2P_FRAGMENT_OVERHEAD);
	if (length == whole)
		p2p_put_block(&w, log->batch.bytes, whole);
	else
		p2p_put_fragment(&w, &fragment);
	Assert(!w.overflow);
	reply->len += (int) w.length;

	/* the rest of this reply, and the next reply to this PULL, continue here */
	if (offset + length == whole)
		*want->want =
			(P2pPullWant) {.origin = log->origin, .after_seq = log->seq, .parts = log->parts};
	else
		*want->want = (P2pPullWant) {.origin = log->origin,
									 .after_seq = log->span.first_seq - 1,
									 .parts = log->span.part,
									 .offset = offset + length};
}

/*
 * Position the reader where the peer's log ends. Returns false if that place was trimmed. The empty
 * log of a joining node begins after what could have been trimmed here.
 */
static bool
reader_seek(RpNode *node, ServedWant *want)
{
	ServedLog *log = want->log;
	const P2pPullWant *w = want->want;
	/* False if the peer requests batches again: it has truncated its log, or refused a batch. */
	bool reading_on = log->seq == w->after_seq && log->parts == w->parts;

	if (!log->placed || w->from_start || !reading_on || log->opened != want->extent.opened)
	{
		log->opened = want->extent.opened;
		if (w->from_start && rp_member_is_joining(node, &rp_peer_session.peer_id))
			log->placed =
				rp_log_seek_needed(log->reader, rp_origin_progress(node, want->slot).needless_seq,
								   want->extent.readable_seq);
		else
			log->placed = rp_log_seek(log->reader, w->after_seq, w->parts, w->from_start);
		log->seq = w->after_seq;
		log->parts = w->parts;
	}
	return log->placed;
}

/* Append an ERROR that names an origin whose batches this node cannot send. */
static void
missing_batch_report(const ServedWant *want, P2pStatus status, StringInfo reply)
{
	const P2pOrigin *origin = &want->want->origin;
	char id[P2P_ID_TEXT_SIZE];
	char text[P2P_TEXT_SIZE];

	p2p_id_to_text(&origin->id, id);
	snprintf(text, sizeof(text), "%s.%u: transactions after " UINT64_FORMAT " are %s", id,
			 origin->epoch, want->want->after_seq,
			 status == P2P_REFUSED ? "no longer kept here" : "damaged on this disk");
	rp_serve_origin_error(reply, status == P2P_REFUSED ? P2P_ERROR_GONE : P2P_ERROR_INTERNAL, text,
						  origin);
}
