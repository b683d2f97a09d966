/*
 * compat_indexes.h
 *	  Differences between server versions: reading, writing and building indexes.
 */
#ifndef RP_SERVER_COMPAT_INDEXES_H
#define RP_SERVER_COMPAT_INDEXES_H

#include "postgres.h"

#include "access/amapi.h"
#include "access/genam.h"
#include "catalog/index.h"
#include "commands/defrem.h"
#include "executor/executor.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "server/compat_tables.h"

/* Return the index of a table's primary key, or InvalidOid if the key is missing or deferrable. */
static inline Oid
rp_primary_key_index(Relation rel)
{
#if PG_VERSION_NUM >= 180000
	return RelationGetPrimaryKeyIndex(rel, false);
#else
	return RelationGetPrimaryKeyIndex(rel);
#endif
}

/* Begin an index scan with nkeys scan keys, and without ORDER BY keys. */
static inline IndexScanDesc
rp_index_scan_begin(Relation table, Relation index, Snapshot snapshot, int nkeys)
{
#if PG_VERSION_NUM >= 190000
	return index_beginscan(table, index, snapshot, NULL, nkeys, 0, 0);
#elif PG_VERSION_NUM >= 180000
	return index_beginscan(table, index, snapshot, NULL, nkeys, 0);
#else
	return index_beginscan(table, index, snapshot, nkeys, 0);
#endif
}

/*
 * Whether index_rescan() keeps the last buffers pinned, so that only index_endscan() unpins them.
 * This is so from PostgreSQL 19 on.
 */
#define RP_RESCAN_KEEPS_BUFFERS (PG_VERSION_NUM >= 190000)

/*
 * Discard the state that indexes keep between inserts, so that the state lasts for only one row.
 * Call this before inserting a row's index entries (inserted = false), and afterwards (true).
 *
 * Since PostgreSQL 17, a BRIN index keeps buffers pinned from one insert to the next. These pins
 * belong to a subtransaction, but our tables stay open longer than that.
 */
static inline void
rp_index_states_limit(ResultRelInfo *result, EState *estate, bool inserted)
{
#if PG_VERSION_NUM >= 170000
	for (int i = 0; i < result->ri_NumIndices; i++)
	{
		Relation index = result->ri_IndexRelationDescs[i];
		IndexInfo *info = result->ri_IndexRelationInfo[i];

		if (index->rd_indam->aminsertcleanup == NULL)
			continue;
		if (inserted)
			index_insert_cleanup(index, info);
		info->ii_AmCache = NULL;
		info->ii_Context = GetPerTupleMemoryContext(estate);
	}
#endif
}

/*
 * Insert the index entries of a stored row with ExecInsertIndexTuples(), and return its result. For
 * an update, `which` comes from rp_tuple_update(). Otherwise pass 0.
 */
static inline List *
rp_index_tuples_insert(ResultRelInfo *result, TupleTableSlot *slot, EState *estate, bool is_update,
					   bool no_duplicate_error, bool *conflict, List *arbiters,
					   RpIndexesToUpdate which)
{
	List *unchecked;

	rp_index_states_limit(result, estate, false);
#if PG_VERSION_NUM >= 190000
	unchecked = ExecInsertIndexTuples(
		result, estate,
		(is_update ? EIIT_IS_UPDATE : 0) | (no_duplicate_error ? EIIT_NO_DUPE_ERROR : 0) |
			(is_update && which == TU_Summarizing ? EIIT_ONLY_SUMMARIZING : 0),
		slot, arbiters, conflict);
#elif PG_VERSION_NUM >= 160000
	unchecked = ExecInsertIndexTuples(result, slot, estate, is_update, no_duplicate_error, conflict,
									  arbiters, is_update && which == TU_Summarizing);
#else
	unchecked = ExecInsertIndexTuples(result, slot, estate, is_update, no_duplicate_error, conflict,
									  arbiters);
#endif
	rp_index_states_limit(result, estate, true);
	return unchecked;
}

/* Create an index without entries, in the current transaction. */
static inline ObjectAddress
rp_index_define_empty(Oid table, IndexStmt *statement)
{
#if PG_VERSION_NUM >= 190000
	return DefineIndex(NULL, table, statement, InvalidOid, InvalidOid, InvalidOid, -1, false, true,
					   true, true, false);
#elif PG_VERSION_NUM >= 160000
	return DefineIndex(table, statement, InvalidOid, InvalidOid, InvalidOid, -1, false, true, true,
					   true, false);
#else
	return DefineIndex(table, statement, InvalidOid, InvalidOid, InvalidOid, false, true, true,
					   true, false);
#endif
}

/* Build an index that rp_index_define_empty() has created. */
static inline void
rp_index_fill(Relation table, Relation index, IndexInfo *info)
{
#if PG_VERSION_NUM >= 190000
	index_build(table, index, info, false, false, false);
#else
	index_build(table, index, info, false, false);
#endif
}

/* Build one index again. */
static inline void
rp_index_reindex(Oid index)
{
	ReindexParams params = {0};

#if PG_VERSION_NUM >= 170000
	reindex_index(NULL, index, false, get_rel_persistence(index), &params);
#else
	reindex_index(index, false, get_rel_persistence(index), &params);
#endif
}

#endif /* RP_SERVER_COMPAT_INDEXES_H */
