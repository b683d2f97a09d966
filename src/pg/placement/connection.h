/*
 * connection.h
 *	  The connections of a session to holders, and what the holders keep for it.
 */
#ifndef RP_PLACEMENT_CONNECTION_H
#define RP_PLACEMENT_CONNECTION_H

#include "postgres.h"

#include "lib/ilist.h"
#include "lib/stringinfo.h"

#include "p2p_fetch.h"

#include "node/shmem.h"

/* A snapshot or a cursor that a holder keeps. */
typedef struct RpHandle
{
	uint32 number; /* 0: none, or lost with its connection */
	int slot;      /* of the holder */
	dlist_node link;
} RpHandle;

/* Return whether the member in a slot can probably be asked. Needs no connection. */
bool rp_holder_is_reachable(RpNode *node, int slot);
/* Return how far other nodes can use the tables of a member. */
P2pService rp_holder_service(RpNode *node, int slot);
/*
 * Send a request to a member, and append its answer. Connects if necessary, and fills in `kept`.
 * Returns false if the connection fails; all its handles are lost then, and *error says why.
 */
bool rp_holder_call(RpNode *node, int slot, P2pFetch *fetch, StringInfo answer, char **error);

/*
 * Give a handle a number. The holder keeps what it makes under this number until rp_handle_drop().
 */
void rp_handle_take(RpHandle *handle, int slot);
/* No effect if it has no number. Raises no ERROR, and sends nothing. */
void rp_handle_drop(RpHandle *handle);
/* The same when the answer to the last request has said that the holder has released it. */
void rp_handle_ended(RpHandle *handle);
/* Tell the holders that keep only what is not needed any more. Does not wait for them. */
void rp_handles_release(bool ends_transaction);

#endif /* RP_PLACEMENT_CONNECTION_H */
