/*
 * link_set.h
 *	  Waits on links.
 */
#ifndef RP_LINKSET_H
#define RP_LINKSET_H

#include "postgres.h"

#include "link/link.h"
#include "node/shmem.h"

/* Maximum number of links in a set. This allows two links to each other member, and one more. */
#define RP_LINKSET_MAX (2 * RP_MAX_MEMBERS)

/* A set of links on whose sockets a process waits at once. */
typedef struct RpLinkSet RpLinkSet;

/* Create an empty set in a child of CurrentMemoryContext; resetting that context frees it, too. */
RpLinkSet *rp_linkset_make(void);

/* Free the set, but not the links in it. */
void rp_linkset_free(RpLinkSet *set);
/*
 * Empty the set, to begin a round of waiting. Then add each link with rp_linkset_add(), call
 * rp_linkset_wait(), and check each link with rp_linkset_ready().
 */
void rp_linkset_begin(RpLinkSet *set);

/* Add a link to the set for this round. Return the link's number, for rp_linkset_ready(). */
int rp_linkset_add(RpLinkSet *set, RpLink *link);
/*
 * Add any socket like a link. `wants` has WL_SOCKET_* events, or is 0. If a new socket can have the
 * number of an old one, `owner` or `sockets` must differ.
 */
int rp_linkset_add_socket(RpLinkSet *set, const void *owner, uint64 sockets, pgsocket socket,
						  uint32 wants);
/*
 * Wait until the socket of a link in the set is ready, the latch is set, or timeout_ms has passed.
 * Resets the latch. Does not process interrupts.
 */
void rp_linkset_wait(RpLinkSet *set, long timeout_ms);
/*
 * Return whether the last rp_linkset_wait() found a link's socket ready. `number` comes from
 * rp_linkset_add().
 */
bool rp_linkset_ready(const RpLinkSet *set, int number);
/*
 * Make the next rp_linkset_wait() rebuild its cached WaitEventSet. Call this after freeing a link,
 * since a new link may get the same address.
 */
void rp_linkset_forget(RpLinkSet *set);

#endif /* RP_LINKSET_H */
