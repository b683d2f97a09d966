/*
 * refusals.h
 *	  Logs refused messages, and limits how often.
 */
#ifndef RP_EXCHANGE_REFUSALS_H
#define RP_EXCHANGE_REFUSALS_H

#include "postgres.h"

#include "node/shmem.h"

/* Records when a refused message of one sender was last logged. */
typedef struct RpRefusal
{
	uint64 who; /* hash of the sender's key or address; 0 if the entry is free */
	TimestampTz logged_at;
} RpRefusal;

/* The maximum number of refusals that are logged per minute, for all senders together. */
#define RP_REFUSAL_ENTRIES 16

/* The refusals that were logged recently. Writers: backends that serve peers. */
typedef struct RpRefusals
{
	LWLock lock;
	RpRefusal entries[RP_REFUSAL_ENTRIES];
} RpRefusals;

/*
 * Log that a message was refused. The sender has proven that it owns `key`, but the key belongs to
 * no member. `what` is the kind of message, such as "request", and `why` is the reason. Logs at
 * most once per minute for each key.
 */
void rp_key_refusal_log(RpNode *node, const uint8 key[P2P_PUBLIC_KEY_SIZE], const char *what,
						const char *why);
/*
 * Like rp_key_refusal_log(), but for a sender that has not proven any key. The rate limit applies
 * to the sender's network address.
 */
void rp_client_refusal_log(RpNode *node, const char *what, const char *why);

#endif /* RP_EXCHANGE_REFUSALS_H */
