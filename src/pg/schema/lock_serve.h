/*
 * lock_serve.h
 *	  Answers to LOCK: gives other nodes the permission to change the schema.
 */
#ifndef RP_SCHEMA_LOCK_SERVE_H
#define RP_SCHEMA_LOCK_SERVE_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "node/shmem.h"

/*
 * Answer a LOCK request, in which the member in `slot` asks for permission to change the schema.
 * Waits until this node can give the permission, or until the request times out. Then appends
 * P2P_MSG_LOCK_REPLY to reply.
 */
void rp_serve_lock(RpNode *node, int slot, const P2pLockAsk *ask, StringInfo reply);

#endif /* RP_SCHEMA_LOCK_SERVE_H */
