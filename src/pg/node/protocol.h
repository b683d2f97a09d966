/*
 * protocol.h
 *	  Protocol versions of this node, of its peers and of the group, by the rules of
 *	  core/p2p_version.h.
 */
#ifndef RP_PROTOCOL_H
#define RP_PROTOCOL_H

#include "postgres.h"

#include "node/shmem.h"

/*
 * Return the versions that the node of this database speaks. If it is not a node, return those of
 * the library.
 */
P2pVersions rp_protocol_here(void);

/* Raise the group's version as known here, if it is lower. Any process may call this. */
void rp_protocol_raise(RpNode *node, uint8 version);
/* Return the group's version as known here; 0 = not known yet. */
uint8 rp_protocol_group(RpNode *node);
/*
 * Raise the group's version to the greatest version that all members have said they read. Gossip
 * only.
 */
void rp_protocol_agree(RpNode *node);

/*
 * Copy the release of this database's SQL objects to release. Return whether it is the library's
 * release. Needs an open catalog.
 */
bool rp_extension_is_updated(char release[NAMEDATALEN]);

/* Return whether there is no common version because the peer is too old, rather than this node. */
bool rp_protocol_is_too_old(const P2pVersions *peer, const P2pVersions *here);
/*
 * Return a message that there is no common version, and which of the two nodes must be updated;
 * palloc'd.
 */
char *rp_protocol_conflict(const P2pVersions *peer, const P2pVersions *here);
/* Return a range as text: "version 1" or "versions 1 to 3"; palloc'd. */
char *rp_protocol_text(const P2pVersions *versions);

#endif /* RP_PROTOCOL_H */
