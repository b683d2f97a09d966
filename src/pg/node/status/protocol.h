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
 * Return the range of protocol versions that the node of this database supports. If the database is
 * not a node, return the range of the library.
 */
P2pVersions rp_protocol_here(void);

/*
 * Raise the group's protocol version in shared memory to `version`, if it is lower. Any process may
 * call this.
 */
void rp_protocol_raise(RpNode *node, uint8 version);
/*
 * Return the protocol version that the group uses, as far as this node knows. 0 means not known
 * yet.
 */
uint8 rp_protocol_group(RpNode *node);
/*
 * Raise the group's protocol version to the greatest one that every member says it can read. Only
 * the gossip worker calls this.
 */
void rp_protocol_agree(RpNode *node);
/* Return whether the group uses a version. A node that has just started or joined waits to know. */
bool rp_protocol_reached(RpNode *node, uint8 version);
/* ERROR unless the group uses a version that `feature` needs. This can wait for some seconds. */
void rp_protocol_required(RpNode *node, uint8 version, const char *feature);

/*
 * Return whether the extension's SQL objects in this database are of the same release as the
 * library. Copy pg_extension.extversion to `release`. Call after rp_catalog_open().
 */
bool rp_extension_is_updated(char release[NAMEDATALEN]);

/* Return whether all protocol versions of the peer are older than the oldest one of this node. */
bool rp_protocol_is_too_old(const P2pVersions *peer, const P2pVersions *here);
/*
 * Return a palloc'd message for a peer that has no protocol version in common with this node. The
 * message says which of the two nodes must be updated.
 */
char *rp_protocol_conflict(const P2pVersions *peer, const P2pVersions *here);
/* Return a range of protocol versions as palloc'd text: "version 1" or "versions 1 to 3". */
char *rp_protocol_text(const P2pVersions *versions);

#endif /* RP_PROTOCOL_H */
