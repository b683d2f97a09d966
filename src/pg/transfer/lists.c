/*
 * lists.c
 *	  The catalog queries by which a joining node learns about this database.
 *
 * The joining node requests a list by its name, and can limit it to one table. It never sends SQL.
 * The queries run as a superuser with a pinned search_path (query/catalog.h). They read only
 * system catalogs and tables of schema replp2p, so they call no code of other users.
 *
 * Each query but that of the roles has the parameters $1 and $2: the schema and the name of the
 * requested table, or NULL. list_columns.h names the columns of each.
 */
#include "postgres.h"

#include "catalog/pg_authid.h"
#include "catalog/pg_class.h"
#include "catalog/pg_type.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "storage/lmgr.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/memutils.h"

#include "membership/adopted_roles.h"
#include "query/catalog.h"
#include "query/role_power.h"
#include "schema/password.h"
#include "sequences/divide.h"
#include "tables/replicated.h"
#include "transfer/lists.h"
#include "transfer/rights.h"
#include "transfer/undumped.h"

#define FIRST_SUPERUSER CppAsString2(BOOTSTRAP_SUPERUSERID)

#define IS_OF_EXTENSION \
	"EXISTS (SELECT FROM pg_depend d WHERE d.classid = 'pg_class'::regclass" \
	"  AND d.objid = c.oid AND d.deptype = 'e')"

#define IS_EXCLUDED "EXISTS (SELECT FROM replp2p.excluded_tables e WHERE e.relation = c.oid)"

/* The index of a table's key: that of the replica identity, otherwise that of the primary key. */
#define KEY_INDEX \
	"(SELECT i.indrelid, i.indkey[0:i.indnkeyatts - 1] FROM pg_index i WHERE i.indrelid = c.oid" \
	"  AND (i.indisprimary OR i.indisreplident) AND i.indisvalid AND NOT i.indisexclusion" \
	"  ORDER BY i.indisreplident DESC LIMIT 1)"

#define SIZES \
	"pg_relation_filenode(c.oid), pg_relation_size(c.oid) / current_setting('block_size')::int," \
	" pg_table_size(c.oid)"

static const char tables_sql[] =
	"SELECT c.oid, " IS_EXCLUDED ", n.nspname, c.relname, k.columns, " SIZES ","
	" placed OR EXISTS (SELECT FROM replp2p.aside_tables a WHERE a.relation = c.oid), placed,"
	" (SELECT sha256(concat(array_agg((attrelid, attnum) ORDER BY attrelid, attnum))::bytea)"
	"  FROM pg_attribute JOIN pg_class r ON r.oid = attrelid"
	"  WHERE attisdropped AND r.relpersistence <> 't'), " IS_OF_EXTENSION ","
	" NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid"
	"  AND indisreplident AND NOT indisprimary)"
	" FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
	" LEFT JOIN LATERAL (SELECT string_agg(quote_ident(a.attname), ', '"
	" ORDER BY u.place) AS columns"
	"  FROM " KEY_INDEX " x CROSS JOIN LATERAL unnest(x.indkey) WITH ORDINALITY u (attnum, place)"
	"  JOIN pg_attribute a ON a.attrelid = x.indrelid AND a.attnum = u.attnum) k ON true"
	" CROSS JOIN LATERAL (SELECT EXISTS (SELECT FROM pg_seclabel l WHERE l.objoid = c.oid"
	" AND l.classoid = 'pg_class'::regclass"
	"  AND l.objsubid = 0 AND l.provider = 'replp2p' AND l.label LIKE 'replicas=%') AS placed) p"
	" WHERE " RP_IS_USER_TABLE " AND ($1 IS NULL OR (n.nspname = $1 AND c.relname = $2))"
	" ORDER BY n.nspname, c.relname";

/*
 * Tables of 1 MB or more in which the row of a key depends only on the transactions that changed
 * this key. A joining node can copy them from any member (join/other_donors.c). Columns: oid,
 * false, schema, name, shape, filenode, blocks, bytes.
 */
static const char shared_tables_sql[] =
	"SELECT c.oid, false, n.nspname, c.relname, s.shape || ' key ' || k.columns || ' owner ' ||"
	" pg_get_userbyid(c.relowner), " SIZES
	" FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
	" JOIN pg_index i ON i.indrelid = c.oid AND (i.indisunique OR i.indisexclusion)"
	" CROSS JOIN LATERAL (SELECT string_agg(a.attname, ',' ORDER BY u.place) AS columns,"
	"   bool_and(a.atttypid < 16384 AND a.attgenerated = '') AS plain"
	"  FROM unnest(i.indkey) WITH ORDINALITY u (attnum, place)"
	"  JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = u.attnum"
	"  WHERE u.place <= i.indnkeyatts) k"
	" CROSS JOIN LATERAL (SELECT string_agg(format('%I %s %s %s', a.attname,"
	"   format_type(a.atttypid, a.atttypmod), a.attnotnull, a.attgenerated), ','"
	" ORDER BY a.attname) AS shape"
	"  FROM pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped) s"
	" WHERE " RP_IS_USER_TABLE " AND NOT " IS_OF_EXTENSION " AND NOT " IS_EXCLUDED
	" AND pg_table_size(c.oid) >= 1024 * 1024"
	" AND i.indisvalid AND i.indimmediate AND NOT i.indisexclusion AND k.plain"
	" AND i.indisprimary AND (c.relreplident = 'd' OR i.indisreplident)"
	" AND NOT EXISTS (SELECT FROM pg_index o WHERE o.indrelid = c.oid"
	" AND o.indexrelid <> i.indexrelid"
	"  AND (o.indisunique OR o.indisexclusion))"
	" AND NOT EXISTS (SELECT FROM replp2p.displaced_rows d WHERE d.relation = c.oid)"
	" AND NOT EXISTS (SELECT FROM replp2p.get_table_handlers() h"
	"  WHERE h.schema_name = n.nspname AND h.table_name = c.relname)";

/* Returns a row if this node has failed transactions, or has skipped changes. */
const char *const rp_copy_missing_changes =
	"SELECT true WHERE EXISTS (SELECT FROM replp2p.failed_transactions)"
	" OR EXISTS (SELECT FROM replp2p.skipped_changes)"
	" OR EXISTS (SELECT FROM replp2p.conflict_history WHERE resolution = 'skipped')";

/* The members from which a joining node can copy tables. Columns: id, name, dsn. */
static const char members_sql[] =
	"SELECT encode(node_id, 'hex'), node_name, dsn FROM replp2p.members"
	" WHERE status = 'admitted' AND slot > 0 AND role <> 'relay'";

/* Columns: id, epoch, last seq, whether this node is done with the member. */
static const char left_members_sql[] =
	"SELECT encode(node_id, 'hex'), epoch, CASE WHEN is_done THEN applied_seq ELSE left_seq END,"
	" is_done FROM replp2p.members WHERE is_done OR (status = 'left' AND left_seq IS NOT NULL)";

static const char handlers_sql[] =
	"SELECT author_id, author_epoch, serial, schema_name, table_name, coalesce(column_name, ''),"
	" setting,"
	" coalesce(function_name, ''), coalesce(seq, 0), coalesce(stamp, 0), settled, table_owner"
	" FROM replp2p.get_table_handlers()";

/*
 * All sequences but our own. Columns: oid, schema, name. The joining node gets
 * other columns: sequences_put.
 */
static const char sequences_sql[] = "SELECT c.oid, n.nspname, c.relname FROM pg_class c"
									" JOIN pg_namespace n ON n.oid = c.relnamespace"
									" WHERE " RP_IS_USER_SEQUENCE;

/* The tables of replp2p that a joining node needs. Columns: schema, name, oid, condition. */
static const char special_tables_sql[] =
	"SELECT n.nspname, c.relname, c.oid, CASE WHEN d.ours"
	"  THEN 'WHERE EXISTS (SELECT FROM pg_catalog.pg_class k WHERE k.oid = relation)'"
	" WHEN c.oid = 'replp2p.table_changes'::regclass THEN 'WHERE change <> ''w'''"
	" WHEN c.oid = 'replp2p.schema_states'::regclass THEN 'WHERE state <> ''ignored'''"
	"  ELSE '' END"
	" FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
	" CROSS JOIN LATERAL (SELECT c.oid IN ('replp2p.displaced_rows'::regclass,"
	"  'replp2p.displacing_rows'::regclass, 'replp2p.sibling_rows'::regclass,"
	"  'replp2p.sequence_marks'::regclass,"
	"  'replp2p.truncated_tables'::regclass, 'replp2p.doubted_tables'::regclass) AS ours) d"
	" WHERE (c.oid IN ('replp2p.membership'::regclass, 'replp2p.handler_changes'::regclass,"
	"  'replp2p.table_changes'::regclass, 'replp2p.schema_states'::regclass,"
	"  'replp2p.schema_log'::regclass, 'replp2p.role_generations'::regclass,"
	"  'replp2p.forgotten_seqs'::regclass, 'replp2p.renamed_schemas'::regclass)"
	"  OR d.ours) AND ($1 IS NULL OR (n.nspname = $1 AND c.relname = $2))"
	" ORDER BY n.nspname, c.relname";

/* Columns: the row of schema_log as json, and the columns that identify it. In causal order. */
static const char schema_changes_sql[] =
	"SELECT to_json(l), encode(author_id, 'hex'), author_epoch, xid, number"
	" FROM replp2p.schema_log l"
	" WHERE NOT EXISTS (SELECT FROM replp2p.schema_states s WHERE s.state <> 'applied'"
	"  AND (s.author_id, s.author_epoch, s.xid, s.number) = (l.author_id, l.author_epoch, l.xid,"
	" l.number))"
	" ORDER BY logical_time, began_at, number";

/* Columns: schema, table, column. pg_dump keeps the order of the columns of partitions. */
static const char column_orders_sql[] =
	"SELECT n.nspname, c.relname, a.attname FROM pg_class c"
	" JOIN pg_namespace n ON n.oid = c.relnamespace"
	" JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped"
	" WHERE NOT c.relispartition AND c.relpersistence <> 't'"
	" AND c.oid IN (SELECT inhrelid FROM pg_inherits)"
	" ORDER BY c.oid, a.attnum";

#define VERIFIER_LIMIT CppAsString2(RP_MAX_VERIFIER_LENGTH)
#define ADOPTED_ROLES "SELECT role FROM needed WHERE " RP_IS_ADOPTED("role")

/* The settings of this database and of its adopted roles, as "name=value" in the column pair. */
#define SETTINGS \
	"pg_db_role_setting, unnest(setconfig) pair" \
	" WHERE (setrole IN (" ADOPTED_ROLES ") AND setdatabase IN (0, " RP_THIS_DATABASE ")" \
	"  OR setrole = 0 AND setdatabase = " RP_THIS_DATABASE ")"

/*
 * Columns: a command, the SCRAM verifier for its PASSWORD NULL or '', whether its role is adopted.
 * Any user can make the database need a role, by a GRANT. So a role that is not adopted is only
 * named. A grantor gets its ADMIN OPTION first. MD5 passwords are left out, and so are
 * settings that are specific to this server, or are in the array $1.
 */
static const char roles_sql[] = RP_WITH_NEEDED_ROLES
	", ours AS (" ADOPTED_ROLES ") SELECT command, verifier, adopted FROM ("
	" SELECT 1 AS step, format('ALTER ROLE %I %sSUPERUSER %sCREATEDB %sCREATEROLE %sINHERIT'"
	"   || ' %sLOGIN %sREPLICATION %sBYPASSRLS CONNECTION LIMIT %s%s%s', rolname,"
	"   CASE WHEN NOT rolsuper THEN 'NO' END, CASE WHEN NOT rolcreatedb THEN 'NO' END,"
	"   CASE WHEN NOT rolcreaterole THEN 'NO' END, CASE WHEN NOT rolinherit THEN 'NO' END,"
	"   CASE WHEN NOT rolcanlogin THEN 'NO' END, CASE WHEN NOT rolreplication THEN 'NO' END,"
	"   CASE WHEN NOT rolbypassrls THEN 'NO' END,"
	"   rolconnlimit, ' VALID UNTIL ' || quote_literal(to_json(rolvaliduntil) #>> '{}'),"
	"   CASE WHEN coalesce(rolpassword, '') NOT LIKE 'md5%' THEN ' PASSWORD NULL' END) AS command,"
	/* some server versions accept further separators or empty fields, or a longer verifier */
	"  CASE WHEN rolpassword ~ '^[$]*SCRAM-SHA-256([$:]+[^$:]+){4}'"
	"   AND octet_length(rolpassword) <= " VERIFIER_LIMIT " THEN"
	"   regexp_replace(ltrim(rolpassword, '$'), '([$:])[$:]+', '\\1', 'g')"
	" ELSE '' END AS verifier, true AS adopted,"
	"  NULL::bigint AS turn FROM pg_authid a JOIN ours ON a.oid = role"
	" UNION ALL SELECT 1, format('ALTER ROLE %s', role::regrole), '', false, NULL"
	"  FROM (TABLE needed EXCEPT TABLE ours) others"
	" UNION ALL SELECT 2, format('GRANT %s TO %s%s%s', roleid::regrole, member::regrole,"
	"   CASE WHEN admin_option THEN ' WITH ADMIN OPTION' END,"
	/* PostgreSQL 16 has added two options */
	"   CASE WHEN admin_option THEN ',' ELSE ' WITH' END || ' INHERIT ' || (to_json(m) ->>"
	" 'inherit_option')"
	"    || ', SET ' || (to_json(m) ->> 'set_option')"
	/* and since then, only the grantor can revoke a membership */
	"    || CASE WHEN grantor IN (TABLE ours) THEN ' GRANTED BY ' || grantor::regrole ELSE '' END),"
	"  '', false, CASE WHEN admin_option THEN coalesce((to_json(m) ->> 'oid')::bigint, 0) END"
	"  FROM pg_auth_members m WHERE member IN (TABLE ours)"
	"   OR (roleid IN (TABLE ours) AND pg_get_userbyid(member) ~ '^pg_')"
	" UNION ALL SELECT 3, format('ALTER DATABASE d OWNER TO %s', datdba::regrole), '', false, NULL"
	"  FROM pg_database WHERE datname = current_database()"
	"  AND (datdba IN (TABLE needed) OR pg_get_userbyid(datdba) ^@ 'pg_')"
	/* the first superuser can have another name on each server */
	" UNION ALL SELECT 3, 'ALTER DATABASE d OWNER TO CURRENT_USER', '', false, NULL"
	"  FROM pg_database WHERE datname = current_database() AND datdba = " FIRST_SUPERUSER
	" UNION ALL SELECT 4, 'REVOKE ALL ON DATABASE d FROM PUBLIC', '', false, NULL"
	"  FROM pg_database WHERE datname = current_database() AND datacl IS NOT NULL"
	" UNION ALL SELECT 5, format('GRANT %s ON DATABASE d TO %s%s%s', privilege_type,"
	"   CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END,"
	"   CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END,"
	"   CASE WHEN grantor <> datdba THEN ' GRANTED BY ' || grantor::regrole END), '', false,"
	"  NULL FROM pg_database, aclexplode(datacl) WHERE datname = current_database()"
	"  AND (grantee = 0 OR grantee IN (TABLE needed) OR grantee::regrole::text LIKE 'pg\\_%')"
	" UNION ALL SELECT 6, format('ALTER %s SET %s TO %L', CASE WHEN setrole = 0 THEN 'DATABASE d'"
	"    ELSE 'ROLE ' || setrole::regrole || CASE WHEN setdatabase = 0 THEN ''"
	" ELSE ' IN DATABASE d' END END,"
	/* the parser would truncate one long identifier */
	"   (SELECT string_agg(quote_ident(part), '.') FROM string_to_table(name, '.') part),"
	"   substr(pair, length(name) + 2)), '', false, NULL"
	/* OFFSET keeps invalid texts away from functions that would fail on them */
	"  FROM (SELECT setrole, setdatabase, pair FROM " SETTINGS " AND pair <> ALL ($1) OFFSET 0) s,"
	"  split_part(pair, '=', 1) name"
	"  WHERE name !~ '^replp2p[.](?!generation$)|_libraries$|_tablespaces?$') commands"
	" ORDER BY step, turn, command";

/*
 * Return whether a text of a shared catalog is valid in this database. It has the encoding of the
 * database in which it was stored.
 */
static bool
text_is_valid(const char *text)
{
	return pg_verifymbstr(text, (int) strlen(text), true);
}

/* ERROR if the name of a role that this database needs is not valid here. */
static void
role_names_check(void)
{
	uint64 n = rp_catalog_run(RP_WITH_NEEDED_ROLES "SELECT role, pg_get_userbyid(role) FROM needed",
							  SPI_OK_SELECT, NULL, 0);

	for (uint64 i = 0; i < n; i++)
	{
		if (!text_is_valid(NameStr(*DatumGetName(rp_column(i, 2)))))
			ereport(ERROR, errcode(ERRCODE_CHARACTER_NOT_IN_REPERTOIRE),
					errmsg("role with OID %u must be renamed, because its name is not valid in "
						   "encoding \"%s\"",
						   DatumGetObjectId(rp_column(i, 1)), GetDatabaseEncodingName()),
					errhint("Connect to the database in which the role was created, and give it an "
							"ASCII name with ALTER ROLE ... RENAME TO."));
	}
}

/* Return the settings that are not valid here as an array, with a WARNING for each. */
static Datum
invalid_settings(void)
{
	ArrayBuildState *invalid = initArrayResult(TEXTOID, CurrentMemoryContext, false);
	uint64 n = rp_catalog_run(RP_WITH_NEEDED_ROLES "SELECT setrole, pair FROM " SETTINGS,
							  SPI_OK_SELECT, NULL, 0);

	for (uint64 i = 0; i < n; i++)
	{
		Oid role = DatumGetObjectId(rp_column(i, 1));

		if (text_is_valid(TextDatumGetCString(rp_column(i, 2))))
			continue;
		(void) accumArrayResult(invalid, rp_column(i, 2), false, TEXTOID, CurrentMemoryContext);
		ereport(WARNING, errcode(ERRCODE_CHARACTER_NOT_IN_REPERTOIRE),
				OidIsValid(role) ? errmsg("the join ignores a setting of role \"%s\"",
										  GetUserNameFromId(role, false))
								 : errmsg("the join ignores a setting of the database"),
				errdetail("The setting is not valid in encoding \"%s\".",
						  GetDatabaseEncodingName()),
				errhint("Set it again while you are connected to this database."));
	}
	return makeArrayResult(invalid, CurrentMemoryContext);
}

uint64
rp_copy_roles(void)
{
	RpArg invalid = {TEXTARRAYOID, (Datum) 0, false};

	role_names_check();
	invalid.value = invalid_settings();
	return rp_catalog_run(roles_sql, SPI_OK_SELECT, &invalid, 1);
}

/* Return the query of a list. */
static const char *
list_sql(P2pCopyWhat what)
{
	switch (what)
	{
		case P2P_COPY_TABLES:
			return tables_sql;
		case P2P_COPY_SHARED_TABLES:
			return shared_tables_sql;
		case P2P_COPY_MISSING_CHANGES:
			return rp_copy_missing_changes;
		case P2P_COPY_MEMBERS:
			return members_sql;
		case P2P_COPY_LEFT_MEMBERS:
			return left_members_sql;
		case P2P_COPY_HANDLERS:
			return handlers_sql;
		case P2P_COPY_SEQUENCES:
			return sequences_sql;
		case P2P_COPY_SPECIAL_TABLES:
			return special_tables_sql;
		case P2P_COPY_SCHEMA_CHANGES:
			return schema_changes_sql;
		case P2P_COPY_ROLES:
			return roles_sql;
		case P2P_COPY_COLUMN_ORDERS:
			return column_orders_sql;
		case P2P_COPY_OWNERS:
			return "SELECT rolname, " RP_POWER_OF(
				"a.oid") " FROM pg_authid a WHERE oid IN (SELECT refobjid"
						 " FROM pg_shdepend WHERE deptype = 'o' AND dbid = " RP_THIS_DATABASE ")";
		case P2P_COPY_USER_MAPPINGS:
			return "SELECT srvname, usename, coalesce(umoptions, '{}') FROM pg_user_mappings";
		case P2P_COPY_EXTENSION_FACTS:
			return rp_extension_facts;
		case P2P_COPY_RIGHTS:
			return rp_rights_sql;
		default:
			elog(ERROR, "request %d is not for a list", (int) what);
	}
}

/* Run a query. Returns the number of rows, which are in SPI_tuptable. Needs an open catalog. */
static uint64
query_run(const char *sql, const char *schema, const char *table)
{
	RpArg args[] = {
		rp_arg_text(schema != NULL && schema[0] != '\0' ? schema : NULL),
		rp_arg_text(schema != NULL && schema[0] != '\0' ? table : NULL),
	};

	return rp_catalog_run(sql, SPI_OK_SELECT, args, lengthof(args));
}

/* Lock the tables of a list, except those with true in the second column. Needs an open catalog. */
static void
tables_lock(const char *sql, const P2pCopy *copy)
{
	uint64 n = query_run(sql, copy->schema, copy->table);
	Oid *relations = palloc(sizeof(Oid) * n + 1);
	uint64 nrelations = 0;

	for (uint64 i = 0; i < n; i++)
	{
		if (!DatumGetBool(rp_column(i, 2)))
			relations[nrelations++] = DatumGetObjectId(rp_column(i, 1));
	}
	for (uint64 i = 0; i < nrelations; i++)
		LockRelationOid(relations[i], AccessShareLock);
}

/* Send the state of a sequence: last_value and is_called. */
static void
sequence_put(RpCopyAnswer *answer, Oid relid)
{
	int64 last;
	bool called;

	rp_sequence_state(relid, &last, &called);
	rp_answer_put_value(answer, psprintf(INT64_FORMAT, last));
	rp_answer_put_value(answer, called ? "t" : "f");
}

/* Send the list of sequences: schema, name, last_value, is_called. */
static void
sequences_put(RpCopyAnswer *answer, const SPITupleTable *sequences, uint64 n)
{
	rp_answer_put_u32(answer, 4);
	for (uint64 i = 0; i < n; i++)
	{
		bool isnull;
		Oid relid =
			DatumGetObjectId(SPI_getbinval(sequences->vals[i], sequences->tupdesc, 1, &isnull));

		rp_answer_put_value(answer, SPI_getvalue(sequences->vals[i], sequences->tupdesc, 2));
		rp_answer_put_value(answer, SPI_getvalue(sequences->vals[i], sequences->tupdesc, 3));
		sequence_put(answer, relid);
	}
}

/* Send the rows of a query. */
static void
rows_put(RpCopyAnswer *answer, const SPITupleTable *rows, uint64 n)
{
	int ncolumns = rows->tupdesc->natts;

	rp_answer_put_u32(answer, (uint32) ncolumns);
	for (uint64 i = 0; i < n; i++)
	{
		for (int column = 1; column <= ncolumns; column++)
			rp_answer_put_value(answer, SPI_getvalue(rows->vals[i], rows->tupdesc, column));
	}
}

void
rp_copy_list(RpCopyAnswer *answer, const P2pCopy *copy, bool lock)
{
	const char *sql = list_sql(copy->what);
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	if (lock)
		tables_lock(sql, copy);
	n = copy->what == P2P_COPY_ROLES ? rp_copy_roles() : query_run(sql, copy->schema, copy->table);
	if (copy->what == P2P_COPY_SEQUENCES)
		sequences_put(answer, SPI_tuptable, n);
	else
		rows_put(answer, SPI_tuptable, n);
	rp_catalog_close(&catalog);
}

Oid
rp_copy_replicated_table(const char *schema, const char *table, bool *excluded)
{
	RpArg args[] = {rp_arg_text(schema), rp_arg_text(table)};
	RpCatalog catalog;
	Oid relid = InvalidOid;

	*excluded = false;
	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT c.oid, " IS_EXCLUDED
					   " FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
					   " WHERE n.nspname = $1 AND c.relname = $2 AND " RP_IS_USER_TABLE,
					   SPI_OK_SELECT, args, lengthof(args)) == 1)
	{
		*excluded = DatumGetBool(rp_column(0, 2));
		if (!*excluded)
			relid = DatumGetObjectId(rp_column(0, 1));
	}
	rp_catalog_close(&catalog);
	return relid;
}

List *
rp_copy_key(Oid relid)
{
	MemoryContext context = CurrentMemoryContext;
	RpArg args[] = {rp_arg_oid(relid)};
	RpCatalog catalog;
	List *columns = NIL;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT u.attnum FROM pg_class c CROSS JOIN LATERAL " KEY_INDEX " x"
					   " CROSS JOIN LATERAL unnest(x.indkey) WITH ORDINALITY u (attnum, place)"
					   " WHERE c.oid = $1 ORDER BY u.place",
					   SPI_OK_SELECT, args, lengthof(args));
	for (uint64 i = 0; i < n; i++)
	{
		MemoryContext old = MemoryContextSwitchTo(context);

		columns = lappend_int(columns, DatumGetInt16(rp_column(i, 1)));
		MemoryContextSwitchTo(old);
	}
	rp_catalog_close(&catalog);
	return columns;
}

bool
rp_copy_special_table(const char *schema, const char *table, Oid *relid, char **condition)
{
	MemoryContext context = CurrentMemoryContext;
	RpCatalog catalog;
	bool found;

	rp_catalog_open(&catalog);
	found = schema[0] != '\0' && query_run(special_tables_sql, schema, table) == 1;
	if (found)
	{
		*relid = DatumGetObjectId(rp_column(0, 3));
		*condition = MemoryContextStrdup(context, TextDatumGetCString(rp_column(0, 4)));
	}
	rp_catalog_close(&catalog);
	return found;
}

Oid
rp_copy_materialized_view(const char *schema, const char *name)
{
	RpArg args[] = {rp_arg_text(schema), rp_arg_text(name)};

	return atooid(rp_catalog_text("SELECT coalesce(max(c.oid), 0)::text"
								  " FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
								  " WHERE nspname = $1 AND relname = $2 AND relkind = 'm'",
								  args, lengthof(args)));
}
