/*
 * marks.h
 *	  Tells the other members how far the sequences of this node have come.
 */
#ifndef RP_SEQUENCES_MARKS_H
#define RP_SEQUENCES_MARKS_H

#include "postgres.h"

#include "executor/tuptable.h"

#include "sequences/led_table.h"

/* In place of a sequence number, these say that the value is a position. ONLY APPEND. */
#define RP_MARK_POSITION (-1) /* at the commit of a new sequence */
#define RP_MARK_FILL (-2)     /* after the next command, which fills a column (fill.c) */
/* The message of first_ids.c. Members that do not know it ignore numbers of this size. */
#define RP_MARK_FIRST_IDS 2049
/* These are the messages of led.c. */
#define RP_MARK_CLAIM (-3)
#define RP_MARK_REPORT (-4)
#define RP_MARK_BOUND (-5)
#define RP_MARK_RELEASE (-6)

/* A row of replp2p.sent_sequence_marks. */
typedef struct RpSentMark
{
	NameData schema;
	NameData name;
	Oid sender_oid; /* of the sequence; a new name does not change it */
	int32 number;
	int64 value;
	int64 claim; /* this and the rest are for led.c and first_ids.c */
	int64 start;
	bool is_called;
} RpSentMark;

/* Send a mark or a position with the current transaction. */
void rp_mark_send(Oid relation, int32 number, int64 value);
/* Send a mark that names no sequence. All releases ignore it. */
void rp_mark_send_empty(void);
/* Send a message of led.c or first_ids.c, with the bound as its value. */
void rp_mark_send_led(const RpLed *led, int32 number);
/* Return the sequence that a row of another member names, or InvalidOid. */
Oid rp_mark_relation(TupleTableSlot *row);
/* Read a row that another member has sent. */
RpSentMark rp_mark_decode(TupleTableSlot *row);

/*
 * Publish a new mark for each sequence that is close to its last one. `number` is this node's
 * sequence number. Return false if a sequence was locked, so that the caller must retry. Call in a
 * transaction that can write. Unless `ending` is NULL, append the sequences to it whose first ids
 * run out.
 */
bool rp_marks_publish(uint32 number, List **ending);
/* Send the positions of the divided sequences that this node has used, because it leaves. */
void rp_last_positions_publish(void);
/* Find a value that no other member has reached. Return false if none has used the sequence. */
bool rp_marks_end(Oid relation, bool all_have_left, int64 *value);
/* Keep the mark in a row of replp2p.sent_sequence_marks that another member has sent. */
void rp_mark_receive(TupleTableSlot *row);
/* Move the sequences with these OIDs beyond the marks of all members. */
void rp_marks_skip(const List *sequences);
/* Move an undivided sequence beyond the stored positions, and with_marks, beyond all marks. */
void rp_marks_pass(Oid relation, bool with_marks);

/* Keep a position of a pool for the members that get its range. */
void rp_position_store(Oid relation, int64 value);
/* Do that, and let the sequence continue there, unless it is further already. */
void rp_position_take(Oid relation, int64 value);
/* Let sequences that have just been divided skip the stored positions. */
void rp_positions_skip(const List *sequences);

#endif /* RP_SEQUENCES_MARKS_H */
