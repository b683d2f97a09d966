/*
 * holders.c
 *	  Which sessions of this node have an advisory lock that holds for the group.
 *
 * The lock table of the server is the only record. So a lock ends in all the ways that it ends on
 * one server, such as ROLLBACK TO SAVEPOINT, DISCARD ALL and the end of a session, and a prepared
 * transaction keeps it across a restart. Two kinds of entries there do not count:
 *
 *	  - the lock of a request, for which the grants of other members are still missing;
 *	  - the locks of a process that keeps all its locks on this node.
 */
#include "postgres.h"

#include "miscadmin.h"

#include "locks/holders.h"
#include "node/subjects/lock_state.h"
#include "server/processes.h"

/* The last field of a tag, as PostgreSQL's lockfuncs.c sets it. */
#define TAG_OF_BIGINT 1
#define TAG_OF_PAIR 2

/* One walk through the lock table. */
typedef struct Search
{
	const P2pLockWish *wish; /* NULL: all holders */
	bool lists;
	bool has_found;
	RpHolder last;
	List *all;
} Search;

LOCKTAG
rp_advisory_tag(const P2pLockKey *key)
{
	LOCKTAG tag;

	SET_LOCKTAG_ADVISORY(tag, MyDatabaseId, (uint32) (key->number >> 32), (uint32) key->number,
						 key->is_pair ? TAG_OF_PAIR : TAG_OF_BIGINT);
	return tag;
}

LOCKMODE
rp_advisory_mode(const P2pLockWish *wish)
{
	return wish->is_shared ? ShareLock : ExclusiveLock;
}

char *
rp_advisory_key_text(const P2pLockKey *key)
{
	return key->is_pair ? psprintf("%d, %d", (int32) (key->number >> 32), (int32) key->number)
						: psprintf(INT64_FORMAT, (int64) key->number);
}

/* Return whether a lock is one of the SQL functions. Extensions use other values in the tag. */
static bool
is_advisory(const LOCKTAG *tag)
{
	return tag->locktag_type == LOCKTAG_ADVISORY && tag->locktag_field1 == MyDatabaseId &&
		   (tag->locktag_field4 == TAG_OF_BIGINT || tag->locktag_field4 == TAG_OF_PAIR);
}

/* Return those of the modes in which a process has a lock for the group. */
static LOCKMASK
modes_that_count(int process, const P2pLockKey *key, LOCKMASK modes)
{
	const RpLockSession *session;
	P2pLockWish wish = {.key = *key};

	if (process >= MaxBackends)
		return modes;
	session = &rp_shared->lock_sessions[process];
	if (session->local_pid == rp_process_at(process)->pid)
		return 0;
	if (session->has_request && p2p_lock_wishes_conflict(&session->request.wish, &wish))
		return modes & ~LOCKBIT_ON(rp_advisory_mode(&session->request.wish));
	return modes;
}

/* Callback of rp_held_locks_visit(). */
static void
holder_visit(int process, const LOCKTAG *tag, LOCKMASK modes, void *context)
{
	Search *search = context;
	RpHolder holder = {.pid = process < MaxBackends ? rp_process_at(process)->pid : 0};

	if (!is_advisory(tag))
		return;
	holder.wish.key = (P2pLockKey) {(uint64) tag->locktag_field2 << 32 | tag->locktag_field3,
									tag->locktag_field4 == TAG_OF_PAIR};
	modes = modes_that_count(process, &holder.wish.key, modes);
	holder.wish.is_shared = (modes & LOCKBIT_ON(ExclusiveLock)) == 0;
	if (modes == 0 ||
		(search->wish != NULL && !p2p_lock_wishes_conflict(search->wish, &holder.wish)))
		return;
	search->has_found = true;
	search->last = holder;
	if (search->lists)
		search->all = lappend(search->all, memcpy(palloc(sizeof(holder)), &holder, sizeof(holder)));
}

static void
search_run(Search *search)
{
	LOCKTAG tag = {0};

	if (search->wish != NULL)
		tag = rp_advisory_tag(&search->wish->key);
	rp_held_locks_visit(search->wish != NULL ? &tag : NULL, holder_visit, search);
}

bool
rp_holder_find(const P2pLockWish *wish, RpHolder *holder)
{
	Search search = {.wish = wish};

	search_run(&search);
	*holder = search.last;
	return search.has_found;
}

List *
rp_holders_list(const P2pLockWish *wish)
{
	Search search = {.wish = wish, .lists = true};

	search_run(&search);
	return search.all;
}

/* Callback of rp_held_locks_visit(). */
static void
own_lock_visit(int process, const LOCKTAG *tag, LOCKMASK modes, void *has_found)
{
	*(bool *) has_found |= process == rp_process_number() && is_advisory(tag);
}

bool
rp_holds_advisory_lock(void)
{
	bool has_found = false;

	rp_held_locks_visit(NULL, own_lock_visit, &has_found);
	return has_found;
}
