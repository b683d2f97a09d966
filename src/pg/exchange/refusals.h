/*
 * refusals.h
 *	  Logs refused messages, and limits how often.
 */
#ifndef RP_EXCHANGE_REFUSALS_H
#define RP_EXCHANGE_REFUSALS_H

#include "postgres.h"

#include "node/shmem.h"

typedef struct RpRefusal
{
	uint64 who; /* hash of a key or of an address; 0 = free */
	TimestampTz logged_at;
} RpRefusal;

#define RP_REFUSAL_SLOTS 16

/* The refusals that were logged recently. Writers: backends that serve peers. */
typedef struct RpRefusals
{
	LWLock lock;
	RpRefusal entries[RP_REFUSAL_SLOTS];
} RpRefusals;

/*
 * Log the refusal of a message whose sender has proven a key, but not that of a member. `what` is
 * the kind of message, such as "request"; `why` is the reason.
 */
void rp_refused_key(RpNode *node, const uint8 key[P2P_PUBLIC_KEY_SIZE], const char *what,
					const char *why);
/*
 * Log the refusal of a message from a client that has not proven a key. It is identified by its
 * address.
 */
void rp_refused_client(RpNode *node, const char *what, const char *why);

#endif /* RP_EXCHANGE_REFUSALS_H */
