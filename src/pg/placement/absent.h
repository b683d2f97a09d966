/*
 * absent.h
 *	  Commands for tables of which this node has no copy.
 */
#ifndef RP_PLACEMENT_ABSENT_H
#define RP_PLACEMENT_ABSENT_H

#include "postgres.h"

#include "nodes/plannodes.h"

/* SQL for the publications that have a table. c: the alias of its row of pg_class. */
#define RP_PUBLISHED_SQL(c) \
	"SELECT FROM pg_catalog.pg_publication p, pg_catalog.pg_class t WHERE (t.oid = " c \
	".oid OR t.oid IN" \
	" (SELECT pg_catalog.pg_partition_ancestors(" c ".oid))) AND (puballtables" \
	" OR EXISTS (SELECT FROM pg_catalog.pg_publication_rel WHERE prpubid = p.oid" \
	" AND prrelid = t.oid)" \
	" OR EXISTS (SELECT FROM pg_catalog.pg_publication_namespace WHERE pnpubid = p.oid" \
	" AND pnnspid = t.relnamespace))"

/*
 * ERROR if this node does not have the rows that a schema change checks. It would succeed here, and
 * fail elsewhere. Also ERROR if it adds a unique index to a table with copies, which cannot have
 * another one (placement_sql.c).
 */
void rp_rows_required(Node *statement);
/*
 * If this node has no copy of a table, return a COPY ... TO that reads it by a query, which fetches
 * the rows. Otherwise pg_dump would get an empty table.
 */
PlannedStmt *rp_copy_as_query(PlannedStmt *pstmt);
/* ERROR if a publication has a shell. Its subscribers would miss the changes of other nodes. */
void rp_publications_check(void);

#endif /* RP_PLACEMENT_ABSENT_H */
