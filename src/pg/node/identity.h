/*
 * identity.h
 *	  The identity of a node: a key pair in a file of the data directory. A second file holds the
 *	  secret of an invite.
 */
#ifndef RP_IDENTITY_H
#define RP_IDENTITY_H

#include "p2p_message.h"

/* The id, group and key pair of a node, as stored in its key file. */
typedef struct RpIdentity
{
	P2pOrigin self;
	P2pId group;
	uint8 public_key[P2P_PUBLIC_KEY_SIZE];
	uint8 secret_key[P2P_SECRET_KEY_SIZE];
} RpIdentity;

/* Name of the key file, in the folder of the database. */
#define RP_KEY_FILE "node.key"

/* Hint for errors about a key file that this node cannot use. */
#define RP_KEY_FILE_HINT \
	"Restore the file from a backup of this data directory. If there is none, move it to another" \
	" folder, save what only this node has, call replp2p.leave_group(force => true), and join" \
	" again with an empty database."

/*
 * Read the key file of a database into *identity. Raise an ERROR if the file is missing, damaged,
 * or from another cluster or database.
 */
void rp_identity_read(Oid dboid, RpIdentity *identity);

/* Return whether the database has a key file. Does not read the file. */
bool rp_identity_exists(Oid dboid);

/*
 * Remove the key file and the invite's secret of a database, and its folder if that is then empty.
 * Raises no error.
 */
void rp_identity_remove(Oid dboid);

/* Fill *identity with a new key pair and node id, for a node of `group`. Writes no file. */
void rp_identity_make(const P2pId *group, RpIdentity *identity);
/* Write the identity to the key file; ERROR if the database has one already. */
void rp_identity_write(Oid dboid, const RpIdentity *identity);

/* Write the secret of an invite to a file, for the join worker. join_group() calls this. */
void rp_join_secret_write(Oid dboid, const uint8 secret[P2P_SECRET_SIZE]);
/*
 * Read the invite's secret that rp_join_secret_write() has stored. Return false if there is none.
 */
bool rp_join_secret_read(Oid dboid, uint8 secret[P2P_SECRET_SIZE]);

/*
 * Remove the file with the invite's secret. The join worker calls this after it has used the
 * secret. rp_identity_remove() removes the file, too.
 */
void rp_join_secret_remove(Oid dboid);

/*
 * Return zeroed memory for a secret. It is wiped when CurrentMemoryContext is reset or deleted,
 * also after an ERROR. Never free it.
 */
void *rp_secret_alloc(size_t size);
/* Initialize libsodium; ERROR if that fails. */
void rp_crypto_required(void);

#endif /* RP_IDENTITY_H */
