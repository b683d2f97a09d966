/*
 * key_copy.h
 *	  A copy of the node's key that reaches standbys through the WAL.
 */
#ifndef RP_NODE_KEY_COPY_H
#define RP_NODE_KEY_COPY_H

#include "postgres.h"

#include "node/identity.h"

/* Replace the copy. Call in a transaction; a rollback does not undo it. */
void rp_key_copy_write(const RpIdentity *identity);

/* Read the key that this database has had last. ERROR if there is none. Call in a transaction. */
void rp_key_copy_read(RpIdentity *identity);
/* The same, but return false if there is no copy, as after pg_upgrade. */
bool rp_key_copy_find(RpIdentity *identity);

#endif /* RP_NODE_KEY_COPY_H */
