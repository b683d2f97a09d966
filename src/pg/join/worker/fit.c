/*
 * fit.c
 *	  Checks before a join whether this database fits the database of the sponsor.
 *
 * The locale decides what lower() returns, and which values a unique index takes for equal. Nodes
 * with different locales would show different rows, so such a join is refused. Each member has
 * passed this check, so the sponsor stands for all.
 *
 * The queries run over an ordinary connection, as the role for peers. So preflight() needs no
 * invite. Nothing proves who answers, so texts of the sponsor get into a command only as literals.
 */
#include "postgres.h"

#include "commands/dbcommands.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "compare/environment.h"
#include "join/worker/fit.h"
#include "link/dsn.h"
#include "node/names.h"
#include "query/catalog.h"
#include "query/locale.h"
#include "server/compat_values.h"

/* The columns are the fields of RpSponsorSize. A node has an origin for each member. */
/* clang-format off */
static const char size_sql[] =
	"SELECT (SELECT greatest(count(*), 1) FROM pg_replication_origin, pg_database d"
	"  WHERE datname = current_database() AND roname ^@ ('" RP_ORIGIN_PREFIX "' || d.oid || '_')),"
	" count(*) FILTER (WHERE relkind IN ('r', 'p', 'f', 'S'))"
	"  + 4 * count(*) FILTER (WHERE relkind = 'm'),"
	" count(*) FILTER (WHERE relkind = 'I' OR relkind = 'i' AND relispartition)"
	"  + (SELECT count(*) FROM pg_constraint WHERE conparentid <> 0 AND contype <> 'f')"
	"  + (SELECT count(DISTINCT tgfoid) FROM pg_trigger WHERE tgfoid >= 16384),"
	" count(*) FILTER (WHERE relkind = 'v'),"
	" count(*) FILTER (WHERE relkind NOT IN ('i', 'I')) + count(*) FILTER (WHERE relkind = 't'),"
	" (SELECT count(DISTINCT (classid, objid)) FROM pg_depend WHERE objid >= 16384),"
	" current_setting('max_locks_per_transaction'),"
	" (SELECT sum(setting::int) FROM pg_settings WHERE name IN ('max_connections',"
	"  'max_worker_processes', 'max_wal_senders', 'max_prepared_transactions')),"
	" current_setting('max_connections'),"
	" current_setting('max_connections')::int"
	"  - (SELECT sum(setting::int) FROM pg_settings WHERE name ~ 'reserved_connections$')"
	"  - (SELECT count(*) FROM pg_stat_activity WHERE datid IS NOT NULL AND usesysid IS NOT NULL"
	"   AND pid <> pg_backend_pid()),"
	" coalesce(current_setting('max_active_replication_origins', true),"
	"  current_setting('max_replication_slots')),"
	" (SELECT count(*) FROM pg_replication_origin)"
	" FROM pg_class WHERE oid >= 16384 AND relpersistence <> 't'";
/* clang-format on */

static void queries_run(PGconn *conn, RpFit *fit, RpSponsorSize *size);
static List *values_query(PGconn *conn, const char *sql, int ncolumns);
static RpMisfit *locale_compare(const List *there);
static List *versions_compare(const List *there);
static void size_read(PGconn *conn, RpSponsorSize *size);

void
rp_fit_read(const char *dsn, RpFit *fit, RpSponsorSize *size)
{
	char *error = NULL;
	PGconn *conn = rp_dsn_connect(dsn, &error);

	if (conn == NULL)
		ereport(ERROR, errcode(ERRCODE_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION),
				errmsg("could not connect to the sponsor"), errdetail_internal("%s", error),
				errhint("Check that the sponsor's server is running."));
	PG_TRY();
	{
		queries_run(conn, fit, size);
	}
	PG_FINALLY();
	{
		rp_dsn_disconnect(conn);
	}
	PG_END_TRY();
}

void
rp_fit_required(const char *dsn)
{
	RpFit fit;
	ListCell *cell;

	rp_fit_read(dsn, &fit, NULL);
	if (fit.locale != NULL)
		ereport(ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot join: this database has another encoding or locale than the group"),
				errdetail_internal("%s.", fit.locale->detail), errhint("%s", fit.locale->hint));
	foreach(cell, fit.versions)
	{
		const RpMisfit *misfit = lfirst(cell);

		ereport(WARNING, errmsg("%s", misfit->detail), errhint("%s", misfit->hint));
	}
}

static void
queries_run(PGconn *conn, RpFit *fit, RpSponsorSize *size)
{
	(void) values_query(conn,
						"SELECT pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', false)",
						1);
	fit->locale = locale_compare(values_query(conn, RP_LOCALE_SQL, 3));
	fit->versions = NIL;
	/* with another encoding, the names may be invalid here */
	if (fit->locale == NULL)
		fit->versions = versions_compare(values_query(conn, RP_ENVIRONMENT_SQL("'{}'"), 2));
	if (size != NULL)
		size_read(conn, size);
}

/* Run a query at the sponsor, and return all its values, row by row. A NULL is an empty string. */
static List *
values_query(PGconn *conn, const char *sql, int ncolumns)
{
	PGresult *result = rp_dsn_query(conn, sql);
	List *volatile values = NIL;

	PG_TRY();
	{
		if (result == NULL || PQresultStatus(result) != PGRES_TUPLES_OK ||
			PQnfields(result) != ncolumns || PQntuples(result) == 0)
			ereport(ERROR, errcode(ERRCODE_CONNECTION_FAILURE),
					errmsg("could not read the properties of the sponsor's database"),
					errdetail_internal("%s", result != NULL ? PQresultErrorMessage(result)
															: PQerrorMessage(conn)),
					errhint("The role for peers must be able to read the system catalogs there. If "
							"it is, try again, and see the log of the sponsor's server."));
		for (int i = 0; i < PQntuples(result) * ncolumns; i++)
			values = lappend(values, pstrdup(PQgetvalue(result, i / ncolumns, i % ncolumns)));
	}
	PG_FINALLY();
	{
		PQclear(result);
	}
	PG_END_TRY();
	return values;
}

/* Compare the sponsor's result of RP_LOCALE_SQL with ours. */
static RpMisfit *
locale_compare(const List *there)
{
	RpMisfit *misfit = palloc_object(RpMisfit);
	StringInfoData detail;
	StringInfoData hint;
	RpCatalog catalog;
	int n;

	initStringInfo(&detail);
	initStringInfo(&hint);
	appendStringInfo(&hint, "Join with a new database: CREATE DATABASE %s TEMPLATE template0",
					 quote_identifier(psprintf("%s_new", get_database_name(MyDatabaseId))));
	rp_catalog_open(&catalog);
	n = (int) rp_catalog_run(RP_LOCALE_SQL, SPI_OK_SELECT, NULL, 0);
	if (list_length(there) != 3 * n)
		elog(ERROR, "the sponsor has sent an invalid description of its locale");
	for (int i = 0; i < n; i++)
	{
		const char *option = TextDatumGetCString(rp_column(i, 1));
		const char *ours = SPI_getvalue(SPI_tuptable->vals[i], SPI_tuptable->tupdesc, 2);
		const char *theirs = list_nth(there, 3 * i + 1);
		bool is_same =
			strcmp(TextDatumGetCString(rp_column(i, 3)), list_nth(there, 3 * i + 2)) == 0;

		if (strcmp(option, "ICU_LOCALE") == 0 && ours != NULL && theirs[0] != '\0')
			is_same |= strcmp(ours, rp_icu_locale_stored(theirs)) == 0;
		if (theirs[0] != '\0')
			appendStringInfo(&hint, " %s %s", option, quote_literal_cstr(theirs));
		if (!is_same)
			appendStringInfo(&detail, "%s%s is \"%s\" here, but \"%s\" at the sponsor",
							 detail.len > 0 ? "; " : "", option, ours != NULL ? ours : "", theirs);
	}
	rp_catalog_close(&catalog);
	*misfit = (RpMisfit) {detail.data, hint.data, true};
	return detail.len > 0 ? misfit : NULL;
}

static bool
has_prefix(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

/* Compare the sponsor's result of RP_ENVIRONMENT_SQL with what this server would use. */
static List *
versions_compare(const List *there)
{
	List *parts = NIL;
	List *misfits = NIL;
	ListCell *cell;

	for (int i = 0; i < list_length(there); i += 2)
		parts = rp_environment_add(parts, list_nth(there, i), list_nth(there, i + 1));
	foreach(cell, rp_environment_compare(parts))
	{
		const RpPart *part = lfirst(cell);
		RpMisfit *misfit = palloc_object(RpMisfit);

		if (part->here != NULL)
			*misfit = (RpMisfit) {psprintf("%s differs: %s here, %s at the sponsor", part->name,
										   part->here, part->there),
								  RP_ENVIRONMENT_HINT};
		else if (has_prefix(part->name, "extension "))
			*misfit = (RpMisfit) {psprintf("this server lacks %s", part->name),
								  "Install its package on this server.", true};
		else if (has_prefix(part->name, "collation pg_catalog."))
			*misfit = (RpMisfit) {psprintf("this database lacks %s", part->name),
								  "Install the locale on this server, and call "
								  "pg_import_system_collations('pg_catalog') in this database.",
								  true};
		else
			continue; /* the join creates the collations of other schemas */
		misfits = lappend(misfits, misfit);
	}
	return misfits;
}

static void
size_read(PGconn *conn, RpSponsorSize *size)
{
	int64 *fields[] = {&size->members,           &size->tables,
					   &size->attached,          &size->views,
					   &size->relations,         &size->objects,
					   &size->locks_per_process, &size->processes,
					   &size->max_connections,   &size->free_connections,
					   &size->max_origins,       &size->origins};
	List *values = values_query(conn, size_sql, lengthof(fields));
	PGresult *result;

	for (int i = 0; i < (int) lengthof(fields); i++)
		*fields[i] = pg_strtoint32(list_nth(values, i));
	/* this looks at each file, which can take long */
	result = rp_dsn_query(conn, "SELECT pg_database_size(current_database())");
	size->bytes = PQresultStatus(result) == PGRES_TUPLES_OK && PQntuples(result) == 1
					  ? strtoll(PQgetvalue(result, 0, 0), NULL, 10)
					  : -1;
	PQclear(result);
}
