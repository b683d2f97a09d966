/*
 * lock.h
 *	  Closes tables for LOCK TABLE or TRUNCATE, and waits as these would on one server.
 */
#ifndef RP_SCHEMA_CLOSURE_LOCK_H
#define RP_SCHEMA_CLOSURE_LOCK_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "node/subjects/closure_state.h"

/* One statement's lock for the group. The caller fills it in. */
typedef struct RpGroupLock
{
	RpNode *node;
	RpClosureKind kind; /* RP_CLOSURE_SHARED or RP_CLOSURE_PRECAUTION */
	bool truncates;
	bool is_nowait;
	int64 began_us; /* monotonic */
} RpGroupLock;

/*
 * Return this database's node if its clients share tables with other members. Otherwise NULL. This
 * waits for a node that has just started.
 */
RpNode *rp_group_lock_node(void);
/*
 * Close tables (OIDs, without their descendants) until the end of the transaction, and wait for the
 * rows that other members have written. The caller then takes the server's locks. This does not
 * take the snapshot of the transaction.
 *
 * Raises an ERROR: lock_not_available for NOWAIT and lock_timeout, or deadlock_detected.
 */
void rp_group_lock_take(const RpGroupLock *lock, const List *tables);

#endif /* RP_SCHEMA_CLOSURE_LOCK_H */
