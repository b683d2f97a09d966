/*
 * inbox.c
 *	  Takes an answer from the backend of a partner to the feed worker, which writes it.
 *
 * A partner controls its session: its settings, its temporary objects and its transaction. So no
 * code of a table's owner may run there (rights/owner.h). The worker also puts all rounds of the
 * group into one order.
 *
 * The backend copies the answer into a segment of dynamic shared memory, and names the segment in
 * the partner's entry (node/subjects/feed_state.h). If the backend ends, the segment disappears.
 */
#include "postgres.h"

#include "feeds/inbox.h"
#include "feeds/receive.h"
#include "feeds/wire.h"
#include "support/scratch.h"
#include "support/wait.h"

#define LOOK_MS 100

typedef struct Delivery
{
	RpTicket ticket;
	size_t length;
	/* the worker writes these three, under RpFeeds.lock */
	bool is_done;
	P2pFeedReason reason;
	char text[P2P_FEED_MAX_TEXT + 1];
	uint8 reply[FLEXIBLE_ARRAY_MEMBER];
} Delivery;

/* Sleep until the worker has finished a delivery. ERROR if it is no longer the process `pid`. */
static void
worker_await(RpNode *node, pid_t pid)
{
	if (pid == 0 || ((volatile RpNode *) node)->workers[RP_WORKER_FEED].pid != pid)
		ereport(ERROR, errcode(RP_FEED_ELSEWHERE), errmsg("the feed worker is not running"),
				errhint("If this lasts, raise max_worker_processes."));
	(void) rp_sleep_on(&node->feeds->delivered_cv, RP_NO_DEADLINE, LOOK_MS, RP_WAIT_WORKER);
}

/* Returns false if an earlier session of the partner still has the entry. */
static bool
delivery_offer(RpNode *node, int64 partner_id, dsm_segment *segment)
{
	RpPartnerStatus *entry;
	bool is_free;

	LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
	entry = rp_partner_status_enter(node, partner_id);
	is_free = entry->delivery == DSM_HANDLE_INVALID;
	if (is_free)
		entry->delivery = dsm_segment_handle(segment);
	LWLockRelease(&node->feeds->lock);
	rp_worker_wake(node, RP_WORKER_FEED);
	return is_free;
}

static bool
delivery_is_done(RpNode *node, const Delivery *delivery)
{
	bool is_done;

	LWLockAcquire(&node->feeds->lock, LW_SHARED);
	is_done = delivery->is_done;
	LWLockRelease(&node->feeds->lock);
	return is_done;
}

bool
rp_inbox_deliver(RpNode *node, const RpTicket *ticket, P2pBlock reply, P2pFeedMessage *refusal)
{
	dsm_segment *segment = dsm_create(offsetof(Delivery, reply) + reply.length, 0);
	Delivery *delivery = dsm_segment_address(segment);
	pid_t pid = ((volatile RpNode *) node)->workers[RP_WORKER_FEED].pid;

	Assert(reply.length <= P2P_FEED_MAX_MESSAGE);
	*delivery = (Delivery) {*ticket, reply.length};
	memcpy(delivery->reply, reply.bytes, reply.length);
	while (pid == 0 || !delivery_offer(node, ticket->end.partner_id, segment))
		worker_await(node, pid);
	while (!delivery_is_done(node, delivery))
		worker_await(node, pid);
	ConditionVariableCancelSleep();
	*refusal = rp_wire_refusal(delivery->reason, delivery->text);
	dsm_detach(segment);
	return refusal->reason == P2P_FEED_FINE;
}

static void
delivery_write(RpNode *node, Delivery *delivery)
{
	P2pFeedMessage reply = rp_wire_message_read((P2pBlock) {delivery->reply, delivery->length});
	const ErrorData *error = rp_feed_receive(node, &delivery->ticket, &reply);
	P2pFeedMessage refusal = {0};

	if (error != NULL)
	{
		rp_feed_status_error(node, &delivery->ticket.end, error);
		refusal = rp_wire_refusal_for(error);
		memcpy(delivery->text, refusal.text.bytes, refusal.text.length);
	}
	LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
	delivery->reason = refusal.reason;
	delivery->is_done = true;
	LWLockRelease(&node->feeds->lock);
}

void
rp_inbox_serve(RpNode *node)
{
	for (int i = 0; i < RP_PARTNER_ENTRIES; i++)
	{
		volatile dsm_handle *offered = &node->feeds->partners[i].delivery;
		dsm_handle handle = *offered;
		dsm_segment *segment;

		if (handle == DSM_HANDLE_INVALID)
			continue;
		LWLockAcquire(&node->feeds->lock, LW_EXCLUSIVE);
		*offered = DSM_HANDLE_INVALID;
		LWLockRelease(&node->feeds->lock);
		if ((segment = dsm_attach(handle)) != NULL)
		{
			RpScratch scratch = rp_scratch_begin();

			delivery_write(node, dsm_segment_address(segment));
			rp_scratch_end(scratch);
			dsm_detach(segment);
		}
		ConditionVariableBroadcast(&node->feeds->delivered_cv);
	}
}
