/*
 * key_copy.c
 *	  A copy of the node's key that reaches standbys through the WAL.
 *
 * A standby has the files of a node as they were in its base backup, if at all. After its promotion
 * it needs the present key, to prove which member it replaces (rejoin/ask.c). The copy is used for
 * nothing else.
 *
 * A row would be visible to pg_read_all_data, and to publications of all tables. So the copy is the
 * second page in the file of the sequence replp2p.key_copy. The server uses only the first page of
 * a sequence, and VACUUM, pg_dump and logical decoding ignore the file.
 */
#include "postgres.h"

#include "access/generic_xlog.h"
#include "access/relation.h"
#include "storage/bufmgr.h"
#include "utils/rel.h"

#include "node/key_copy.h"
#include "query/catalog.h"

#define KEY_BLOCK 1

/* RP_LOCK_NODE keeps other writers out. */
void
rp_key_copy_write(const RpIdentity *identity)
{
	Relation rel = relation_open(rp_catalog_table("key_copy"), RowExclusiveLock);
	Buffer buffer = ReadBuffer(rel, RelationGetNumberOfBlocks(rel) > KEY_BLOCK ? KEY_BLOCK : P_NEW);
	GenericXLogState *record = GenericXLogStart(rel);
	Page page;

	LockBuffer(buffer, BUFFER_LOCK_EXCLUSIVE);
	page = GenericXLogRegisterBuffer(record, buffer, GENERIC_XLOG_FULL_IMAGE);
	PageInit(page, BLCKSZ, sizeof(RpIdentity));
	memcpy(PageGetSpecialPointer(page), identity, sizeof(RpIdentity));
	(void) GenericXLogFinish(record);
	UnlockReleaseBuffer(buffer);
	relation_close(rel, NoLock);
}

bool
rp_key_copy_find(RpIdentity *identity)
{
	Relation rel = relation_open(rp_catalog_table("key_copy"), AccessShareLock);
	bool found = RelationGetNumberOfBlocks(rel) > KEY_BLOCK;

	if (found)
	{
		Buffer buffer = ReadBuffer(rel, KEY_BLOCK);

		LockBuffer(buffer, BUFFER_LOCK_SHARE);
		found = !PageIsNew(BufferGetPage(buffer));
		if (found)
			memcpy(identity, PageGetSpecialPointer(BufferGetPage(buffer)), sizeof(RpIdentity));
		UnlockReleaseBuffer(buffer);
	}
	relation_close(rel, AccessShareLock);
	return found;
}

void
rp_key_copy_read(RpIdentity *identity)
{
	if (!rp_key_copy_find(identity))
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("this database has no copy of its key"),
				errdetail("The sequence replp2p.key_copy was altered."),
				errhint("Give replp2p.rejoin() an invite of another member."));
}
