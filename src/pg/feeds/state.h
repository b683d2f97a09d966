/*
 * state.h
 *	  What a receiver stores about each partner: its position, its tables, and the waiting keys.
 */
#ifndef RP_FEEDS_STATE_H
#define RP_FEEDS_STATE_H

#include "postgres.h"

#include "datatype/timestamp.h"

#include "feeds/table.h"
#include "query/catalog.h"

/* Where the comparison of a table is (comparison.c). ONLY APPEND. */
typedef enum RpTablePhase
{
	RP_PHASE_NOT_SENT = 'n', /* or, if it has columns, the receiver cannot take it */
	RP_PHASE_CURRENT = 'c',  /* there is no comparison */
	RP_PHASE_CHECKING = 'k',
	RP_PHASE_LISTING = 'l',
	RP_PHASE_COPYING = 'y',
	RP_PHASE_FINISHING = 'f'
} RpTablePhase;

/* The receiver's own definition of a table. */
typedef struct RpOwnDigest
{
	uint8 of_group[P2P_FEED_DIGEST_SIZE];
	P2pId node;
	uint8 of_node[P2P_FEED_DIGEST_SIZE]; /* also changes if a command rewrites the table there */
} RpOwnDigest;

typedef struct RpReceivedTable
{
	P2pBlock schema;
	P2pBlock name;
	uint8 digest[P2P_FEED_DIGEST_SIZE]; /* the sender's; zeros if it does not send the table */
	P2pBlock columns;                   /* as the sender has described them; they may not fit */
	RpOwnDigest own;
	RpTablePhase phase;
	bool repeats;    /* another comparison must follow this one */
	int64 started;   /* the round in which it began */
	P2pBlock cursor; /* of both walks while it is CHECKING, and then of the sender */
	P2pBlock keys;   /* that the next rounds must check */
	/* not stored: */
	bool is_dirty;
	bool is_answered; /* the answer has a part for it */
} RpReceivedTable;

typedef struct RpReceiverState
{
	int64 round; /* counts the stored rounds */
	P2pBlock position;
	P2pFeedReason stopped; /* FINE, OTHER_GROUP or LOST */
	TimestampTz stored_at;
	List *tables; /* RpReceivedTable *; rp_feed_state_read() sorts them by their names */
} RpReceiverState;

/* Like rp_catalog_open(), for statements on these tables. ERROR unless a superuser owns them. */
void rp_feed_state_open(RpCatalog *catalog);

/* Return the state for a partner, in CurrentMemoryContext. It is all zeros if there is none. */
RpReceiverState *rp_feed_state_read(int64 partner_id);
/* Return the state of a table in a list that is sorted in that way, or NULL. */
RpReceivedTable *rp_received_table_find(const List *tables, P2pBlock schema, P2pBlock name);
/* Store the state as the next round, with its dirty tables. Forget the tables in `dropped`. */
void rp_feed_state_store(int64 partner_id, RpReceiverState *state, const List *dropped);
/* Let a table of a partner be compared, or all for InvalidOid. An open request is void then. */
void rp_feed_state_doubt(int64 partner_id, Oid table);
/* Delete the state of former partners. */
void rp_feed_state_sweep(const RpFeedDefinitions *definitions);

/* Why a key is waiting. The table `waiting` has the texts in state.c. */
typedef enum RpWaitCause
{
	RP_WAITS_NOT,
	RP_WAITS_UNSETTLED,
	RP_WAITS_DUPLICATE,
	RP_WAITS_FILTER,
	RP_WAITS_REFERENCED,
	RP_WAITS_PARTITION,
	RP_WAITS_UNFIT
} RpWaitCause;

/* What a round has found out about a key. */
typedef struct RpKeyWait
{
	RpWaitCause cause;
	const char *reason;     /* only for RP_WAITS_UNFIT: see unfit.c */
	const char *own_values; /* of a row that has left its table (own_values.c); NULL: no news */
} RpKeyWait;

typedef struct RpWaitingKey
{
	P2pBlock schema;
	P2pBlock name;
	P2pBlock key;
} RpWaitingKey;

/*
 * Return a random sample of the keys (RpWaitingKey *) that have begun to wait after `since`. It
 * ends with the key that reaches most_bytes.
 */
List *rp_waiting_sample(int64 partner_id, TimestampTz since, size_t most_bytes);
/* Let a key wait. Returns whether that has changed the table of waiting keys. */
bool rp_waiting_add(const RpPartner *partner, const RpFeedTable *table, P2pBlock key,
					const RpKeyWait *wait);
/* Return the positions in `keys` (P2pBlock *) of those that are unfit, or have own values. */
Bitmapset *rp_waiting_find_unusual(int64 partner_id, const RpFeedTable *table, const List *keys);
/* Return the own values that a waiting key has, or NULL. */
char *rp_waiting_own_values(int64 partner_id, const RpFeedTable *table, P2pBlock key);
/* Let keys (P2pBlock *) wait no more. Returns whether any of them did. */
bool rp_waiting_remove(int64 partner_id, const RpFeedTable *table, const List *keys);
/* Let the keys of a table wait no more, except for those that have own values. */
void rp_waiting_clear(int64 partner_id, const RpReceivedTable *table);
/* Forget the keys that were made for other columns than those of the table's present key. */
void rp_waiting_follow_key(int64 partner_id, const RpReceivedTable *table);

typedef struct RpOldWaiting
{
	int64 count;
	const char *table_name; /* of some of the keys */
	TimestampTz since;      /* of the oldest */
} RpOldWaiting;

/* Count the keys that have begun to wait before a time. */
RpOldWaiting rp_waiting_before(int64 partner_id, TimestampTz time);
/*
 * Move the waiting keys with own values from the former ids of a partner. refresh_feed() gives it
 * another id, but the sender cannot send these values again. Call this before its first round.
 */
void rp_waiting_inherit(const RpPartner *partner);

#endif /* RP_FEEDS_STATE_H */
