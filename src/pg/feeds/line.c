/*
 * line.c
 *	  The rounds in one direction with a partner to which this group connects.
 *
 * A round is one call, and ends with the request for the next one:
 *
 *	  this group receives	send the request; write the answer; make the next request
 *	  this group sends		answer the request; the reply is the next request
 *
 * The next round begins one replp2p.feed_interval after the last one, or at once while a table is
 * compared. Each direction has its own connection, because any member of the partner can send, but
 * only its feed node receives.
 *
 * A broken connection loses its round, and divides the budget of the next ones by four. So the
 * rounds on a bad line become small enough to arrive: changes that do not fit become a comparison,
 * whose pieces shrink with the budget.
 */
#include "postgres.h"

#include "utils/memutils.h"

#include "feeds/line.h"
#include "feeds/receive.h"
#include "feeds/wire.h"
#include "support/settings.h"

#define FIRST_RETRY_MS 100
#define LAST_RETRY_MS 2000
/* After so many rounds without a break, the budget doubles. */
#define SUCCESSES_TO_GROW 4
#define MOVE_EVERY_US (30 * USECS_PER_SEC)

/* The argument of the callbacks of rp_feed_transaction(). */
typedef struct LineWork
{
	RpNode *node;
	RpLine *line;
	P2pBlock bytes;
	P2pFeedMessage message;
} LineWork;

RpLine *
rp_line_open(const RpPartner *partner, RpDirection direction)
{
	RpLine *line = MemoryContextAllocZero(TopMemoryContext, sizeof(RpLine));

	line->end = rp_feed_end(partner, direction);
	line->dsn = MemoryContextStrdup(TopMemoryContext, partner->dsn);
	line->memory = AllocSetContextCreate(TopMemoryContext, "replp2p line", ALLOCSET_SMALL_SIZES);
	line->budget = P2P_FEED_MAX_BUDGET;
	return line;
}

void
rp_line_close(RpLine *line)
{
	rp_feed_call_close(&line->call);
	MemoryContextDelete(line->memory);
	pfree(line->dsn);
	pfree(line);
}

static void
retry_later(RpLine *line)
{
	line->request.kind = 0;
	rp_backoff_fail(&line->retry, FIRST_RETRY_MS, Max(LAST_RETRY_MS, rp_feed_interval_ms));
}

static void
member_change(RpLine *line)
{
	rp_feed_call_close(&line->call);
	line->call.host = (line->call.host + 1) % PG_INT16_MAX;
}

static void
round_fail(RpNode *node, RpLine *line, const ErrorData *error)
{
	rp_feed_status_error(node, &line->end, error);
	retry_later(line);
}

/* Let the line keep a copy of a message, in place of all that it has kept. */
static P2pBlock
bytes_keep(RpLine *line, P2pBlock bytes)
{
	MemoryContext old = MemoryContextSwitchTo(line->memory);

	MemoryContextReset(line->memory);
	line->request.kind = 0;
	bytes = rp_block_copy(bytes);
	MemoryContextSwitchTo(old);
	return bytes;
}

static void
call_begin(RpLine *line, P2pFeedKind kind, P2pBlock kept)
{
	line->sent = kind;
	line->is_calling = true;
	rp_feed_call_begin(&line->call, kept);
}

static void
message_call(RpLine *line, const P2pFeedMessage *message)
{
	call_begin(line, message->kind, bytes_keep(line, rp_wire_message(message)));
}

/* These three callbacks also copy their messages, because that can fail for lack of memory. */
static void
request_make(void *arg)
{
	LineWork *work = arg;
	RpLine *line = work->line;

	work->message = rp_feed_request(work->node, line->end.partner, line->budget, &line->ticket);
	work->message = rp_wire_message_read(bytes_keep(line, rp_wire_message(&work->message)));
}

static void
answer_make(void *arg)
{
	LineWork *work = arg;
	RpLine *line = work->line;

	line->request.budget = line->budget;
	work->message =
		rp_feed_answer(work->node, line->end.partner, &line->request, &line->last_answer);
	work->bytes = bytes_keep(line, rp_wire_message(&work->message));
}

static void
reply_decode(void *arg)
{
	LineWork *work = arg;
	P2pFeedKind expected =
		work->line->end.direction == RP_SEND ? P2P_FEED_REQUEST : P2P_FEED_ANSWER;

	work->message = rp_wire_message_read(work->bytes);
	if (work->message.kind != expected && work->message.kind != P2P_FEED_REFUSAL)
		rp_wire_refuse();
	if (work->message.kind == P2P_FEED_REQUEST)
		work->message = rp_wire_message_read(bytes_keep(work->line, work->bytes));
}

/* Get the request for the next round. */
static void
request_get(RpNode *node, RpLine *line)
{
	LineWork work = {node, line};
	const ErrorData *error;

	if (line->end.direction == RP_SEND)
		message_call(line, &(P2pFeedMessage) {P2P_FEED_OFFER});
	else if ((error = rp_feed_transaction(request_make, &work)) != NULL)
		round_fail(node, line, error);
	else if (work.message.kind == P2P_FEED_REQUEST)
		line->request = work.message;
	else
	{
		rp_feed_status_refused(node, &line->end, &work.message, false);
		retry_later(line);
	}
}

static void
round_begin(RpNode *node, RpLine *line)
{
	LineWork work = {node, line, .message = line->request};
	const ErrorData *error;

	line->began_us = rp_monotonic_us();
	if (line->end.direction == RP_RECEIVE)
		message_call(line, &work.message);
	else if ((error = rp_feed_transaction(answer_make, &work)) != NULL)
	{
		rp_feed_status_error(node, &line->end, error);
		work.message = rp_wire_refusal_for(error);
		message_call(line, &work.message);
	}
	else
	{
		if (work.message.kind == P2P_FEED_REFUSAL)
			rp_feed_status_refused(node, &line->end, &work.message, false);
		call_begin(line, work.message.kind, work.bytes);
	}
}

static void
round_succeed(RpNode *node, RpLine *line)
{
	rp_feed_status_done(node, &line->end);
	rp_backoff_reset(&line->retry);
	if (++line->successes < SUCCESSES_TO_GROW)
		return;
	line->successes = 0;
	line->budget = Min(2 * line->budget, P2P_FEED_MAX_BUDGET);
}

static void
refusal_take(RpNode *node, RpLine *line, const P2pFeedMessage *refusal)
{
	rp_feed_status_refused(node, &line->end, refusal, true);
	/* only the feed node can receive, but the error of a sender may be that of one member */
	if (refusal->reason == P2P_FEED_ELSEWHERE || line->end.direction == RP_RECEIVE)
		member_change(line);
	retry_later(line);
}

static void
request_take(RpNode *node, RpLine *line, const P2pFeedMessage *request)
{
	if (line->sent == P2P_FEED_REFUSAL)
	{
		retry_later(line);
		return;
	}
	if (line->sent == P2P_FEED_ANSWER)
		round_succeed(node, line);
	line->request = *request;
}

static void
answer_take(RpNode *node, RpLine *line, const P2pFeedMessage *answer)
{
	round_succeed(node, line);
	if (answer->is_isolated && rp_monotonic_us() >= line->moves_us)
	{
		line->moves_us = rp_monotonic_us() + MOVE_EVERY_US;
		member_change(line);
	}
}

static void
reply_take(RpNode *node, RpLine *line, P2pBlock bytes)
{
	LineWork work = {node, line, bytes};
	const P2pFeedMessage *reply = &work.message;
	const ErrorData *error = rp_feed_transaction(reply_decode, &work);

	if (error == NULL && line->end.direction == RP_RECEIVE &&
		rp_feed_reply_is_news(&line->ticket, reply))
		error = rp_feed_receive(node, &line->ticket, reply);
	if (error != NULL)
		round_fail(node, line, error);
	else if (reply->kind == P2P_FEED_REFUSAL)
		refusal_take(node, line, reply);
	else if (reply->kind == P2P_FEED_REQUEST)
		request_take(node, line, reply);
	else
		answer_take(node, line, reply);
}

static void
call_continue(RpNode *node, RpLine *line)
{
	P2pBlock reply;
	char *error;
	RpCallResult result =
		rp_feed_call_continue(&line->call, line->dsn, line->is_ready, &reply, &error);
	P2pFeedMessage failure;

	line->is_ready = false;
	line->is_calling = result == RP_CALL_PENDING;
	if (result == RP_CALL_REPLIED)
	{
		line->end.is_clear_text = line->call.is_clear_text;
		reply_take(node, line, reply);
	}
	/* the partner takes an answer only in the session in which it has asked */
	if (rp_feed_call_is_spent(&line->call))
	{
		rp_feed_call_close(&line->call);
		line->request.kind = 0;
	}
	if (result == RP_CALL_PENDING || result == RP_CALL_REPLIED)
		return;
	if (result == RP_CALL_BROKEN)
	{
		line->budget = Max(line->budget / 4, P2P_FEED_MIN_BUDGET);
		line->successes = 0;
	}
	failure = rp_wire_refusal(P2P_FEED_FAILED, error);
	rp_feed_status_refused(node, &line->end, &failure, false);
	retry_later(line);
}

static int64
round_due_us(const RpLine *line)
{
	if (line->request.kind != P2P_FEED_REQUEST)
		return line->retry.due_us;
	return line->request.is_urgent || line->began_us == 0
			   ? 0
			   : line->began_us + rp_feed_interval_ms * INT64CONST(1000);
}

int64
rp_line_step(RpNode *node, RpLine *line)
{
	if (!line->is_calling && rp_monotonic_us() >= round_due_us(line))
	{
		if (line->request.kind != P2P_FEED_REQUEST)
			request_get(node, line);
		else
			round_begin(node, line);
	}
	if (line->is_calling)
		call_continue(node, line);
	return line->is_calling ? rp_feed_call_due_us(&line->call) : round_due_us(line);
}
