/*
 * key_index.h
 *	  The index by which other nodes find the rows of a table that has no primary key.
 */
#ifndef RP_SCHEMA_KEY_INDEX_H
#define RP_SCHEMA_KEY_INDEX_H

#include "postgres.h"

#include "nodes/nodes.h"
#include "nodes/pg_list.h"
#include "utils/relcache.h"

/*
 * Return the index that is best suited as the replica identity, or InvalidOid. The table may have a
 * replica identity already. rp_key_index_of() also returns InvalidOid if the table has REPLICA
 * IDENTITY NOTHING.
 */
Oid rp_key_index(Relation rel);
Oid rp_key_index_of(Oid relid);
/*
 * Make the best index the replica identity of each table that has no key, and warn of tables that
 * have no suitable index. Needs an ACCESS EXCLUSIVE lock on the tables. Called when a group is
 * created.
 */
void rp_key_indexes_set(void);
/*
 * Do what rp_key_indexes_set() does, for the tables that a schema change of this session has
 * touched. relations: Oids of tables and indexes. The ALTER TABLE is a schema change of its own, so
 * all nodes use the same index. Never waits for a lock.
 */
void rp_key_indexes_follow(Node *statement, const List *relations);

#endif /* RP_SCHEMA_KEY_INDEX_H */
