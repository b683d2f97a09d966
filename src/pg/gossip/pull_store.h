/*
 * pull_store.h
 *	  The state of the other members' logs, which the files pull*.c share.
 */
#ifndef RP_GOSSIP_PULL_STORE_H
#define RP_GOSSIP_PULL_STORE_H

#include "postgres.h"

#include "p2p_delivery.h"
#include "p2p_relay.h"

#include "gossip/pull.h"
#include "log/changelog.h"
#include "node/progress/pollers.h"

/* A value of PulledLog.asked_after: the change log was truncated after the peer was last asked. */
#define RP_TRUNCATED_SINCE PG_UINT64_MAX

/* The beginning of a batch that arrives in fragments (pull_fragments.c). */
typedef struct PartialBatch
{
	MemoryContext context; /* of the bytes; NULL = there is no such batch */
	StringInfoData bytes;
	P2pSpan span;
	uint32 batch_length;
	int peer; /* slot of the peer that has sent all these bytes; -1 = several have */
} PartialBatch;

/*
 * The gossip worker's data about one other member, present or former. Most fields describe the
 * member's change log on this node. The fields from `heard` on describe the member as a peer that
 * can be asked for batches.
 */
typedef struct PulledLog
{
	RpLogWriter *writer; /* NULL = slot not in use */
	P2pOrigin origin;
	char name[NAMEDATALEN];
	uint8 public_key[P2P_PUBLIC_KEY_SIZE];
	bool is_spoke;
	RpSlotSet linked; /* the members that are to have a link to it */
	bool left;
	uint64 left_seq;
	uint64 required_seq; /* the copy of this node's join includes everything up to this seq */
	uint64 covered_seq;  /* the transactions up to this seq are already in the tables */

	P2pCursor cursor; /* end of the last batch appended */
	P2pStamp stamp;   /* of the last complete transaction */
	uint64 oldest_seq;
	bool unwritten; /* batches were appended since the last write */
	bool dirty;     /* batches were appended since the last flush */
	bool skip;      /* ignore further batches of this origin in the current reply */
	P2pBlock *run;  /* consecutive batches of the current reply, not verified yet */
	uint32 nrun;
	uint32 max_run;
	P2pCursor run_end; /* what `cursor` will be once `run` is appended */
	PartialBatch partial;
	uint64 parts_bytes; /* size of the parts that this worker has appended since the last seq */

	int source;      /* slot of the peer that is asked for this log; -1 = none */
	bool over_relay; /* source is the relay between the origin and this node */
	P2pRelayTrust trust;
	int64 penalty_us[RP_MAX_MEMBERS];       /* by peer: do not ask it before this monotonic time */
	P2pDelivery deliveries[RP_MAX_MEMBERS]; /* by peer: does it deliver what it says it stores? */
	/*
	 * For each peer, the value of cursor.seq when the peer was last asked for this log.
	 * RP_TRUNCATED_SINCE means that the log was truncated since then, and has lost batches that the
	 * peer sent.
	 */
	uint64 asked_after[RP_MAX_MEMBERS];
	bool delivered; /* the current reply contains batches after asked_after */

	bool heard; /* a state of this member has arrived; the next fields come from it */
	P2pVector stored;
	P2pVector oldest; /* the first seq in each of the member's change logs */
	char location[P2P_LOCATION_SIZE];
	bool is_hub; /* for replp2p.topology: the member has the role "relay" */
} PulledLog;

/* The gossip worker's state for fetching other origins' batches. `logs` is indexed by slot. */
struct RpPull
{
	MemoryContext context;
	RpNode *node;
	const RpIdentity *me;
	P2pId donor; /* donor of this node's join; zeros if this node did not join */
	int nslots;
	uint32 max_bytes[RP_MAX_MEMBERS]; /* by peer: a reply to the last PULL is full at this size */
	bool is_hub;                      /* this node has the role "relay" */
	bool refilled;                    /* rp_pull_refill() has run at least once */
	int64 stale_us;                   /* when rp_pull_plan() must run again; 0 = not due */
	void *body_memory;                /* for checking bodies; NULL until the first one */
	uint32 unwritten;                 /* batches appended since the last write */
	int64 sync_due_us;                /* when dirty logs must be flushed; 0 = none is dirty */
	PulledLog logs[RP_MAX_MEMBERS];
	RpSlotSet asked[RP_MAX_MEMBERS]; /* by peer: the logs that its last PULL asked for */
};

/*
 * Check that `batch` may follow `cursor` in the change log: it must continue the hash chain, or be
 * a valid first batch. The caller has checked that its seq is the next one. Return NULL if the
 * batch may follow, and the reason otherwise.
 */
const char *rp_pull_judge_place(const PulledLog *log, const P2pCursor *cursor,
								const P2pBatch *batch);
/* Return whether the log's origin is a former member, and the log contains its last transaction. */
bool rp_pull_is_complete(const PulledLog *log);

/*
 * Open the change log of the origin in `slot` for writing, which also recovers it. Call
 * rp_pull_refill() afterwards.
 */
void rp_pull_open_log(RpPull *pull, int slot);
/* Wake apply, and the backends that wait for new batches of an origin in `grown`. */
void rp_pull_announce(RpPull *pull, const RpSlotSet *grown);
/*
 * Append a verified batch to its change log. `bytes` is the batch as it was received, and is stored
 * unchanged.
 */
void rp_pull_append(RpPull *pull, PulledLog *log, const P2pBatch *batch, const P2pBlock *bytes);
/*
 * Return whether rp_pull_append_flushing() can take the next batch of a log, and a commit waits
 * until it is durable.
 */
bool rp_pull_flush_is_awaited(const RpPull *pull, const PulledLog *log);
/*
 * Append a well-formed batch that its origin has sent itself, and verify its signature while it is
 * being flushed. If the signature is invalid, the log stays as it was.
 */
P2pStatus rp_pull_append_flushing(RpPull *pull, int slot, const P2pBatch *batch,
								  const P2pBlock *bytes);

#endif /* RP_GOSSIP_PULL_STORE_H */
