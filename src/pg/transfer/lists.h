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
 * Run the catalog query that copy->what selects, and write its rows into `answer`. If `lock` is
 * set, first lock the listed tables until the transaction ends, so that no command can truncate or
 * rewrite them.
 */
void rp_copy_list(RpCopyAnswer *answer, const P2pCopy *copy, bool lock);
/*
 * Lock the tables of the list TABLES, in place of a session whose connection has broken. ERROR if
 * one of them has a new file since the snapshot, so that its blocks have other rows.
 */
void rp_copy_tables_lock_again(void);

/*
 * A query that has a row if this node has failed transactions, or has skipped changes. It has no
 * parameters.
 */
extern const char *const rp_copy_missing_changes;
/*
 * Run the query for P2P_COPY_ROLES: the commands that set up the roles and the database on a
 * joining node. Returns the number of rows, which are in SPI_tuptable. Needs an open catalog. A
 * setting that is not valid in this database's encoding is left out with a WARNING. Such a name is
 * an ERROR.
 */
uint64 rp_copy_roles(void);

/*
 * Look up schema.table in the transaction's snapshot. Returns its OID if it is a replicated table,
 * and otherwise InvalidOid. *excluded is set to whether the table exists but is excluded from
 * replication on this node.
 */
Oid rp_copy_replicated_table(const char *schema, const char *table, bool *excluded);
/* Return the column numbers of a table's key, or NIL if it has none. */
List *rp_copy_key(Oid relid);
/*
 * Look up schema.table among the "special" tables, which are copied with a query. These are
 * some tables of replp2p. Returns false if the table is not
 * among them. Otherwise sets *relid, and sets *condition to the SQL clause that selects the rows to
 * copy, or to "".
 */
bool rp_copy_special_table(const char *schema, const char *table, Oid *relid, char **condition);

/* Return the materialized view that has this name in the transaction's snapshot, or InvalidOid. */
Oid rp_copy_materialized_view(const char *schema, const char *name);

/* SQL: the tables and schemas of all publications, each with the command that adds it. */
/* clang-format off */
#define RP_PUBLISHED \
	"(SELECT r.tableoid, r.oid, pubname, prrelid::regclass::text," \
	"  format('ALTER PUBLICATION %I ADD TABLE ONLY %s%s%s', pubname, prrelid::regclass," \
	"   (SELECT ' (' || string_agg(quote_ident(attname), ', ') || ')' FROM pg_attribute" \
	"    WHERE attrelid = prrelid AND attnum = ANY (prattrs))," \
	"   ' WHERE (' || pg_get_expr(prqual, prrelid) || ')')" \
	" FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid" \
	" UNION ALL SELECT n.tableoid, n.oid, pubname, ''," \
	"  format('ALTER PUBLICATION %I ADD TABLES IN SCHEMA %s', pubname, pnnspid::regnamespace)" \
	" FROM pg_publication_namespace n JOIN pg_publication p ON p.oid = pnpubid)" \
	" published (classid, objid, pubname, relation, command)"
/* clang-format on */

#endif /* RP_TRANSFER_LISTS_H */
