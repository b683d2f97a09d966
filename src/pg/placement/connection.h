/*
 * connection.h
 *	  The connections of a session to holders, and its snapshots and cursors on them.
 */
#ifndef RP_PLACEMENT_CONNECTION_H
#define RP_PLACEMENT_CONNECTION_H

#include "postgres.h"

#include "lib/ilist.h"
#include "lib/stringinfo.h"

#include "p2p_fetch.h"

#include "node/shmem.h"
#include "tables/placement_label.h"

/* A reference to a snapshot or a cursor that a holder keeps open for this session. */
typedef struct RpHandle
{
	uint32 number; /* identifies the handle in requests; 0 if unused, or lost with its connection */
	int slot;      /* the holder's index in RpNode.members */
	dlist_node link; /* in the connection's list of handles */
} RpHandle;

/*
 * Return whether the member in `slot` is not worth waiting for: it has died, is blocked by
 * replp2p.unreachable_peers, has lost its state, or is no member any more.
 */
bool rp_holder_is_lost(RpNode *node, int slot);
/*
 * Return whether the member in `slot` is likely to answer a FETCH request. This does not connect to
 * the member.
 */
bool rp_holder_is_reachable(RpNode *node, int slot);
/*
 * Return whether a member is reachable, and is a holder on the list. Without `listed`, return
 * whether it is reachable, and may have the rows although it is no such holder.
 */
bool rp_holder_may_serve(RpNode *node, int slot, const RpPlacement *placement, bool listed);
/*
 * Return the level of service that the member in `slot` offers to nodes that fetch rows from it, as
 * far as this node has heard.
 */
P2pService rp_holder_service(RpNode *node, int slot);
/*
 * Send a FETCH request to the member in `slot`, wait for the reply, and append it to `answer`.
 * Connects if necessary, and sets fetch->kept to the handles that are still in use. Returns false
 * if the connection fails, with the reason in *error. All handles of the connection are then lost.
 */
bool rp_holder_call(RpNode *node, int slot, P2pFetch *fetch, StringInfo answer, char **error);

/*
 * Give an unused handle a new number, for a snapshot or cursor on the holder in `slot`. The holder
 * keeps the snapshot or cursor with this number until rp_handle_drop().
 */
void rp_handle_take(RpHandle *handle, int slot);
/*
 * Mark a handle as unused. The holder frees the snapshot or cursor when it gets the next request.
 * This sends nothing and raises no ERROR. It has no effect on an unused handle.
 */
void rp_handle_drop(RpHandle *handle);
/*
 * Drop a handle whose snapshot or cursor the holder has already freed, according to its last
 * answer. Unlike after rp_handle_drop(), no RELEASE request is needed for the handle.
 */
void rp_handle_ended(RpHandle *handle);
/*
 * Tell holders to free this session's snapshots and cursors. A holder gets a RELEASE request if it
 * still keeps any, and all handles for that holder have been dropped. Does not wait for the
 * answers. With ends_transaction, first drop all handles.
 */
void rp_handles_release(bool ends_transaction);

#endif /* RP_PLACEMENT_CONNECTION_H */
