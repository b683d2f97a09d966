/*
 * waits.h
 *	  What the other members have said about the closures that wait there.
 *
 * Lists of waits contain RpClosureWait *, and are in CurrentMemoryContext.
 */
#ifndef RP_SCHEMA_CLOSURE_WAITS_H
#define RP_SCHEMA_CLOSURE_WAITS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "node/subjects/closure_state.h"

/* A member repeats its report at this interval while anything waits. */
#define RP_WAITS_REPEAT_US USECS_PER_SEC

/* Return waits as the texts of a report. */
List *rp_waits_texts(const List *waits);
/* In apply: replace what a member has reported by the texts of its new report. */
void rp_waits_receive(RpNode *node, int sender, const List *texts);
/* Return the recent waits of all other members. */
List *rp_waits_reported(RpNode *node);
/* Return whether a closure waits for locks on a member, or on any member if slot is -1. */
bool rp_waits_include(const List *waits, uint64 key, int slot);

/* In apply: a member has confirmed a closure of this owner, perhaps after its end. */
void rp_waits_answer_note(RpNode *node, int sender, uint64 owner);

#endif /* RP_SCHEMA_CLOSURE_WAITS_H */
