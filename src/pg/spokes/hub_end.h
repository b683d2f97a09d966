/*
 * hub_end.h
 *	  The hub's end of a tunnel, in the backend that serves the spoke. For exchange/exchange.c.
 */
#ifndef RP_SPOKES_HUB_END_H
#define RP_SPOKES_HUB_END_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "node/shmem.h"

/* The spoke whose tunnel a hub has agreed to. */
typedef struct RpTunnelOffer
{
	int slot; /* 0 = none */
	uint64 incarnation;
} RpTunnelOffer;

/* Append the reply to TUNNEL, and return whether this node agrees. */
bool rp_tunnel_answer(RpNode *node, const RpTunnelOffer *offer, StringInfo reply);
/* Serve the tunnel on the client's connection, and exit when it ends. Any ERROR is FATAL. */
pg_noreturn void rp_tunnel_serve(RpNode *node, const RpTunnelOffer *offer);

#endif /* RP_SPOKES_HUB_END_H */
