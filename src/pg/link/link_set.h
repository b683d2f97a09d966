/*
 * link_set.h
 *	  Waits on links.
 */
#ifndef RP_LINKSET_H
#define RP_LINKSET_H

#include "postgres.h"

#include "link/link.h"
#include "node/shmem.h"

/* Two links to each other member, and one more. */
#define RP_LINKSET_MAX (2 * RP_MAX_MEMBERS)

typedef struct RpLinkSet RpLinkSet;

/* Create an empty set in a child of CurrentMemoryContext; resetting that context frees it, too. */
RpLinkSet *rp_linkset_make(void);
void rp_linkset_free(RpLinkSet *set);
/*
 * In each round: begin, add all links (which returns the number of the link in this round), wait,
 * and then ask which links are ready.
 */
void rp_linkset_begin(RpLinkSet *set);
int rp_linkset_add(RpLinkSet *set, RpLink *link);
/* Wait for a socket, the latch (which is reset) or timeout_ms. Does not process interrupts. */
void rp_linkset_wait(RpLinkSet *set, long timeout_ms);
/* Return whether the socket of this link had a wanted event. */
bool rp_linkset_ready(const RpLinkSet *set, int number);
/* Call this after freeing a link, since a new link may get the same address. */
void rp_linkset_forget(RpLinkSet *set);

#endif /* RP_LINKSET_H */
