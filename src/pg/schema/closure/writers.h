/*
 * writers.h
 *	  The other members that can write a table, and whether their rows can arrive now.
 *
 * Lists of members contain slots, as OIDs, and are in CurrentMemoryContext.
 */
#ifndef RP_SCHEMA_CLOSURE_WRITERS_H
#define RP_SCHEMA_CLOSURE_WRITERS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "node/shmem.h"

/* Return whether this transaction has created a table. */
bool rp_table_is_uncommitted(Oid table);
/*
 * Return whether other members, if there are any, can write a replicated table. A node that is
 * admitted while the table is locked copies it only after our commit.
 */
bool rp_table_is_shared(RpNode *node, Oid table);

/* Return those of the members that could not confirm a closure now. */
List *rp_absent_members(RpNode *node, const List *slots);
/* Return whether a member cannot be reached, and nothing was heard from it for for_us. */
bool rp_member_is_silent(RpNode *node, int slot, int64 for_us);
/* Return the names of members, quoted and with commas. */
char *rp_members_quoted(RpNode *node, const List *slots);

/* A wait for confirmations. Initialize it with zeros. */
typedef struct RpWritersWait
{
	int64 looked_us;       /* when it last looked at apply; 0 before the first pause */
	int64 blocks_since_us; /* when this transaction was first seen to block apply */
} RpWritersWait;

/*
 * Pause before the next look at the confirmations. Return false instead if they cannot arrive,
 * because apply waits for a lock of this transaction. Raises an ERROR if it is the victim of a
 * deadlock (deadlock.c).
 */
bool rp_writers_pause(RpNode *node, RpWritersWait *wait);
/* Call this after the last pause, unless an ERROR follows. */
void rp_writers_wait_end(RpWritersWait *wait);

/* Return the PID of the apply worker, or 0. */
static inline pid_t
rp_apply_pid(RpNode *node)
{
	return ((volatile RpNode *) node)->workers[RP_WORKER_APPLY].pid;
}

/* Return the PIDs of the processes for which apply waits at this moment, directly or not. */
List *rp_apply_blockers(RpNode *node);
/* Return whether apply waits for a lock of this transaction at this moment. */
bool rp_blocks_apply(RpNode *node);

#endif /* RP_SCHEMA_CLOSURE_WRITERS_H */
