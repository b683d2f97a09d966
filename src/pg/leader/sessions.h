/*
 * sessions.h
 *	  The sessions of clients, as the leader worker sees them.
 */
#ifndef RP_LEADER_SESSIONS_H
#define RP_LEADER_SESSIONS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "node/shmem.h"

/* One for each process of the server. Only that process writes it, except for is_released. */
typedef struct RpSession
{
	volatile pid_t pid; /* 0 = not in use */
	volatile Oid dboid;
	pg_atomic_uint64 tenure;     /* in which this node has served it as leader; 0 = none */
	pg_atomic_uint64 ends_from;  /* it also ends with this tenure, or a later one; 0 = with none */
	volatile bool is_committing; /* from before it reads the election state until its commit ends */
	volatile bool is_released;   /* SIGTERM may end its wait for a majority */
} RpSession;

/* Return the entry of this process. It stays in use until the process has ended its transaction. */
RpSession *rp_session(void);
/* Let this session end with the present tenure of its node, or else with the next. Takes NULL. */
void rp_session_enlist(RpNode *node);
/* Let no tenure end this session, unless it runs another statement in one. */
void rp_session_spare(void);
/*
 * Return the pids of the sessions that commit in this database. One that has written its commit
 * record, and waits for other nodes, counts only with with_waiting.
 */
List *rp_sessions_committing(bool with_waiting);
/* Take the next step to end the sessions of a tenure. Returns true when none can commit. */
bool rp_sessions_end(uint64 tenure);

#endif /* RP_LEADER_SESSIONS_H */
