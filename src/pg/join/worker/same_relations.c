/*
 * same_relations.c
 *	  Finds the relations of this database that prevent it from joining a group: a join creates all
 *	  relations of the sponsor. join_group() and preflight() look for them, before anything is
 *	  changed.
 */
#include "postgres.h"

#include "catalog/namespace.h"
#include "utils/lsyscache.h"

#include "join/worker/same_relations.h"
#include "link/dsn.h"

/* Add the relation of this name, if there is one here. */
static List *
same_add(List *same, const char *schema, const char *name)
{
	Oid namespace = get_namespace_oid(schema, true);
	Oid relation = OidIsValid(namespace) ? get_relname_relid(name, namespace) : InvalidOid;

	return OidIsValid(relation) ? lappend_oid(same, relation) : same;
}

/* Look for each relation of the other database. */
static List *
relations_compare(PGconn *conn)
{
	List *volatile same = NIL;
	PGresult *result;

	/* Tables come first, so that the error names a table and not its sequence. */
	result = rp_dsn_query(
		conn, "SELECT n.nspname, c.relname FROM pg_catalog.pg_class c"
			  " JOIN pg_catalog.pg_namespace n ON n.oid OPERATOR(pg_catalog.=) c.relnamespace"
			  " WHERE c.relkind OPERATOR(pg_catalog.=) ANY ('{r,p,v,m,f,S}')"
			  " AND c.relpersistence OPERATOR(pg_catalog.<>) 't'"
			  " AND n.nspname OPERATOR(pg_catalog.!~) '^(pg_|information_schema$|replp2p$)'"
			  " AND NOT EXISTS (SELECT FROM pg_catalog.pg_depend d"
			  "  WHERE d.classid OPERATOR(pg_catalog.=) 'pg_catalog.pg_class'::pg_catalog.regclass"
			  "  AND d.objid OPERATOR(pg_catalog.=) c.oid"
			  "  AND d.deptype OPERATOR(pg_catalog.=) 'e')"
			  " ORDER BY NOT c.relkind OPERATOR(pg_catalog.=) ANY ('{r,p}'), 1, 2");
	PG_TRY();
	{
		if (result == NULL || PQresultStatus(result) != PGRES_TUPLES_OK)
			ereport(
				ERROR, errcode(ERRCODE_CONNECTION_FAILURE),
				errmsg("could not read the list of the sponsor's tables"),
				errdetail_internal("%s", result != NULL ? PQresultErrorMessage(result)
														: PQerrorMessage(conn)),
				errhint(
					"The role for peers must be able to read pg_class, pg_namespace and pg_depend "
					"there. If it is, try again, and see the log of the sponsor's server."));
		for (int i = 0; i < PQntuples(result); i++)
			same = same_add(same, PQgetvalue(result, i, 0), PQgetvalue(result, i, 1));
	}
	PG_FINALLY();
	{
		PQclear(result);
	}
	PG_END_TRY();
	return same;
}

List *
rp_same_relations(const char *dsn)
{
	char *error = NULL;
	PGconn *conn = rp_dsn_connect(dsn, &error);
	List *volatile same = NIL;

	if (conn == NULL)
		ereport(ERROR, errcode(ERRCODE_SQLCLIENT_UNABLE_TO_ESTABLISH_SQLCONNECTION),
				errmsg("could not connect to the sponsor"), errdetail_internal("%s", error),
				errhint("Check that the sponsor's server is running."));
	PG_TRY();
	{
		same = relations_compare(conn);
	}
	PG_FINALLY();
	{
		rp_dsn_disconnect(conn);
	}
	PG_END_TRY();
	return same;
}
