/*
 * key_index.h
 *	  The index by which other nodes find the rows of a table that has no primary key.
 */
#ifndef RP_SCHEMA_SEND_KEY_INDEX_H
#define RP_SCHEMA_SEND_KEY_INDEX_H

#include "postgres.h"

#include "nodes/nodes.h"
#include "nodes/pg_list.h"
#include "utils/relcache.h"

/*
 * Return the index of a table that is best suited as its replica identity. The table may have a
 * replica identity already. Returns InvalidOid if no index is suitable, or if the relation is not a
 * plain table, or has REPLICA IDENTITY NOTHING.
 */
Oid rp_key_index_of(Oid relid);

/*
 * Give each replicated table without a key a replica identity, using its best suited index. Tables
 * without a suitable index are left alone. Needs an ACCESS EXCLUSIVE lock on the tables. Called
 * when a group is created.
 */
void rp_key_indexes_set(void);

/*
 * Set the replica identity of the tables that a schema change of this session has touched, if they
 * need one. relations has the OIDs of the touched tables and indexes. The function runs an ALTER
 * TABLE, which is replicated, so all nodes use the same index. If a table is in use, the function
 * warns instead of waiting for the lock.
 */
void rp_key_indexes_follow(Node *statement, const List *relations);

#endif /* RP_SCHEMA_SEND_KEY_INDEX_H */
