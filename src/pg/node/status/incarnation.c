/*
 * incarnation.c
 *	  The incarnation of this node, and the file that stores it.
 *
 *	  replp2p/<database oid>/incarnation
 *
 *	  offset size
 *		   0    8  magic "P2PLIFE" and a zero byte
 *		   8    4  format version (1)
 *		  12    8  inode of node.key
 *		  20   32  hash of the path of the data directory
 *		  52       the incarnation (core/p2p_incarnation.c)
 *		        4  CRC-32C of everything before it
 *
 * ONLY APPEND to the format versions.
 *
 * If node.key has another inode, or the data directory another path, somebody has copied or moved
 * the files. The node then is a newcomer until an operator calls confirm_node(). A clone of a whole
 * disk cannot be detected this way, but the other members detect it.
 *
 * Without the file, the start counts as the first one. If the node did run before, the members do
 * not follow the new incarnation.
 */
#include "postgres.h"

#include <sys/stat.h>

#include "miscadmin.h"

#include "p2p_crc32c.h"
#include "p2p_crypto.h"

#include "node/identity.h"
#include "node/status/incarnation.h"
#include "node/workers/worker.h"
#include "support/directory.h"
#include "support/random.h"
#include "support/small_file.h"

#define INCARNATION_FILE "incarnation"
#define INCARNATION_MAGIC "P2PLIFE"
#define INCARNATION_FORMAT 1
#define INCARNATION_FILE_SIZE (8 + 4 + 8 + P2P_HASH_SIZE + P2P_INCARNATION_MAX_SIZE + 4)

/* Where the files of the node are. */
typedef struct Place
{
	uint64 inode;
	uint8 path[P2P_HASH_SIZE];
} Place;

static void
place_find(Oid dboid, Place *place)
{
	char *path = rp_file_path(dboid, RP_KEY_FILE);
	struct stat status;

	place->inode = stat(path, &status) == 0 ? (uint64) status.st_ino : 0;
	p2p_hash(DataDir, strlen(DataDir), NULL, 0, place->path);
	pfree(path);
}

/* Read the file. Return false if there is none that can be used. */
static bool
file_parse(Oid dboid, Place *place, P2pIncarnation *incarnation)
{
	uint8 bytes[INCARNATION_FILE_SIZE];
	int length = rp_file_read(dboid, INCARNATION_FILE, bytes, sizeof(bytes));
	char magic[sizeof(INCARNATION_MAGIC)];
	P2pReader r;
	uint32 format;

	if (length < 0)
		return false;
	p2p_reader_init(&r, bytes, Min((size_t) length, sizeof(bytes)));
	p2p_get_raw(&r, magic, sizeof(magic));
	format = p2p_get_u32(&r);
	place->inode = p2p_get_u64(&r);
	p2p_get_raw(&r, place->path, sizeof(place->path));
	p2p_get_incarnation(&r, incarnation);
	if (!r.bad && memcmp(magic, INCARNATION_MAGIC, sizeof(magic)) == 0 &&
		format == INCARNATION_FORMAT && p2p_reader_left(&r) == 4 &&
		p2p_get_u32(&r) == p2p_crc32c(0, bytes, (size_t) length - 4))
		return true;
	ereport(LOG, errcode(ERRCODE_DATA_CORRUPTED),
			errmsg("file \"%s\" is damaged", rp_file_path(dboid, INCARNATION_FILE)));
	return false;
}

static bool
place_is_new(const Place *now, const Place *then)
{
	return now->inode != then->inode || memcmp(now->path, then->path, sizeof(now->path)) != 0;
}

/* Write the file, and copy the incarnation to shared memory. */
static void
incarnation_save(RpNode *node, const Place *place, const P2pIncarnation *incarnation)
{
	uint8 bytes[INCARNATION_FILE_SIZE];
	P2pWriter w;

	Assert(rp_worker_is(RP_WORKER_GOSSIP));
	p2p_writer_init(&w, bytes, sizeof(bytes));
	p2p_put_bytes(&w, INCARNATION_MAGIC, sizeof(INCARNATION_MAGIC));
	p2p_put_u32(&w, INCARNATION_FORMAT);
	p2p_put_u64(&w, place->inode);
	p2p_put_bytes(&w, place->path, sizeof(place->path));
	p2p_put_incarnation(&w, incarnation);
	p2p_put_u32(&w, p2p_crc32c(0, bytes, w.length));
	Assert(!w.overflow);
	rp_file_write(node->dboid, INCARNATION_FILE, bytes, w.length);

	LWLockAcquire(&node->lock, LW_EXCLUSIVE);
	node->members[RP_SELF].incarnation = *incarnation;
	LWLockRelease(&node->lock);
}

bool
rp_incarnation_begin(RpNode *node)
{
	P2pIncarnation incarnation = {0};
	Place now;
	Place then;
	uint64 id;

	if (node->members[RP_SELF].incarnation.id != 0) /* only this process writes it */
		return false;
	place_find(node->dboid, &now);
	if (!file_parse(node->dboid, &then, &incarnation))
	{
		memset(&incarnation, 0, sizeof(incarnation));
		then = now;
	}
	do
		rp_random(&id, sizeof(id));
	while (id == 0);
	p2p_incarnation_next(&incarnation, id);
	if (place_is_new(&now, &then) && p2p_incarnation_counts(&incarnation))
	{
		p2p_incarnation_give_up(&incarnation, true);
		ereport(LOG, errmsg("the files of this node were copied or moved"),
				errdetail("If they were copied, another node with the same key may be running."),
				errhint("This node refuses writes. See replp2p.health()."));
	}
	/* keep the old place, so that the files are still known to have moved after the next start */
	incarnation_save(node, &then, &incarnation);
	return incarnation.number > 1;
}

void
rp_incarnation_store(RpNode *node, const P2pIncarnation *incarnation, bool is_decided)
{
	Place now;
	Place then;
	P2pIncarnation old;

	place_find(node->dboid, &now);
	if (is_decided || !file_parse(node->dboid, &then, &old))
		then = now;
	incarnation_save(node, &then, incarnation);
}

bool
rp_incarnation_exists(Oid dboid)
{
	char byte;

	return rp_file_read(dboid, INCARNATION_FILE, &byte, 1) >= 0;
}

bool
rp_incarnation_may_be_clone(Oid dboid)
{
	P2pIncarnation incarnation;
	Place now;
	Place then;

	if (!file_parse(dboid, &then, &incarnation))
		return false;
	place_find(dboid, &now);
	return !p2p_incarnation_counts(&incarnation) || place_is_new(&now, &then);
}

bool
rp_logs_may_be_shared(Oid dboid)
{
	char *path = rp_directory_path(dboid);
	char *logs = rp_directory_log_target(path);
	bool is_outside = logs != NULL;

	pfree(path);
	if (is_outside)
		pfree(logs);
	return is_outside && rp_incarnation_may_be_clone(dboid);
}
