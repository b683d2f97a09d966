/*
 * absent.h
 *	  Commands for tables of which this node has no replica.
 */
#ifndef RP_PLACEMENT_ABSENT_H
#define RP_PLACEMENT_ABSENT_H

#include "postgres.h"

#include "nodes/plannodes.h"

/* SQL that finds the publications of a table. c is the alias of the table's pg_class row. */
#define RP_PUBLISHED_SQL(c) \
	"SELECT FROM pg_catalog.pg_publication p, pg_catalog.pg_class t WHERE (t.oid = " c \
	".oid OR t.oid IN" \
	" (SELECT pg_catalog.pg_partition_ancestors(" c ".oid))) AND (puballtables" \
	" OR EXISTS (SELECT FROM pg_catalog.pg_publication_rel WHERE prpubid = p.oid" \
	" AND prrelid = t.oid)" \
	" OR EXISTS (SELECT FROM pg_catalog.pg_publication_namespace WHERE pnpubid = p.oid" \
	" AND pnnspid = t.relnamespace))"

/*
 * Raise an ERROR if a schema change must check rows that this node does not have. The command would
 * succeed here and fail on the holders. Also raise an ERROR if the command adds a unique index to a
 * placed table, which can have only one (placement_sql.c).
 */
void rp_rows_required(Node *statement);
/*
 * If a COPY TO command names a shell, return a version of the command that reads the table with a
 * query. Only a query fetches the rows; without one, pg_dump would get an empty table.
 */
PlannedStmt *rp_copy_as_query(PlannedStmt *pstmt);
/*
 * ERROR if a publication includes a shell. Its subscribers would miss the changes of other nodes.
 */
void rp_publications_check(void);

#endif /* RP_PLACEMENT_ABSENT_H */
