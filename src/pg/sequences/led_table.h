/*
 * led_table.h
 *	  The list of the sequences from which only the leader draws.
 */
#ifndef RP_SEQUENCES_LED_TABLE_H
#define RP_SEQUENCES_LED_TABLE_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* A row of replp2p.led_sequences. */
typedef struct RpLed
{
	Oid relation;
	int64 claim;   /* a random number, which names the sequence on all nodes */
	uint64 tenure; /* in which this node has made the claim, or 0 */
	bool is_whole; /* it has the user's definition, and a bound */
	int64 bound;   /* with is_called: the state with which another node may continue */
	bool is_called;
} RpLed;

/* Return whether the list has any row. This usually reads no table. */
bool rp_led_exist(void);
/* Read the row of a sequence, or of a claim. Return false if there is none. */
bool rp_led_read(Oid relation, RpLed *led);
bool rp_led_read_claim(int64 claim, RpLed *led);
/* Return whether a sequence must keep the user's definition. */
bool rp_led_is_whole(Oid relation);
/* Return the OIDs in the list. Some of these sequences may have been dropped. */
List *rp_led_all(void);

/* Insert or replace a row. The caller's locks must keep other writers of that row away. */
void rp_led_store(const RpLed *led);
void rp_led_delete(Oid relation);
/* Tell all sessions that a join has copied the rows. */
void rp_led_copied(void);

#endif /* RP_SEQUENCES_LED_TABLE_H */
