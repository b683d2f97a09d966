/*
 * pull_store.h
 *	  The state of the other members' logs, which the files pull*.c share.
 */
#ifndef RP_GOSSIP_PULL_STORE_H
#define RP_GOSSIP_PULL_STORE_H

#include "postgres.h"

#include "p2p_claim.h"
#include "p2p_relay.h"

#include "gossip/pull.h"
#include "log/changelog.h"
#include "node/pollers.h"

#define RP_CUT_SINCE PG_UINT64_MAX

/* Another member, present or former: its log here, and its state as a peer. */
typedef struct PulledLog
{
	RpLogWriter *writer; /* NULL = slot not in use */
	P2pOrigin origin;
	char name[NAMEDATALEN];
	uint8 public_key[P2P_PUBLIC_KEY_SIZE];
	bool left;
	uint64 left_seq;
	uint64 required_seq; /* the copy with which this node began covers up to this */
	uint64 covered_seq;  /* its transactions up to this are in the tables already */

	P2pCursor cursor; /* end of the last batch appended */
	P2pStamp stamp;   /* of the last complete transaction */
	uint64 oldest_seq;
	bool unwritten; /* appended since the last write */
	bool dirty;     /* appended since the last flush */
	bool skip;      /* ignore the rest of its batches in this reply */
	P2pBlock *run;  /* next batches in this reply, signatures not verified */
	uint32 nrun;
	uint32 max_run;
	P2pCursor run_end; /* cursor after the run */

	int source;      /* slot of the peer that is asked for it, -1 = none */
	bool over_relay; /* source is the relay between the origin and this node */
	P2pRelayTrust trust;
	int64 penalty_us[RP_MAX_MEMBERS]; /* monotonic, by peer: do not ask it before */
	P2pClaim claims[RP_MAX_MEMBERS];  /* by peer: does it deliver what it says it stores? */
	/*
	 * By peer: the cursor's seq when the peer was last asked. RP_CUT_SINCE: the log was truncated
	 * since then, and has lost batches that the peer sent.
	 */
	uint64 asked_after[RP_MAX_MEMBERS];
	bool delivered; /* this reply contains batches after asked_after */

	bool heard; /* a state of this member has arrived; the next fields come from it */
	P2pVector stored;
	P2pVector oldest; /* first seqs in its logs */
	char location[P2P_LOCATION_SIZE];
	bool is_hub; /* a relay node */
} PulledLog;

/* The state of pulling. */
struct RpPull
{
	MemoryContext context;
	RpNode *node;
	const RpIdentity *me;
	P2pId donor; /* of the copy; zeros if this node did not join */
	int nslots;
	uint32 max_bytes[RP_MAX_MEMBERS]; /* by peer: of a reply to the last PULL */
	bool is_hub;                      /* this node is a relay node */
	bool refilled;                    /* batches that only the WAL had are in the logs again */
	int64 stale_us;                   /* when a new plan is due; 0 = not */
	void *body_memory;                /* for checking bodies; NULL until the first one */
	uint32 unwritten;                 /* batches appended since the last write */
	int64 sync_due_us;                /* when dirty logs must be flushed; 0 = none is dirty */
	PulledLog logs[RP_MAX_MEMBERS];
	RpSlotSet asked[RP_MAX_MEMBERS]; /* by peer: the logs that its last PULL asked for */
};

/* Return NULL if a batch that is next by its seq continues the log at cursor, else the reason. */
const char *rp_pull_judge_place(const PulledLog *log, const P2pCursor *cursor,
								const P2pBatch *batch);
/* Return whether the log has the last transaction that its origin will ever have. */
bool rp_pull_is_complete(const PulledLog *log);

/* Open a log for writing, which recovers it. rp_pull_refill must follow. */
void rp_pull_open_log(RpPull *pull, int slot);
/* Wake the processes that wait for more of these logs. */
void rp_pull_announce(RpPull *pull, const RpSlotSet *grown);
/* Append a verified batch, byte for byte. */
void rp_pull_append(RpPull *pull, PulledLog *log, const P2pBatch *batch, const P2pBlock *bytes);

#endif /* RP_GOSSIP_PULL_STORE_H */
