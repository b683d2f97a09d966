/*
 * led.h
 *	  Passes a sequence from all nodes to the leader, and back.
 */
#ifndef RP_SEQUENCES_LED_H
#define RP_SEQUENCES_LED_H

#include "postgres.h"

#include "access/xact.h"
#include "executor/tuptable.h"

#include "node/shmem.h"
#include "sequences/led_table.h"

/* Return the sequences that all nodes need, for tables that are writable anywhere. */
List *rp_sequences_shared(void);
/* Return those of them that are led. They must be released. */
List *rp_led_shared(void);
/* Return the sequences that should be whole, but are not. */
List *rp_led_wanted(void);

/* These three are for the leader. Its commit must have a tenure, and renew the bounds. */

/* Let a sequence stay whole that this transaction has created. */
void rp_led_create(Oid relation);
/* Claim a sequence, unless that was done in this tenure. */
void rp_led_claim(Oid relation, uint64 tenure);
/* Make a claimed sequence whole, if all members have reported. */
void rp_led_undivide(RpNode *node, Oid relation);

/* Answer a claim. The caller has locked the sequence against nextval(). */
void rp_led_report(const RpLed *led);
/* Let all nodes divide a sequence, after the state of this leader, or else after its bound. */
void rp_led_release(Oid relation, bool leads);

/* Follow a row of replp2p.sent_sequence_marks from a member. Return false if it is for marks.c. */
bool rp_led_receive(RpNode *node, int slot, TupleTableSlot *row);
/* When this transaction has committed, let the workers look for claims, reports and releases. */
void rp_led_work_note(RpNode *node);
void rp_led_xact_event(XactEvent event);

#endif /* RP_SEQUENCES_LED_H */
