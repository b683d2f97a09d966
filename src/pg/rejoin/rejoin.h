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
 * There is one request per server. Clients cannot write to the database that has reserved the job.
 * Protected by job.lock.
 */
typedef struct RpRejoin
{
	RpJob job;
	char invite[P2P_INVITE_TEXT_SIZE]; /* '' = the worker has read it, or there is none */
	char dsn[P2P_DSN_SIZE];            /* '' = keep the node's present dsn */
} RpRejoin;

#endif /* RP_REJOIN_REJOIN_H */
