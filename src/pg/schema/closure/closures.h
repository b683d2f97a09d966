/*
 * closures.h
 *	  The closures that this node knows, and the order in which they get their tables.
 *
 * Lists of closures contain RpClosure *. Lists of tables contain OIDs. Both are in
 * CurrentMemoryContext.
 */
#ifndef RP_SCHEMA_CLOSURE_CLOSURES_H
#define RP_SCHEMA_CLOSURE_CLOSURES_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "node/subjects/closure_state.h"

/* The column "holder" begins with the id and the epoch of the closing node. */
#define RP_HOLDER_MEMBER_SIZE (P2P_ID_SIZE + 4)

/* The rows of replp2p.closed_tables that one message has made. */
typedef struct RpClosure
{
	bytea *holder;
	int64 serial;
	uint64 key; /* a hash of these two, which is the same on all nodes */
	int slot;   /* of the closing node; -1 if that is no member any more */
	RpClosureLabel label;
	List *tables;        /* sorted. InvalidOid stands for those that this node lacks */
	RpSlotSet confirmed; /* only the closing node lists other members */
	bool is_enforced;    /* no write of a client may commit */
} RpClosure;

/*
 * Before protocol version 3, closures have no label. All closures of a node then count as those of
 * one owner, and have the id 0.
 */
static inline uint64
rp_unlabeled_owner(int slot)
{
	return (uint64) slot + 2;
}

static inline bool
rp_closure_has_label(const RpClosure *closure)
{
	return closure->label.id != 0;
}

/* Return the column "holder" for a closure of a member. A label with the id 0 is left out. */
bytea *rp_holder_make(RpNode *node, int slot, const RpClosureLabel *label);
/* Read the label of such a value. Return false if it has none. */
bool rp_holder_label(const bytea *holder, RpClosureLabel *label);

/*
 * Return all closures, in the order of the queue. This needs a transaction, but neither uses nor
 * takes its snapshot.
 */
List *rp_closures_read(RpNode *node);
/* Return the tables of closures, partitioned ones first. A statement locks them in that order. */
List *rp_closures_tables(const List *closures);

bool rp_closure_has_table(const RpClosure *closure, Oid table);
/* Return whether `earlier` is before `closure` in the queue of a table, and has another owner. */
bool rp_closure_follows(const RpClosure *closure, const RpClosure *earlier);
/* Return whether `closure` must also wait for its end. */
bool rp_closure_awaits(const RpClosure *closure, const RpClosure *earlier);
/* Return whether it need not wait for any of the closures. */
bool rp_closure_is_due(const RpClosure *closure, const List *closures);
/* Return whether it belongs to another node, and this node has not confirmed it. */
bool rp_closure_is_unconfirmed(const RpClosure *closure);
/* Return the serial for a new closure of this node. The caller holds RP_LOCK_CLOSURES. */
int64 rp_closure_serial_choose(const RpClosure *closure, const List *closures);
/* Return those of the members (slots, as OIDs) that have not confirmed all of these closures. */
List *rp_closures_missing(const List *closures, const List *slots);

#endif /* RP_SCHEMA_CLOSURE_CLOSURES_H */
