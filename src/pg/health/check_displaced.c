/*
 * check_displaced.c
 *	  The check of displaced rows: which of them are lost work?
 *
 * The function get_displaced_causes() of the install script decides that. It reads all displaced
 * rows, which is too slow for a check if there are very many. Then this only counts them.
 */
#include "postgres.h"

#include "utils/builtins.h"

#include "conflict/history.h"
#include "health/checks.h"
#include "query/catalog.h"

/* The causes of fewer displaced rows than these are traced. */
#define MAX_TRACED 5000
/* So many tables, and so many causes, get a finding each. The view lost_work has all. */
#define MAX_NAMED "5"

/*
 * Report displaced rows without their causes. An orphan without a version was stable before its
 * conflict.
 */
static void
rows_count(RpHealthRun *run)
{
	rp_catalog_run("SELECT count(*), string_agg(DISTINCT relation::text, ', '),"
				   " hashtextextended(string_agg(DISTINCT relation::text, ','), 0)::text,"
				   " EXISTS (SELECT FROM replp2p.displaced_rows WHERE seq = 0"
				   "  AND by_key -> 2 = 'false')"
				   " FROM (SELECT relation FROM replp2p.displaced_rows"
				   " LIMIT " CppAsString2(MAX_TRACED) ") d HAVING count(*) > 0",
				   SPI_OK_SELECT, NULL, 0);
	if (SPI_processed > 0)
		rp_found(run, P2P_FOUND_DISPLACED,
				 (RpFacts) {.a = TextDatumGetCString(rp_column(0, 3)),
							.number1 = DatumGetInt64(rp_column(0, 1)),
							.severity = DatumGetBool(rp_column(0, 4)) ? P2P_SEVERITY_CRITICAL
																	  : P2P_SEVERITY_WARNING,
							.more =
								psprintf("%s (%s)",
										 DatumGetInt64(rp_column(0, 1)) == MAX_TRACED ? " or more"
																					  : "",
										 TextDatumGetCString(rp_column(0, 2)))});
}

/* Report the causes that hide rows which were there before. Values of rows are left out. */
static void
hidden_find(RpHealthRun *run)
{
	uint64 n = rp_catalog_run(
		"SELECT cause = 'unique_value', relation::text, CASE cause WHEN 'unique_value'"
		" THEN coalesce(unique_column, 'column') ELSE coalesce(restore_on,"
		" (SELECT node_name FROM replp2p.local_node)) END::text, older_rows, id,"
		" (SELECT string_agg(name, ', ' ORDER BY name) FROM jsonb_object_keys(tables) name)"
		" FROM replp2p.get_lost_work() WHERE older_rows > 0"
		" ORDER BY older_rows DESC, id LIMIT " MAX_NAMED,
		SPI_OK_SELECT, NULL, 0);

	for (uint64 i = 0; i < n; i++)
		rp_found(run,
				 DatumGetBool(rp_column(i, 1)) ? P2P_FOUND_HIDDEN_BY_VALUE
											   : P2P_FOUND_HIDDEN_BY_DELETE,
				 (RpFacts) {.a = TextDatumGetCString(rp_column(i, 2)),
							.b = TextDatumGetCString(rp_column(i, 3)),
							.number1 = DatumGetInt64(rp_column(i, 4)),
							.number2 = DatumGetInt64(rp_column(i, 5)),
							.more = psprintf(" (%s)", TextDatumGetCString(rp_column(i, 6)))});
}

/* Report that the history drops removed parents, although it has kept them longest. */
static void
pruned_find(RpHealthRun *run)
{
	RpArg limit = rp_arg_int8(rp_lost_inserts_limit());

	if (rp_catalog_run("SELECT FROM replp2p.conflict_history"
					   " WHERE conflict_type = '" RP_PARENT_REMOVED_TYPE "'"
					   " AND id <= (SELECT max(id) - $1 FROM replp2p.conflict_history)"
					   " OFFSET $1 - 1 LIMIT 1",
					   SPI_OK_SELECT, &limit, 1) > 0)
		rp_found(run, P2P_FOUND_PARENTS_PRUNED, (RpFacts) {.number1 = rp_lost_inserts_limit()});
}

static void
lost_work_find(RpHealthRun *run)
{
	uint64 n = rp_catalog_run("SELECT relation::text, count(*), bool_or(bool_or(is_older)) OVER ()"
							  " FROM replp2p.get_displaced_causes() WHERE is_lost"
							  " GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT " MAX_NAMED,
							  SPI_OK_SELECT, NULL, 0);

	for (uint64 i = 0; i < n; i++)
		rp_found(run, P2P_FOUND_LOST_WORK,
				 (RpFacts) {.a = TextDatumGetCString(rp_column(i, 1)),
							.number1 = DatumGetInt64(rp_column(i, 2))});
	if (n > 0 && DatumGetBool(rp_column(0, 3)))
		hidden_find(run);
	if (n > 0)
		pruned_find(run);
}

void
rp_check_displaced(RpHealthRun *run)
{
	RpCatalog catalog;

	if (!rp_catalog_has_row("displaced_rows"))
		return;
	rp_catalog_open(&catalog);
	/* the SQL objects of release 0.2.0 lack the view */
	if (!OidIsValid(rp_catalog_table("lost_work")) ||
		rp_catalog_has_rows("displaced_rows", MAX_TRACED))
		rows_count(run);
	else
		lost_work_find(run);
	rp_catalog_close(&catalog);
}
