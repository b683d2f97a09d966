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
/* Return the level of service that a member offers to nodes that read its tables. */
P2pService rp_holder_service(RpNode *node, int slot);
/*
 * Send a request to a member, and append its answer. Connects if necessary, and fills in
 * fetch->kept. Returns false if the connection fails; all its handles are lost then, and *error
 * says why.
 */
bool rp_holder_call(RpNode *node, int slot, P2pFetch *fetch, StringInfo answer, char **error);

/*
 * Give a handle a number. The holder keeps the snapshot or cursor with this number until
 * rp_handle_drop().
 */
void rp_handle_take(RpHandle *handle, int slot);
/* Drop a handle. No effect if it has no number. Raises no ERROR, and sends nothing. */
void rp_handle_drop(RpHandle *handle);
/* Like rp_handle_drop(), when the last answer says that the holder has already released it. */
void rp_handle_ended(RpHandle *handle);
/*
 * Send RELEASE to each holder that keeps something although no handle refers to it any more. Does
 * not wait for the answers. With ends_transaction, first drop all handles.
 */
void rp_handles_release(bool ends_transaction);

#endif /* RP_PLACEMENT_CONNECTION_H */
