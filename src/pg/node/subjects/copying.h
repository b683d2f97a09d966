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

/* A process that takes part in a copy of tables. Each process writes its own entry. */
typedef struct RpCopying
{
	pid_t pid;         /* 0 = free entry */
	P2pId peer;        /* the other node */
	bool one_table;    /* a member copies one table; false = the copy of a join */
	bool holds;        /* the process has called rp_copying_hold() */
	bool keeps;        /* the process is the keeper of the peer's snapshot (transfer/keeper.c) */
	char snapshot[64]; /* the name that a session and a keeper pass to each other */
} RpCopying;

/* All processes of this node that take part in a copy of tables, in shared memory. */
typedef struct RpCopyings
{
	LWLock lock;
	RpCopying entries[RP_MAX_COPYING];
	uint64 held_seqs[P2P_MAX_MEMBERS]; /* by slot; transactions after this seq are not trimmed */
} RpCopyings;

/*
 * Register this process as taking part in a copy of tables with the node `peer`, for the
 * transaction that it is beginning. one_table is false for a join. Raise an ERROR if too many
 * processes are registered. If the transaction fails, the entry stays until the process exits or
 * calls this function again.
 */
void rp_copying_begin(struct RpNode *node, const P2pId *peer, bool one_table);

/* Remove the entry that rp_copying_begin() has made for this process, if there is one. */
void rp_copying_end(struct RpNode *node);
/*
 * Keep the transactions after `vector` in the change logs until this process calls
 * rp_copying_end(). This is needed when the receiver of a table is already a member. The receiver
 * then acknowledges transactions during the copy, which would allow trimming them.
 */
void rp_copying_hold(struct RpNode *node, const P2pVector *vector);
/*
 * Lower seqs[slot], the seq up to which each change log may be trimmed, so that the logs keep what
 * rp_copying_hold() has asked for.
 */
void rp_copying_limit(const struct RpNode *node, uint64 *seqs, int nslots);
/*
 * Fill `pids` with the processes that take part in a copy of a single table. Return their number.
 */
int rp_copying_tables(struct RpNode *node, pid_t pids[RP_MAX_COPYING]);
/* Return whether process `pid` is registered as serving the copy of a join. */
bool rp_copying_serves_join(struct RpNode *node, pid_t pid);

#endif /* RP_COPYING_H */
