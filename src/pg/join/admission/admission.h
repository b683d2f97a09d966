/*
 * admission.h
 *	  The sponsor's side of a join: checks an invite and admits the node that holds it.
 */
#ifndef RP_JOIN_ADMISSION_ADMISSION_H
#define RP_JOIN_ADMISSION_ADMISSION_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "node/identity.h"
#include "node/shmem.h"

/*
 * Answer a node's request to join the group: JOIN_CHECK if check_only is true, otherwise JOIN.
 * JOIN_CHECK checks the invite, and JOIN also admits the node. The node has authenticated with
 * joiner_key. Appends JOIN_REPLY or ERROR to reply, which the caller seals.
 *
 * The caller (exchange/exchange.c) must have released its snapshot. This function commits and
 * begins transactions, so CurrentMemoryContext and reply must outlive a transaction. If the
 * function raises an ERROR, the joining node gets an SQL error, and the session continues.
 */
void rp_serve_join(RpNode *node, const RpIdentity *me, bool check_only, const P2pJoin *join,
				   const uint8 joiner_key[P2P_PUBLIC_KEY_SIZE], StringInfo reply);

/*
 * Return whether a node that was admitted here is still copying from this node. If so, store the
 * joining node's name in `name`. Holds RP_LOCK_MEMBERS until the transaction ends, so that no other
 * node can be admitted here meanwhile.
 */
bool rp_join_is_served(RpNode *node, char name[NAMEDATALEN]);

#endif /* RP_JOIN_ADMISSION_ADMISSION_H */
