/*
 * compat_decoding.h
 *	  Differences between server versions: WAL records and logical decoding.
 */
#ifndef RP_SERVER_COMPAT_DECODING_H
#define RP_SERVER_COMPAT_DECODING_H

#include "postgres.h"

#include "access/xlog.h"
#include "miscadmin.h"
#include "replication/logical.h"
#include "replication/reorderbuffer.h"
#include "replication/snapbuild.h"

/*
 * The lowest wal_level that a node needs. PostgreSQL 19 writes what logical decoding needs for as
 * long as a logical slot exists, even if wal_level is only "replica".
 */
#if PG_VERSION_NUM >= 190000
#define RP_WAL_LEVEL WAL_LEVEL_REPLICA
#define RP_WAL_LEVEL_NAME "replica"
#else
#define RP_WAL_LEVEL WAL_LEVEL_LOGICAL
#define RP_WAL_LEVEL_NAME "logical"
#endif

/* Raise an ERROR if the server's configuration does not allow logical decoding. */
static inline void
rp_decoding_requirements_check(void)
{
#if PG_VERSION_NUM >= 190000
	CheckLogicalDecodingRequirements(false);
#else
	CheckLogicalDecodingRequirements();
#endif
}

/*
 * Expands to the argument that CreateInitDecodingContext() has gained in PostgreSQL 19, with its
 * comma. The argument says that the decoding is not for REPACK.
 */
#if PG_VERSION_NUM >= 190000
#define RP_NOT_FOR_REPACK false,
#else
#define RP_NOT_FOR_REPACK
#endif

/*
 * Return the old or new row of a decoded change as a HeapTuple, or NULL if there is none. Up to
 * PostgreSQL 16, the tuple is inside another struct.
 */
#if PG_VERSION_NUM >= 170000
#define RP_CHANGE_TUPLE(change_tuple) (change_tuple)
#else
#define RP_CHANGE_TUPLE(change_tuple) ((change_tuple) != NULL ? &(change_tuple)->tuple : NULL)
#endif

/* Return the catalog snapshot of decoding at its place in the WAL. */
#if PG_VERSION_NUM >= 160000
#define rp_decoding_snapshot(builder) SnapBuildGetOrBuildSnapshot(builder)
#else
#define rp_decoding_snapshot(builder) SnapBuildGetOrBuildSnapshot(builder, InvalidTransactionId)
#endif

/* Allocate and free a change for the server's decoding. */
#if PG_VERSION_NUM >= 180000
#define rp_reorder_change_make(buffer) ReorderBufferAllocChange(buffer)
#define rp_reorder_change_free(buffer, change) ReorderBufferFreeChange(buffer, change, false)
#else
#define rp_reorder_change_make(buffer) ReorderBufferGetChange(buffer)
#define rp_reorder_change_free(buffer, change) ReorderBufferReturnChange(buffer, change, false)
#endif

/* Return the relation whose file a part of a WAL record names, or InvalidOid. */
#if PG_VERSION_NUM >= 160000
#include "utils/relfilenumbermap.h"
#define rp_block_database(block) ((block)->rlocator.dbOid)
#define rp_block_file_relation(block) \
	RelidByRelfilenumber((block)->rlocator.spcOid, (block)->rlocator.relNumber)
#else
#include "utils/relfilenodemap.h"
#define rp_block_database(block) ((block)->rnode.dbNode)
#define rp_block_file_relation(block) \
	RelidByRelfilenode((block)->rnode.spcNode, (block)->rnode.relNode)
#endif
#define rp_block_relation(block) \
	(rp_block_database(block) == MyDatabaseId ? rp_block_file_relation(block) : InvalidOid)

#endif /* RP_SERVER_COMPAT_DECODING_H */
