/*
 * serve.c
 *	  CALL replp2p.feed(INOUT message bytea): answers a partner that connects to this group.
 *
 * The role of the session says which partner that is. This backend only reads: it answers requests,
 * and makes the requests for what the partner sends. The worker writes the answers (inbox.c).
 *
 * An error can quote rows that the partner must not see. So each error becomes a REFUSAL, and only
 * this group sees the whole text.
 */
#include "postgres.h"

#include "access/detoast.h"
#include "access/htup_details.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/guc.h"
#include "utils/memutils.h"

#include "feeds/answer.h"
#include "feeds/inbox.h"
#include "feeds/tls.h"
#include "feeds/wire.h"
#include "query/catalog.h"
#include "server/compat_values.h"
#include "support/attempt.h"
#include "support/pinned_settings.h"

/* A receiver can drop a single answer, for example if a table was altered meanwhile. */
#define STUCK_REPEATS 2

typedef struct Serving
{
	RpNode *node;
	const RpPartner *partner;
	Datum argument; /* 0 for NULL */
	P2pBlock bytes;
	RpFeedEnd end;
	P2pFeedMessage reply;
	P2pBlock encoded; /* the reply */
} Serving;

static RpLastAnswer *last_answer = NULL;
static int64 answered_id = 0; /* the partner of last_answer */
static RpTicket ticket;       /* of the last request that this session has made */

PG_FUNCTION_INFO_V1(rp_feed);

static const RpPartner *
partner_of_session(void)
{
	const RpPartner *partner = rp_partner_of_role(GetUserId());

	if (partner != NULL)
		return partner;
	ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
			errmsg("role \"%s\" is not that of a partner", GetUserNameFromId(GetUserId(), false)),
			errhint("Call replp2p.add_partner() with this role in the group that it connects to."));
}

/* Return whether the partner keeps asking for the same, although the answers would take it on. */
static bool
partner_is_stuck(const Serving *serving, const P2pFeedMessage *request)
{
	static uint8 former[P2P_FEED_DIGEST_SIZE];
	static int repeats = 0;
	uint8 hash[P2P_FEED_DIGEST_SIZE] = {0};
	bool advances = serving->reply.has_changes || request->is_urgent;

	rp_digest_add(hash, request->position.bytes, request->position.length);
	rp_digest_add(hash, request->tables.bytes, request->tables.length);
	repeats = advances && memcmp(hash, former, sizeof(hash)) == 0 ? repeats + 1 : 0;
	memcpy(former, hash, sizeof(hash));
	return repeats >= STUCK_REPEATS;
}

static void
request_serve(Serving *serving, const P2pFeedMessage *request)
{
	if (last_answer == NULL)
		last_answer = MemoryContextAlloc(TopMemoryContext, sizeof(RpLastAnswer));
	if (answered_id != serving->partner->id)
		memset(last_answer, 0, sizeof(RpLastAnswer));
	answered_id = serving->partner->id;
	serving->reply = rp_feed_answer(serving->node, serving->partner->name, request, last_answer);
	if (serving->reply.kind != P2P_FEED_ANSWER)
		rp_feed_status_refused(serving->node, &serving->end, &serving->reply, false);
	else if (partner_is_stuck(serving, request))
	{
		P2pFeedMessage failure =
			rp_wire_refusal(P2P_FEED_FAILED,
							"the partner does not write the rows; see replp2p.feeds in that group");

		rp_feed_status_refused(serving->node, &serving->end, &failure, false);
	}
	else
		rp_feed_status_done(serving->node, &serving->end);
}

/* Take an ANSWER, or a REFUSAL in its place. Returns false if the reply is a refusal. */
static bool
answer_take(Serving *serving, const P2pFeedMessage *message)
{
	if (ticket.end.partner_id != serving->partner->id)
		return true;
	if (rp_feed_reply_is_news(&ticket, message) &&
		!rp_inbox_deliver(serving->node, &ticket, serving->bytes, &serving->reply))
		return false;
	if (message->kind == P2P_FEED_ANSWER)
		rp_feed_status_done(serving->node, &serving->end);
	else
		rp_feed_status_refused(serving->node, &serving->end, message, true);
	return true;
}

/* The server has received the argument already. But it may be compressed, and is not copied yet. */
static P2pBlock
argument_read(Datum argument)
{
	const bytea *message;

	if (argument == (Datum) 0)
		return (P2pBlock) {NULL, 0};
	rp_wire_length_check(toast_raw_datum_size(argument) - VARHDRSZ);
	message = DatumGetByteaPP(argument);
	return (P2pBlock) {(const uint8 *) VARDATA_ANY(message), VARSIZE_ANY_EXHDR(message)};
}

/* Callback of rp_attempt_if(). */
static void
message_serve(void *arg)
{
	Serving *serving = arg;
	P2pFeedMessage message;

	serving->bytes = argument_read(serving->argument);
	message = rp_wire_message_read(serving->bytes);
	serving->end.direction = message.kind == P2P_FEED_REQUEST ? RP_SEND : RP_RECEIVE;
	if (message.kind == P2P_FEED_REQUEST)
		request_serve(serving, &message);
	else if (message.kind == P2P_FEED_OFFER || answer_take(serving, &message))
		serving->reply =
			rp_feed_request(serving->node, serving->partner->name,
							message.kind == P2P_FEED_ANSWER ? message.budget : P2P_FEED_MIN_BUDGET,
							&ticket);
	serving->encoded = rp_wire_message(&serving->reply);
}

/* SQL: feed(INOUT message bytea). */
Datum
rp_feed(PG_FUNCTION_ARGS)
{
	const RpPartner *partner = partner_of_session();
	Serving serving = {rp_node_required(), partner, PG_ARGISNULL(0) ? (Datum) 0 : PG_GETARG_DATUM(0),
					   .end = rp_feed_end(partner, RP_RECEIVE)};
	int level = rp_settings_pin_level();
	const ErrorData *error;
	TupleDesc result;
	P2pBlock reply;

	serving.end.is_clear_text = rp_tls_is_missed_by_client();
	rp_setting_override("client_min_messages", "error");
	rp_setting_override("exit_on_error", "off"); /* an ERROR would reach the partner as FATAL */
	rp_setting_override("lock_timeout", RP_FEED_LOCK_TIMEOUT);
	/* each role can read how many rows a scan has met, and could so find the keys of others */
	(void) set_config_option("track_counts", "off", PGC_SUSET, PGC_S_SESSION, GUC_ACTION_SAVE, true,
							 0, false);
	(void) set_config_option("deadlock_timeout", RP_FEED_DEADLOCK_TIMEOUT, PGC_SUSET, PGC_S_SESSION,
							 GUC_ACTION_SAVE, true, 0, false);
	error = rp_attempt_if(message_serve, &serving, rp_is_no_cancellation);
	if (error != NULL)
	{
		rp_feed_status_error(serving.node, &serving.end, error);
		serving.reply = rp_wire_refusal_for(error);
		serving.encoded = rp_wire_message(&serving.reply);
	}
	AtEOXact_GUC(false, level);
	reply = serving.encoded;
	(void) get_call_result_type(fcinfo, NULL, &result);
	PG_RETURN_DATUM(
		HeapTupleGetDatum(heap_form_tuple(BlessTupleDesc(result),
										  &(Datum) {rp_arg_bytes(reply.bytes, reply.length).value},
										  &(bool) {false})));
}
