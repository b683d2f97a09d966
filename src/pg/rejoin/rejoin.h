/*
 * rejoin.h
 *	  The request to the rejoin worker.
 */
#ifndef RP_REJOIN_REJOIN_H
#define RP_REJOIN_REJOIN_H

#include "postgres.h"

#include "node/job.h"
#include "p2p_token.h"

/*
 * The arguments of rejoin(), passed to the rejoin worker in shared memory. There is one request per
 * server. While a database has reserved the job, clients cannot write to that database. Protected
 * by job.lock.
 */
typedef struct RpRejoin
{
	RpJob job;
	/* empty if none was given, or after the worker has read it */
	char invite[P2P_INVITE_TEXT_SIZE];
	char dsn[P2P_DSN_SIZE]; /* the node's new dsn; empty to keep the current one */
} RpRejoin;

#endif /* RP_REJOIN_REJOIN_H */
