/*
 * publications.h
 *	  The query for publications FOR ALL TABLES. The program replp2p uses it, too.
 *
 * The server cannot keep our tables out of such a publication. A subscriber stops if it lacks them.
 * So the commands name its schemas instead. If it has an EXCEPT clause, they name its tables.
 *
 * A walsender finds a publication by its name, as of the change that it decodes. So a subscriber
 * notices nothing if one transaction gives the name to another publication, however far it lags.
 * But the walsender also caches the new OID, and uses it for older changes that commit later. It
 * would omit these if the new publication did not exist at their time. So the commands create it
 * first, and wait for all older transactions. They block no writer.
 */
#ifndef RP_QUERY_PUBLICATIONS_H
#define RP_QUERY_PUBLICATIONS_H

/* Return no row, or one with the names of these publications and the commands that convert them. */
/* clang-format off */
#define RP_PUBLICATIONS_SQL \
	"SELECT array_agg(quote_ident(pubname) ORDER BY pubname) AS names, string_agg(format(" \
	"  'BEGIN;\nCREATE PUBLICATION %2$I%3$s WITH (%4$s);\nCOMMIT;\n" \
	"BEGIN ISOLATION LEVEL READ COMMITTED;\n" \
	"DO ''BEGIN WHILE pg_current_xact_id() > pg_snapshot_xmin(pg_current_snapshot())" \
	" LOOP PERFORM pg_sleep(0.1); END LOOP; END'';\n" \
	"DROP PUBLICATION %1$I;\nALTER PUBLICATION %2$I RENAME TO %1$I;\nCOMMIT;'," \
	"  pubname, 'converted_' || p.oid," \
	"  CASE WHEN EXISTS (SELECT FROM pg_publication_rel WHERE prpubid = p.oid) THEN" \
	"  (SELECT ' FOR TABLE ' || string_agg(format('ONLY %I.%I', schemaname, tablename), ', ')" \
	"   FROM pg_publication_tables t WHERE t.pubname = p.pubname AND schemaname <> 'replp2p') ELSE" \
	"  (SELECT ' FOR TABLES IN SCHEMA ' || string_agg(quote_ident(nspname), ', ' ORDER BY nspname)" \
	"   FROM pg_namespace WHERE nspname !~ '^(pg_|information_schema$|replp2p$)') END," \
	"  concat_ws(', ', 'publish = ' || quote_literal(concat_ws(', '," \
	"    CASE WHEN pubinsert THEN 'insert' END, CASE WHEN pubupdate THEN 'update' END," \
	"    CASE WHEN pubdelete THEN 'delete' END, CASE WHEN pubtruncate THEN 'truncate' END))," \
	"   CASE WHEN pubviaroot THEN 'publish_via_partition_root' END," \
	"   CASE to_jsonb(p) ->> 'pubgencols' WHEN 's' THEN 'publish_generated_columns = stored' END))," \
	"  '\n' ORDER BY pubname) AS commands" \
	" FROM pg_publication p WHERE puballtables HAVING count(*) > 0"
/* clang-format on */

#define RP_PUBLICATIONS_HARM \
	"publications FOR ALL TABLES include the tables of replp2p, which stops their subscribers"
#define RP_PUBLICATIONS_HINT "Convert them with these commands. Subscribers miss no row."

#endif /* RP_QUERY_PUBLICATIONS_H */
