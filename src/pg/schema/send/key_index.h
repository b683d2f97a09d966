/*
 * key_index.h
 *	  The index by which other nodes find the rows of a table that has no primary key.
 */
#ifndef RP_SCHEMA_SEND_KEY_INDEX_H
#define RP_SCHEMA_SEND_KEY_INDEX_H

#include "postgres.h"

#include "nodes/nodes.h"
#include "nodes/pg_list.h"

#include "support/utility_call.h"

/* A replica identity that a table should get. */
typedef struct RpKeyChoice
{
	Oid table;
	Oid index; /* InvalidOid: DEFAULT */
	Oid role;  /* that can run the command on other nodes */
} RpKeyChoice;

/*
 * Return the index of a table that is best suited as its replica identity. The table may have a
 * replica identity already. Returns InvalidOid if no index is suitable, or if the relation is not a
 * plain table, or has REPLICA IDENTITY NOTHING or FULL.
 */
Oid rp_key_index_of(Oid relid);

/*
 * Give each replicated table without a key a replica identity, using its best suited index. Tables
 * without a suitable index are left alone. Needs an ACCESS EXCLUSIVE lock on the tables. Called
 * when a group is created.
 */
void rp_key_indexes_set(void);

/*
 * Return the RpKeyChoice for each table that needs another replica identity after a command, and
 * lock these tables. relations has the OIDs of the touched tables and indexes. If a table is in
 * use, the function warns instead of waiting for the lock.
 */
List *rp_key_choices_after(Node *statement, const List *relations);
/*
 * If a statement is a DROP INDEX CONCURRENTLY of a replica identity, return the next identity.
 * Otherwise return NULL.
 */
RpKeyChoice *rp_key_choice_before(const RpUtilityCall *call);
/* Return the command that sets this identity on other nodes. */
char *rp_key_choice_command(const RpKeyChoice *choice);
/* Set the identity on this node. No event trigger fires, and nothing is sent. */
void rp_key_choice_set(const RpKeyChoice *choice);

/*
 * Step of ALTER TABLE: remove a chosen identity that is in the way of the command, and record
 * whether an identity that the command sets is a chosen one.
 */
void rp_key_index_utility(RpUtilityCall *call);

#endif /* RP_SCHEMA_SEND_KEY_INDEX_H */
