/*
 * rejoin.h
 *	  The request to the rejoin worker.
 */
#ifndef RP_REJOIN_REJOIN_H
#define RP_REJOIN_REJOIN_H

#include "postgres.h"

#include "p2p_token.h"

#include "node/names.h"
#include "node/workers/job.h"

/* The arguments of rejoin() or restore_group(). */
typedef struct RpRejoinRequest
{
	char invite[P2P_INVITE_TEXT_SIZE]; /* empty if none was given */
	char dsn[P2P_DSN_SIZE];            /* the node's new dsn; empty to keep the current one */
	char name[NAMEDATALEN]; /* likewise; with another name, the database becomes a further node */
	char role[RP_ROLE_NAME_SIZE]; /* likewise */
	bool discards;                /* unsent => 'discard' */
	bool restores;                /* restore_group() */
	bool is_automatic;            /* no user has called for it */
} RpRejoinRequest;

/* The one rejoin of a server, in shared memory. job.lock protects the request. */
typedef struct RpRejoin
{
	RpJob job;
	RpRejoinRequest request; /* wiped when the worker has read it */
} RpRejoin;

#endif /* RP_REJOIN_REJOIN_H */
