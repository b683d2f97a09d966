/*
 * absent.h
 *	  Commands for tables of which this node has no replica.
 */
#ifndef RP_PLACEMENT_ABSENT_H
#define RP_PLACEMENT_ABSENT_H

#include "postgres.h"

#include "nodes/plannodes.h"

#include "support/utility_call.h"

/*
 * A subquery that has a row if any publication includes a table, directly or through a partitioned
 * ancestor. c is the alias of the table's pg_class row in the outer query.
 */
#define RP_PUBLISHED_SQL(c) \
	"SELECT FROM pg_catalog.pg_publication p, pg_catalog.pg_class t WHERE (t.oid = " c \
	".oid OR t.oid IN" \
	" (SELECT pg_catalog.pg_partition_ancestors(" c ".oid))) AND (puballtables" \
	" OR EXISTS (SELECT FROM pg_catalog.pg_publication_rel WHERE prpubid = p.oid" \
	" AND prrelid = t.oid)" \
	" OR EXISTS (SELECT FROM pg_catalog.pg_publication_namespace WHERE pnpubid = p.oid" \
	" AND pnnspid = t.relnamespace))"

/*
 * Check a schema change against the rows of the shells that it affects, which only the holders
 * have. Otherwise the command could succeed here and fail on the holders. ERROR if the rows cannot
 * be checked from this node, or if they violate the change. Also ERROR if the command adds a unique
 * index to a placed table, which can have only one (placement_sql.c).
 */
void rp_rows_required(Node *statement);
/* Run a COPY ... TO. If the rows of its table are on other nodes, it copies a query instead. */
void rp_copy_to_run(RpUtilityCall *call);
/*
 * Raise an ERROR if any publication includes a shell. The subscribers would miss the changes of
 * other nodes.
 */
void rp_publications_check(void);

#endif /* RP_PLACEMENT_ABSENT_H */
