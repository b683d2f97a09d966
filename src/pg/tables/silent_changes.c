/*
 * silent_changes.c
 *	  Tables whose rows have changed on a member without an entry in a change log.
 *
 * A feed learns of changes from the logs. But repair(), a rejoin and include_table() change rows
 * without them, and skip_failed() leaves out a change that they have. Any member may have sent such
 * rows to a partner, and any member may become the feed node. So all members must learn of it:
 *
 *	  1  The transaction that changes the rows adds a note to replp2p.silent_changes.
 *	  2  The feed worker of that member announces the note, as a notification in its change log. A
 *		 follower and a read-only member may write one, too, and release 0.2.0 can apply it.
 *	  3  A sender that reads the announcement lets the table be compared (feeds/changes.c).
 *	  4  Apply adds an announced note on each other member. The feed node takes its notes, and
 *		 compares the received tables. The other members keep theirs until it is their turn.
 *
 * All but the feed worker only insert, and the table has no key. So no writer waits for another.
 */
#include "postgres.h"

#include "utils/lsyscache.h"

#include "query/catalog.h"
#include "support/settings.h"
#include "tables/silent_changes.h"

/* The SQL objects of release 0.2.0 lack the table. */
static bool
notes_are_kept(void)
{
	return OidIsValid(rp_table_of(RP_FEEDS_SCHEMA, "positions")) &&
		   OidIsValid(rp_catalog_table("silent_changes"));
}

void
rp_silent_change_note(Oid relid)
{
	RpArg arg = rp_arg_oid(relid);

	if (notes_are_kept())
		(void) rp_catalog_execute("INSERT INTO replp2p.silent_changes VALUES ($1, false)",
								  SPI_OK_INSERT, &arg, 1);
}

/* The name has no schema, because a needless comparison does no harm. */
void
rp_silent_change_receive(const char *payload)
{
	RpArg arg = rp_arg_text(payload);

	if (notes_are_kept())
		(void) rp_catalog_execute("INSERT INTO replp2p.silent_changes"
								  " SELECT oid, true FROM pg_class WHERE relname = $1::name"
								  " UNION ALL SELECT 0, true WHERE $1 = ''",
								  SPI_OK_INSERT, &arg, 1);
}

void
rp_silent_changes_announce(void)
{
	static RpStatement news = {"SELECT FROM replp2p.silent_changes GROUP BY relation"
							   " HAVING count(*) > 1 OR NOT bool_and(is_announced)",
							   SPI_OK_SELECT, true};
	RpCatalog catalog;

	if (!rp_catalog_has_row("silent_changes") || rp_statement_execute(&news, NULL, 0) == 0)
		return;
	rp_catalog_open(&catalog);
	if (rp_catalog_run("WITH new AS (UPDATE replp2p.silent_changes SET is_announced = true"
					   "  WHERE NOT is_announced RETURNING relation)"
					   " INSERT INTO replp2p.sent_notifications"
					   " SELECT DISTINCT '" RP_SILENT_CHANGE_CHANNEL "', coalesce(relname, '')"
					   " FROM new LEFT JOIN pg_class ON oid = relation"
					   " WHERE relation = 0 OR oid IS NOT NULL",
					   SPI_OK_INSERT, NULL, 0) > 0)
		(void) rp_catalog_run("DELETE FROM replp2p.sent_notifications", SPI_OK_DELETE, NULL, 0);
	/* one note is enough for a table, and a dropped one needs none */
	(void) rp_catalog_run(
		"DELETE FROM replp2p.silent_changes WHERE ctid = ANY (ARRAY(SELECT place FROM"
		" (SELECT s.ctid AS place, relation <> 0 AND oid IS NULL AS is_dropped,"
		"   row_number() OVER (PARTITION BY relation) AS number"
		"  FROM replp2p.silent_changes s LEFT JOIN pg_class ON oid = relation WHERE is_announced) n"
		" WHERE number > 1 OR is_dropped))",
		SPI_OK_DELETE, NULL, 0);
	rp_catalog_close(&catalog);
}

List *
rp_silent_changes_take(void)
{
	MemoryContext caller = CurrentMemoryContext;
	RpCatalog catalog;
	List *tables;

	if (!rp_catalog_has_row("silent_changes"))
		return NIL;
	rp_catalog_open(&catalog);
	tables = rp_column_oids(
		rp_catalog_run("DELETE FROM replp2p.silent_changes WHERE is_announced RETURNING relation",
					   SPI_OK_DELETE_RETURNING, NULL, 0),
		caller);
	rp_catalog_close(&catalog);
	return tables;
}
