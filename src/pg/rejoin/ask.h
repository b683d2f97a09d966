/*
 * ask.h
 *	  Asks the other members for the place of the node that this database was.
 */
#ifndef RP_REJOIN_ASK_H
#define RP_REJOIN_ASK_H

#include "postgres.h"

#include "p2p_token.h"

#include "node/shmem.h"

/* The hint if another server runs as this node. That server must not be evicted. */
#define RP_CLONE_HINT \
	"Stop one of the two servers. If this one is a clone that is not needed, run DROP EXTENSION " \
	"replp2p here. Otherwise call replp2p.rejoin() again when replp2p.dead_after has passed."

/* The SQLSTATE of the error that another server runs as this node. */
#define RP_PLACE_IS_TAKEN ERRCODE_DUPLICATE_OBJECT

typedef struct RpAsking RpAsking;

/*
 * Read the key, and the members to which a node with this dsn connects, into CurrentMemoryContext.
 * Call in a transaction.
 */
RpAsking *rp_asking_begin(RpNode *node, const char *dsn, bool is_automatic);

/* Return the name of the member on which restore_group() was called, or NULL. */
const char *rp_asking_restored(RpAsking *asking);

/*
 * Get an invite, and store it in a file; ERROR otherwise. A call by an operator waits for the
 * members, an automatic one does not. Returns whether the invite is one of a restored group.
 */
bool rp_asking_invite(RpAsking *asking, char invite[P2P_INVITE_TEXT_SIZE]);

/* Return the name of that file. It is outside the folder that is removed with the former node. */
const char *rp_invite_file(void);

/* After rp_asking_restored(): return the name of a member that runs with its state, or NULL. */
const char *rp_asking_intact_member(const RpAsking *asking);

/* After rp_asking_restored(): return whether a member says that this node was evicted. */
bool rp_asking_is_evicted(const RpAsking *asking);

/* After rp_asking_restored(), return whether an earlier rejoin() waits for a sponsor that is
 * silent. */
bool rp_asking_sponsor_is_silent(const RpAsking *asking);

#endif /* RP_REJOIN_ASK_H */
