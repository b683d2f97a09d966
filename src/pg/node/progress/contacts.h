/*
 * contacts.h
 *	  What this node hears from the other members: links, signed states, clocks and liveness.
 */
#ifndef RP_NODE_PROGRESS_CONTACTS_H
#define RP_NODE_PROGRESS_CONTACTS_H

#include "postgres.h"

#include "storage/dsm.h"

#include "node/shmem.h"
#include "p2p_swim.h"

/* The two links of the gossip worker to a member (gossip/peers.c). */
typedef enum RpLinkPurpose
{
	RP_CONTROL_LINK,
	RP_POLL_LINK,
	RP_LINK_PURPOSES
} RpLinkPurpose;

/* A series of breaks ends when a link has not broken for this long. */
#define RP_BREAKS_END_US (120 * INT64CONST(1000000))

/* How often an open link has broken lately, while the member's server has kept running. */
typedef struct RpBreaks
{
	int count;
	int64 first_us;
	int64 last_us;
	uint64 incarnation; /* of the member */
} RpBreaks;

/*
 * What this node has heard from one member. The points in time whose names end in _us are
 * monotonic, and 0 means never.
 */
typedef struct RpContact
{
	/* The link from here to the member. Writer: gossip. */
	bool connected;
	int64 contact_us; /* when the member last replied */
	TimestampTz connect_failed_at;
	int64 rtt_us;          /* smoothed round trip time; -1 = never measured */
	int64 clock_offset_us; /* the member's clock minus our clock */
	bool clock_known;
	P2pVersions speaks;  /* protocol versions in the last handshake; newest = 0: none yet */
	int pull_source;     /* slot of the peer that we pull this origin from; -1 = none */
	int64 arrived_bytes; /* of this origin's next transaction, which is not complete here */
	int64 bytes_received;
	int64 batches_received;
	int64 link_errors;
	char link_error[RP_ERROR_TEXT_SIZE];
	int64 link_error_us;
	RpBreaks breaks[RP_LINK_PURPOSES];
	int64 undelivered;              /* how often the member did not send batches it advertises */
	char fault[RP_ERROR_TEXT_SIZE]; /* the member's last protocol violation */
	TimestampTz fault_at;           /* 0 = never */

	int64 awaits_relays_us; /* until when it waits for states that it gets only through others */

	/* For gossip/push.c. Both are also read without the lock. */
	bool wants_push;   /* writer: gossip, without the lock */
	dsm_handle parcel; /* what the member has pushed; a backend sets it, and gossip clears it */

	/* The backend that serves the tunnel of this spoke; 0 = none. Also read without the lock. */
	pid_t tunnel_pid;

	/*
	 * The fields below come from the member's newest signed state, whichever peer has relayed it.
	 * Writers: gossip, and backends that serve peers.
	 */
	uint64 heard_counter;
	int64 heard_us; /* when that state arrived */
	int64 alive_us; /* like heard_us, but 0 until a second state: the first may be stale */
	P2pNodePhase heard_phase;
	int64 heard_phase_us; /* when the phase was first heard */
	P2pService service;   /* whether clients of other nodes can use its tables */
	uint64 heard_dsn_serial;
	P2pAcks acks; /* how much of this node's transactions the member acknowledges */
	uint8 reads;  /* newest protocol version that it can read; 0 = unknown */

	/* The server to which this node has promised the member's place: join/admission/successor.c. */
	uint64 requester;
	int64 requested_us;
} RpContact;

/* The value of an RpContact before any contact with the member. */
#define RP_NO_CONTACT ((RpContact) {.rtt_us = -1, .pull_source = -1})

/* What this node has heard from all members, in shared memory. `members` is indexed by slot. */
typedef struct RpContacts
{
	LWLock lock;
	P2pSwim swim;                     /* which members are alive: membership/detector.h */
	pg_atomic_uint64 group_offset_us; /* see rp_group_offset_us(); writer: gossip */
	bool clock_is_outlier;            /* the offset exceeds replp2p.max_clock_skew */
	uint8 protocol;                   /* protocol version of the group; 0 = unknown: protocol.c */
	volatile bool is_pushing;         /* gossip waits for own batches; writer: gossip */
	RpContact members[RP_MAX_MEMBERS];
} RpContacts;

/* Return the group's time minus this node's clock, in microseconds. Takes no lock. */
static inline int64
rp_group_offset_us(RpNode *node)
{
	return (int64) pg_atomic_read_u64(&node->contacts->group_offset_us);
}

#endif /* RP_NODE_PROGRESS_CONTACTS_H */
