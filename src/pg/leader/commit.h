/*
 * commit.h
 *	  The commit of a client, in a group that may have a leader.
 */
#ifndef RP_LEADER_COMMIT_H
#define RP_LEADER_COMMIT_H

#include "postgres.h"

#include "access/xact.h"

/* Transaction callback. It must run before the last check of guard/writes.c. */
void rp_leader_xact_event(XactEvent event);
/* Transaction callback. It must run after all others that can wait or fail. */
void rp_leader_xact_event_last(XactEvent event);

#endif /* RP_LEADER_COMMIT_H */
