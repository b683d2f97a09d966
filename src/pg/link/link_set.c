/*
 * link_set.c
 *	  Waits on links, and on the latch and the postmaster's death. Used by gossip/peers.c for many
 *	  links, and by peer_call.c for one.
 *
 * The WaitEventSet is rebuilt only if a socket, or the events to wait for, has changed since the
 * last round. A new socket may have the number of an old one, so RpLink.sockets tells whether it
 * changed. A link that is connecting changes in each round. Once all links are connected, waiting
 * takes one system call.
 */
#include "postgres.h"

#include "miscadmin.h"
#include "pgstat.h"
#include "storage/latch.h"
#include "utils/memutils.h"

#include "link/link_set.h"
#include "server/compat_waits.h"
#include "support/wait.h"

/* The properties of a link for which the WaitEventSet was built. */
typedef struct Watched
{
	const void *owner;
	uint64 sockets;
	uint32 wants;
	pgsocket socket;
} Watched;

struct RpLinkSet
{
	MemoryContext context; /* has nothing but this */
	MemoryContextCallback callback;
	WaitEventSet *events; /* NULL = not created */
	int nwatched;         /* links that events was built for */
	Watched watched[RP_LINKSET_MAX];
	int nlinks; /* links in this round */
	Watched links[RP_LINKSET_MAX];
	bool ready[RP_LINKSET_MAX];
};

static bool set_fits_links(const RpLinkSet *set);
static void set_build_events(RpLinkSet *set);

/*
 * Free the WaitEventSet, which has a file descriptor, when the memory context of the set is
 * deleted.
 */
static void
events_free(void *arg)
{
	RpLinkSet *set = arg;

	if (set->events != NULL)
		FreeWaitEventSet(set->events);
	set->events = NULL;
}

/* Create an empty set. */
RpLinkSet *
rp_linkset_make(void)
{
	MemoryContext context =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p links", ALLOCSET_SMALL_SIZES);
	RpLinkSet *set = MemoryContextAllocZero(context, sizeof(RpLinkSet));

	set->context = context;
	set->callback.func = events_free;
	set->callback.arg = set;
	MemoryContextRegisterResetCallback(context, &set->callback);
	return set;
}

void
rp_linkset_free(RpLinkSet *set)
{
	MemoryContextDelete(set->context);
}

/* Begin a round. */
void
rp_linkset_begin(RpLinkSet *set)
{
	set->nlinks = 0;
}

/* Add a link to the round; return its number. */
int
rp_linkset_add(RpLinkSet *set, RpLink *link)
{
	return rp_linkset_add_socket(set, link, link->sockets, rp_link_socket(link),
								 rp_link_wants(link));
}

int
rp_linkset_add_socket(RpLinkSet *set, const void *owner, uint64 sockets, pgsocket socket,
					  uint32 wants)
{
	Assert(set->nlinks < RP_LINKSET_MAX);
	set->links[set->nlinks] = (Watched) {owner, sockets, wants, socket};
	return set->nlinks++;
}

/* Wait until a link can continue, at most timeout_ms. */
void
rp_linkset_wait(RpLinkSet *set, long timeout_ms)
{
	WaitEvent events[RP_LINKSET_MAX + 2];
	int n;

	if (!set_fits_links(set))
		set_build_events(set);
	memset(set->ready, 0, sizeof(set->ready));
	n = WaitEventSetWait(set->events, timeout_ms, events, lengthof(events),
						 rp_wait_event(RP_WAIT_PEER));
	if (n == 1 && (events[0].events & WL_LATCH_SET))
	{
		/* If the latch is set, WaitEventSetWait() may return only that. Check the sockets, too. */
		ResetLatch(MyLatch);
		n = WaitEventSetWait(set->events, 0, events, lengthof(events), rp_wait_event(RP_WAIT_PEER));
	}
	for (int i = 0; i < n; i++)
	{
		if (events[i].events & WL_LATCH_SET)
			ResetLatch(MyLatch);
		if (events[i].user_data != NULL)
			*(bool *) events[i].user_data = true;
	}
}

/* Return whether the WaitEventSet was built for exactly the links of this round. */
static bool
set_fits_links(const RpLinkSet *set)
{
	if (set->events == NULL || set->nlinks != set->nwatched)
		return false;
	for (int i = 0; i < set->nlinks; i++)
	{
		const Watched *a = &set->links[i];
		const Watched *b = &set->watched[i];

		if (a->owner != b->owner || a->sockets != b->sockets || a->wants != b->wants ||
			a->socket != b->socket)
			return false;
	}
	return true;
}

/* Build the WaitEventSet for the links of this round. */
static void
set_build_events(RpLinkSet *set)
{
	events_free(set);
	set->events = rp_wait_event_set_create(set->context, set->nlinks + 2);
	(void) AddWaitEventToSet(set->events, WL_LATCH_SET, PGINVALID_SOCKET, MyLatch, NULL);
	(void) AddWaitEventToSet(set->events, WL_EXIT_ON_PM_DEATH, PGINVALID_SOCKET, NULL, NULL);
	for (int i = 0; i < set->nlinks; i++)
	{
		const Watched *watched = &set->links[i];

		if (watched->wants != 0 && watched->socket != PGINVALID_SOCKET)
			(void) AddWaitEventToSet(set->events, watched->wants, watched->socket, NULL,
									 &set->ready[i]);
	}
	memcpy(set->watched, set->links, sizeof(Watched) * set->nlinks);
	set->nwatched = set->nlinks;
}

/* Return whether a link's socket was ready. */
bool
rp_linkset_ready(const RpLinkSet *set, int number)
{
	Assert(number >= 0 && number < set->nlinks);
	return set->ready[number];
}

/* Make the next round rebuild the WaitEventSet. */
void
rp_linkset_forget(RpLinkSet *set)
{
	set->nwatched = -1;
}
