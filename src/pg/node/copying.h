/*
 * copying.h
 *	  The sessions in which joining nodes copy this node, or members copy one table.
 *
 * Such a session keeps a transaction open for the whole copy, and is idle most of the time. It must
 * not be mistaken for a client that has forgotten its transaction, and a client must not be able to
 * pose as such a session.
 *
 * The worker that copies one table from another node has an entry, too, because it is terminated
 * for a schema change, like the backend of its donor (blockers.c).
 */
#ifndef RP_COPYING_H
#define RP_COPYING_H

#include "postgres.h"

#include "storage/lwlock.h"

#include "p2p_vector.h"

struct RpNode;

#define RP_MAX_COPYING 128

/* One session. Writer: its backend. */
typedef struct RpCopying
{
	pid_t pid;      /* 0 = free entry */
	P2pId peer;     /* the other node */
	bool one_table; /* not a join: a member copies one table */
	bool holds;     /* this session needs RpCopyings.held_seqs */
} RpCopying;

typedef struct RpCopyings
{
	LWLock lock;
	RpCopying entries[RP_MAX_COPYING];
	uint64 held_seqs[P2P_MAX_MEMBERS]; /* the logs keep the transactions after these */
} RpCopyings;

/*
 * Register this process as part of a copy, for the transaction that it is beginning. ERROR if too
 * many sessions are registered. If the transaction fails, the entry stays until the backend exits
 * or calls this function again.
 */
void rp_copying_begin(struct RpNode *node, const P2pId *peer, bool one_table);
void rp_copying_end(struct RpNode *node);
/*
 * Keep the transactions after this vector in the change logs until rp_copying_end(). This is needed
 * when the receiver of a table is already a member, because it acknowledges these transactions
 * during the copy.
 */
void rp_copying_hold(struct RpNode *node, const P2pVector *vector);
/*
 * Lower the trim limits in seqs, by slot, so that the logs keep what the registered sessions need.
 */
void rp_copying_limit(const struct RpNode *node, uint64 *seqs, int nslots);
/* Find the processes that take part in a copy of one table. Returns their number. */
int rp_copying_tables(struct RpNode *node, pid_t pids[RP_MAX_COPYING]);
/* Return whether this process ID is registered as serving the copy of a join. */
bool rp_copying_is(struct RpNode *node, pid_t pid);

#endif /* RP_COPYING_H */
