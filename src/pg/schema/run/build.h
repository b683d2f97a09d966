/*
 * build.h
 *	  Enters an index into the catalog, and builds it later without keeping writers away.
 */
#ifndef RP_SCHEMA_RUN_BUILD_H
#define RP_SCHEMA_RUN_BUILD_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/*
 * Enter an index into the catalog without building it. Until it is built, nobody uses it or inserts
 * into it. Returns InvalidOid if IF NOT EXISTS finds the index.
 */
Oid rp_index_create_unbuilt(const char *text, IndexStmt *statement);

/*
 * Lock a table against schema changes, until rp_index_build() ends or a transaction aborts. Call
 * this before the transaction has a snapshot, because a blocker may wait for snapshots.
 */
void rp_index_build_lock(Oid table);

/*
 * Build an entered index, unless it is gone or valid. This commits the present transaction, and
 * returns in another one.
 */
void rp_index_build(Oid table, Oid index);

#endif /* RP_SCHEMA_RUN_BUILD_H */
