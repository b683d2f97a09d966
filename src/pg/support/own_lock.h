/*
 * own_lock.h
 *	  Locks that order our own transactions, and that no SQL statement can take.
 *
 * A lock on one of our tables cannot serve for that. Every role can hold ROW EXCLUSIVE on any
 * table, because PREPARE locks its tables and checks no privileges. pg_locks shows our locks as
 * type "object", with classid pg_extension, the RpOwnLock as objsubid, and objid 0 or their id.
 */
#ifndef RP_SUPPORT_OWN_LOCK_H
#define RP_SUPPORT_OWN_LOCK_H

#include "postgres.h"

#include "storage/lock.h"

/* The locks of a database, and what takes each in which mode. */
typedef enum RpOwnLock
{
	/* Exclusive: to create the node. Shared: to find out whether there is one. */
	RP_LOCK_NODE = 1,
	/* Exclusive: to admit a member, or give numbers away. Shared: to change a member's status. */
	RP_LOCK_MEMBERS,
	/* Exclusive: to divide all sequences. Shared: to divide one (sequences/numbers.c). */
	RP_LOCK_NUMBERS,
	/* Exclusive: to settle changes of handlers. Shared: to write to table_handlers. */
	RP_LOCK_HANDLERS,
	/* Exclusive: to drop what a join has created. Shared: each transaction of the join. */
	RP_LOCK_JOIN,
	/* Exclusive: to change the schema. Shared: to create an index (schema/turn/lock.c). */
	RP_LOCK_SCHEMA,
	/* Exclusive: to admit the first peer. Shared: to commit a command that it must copy. */
	RP_LOCK_FIRST_PEER,
	/* Exclusive: to add a closure of this node, or to confirm one (schema/closure/closures.c). */
	RP_LOCK_CLOSURES,
	/* One for each closure. Shared: to rely on it. Exclusive: to open its tables. */
	RP_LOCK_CLOSURE,
	/* Shared: a session shows that it waits for confirmations (schema/closure/deadlock.c). */
	RP_LOCK_CONFIRMATIONS,
	/* One for each referenced table. Shared: to remove a key. Exclusive: conflict/orphans.c. */
	RP_LOCK_DELETES,
	/* Shared: to add an exemption (id 0), or to rely on one of a table. See schema/exemptions.c. */
	RP_LOCK_EXEMPTIONS
} RpOwnLock;

/* The two modes. A standby allows the shared one. */
#define RP_SHARED RowExclusiveLock
#define RP_EXCLUSIVE ExclusiveLock

/* Take a lock until the end of the transaction. */
void rp_own_lock(RpOwnLock lock, LOCKMODE mode);
/* Like rp_own_lock(), but return false instead of waiting. */
bool rp_own_lock_try(RpOwnLock lock, LOCKMODE mode);
/* Undo one call of rp_own_lock() of the current statement. */
void rp_own_unlock(RpOwnLock lock, LOCKMODE mode);

/* For a kind of lock of which there are many. */
void rp_own_lock_one(RpOwnLock lock, uint32 id, LOCKMODE mode);
bool rp_own_lock_one_try(RpOwnLock lock, uint32 id, LOCKMODE mode);
void rp_own_unlock_one(RpOwnLock lock, uint32 id, LOCKMODE mode);
LOCKTAG rp_own_lock_tag(RpOwnLock lock, uint32 id);

/* Wait until no other transaction holds a lock exclusively. Does not keep the lock. */
void rp_own_lock_await(RpOwnLock lock);

#endif /* RP_SUPPORT_OWN_LOCK_H */
