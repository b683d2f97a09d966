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

#include "query/catalog.h"
#include "query/privilege_level.h"
#include "schema/roles/password.h"
#include "sequences/divide.h"
#include "transfer/list_columns.h"
#include "transfer/lists.h"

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

/* Columns: schema, name, oid, condition. */
static const char special_tables_sql[] = "SELECT * FROM replp2p._special_tables($1, $2)";

/* Columns: the row of schema_log as json, and the columns that identify it. In causal order. */
static const char schema_changes_sql[] =
	"SELECT to_json(l), encode(author_id, 'hex'), author_epoch, xid, number"
	" FROM replp2p.schema_log l"
	" WHERE NOT EXISTS (SELECT FROM replp2p.schema_states s"
	"  WHERE (s.author_id, s.author_epoch, s.xid, s.number) = (l.author_id, l.author_epoch, l.xid,"
	" l.number) AND s.state = 'ignored')"
	" ORDER BY logical_time, began_at, number";

/* Columns: schema, table, column. pg_dump keeps the order of the columns of partitions. */
static const char column_orders_sql[] =
	"SELECT n.nspname, c.relname, a.attname FROM pg_class c"
	" JOIN pg_namespace n ON n.oid = c.relnamespace"
	" JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped"
	" WHERE NOT c.relispartition AND c.relpersistence <> 't'"
	" AND c.oid IN (SELECT inhrelid FROM pg_inherits)"
	" ORDER BY c.oid, a.attnum";

/*
 * Columns: a command, the verifier for it, whether its role is adopted. The last command can be the
 * password of the first superuser, unless that is an MD5 hash.
 */
static const char roles_sql[] =
	"SELECT * FROM replp2p._role_commands($1, $2) UNION ALL"
	" SELECT format('ALTER ROLE %I PASSWORD NULL', rolname), coalesce(rolpassword, ''), false"
	" FROM pg_authid WHERE oid = 10 AND "
	"current_setting('replp2p.replicate_superuser_password')::boolean"
	" AND (rolpassword IS NULL OR rolpassword ^@ 'SCRAM-SHA-256$' AND octet_length(rolpassword) <= "
	"$2)";

/* The objects of users, and what no dump has: properties of the database, and publications. */
/* clang-format off */
static const char objects_sql[] =
	"SELECT object FROM replp2p._user_objects() UNION ALL SELECT unnest(ARRAY["
	" format('" RP_LIST_DATABASE_OPTIONS "CONNECTION LIMIT %s IS_TEMPLATE %s',"
	"  datconnlimit, datistemplate::text),"
	" format('" RP_LIST_DATABASE_COMMENT "%L', shobj_description(oid, 'pg_database'))])"
	" FROM pg_database WHERE datname = current_database()"
	" UNION ALL SELECT '" RP_LIST_PUBLICATION "' || json_build_array(pubname, NULL,"
	"  format('CREATE PUBLICATION %1$I %2$s"
	" WITH (publish = %3$L, publish_via_partition_root = %4$s);"
	" ALTER PUBLICATION %1$I OWNER TO %5$s',"
	"   pubname, CASE WHEN puballtables THEN 'FOR ALL TABLES' END,"
	"   concat_ws(',', CASE WHEN pubinsert THEN 'insert' END,"
	"    CASE WHEN pubupdate THEN 'update' END, CASE WHEN pubdelete THEN 'delete' END,"
	"    CASE WHEN pubtruncate THEN 'truncate' END), pubviaroot::text,"
	"   CASE pubowner WHEN 10 THEN 'CURRENT_USER' ELSE pubowner::regrole::text END))"
	" FROM pg_publication UNION ALL SELECT '" RP_LIST_PUBLICATION "'"
	" || json_build_array(pubname, relation, command) FROM " RP_PUBLISHED;
/* clang-format on */

/* The roles that own an object of this database. Columns: name, RpPrivilegeLevel. */
/* clang-format off */
static const char owners_sql[] =
	"SELECT rolname, " RP_PRIVILEGE_LEVEL_OF("a.oid") " FROM pg_authid a"
	" WHERE oid IN (SELECT refobjid FROM pg_shdepend JOIN pg_database d ON d.oid = dbid"
	"  WHERE deptype = 'o' AND datname = current_database())";
/* clang-format on */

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
	uint64 n = rp_catalog_run("SELECT role, pg_get_userbyid(role) FROM replp2p._needed_roles()",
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
	uint64 n = rp_catalog_run("SELECT setrole, pair FROM replp2p._role_settings()", SPI_OK_SELECT,
							  NULL, 0);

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
	RpArg args[] = {{TEXTARRAYOID, (Datum) 0, false}, rp_arg_int4(RP_MAX_VERIFIER_LENGTH)};

	role_names_check();
	args[0].value = invalid_settings();
	return rp_catalog_run(roles_sql, SPI_OK_SELECT, args, lengthof(args));
}

/* Return the query of a list. */
static const char *
list_sql(P2pCopyWhat what)
{
	switch (what)
	{
		case P2P_COPY_TABLES:
			return "SELECT * FROM replp2p._copied_tables($1, $2)";
		case P2P_COPY_SHARED_TABLES:
			return "SELECT * FROM replp2p._shared_tables()";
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
			return owners_sql;
		case P2P_COPY_USER_MAPPINGS:
			return "SELECT srvname, usename, coalesce(umoptions, '{}') FROM pg_user_mappings";
		case P2P_COPY_EXTENSION_FACTS:
			return "SELECT * FROM replp2p._extension_facts()";
		case P2P_COPY_OBJECTS:
			return objects_sql;
		case P2P_COPY_PRIVILEGES:
			return "SELECT object, acl FROM replp2p._privileges()";
		case P2P_COPY_RIGHTS:
			return "SELECT * FROM replp2p._undumped_rights()";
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

void
rp_copy_tables_lock_again(void)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	tables_lock(list_sql(P2P_COPY_TABLES), palloc0_object(P2pCopy));
	/* the query sees pg_class as the snapshot does, and the function as it is now */
	if (rp_catalog_run(
			"SELECT c.relname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
			" WHERE c.relkind = 'r' AND c.relfilenode <> 0"
			" AND c.relfilenode IS DISTINCT FROM pg_relation_filenode(c.oid)"
			" AND replp2p._is_user_table(c, n)"
			" AND NOT EXISTS (SELECT FROM replp2p.excluded_tables WHERE relation = c.oid)",
			SPI_OK_SELECT, NULL, 0) > 0)
		ereport(ERROR, errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
				errmsg("table \"%s\" was truncated, rewritten or dropped during the copy",
					   NameStr(*DatumGetName(rp_column(0, 1)))),
				errhint("The join is retried automatically."));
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
	if (rp_catalog_run(
			"SELECT c.oid, EXISTS (SELECT FROM replp2p.excluded_tables WHERE relation = c.oid)"
			" FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
			" WHERE n.nspname = $1 AND c.relname = $2 AND replp2p._is_user_table(c, n)",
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
	n = rp_catalog_run("SELECT attnum FROM replp2p._key_columns($1) ORDER BY place", SPI_OK_SELECT,
					   args, lengthof(args));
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
