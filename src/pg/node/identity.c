/*
 * identity.c
 *	  The node's key pair, which exists only in a file of the data directory, and the secret of an
 *	  invite.
 *
 *	  replp2p/<database oid>/node.key
 *
 *	  offset size
 *		   0    8  magic "P2PNODE" and a zero byte
 *		   8    4  format version (1)
 *		  12    4  epoch
 *		  16    8  system identifier of the cluster
 *		  24    4  database oid
 *		  28   16  group id
 *		  44   32  public key
 *		  76   64  secret key
 *		 140   32  BLAKE2b-256 of all bytes before it
 *
 * ONLY APPEND to the format versions.
 *
 *	  replp2p/<database oid>/join.secret: the 32 bytes of an invite's secret.
 *
 * These files are protected like all others in the data directory, whose mode the server checks. So
 * a backup user can read them if the cluster allows access by the group.
 *
 * The system identifier and the database oid bind the key to one database. A clone of a database or
 * a cluster contains the same tables, but must not act as the same node.
 *
 * Secrets are kept only in memory that is wiped after use, even after an ERROR: rp_secret_alloc().
 */
#include "postgres.h"

#include <sys/stat.h>
#include <unistd.h>

#include "access/xlog.h"
#include "miscadmin.h"

#include "p2p_buf.h"
#include "p2p_crypto.h"

#include "node/identity.h"
#include "support/directory.h"
#include "support/random.h"
#include "support/small_file.h"

#define SECRET_FILE "join.secret"
#define KEY_MAGIC "P2PNODE"
#define KEY_FORMAT 1
#define KEY_HASHED_SIZE 140
#define KEY_FILE_SIZE (KEY_HASHED_SIZE + P2P_HASH_SIZE)

StaticAssertDecl(KEY_HASHED_SIZE == sizeof(KEY_MAGIC) + 4 + 4 + 8 + 4 + P2P_ID_SIZE +
										P2P_PUBLIC_KEY_SIZE + P2P_SECRET_KEY_SIZE,
				 "layout of node.key");

/* A secret, and the callback that wipes it. */
typedef struct Secret
{
	MemoryContextCallback callback;
	size_t size;
	uint8 bytes[FLEXIBLE_ARRAY_MEMBER];
} Secret;

static void
secret_wipe(void *arg)
{
	p2p_wipe(((Secret *) arg)->bytes, ((Secret *) arg)->size);
}

void *
rp_secret_alloc(size_t size)
{
	Secret *secret = palloc0(offsetof(Secret, bytes) + size);

	secret->callback.func = secret_wipe;
	secret->callback.arg = secret;
	secret->size = size;
	MemoryContextRegisterResetCallback(CurrentMemoryContext, &secret->callback);
	return secret->bytes;
}

/* Initialize libsodium; ERROR if that fails. */
void
rp_crypto_required(void)
{
	if (!p2p_crypto_init())
		ereport(ERROR, errcode(ERRCODE_SYSTEM_ERROR), errmsg("could not initialize libsodium"),
				errhint("Check the installation of libsodium on this machine."));
}

/* Create a key pair in memory. */
void
rp_identity_make(const P2pId *group, RpIdentity *identity)
{
	uint8 seed[P2P_SEED_SIZE];

	rp_crypto_required();
	memset(identity, 0, sizeof(*identity));
	rp_random(seed, sizeof(seed));
	p2p_keypair_from_seed(seed, identity->public_key, identity->secret_key);
	p2p_wipe(seed, sizeof(seed));
	p2p_id_of_key(identity->public_key, &identity->self.id);
	identity->self.epoch = 1;
	identity->group = *group;
}

/* Write the key file; ERROR if one exists. */
void
rp_identity_write(Oid dboid, const RpIdentity *identity)
{
	uint8 *bytes = rp_secret_alloc(KEY_FILE_SIZE);
	uint8 hash[P2P_HASH_SIZE];
	P2pWriter w;

	if (rp_identity_exists(dboid))
		ereport(ERROR, errcode(ERRCODE_DUPLICATE_FILE),
				errmsg("this database already has a node key"),
				errhint("Try again in a few seconds. A former node is still being removed."));

	p2p_writer_init(&w, bytes, KEY_FILE_SIZE);
	p2p_put_bytes(&w, KEY_MAGIC, sizeof(KEY_MAGIC));
	p2p_put_u32(&w, KEY_FORMAT);
	p2p_put_u32(&w, identity->self.epoch);
	p2p_put_u64(&w, GetSystemIdentifier());
	p2p_put_u32(&w, dboid);
	p2p_put_id(&w, &identity->group);
	p2p_put_bytes(&w, identity->public_key, P2P_PUBLIC_KEY_SIZE);
	p2p_put_bytes(&w, identity->secret_key, P2P_SECRET_KEY_SIZE);
	Assert(!w.overflow && w.length == KEY_HASHED_SIZE);
	p2p_hash(bytes, KEY_HASHED_SIZE, NULL, 0, hash);
	p2p_put_bytes(&w, hash, sizeof(hash));

	rp_file_write(dboid, RP_KEY_FILE, bytes, KEY_FILE_SIZE);
}

/*
 * Parse the key file and check that it belongs to this database. Raises a specific error for each
 * defect.
 */
static void
identity_parse(Oid dboid, const char *path, const uint8 *bytes, RpIdentity *identity)
{
	uint8 hash[P2P_HASH_SIZE];
	char magic[sizeof(KEY_MAGIC)];
	P2pId id;
	P2pReader r;
	uint64 system;
	uint32 format, database;

	p2p_reader_init(&r, bytes, KEY_HASHED_SIZE);
	p2p_get_raw(&r, magic, sizeof(magic));
	format = p2p_get_u32(&r);
	identity->self.epoch = p2p_get_u32(&r);
	system = p2p_get_u64(&r);
	database = p2p_get_u32(&r);
	p2p_get_id(&r, &identity->group);
	p2p_get_raw(&r, identity->public_key, P2P_PUBLIC_KEY_SIZE);
	p2p_get_raw(&r, identity->secret_key, P2P_SECRET_KEY_SIZE);
	p2p_id_of_key(identity->public_key, &id);
	identity->self.id = id;

	p2p_hash(bytes, KEY_HASHED_SIZE, NULL, 0, hash);
	if (memcmp(magic, KEY_MAGIC, sizeof(magic)) != 0 ||
		memcmp(hash, bytes + KEY_HASHED_SIZE, sizeof(hash)) != 0)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED), errmsg("file \"%s\" is damaged", path),
				errhint(RP_KEY_FILE_HINT));
	if (format != KEY_FORMAT)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("file \"%s\" has format %u, which this version does not know", path, format),
				errhint("Install the version of replp2p that wrote it, or a newer one."));
	if (system != GetSystemIdentifier() || database != dboid)
		ereport(ERROR, errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
				errmsg("file \"%s\" belongs to another database", path),
				errdetail("It was made for database %u of cluster " UINT64_FORMAT
						  "; this is database %u of cluster " UINT64_FORMAT ".",
						  database, system, dboid, GetSystemIdentifier()),
				errhint("This database is a clone of a node. Run DROP EXTENSION replp2p in it. "
						"It can then join a group as a new node."));
}

/*
 * Read a file of exactly size bytes. Return false if it does not exist; ERROR on any other failure.
 */
static bool
secret_read(Oid dboid, const char *name, void *bytes, size_t size)
{
	char *path = rp_file_path(dboid, name);
	int length = rp_file_read(dboid, name, bytes, size);

	if (length >= 0 && (size_t) length != size)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("file \"%s\" does not have %zu bytes", path, size),
				errhint(RP_KEY_FILE_HINT));
	pfree(path);
	return length >= 0;
}

/* Read the key file. ERROR if it is missing, damaged, or from another database. */
void
rp_identity_read(Oid dboid, RpIdentity *identity)
{
	uint8 *bytes = rp_secret_alloc(KEY_FILE_SIZE);
	char *path = rp_file_path(dboid, RP_KEY_FILE);

	rp_crypto_required();
	if (!secret_read(dboid, RP_KEY_FILE, bytes, KEY_FILE_SIZE))
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_FILE),
				errmsg("the key file \"%s\" of this node is missing", path),
				errdetail("The tables of schema replp2p say that this database is a node."),
				errhint("Restore the file from a backup of this data directory. "
						"If there is none, see replp2p.health()."));
	identity_parse(dboid, path, bytes, identity);
	p2p_wipe(bytes, KEY_FILE_SIZE); /* the memory context may live as long as the process */
	pfree(path);
}

/* Return whether a key file exists. Does not read it. */
bool
rp_identity_exists(Oid dboid)
{
	char *path = rp_file_path(dboid, RP_KEY_FILE);
	struct stat st;
	bool exists = lstat(path, &st) == 0;

	pfree(path);
	return exists;
}

/*
 * Remove the key file, the invite's secret and, if it is then empty, the folder. Raises no error.
 */
void
rp_identity_remove(Oid dboid)
{
	char *folder = rp_directory_path(dboid);

	rp_file_remove(dboid, RP_KEY_FILE);
	rp_file_remove(dboid, RP_KEY_FILE ".tmp");
	rp_file_remove(dboid, SECRET_FILE);
	rp_file_remove(dboid, SECRET_FILE ".tmp");
	(void) rmdir(folder); /* fails if the folder still has change logs */
	pfree(folder);
}

/* Store the invite's secret for the join worker. */
void
rp_join_secret_write(Oid dboid, const uint8 secret[P2P_SECRET_SIZE])
{
	rp_file_write(dboid, SECRET_FILE, secret, P2P_SECRET_SIZE);
}

/* Read the invite's secret. Return false if it has been used and removed. */
bool
rp_join_secret_read(Oid dboid, uint8 secret[P2P_SECRET_SIZE])
{
	return secret_read(dboid, SECRET_FILE, secret, P2P_SECRET_SIZE);
}

/* Remove the invite's secret after its use. */
void
rp_join_secret_remove(Oid dboid)
{
	rp_file_remove(dboid, SECRET_FILE);
}
