/*
 * copying.h
 *	  The sessions in which joining nodes copy this one, or members copy one table.
 *
 * Each keeps a transaction open as long as the join takes, and is idle in it most of the time. So
 * it may not be mistaken for a client that has forgotten its transaction, nor may a client pass for
 * such a session.
 *
 * The worker that copies one table from another node has an entry, too, because it must give way
 * like its donor (blockers.c).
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
	bool one_table; /* nobody joins: a member makes a copy of one table */
	bool holds;     /* RpCopyings.held_seqs is for this one, too */
} RpCopying;

typedef struct RpCopyings
{
	LWLock lock;
	RpCopying entries[RP_MAX_COPYING];
	uint64 held_seqs[P2P_MAX_MEMBERS]; /* the logs keep the transactions after these */
} RpCopyings;

/*
 * Note that this process takes part in a copy, in the transaction that it begins. ERROR if too many
 * sessions do that already. After an ERROR of the transaction, the note stays until the backend
 * exits, or calls this again.
 */
void rp_copying_begin(struct RpNode *node, const P2pId *peer, bool one_table);
void rp_copying_end(struct RpNode *node);
/*
 * Until then, keep the transactions after this vector in the change logs. For a node that
 * acknowledges them while it copies a table: it is a member already.
 */
void rp_copying_hold(struct RpNode *node, const P2pVector *vector);
/* Lower the limits up to which logs can be trimmed to those that such sessions need. */
void rp_copying_limit(const struct RpNode *node, uint64 *seqs, int nslots);
/* Find the processes that take part in a copy of one table. Returns their number. */
int rp_copying_tables(struct RpNode *node, pid_t pids[RP_MAX_COPYING]);
/* Return whether the process has noted that, and a joining node needs it. */
bool rp_copying_is(struct RpNode *node, pid_t pid);

#endif /* RP_COPYING_H */
