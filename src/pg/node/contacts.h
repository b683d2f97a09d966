/*
 * contacts.h
 *	  What this node hears from the other members: links, signed states, clocks and liveness.
 */
#ifndef RP_NODE_CONTACTS_H
#define RP_NODE_CONTACTS_H

#include "postgres.h"

#include "node/shmem.h"
#include "p2p_swim.h"

/* One member. All times that end in _us are monotonic, and 0 means never. */
typedef struct RpContact
{
	/* The link from here to the member. Writer: gossip. */
	bool connected;
	int64 contact_us; /* its last reply */
	TimestampTz connect_failed_at;
	int64 rtt_us;          /* smoothed round trip time; -1 = never measured */
	int64 clock_offset_us; /* its clock minus our clock */
	bool clock_known;
	P2pVersions speaks; /* from our last handshake with it; newest = 0: none yet */
	int pull_source;    /* slot of the peer that we pull this origin from; -1 = none */
	int64 bytes_received;
	int64 batches_received;
	int64 link_errors;
	char link_error[RP_ERROR_TEXT_SIZE];
	int64 link_error_us;
	int64 undelivered;              /* how often it failed to deliver what it claims to store */
	char fault[RP_ERROR_TEXT_SIZE]; /* its last protocol violation */
	TimestampTz fault_at;           /* 0 = never */

	/* From its newest signed state, over any peer. Writers: gossip, backends that serve peers. */
	uint64 heard_counter;
	int64 heard_us; /* when that state arrived */
	int64 alive_us; /* like heard_us, but 0 after the first state, which may be stale */
	P2pNodePhase heard_phase;
	int64 heard_phase_us; /* when the phase was first heard */
	P2pService service;   /* whether clients of other nodes can use its tables */
	uint64 heard_dsn_serial;
	P2pAcks acks; /* what it acknowledges of this node's own transactions */
	uint8 reads;  /* newest protocol version that it can read; 0 = unknown */
} RpContact;

/* The initial value, before any contact with the member. */
#define RP_NO_CONTACT ((RpContact) {.rtt_us = -1, .pull_source = -1})

typedef struct RpContacts
{
	LWLock lock;
	P2pSwim swim;          /* which members are alive: membership/detector.h */
	int64 group_offset_us; /* group time minus own clock; writer: gossip */
	bool clock_is_outlier;
	uint8 protocol; /* protocol version of the group; 0 = unknown: protocol.c */
	RpContact members[RP_MAX_MEMBERS];
} RpContacts;

#endif /* RP_NODE_CONTACTS_H */
