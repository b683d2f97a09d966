/*
 * p2p_stamp.c
 *	  Stamps, and the total order of versions.
 *
 * The capture of a transaction's origin gives the stamp once, in the order of commit records in the
 * WAL. It is the greatest of these three values:
 *
 *	  commit_time    keeps stamps near real time, so that "last" in last-writer-wins means what
 *	                 users expect
 *	  previous + 1   makes the stamps of an origin grow with seq
 *	  floor + 1      makes the stamp greater than those of all transactions that apply had begun on
 *	                 this node. The local transaction may have overwritten their rows, or not have
 *	                 seen them
 *
 * With the last two values, the order of versions extends causality, whatever the clocks say. With
 * only one of them, nodes can diverge (found by the exhaustive model in contrib/sim).
 *
 * Called by capture for every local transaction, and wherever two versions are compared. No other
 * code may compare stamps directly, because it would ignore ties.
 *
 * Invariant: a stamp is at least 1. So the version of all zeros, which means "older than
 * everything", is less than every real version. Also, the server takes an origin timestamp of 0 in
 * a commit record as "none given".
 */
#include "p2p_stamp.h"

#define FIRST_STAMP ((P2pStamp) 1)

static P2pStamp stamp_after(P2pStamp stamp);

/* Return the stamp of the next local transaction. */
P2pStamp
p2p_stamp_next(P2pStamp commit_time, P2pStamp previous, P2pStamp floor)
{
	P2pStamp stamp = FIRST_STAMP;

	if (commit_time > stamp)
		stamp = commit_time;
	if (stamp_after(previous) > stamp)
		stamp = stamp_after(previous);
	if (stamp_after(floor) > stamp)
		stamp = stamp_after(floor);
	return stamp;
}

/*
 * Return the next microsecond. The greatest possible stamp stays the same; no floor reaches it,
 * because transactions with stamps that far ahead are held before they are applied.
 */
static P2pStamp
stamp_after(P2pStamp stamp)
{
	return stamp == INT64_MAX ? stamp : stamp + 1;
}

/* Compare two versions by (stamp, id, epoch, seq): < 0, 0, > 0. */
int
p2p_version_compare(const P2pVersion *a, const P2pVersion *b)
{
	int by_origin;

	if (a->stamp != b->stamp)
		return a->stamp < b->stamp ? -1 : 1;
	by_origin = p2p_origin_compare(&a->dot.origin, &b->dot.origin);
	if (by_origin != 0)
		return by_origin;
	if (a->dot.seq != b->dot.seq)
		return a->dot.seq < b->dot.seq ? -1 : 1;
	return 0;
}

/* Is the version ancient? Compares the fields, as the padding of a struct is undefined. */
bool
p2p_version_is_ancient(const P2pVersion *v)
{
	static const P2pVersion ancient = {0};

	return p2p_version_compare(v, &ancient) == 0;
}
