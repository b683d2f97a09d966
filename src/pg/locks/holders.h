/*
 * holders.h
 *	  Which sessions of this node have an advisory lock that holds for the group.
 */
#ifndef RP_LOCKS_HOLDERS_H
#define RP_LOCKS_HOLDERS_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "storage/lock.h"

#include "p2p_lock_message.h"

typedef struct RpHolder
{
	P2pLockWish wish; /* `since` is 0 */
	pid_t pid;        /* 0 = a prepared transaction */
} RpHolder;

/* Return how the server names a lock of this database, and the mode of a wish. */
LOCKTAG rp_advisory_tag(const P2pLockKey *key);
LOCKMODE rp_advisory_mode(const P2pLockWish *wish);
/* Return a key as the arguments of pg_advisory_lock(): "7" or "1, 2". */
char *rp_advisory_key_text(const P2pLockKey *key);

/* The caller of the next two holds RpLocks.lock. */

/* Return whether any holder conflicts with a wish. If so, set *holder. This allocates nothing. */
bool rp_holder_find(const P2pLockWish *wish, RpHolder *holder);
/* Return the holders that conflict with a wish, or all if it is NULL: RpHolder *. */
List *rp_holders_list(const P2pLockWish *wish);

/* Return whether this session has any advisory lock. */
bool rp_holds_advisory_lock(void);

#endif /* RP_LOCKS_HOLDERS_H */
