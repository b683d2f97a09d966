/*
 * lists.h
 *	  The catalog queries by which a joining node learns about this database.
 */
#ifndef RP_TRANSFER_LISTS_H
#define RP_TRANSFER_LISTS_H

#include "postgres.h"

#include "nodes/pg_list.h"

#include "p2p_copy.h"

#include "link/answer.h"

/*
 * Answer a request for a list. With lock, first lock the tables in the list until the transaction
 * ends, so that no command can truncate or rewrite them.
 */
void rp_copy_list(RpCopyAnswer *answer, const P2pCopy *copy, bool lock);

/*
 * A query that has a row if this node has failed transactions, or has skipped changes. It has no
 * parameters.
 */
extern const char *const rp_copy_missing_changes;
/* The query of P2P_COPY_ROLES. It has no parameters. */
extern const char *const rp_copy_roles;

/*
 * Return the replicated table that has this name in the snapshot of the transaction, or InvalidOid.
 * Sets *excluded if a table of this name exists but is excluded on this node.
 */
Oid rp_copy_replicated_table(const char *schema, const char *table, bool *excluded);
/* Return the column numbers of a table's key, or NIL if it has none. */
List *rp_copy_key(Oid relid);
/*
 * Find a table that is copied by a query, such as the configuration table of an extension. Set the
 * condition that its rows must meet (SQL, or ""). Returns false if there is no such table.
 */
bool rp_copy_special_table(const char *schema, const char *table, Oid *relid, char **condition);

#endif /* RP_TRANSFER_LISTS_H */
