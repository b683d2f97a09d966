/*
 * p2p_pace.h
 *	  How long to collect transactions: an origin before it seals the next batch, and a peer before
 *	  it pulls the next batches.
 */
#ifndef P2P_PACE_H
#define P2P_PACE_H

#include "p2p_types.h"

/* Length of the window in which commits are counted. The previous window is kept, too. */
#define P2P_PACE_WINDOW_US 100000
/* Commits per second: up to QUIET there is no delay. From BUSY on, the full delay is possible. */
#define P2P_PACE_QUIET 500
#define P2P_PACE_BUSY 2500
/* From BRISK commits per second on, each batch waits at least SHORT_US, even on an idle machine. */
#define P2P_PACE_BRISK 1000
#define P2P_PACE_SHORT_US 1000
/*
 * How late a worker wakes up from a sleep. Up to PROMPT_US, we assume that processors are idle.
 * From LATE_US on, we assume that processes are waiting for a processor.
 */
#define P2P_PACE_PROMPT_US 125
#define P2P_PACE_LATE_US 175
/* A worker that finds this many commits at once counts as late, too. */
#define P2P_PACE_BEHIND 1000

/* Starts as zeros. All times are microseconds of one monotonic clock. */
typedef struct P2pPace
{
	int64_t window_us; /* start of the present window */
	uint64_t count;    /* commits in it */
	uint64_t previous; /* commits in the previous window */
	int64_t late_us;   /* how late the worker woke up: moving average times LATE_WEIGHT */
} P2pPace;

/* Count commits that have just been read. */
void p2p_pace_note(P2pPace *pace, int64_t now_us, uint64_t commits);
/* Record how much longer than planned a sleep lasted. */
void p2p_pace_note_late(P2pPace *pace, int64_t late_us);
/* Return the recent number of commits per second. */
uint64_t p2p_pace_rate(const P2pPace *pace, int64_t now_us);
/* Return how long capture sleeps before it reads the WAL again: 0 to max_us. */
int64_t p2p_pace_delay(const P2pPace *pace, int64_t now_us, int64_t max_us);
/*
 * Return how long a node waits after a reply before it sends the next pull.
 *
 * batch: average number of transactions in a batch of the reply. pullers: number of nodes that may
 * pull from the same peer, including this one. The result is at most max_us times the number of
 * pullers, and at most four times max_us.
 */
int64_t p2p_pace_pull_delay(const P2pPace *pace, int64_t now_us, uint64_t batch, uint32_t pullers,
							int64_t max_us);

#endif /* P2P_PACE_H */
