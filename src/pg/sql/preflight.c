/*
 * preflight.c
 *	  preflight(dsn): before a node is created, find what would prevent this database from being
 *	  one, or prevent peers from reaching it.
 *
 * The checks are in a table. A check that finds nothing returns one row with status OK. Otherwise
 * it returns one row for each finding, and the hint says what to do.
 *
 *	  CRITICAL	create_group() or join_group() would fail, or the node would not work.
 *	  WARNING	The node works, but perhaps not as the user expects.
 *	  OK		Nothing to do. The row may still say something that is good to know.
 *
 * If the dsn leads to another database, that is taken for the sponsor of a join, and further checks
 * compare the two (join/worker/fit.c, join_needs.c).
 *
 * preflight() writes nothing. So it can run on a server in production, in a read-only transaction,
 * and on a server that has not preloaded the library.
 *
 * health() is the counterpart for a running node.
 */
#include "postgres.h"

#include <stdarg.h>
#include <sys/stat.h>
#include <unistd.h>

#include "access/xact.h"
#include "access/xlog.h"
#include "fmgr.h"
#include "lib/stringinfo.h"
#include "mb/pg_wchar.h"
#include "miscadmin.h"
#include "postmaster/bgworker_internals.h"
#include "replication/slot.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"

#include "guard/large_objects.h"
#include "health/checks.h"
#include "join/worker/fit.h"
#include "join/worker/same_relations.h"
#include "link/dsn.h"
#include "link/linkage.h"
#include "membership/adopted_roles.h"
#include "node/identity.h"
#include "node/lifecycle/prerequisites.h"
#include "node/shmem.h"
#include "query/catalog.h"
#include "query/search_path.h"
#include "rights/table_role.h"
#include "schema/send/key_index.h"
#include "schema/send/refusals.h"
#include "server/compat_decoding.h"
#include "server/compat_origins.h"
#include "sql/join_needs.h"
#include "support/directory.h"
#include "support/settings.h"
#include "tables/local_extensions.h"
#include "tables/replicated.h"
#include "tables/tables.h"
#include "tables/subscribed.h"
#include "transfer/dump.h"

PG_FUNCTION_INFO_V1(rp_preflight);

/* What a node needs from the server. */
#define ORIGINS_PER_NODE 3 /* recommended, for a small group: one for each member */
#define ORIGINS_MIN 2      /* required, for the smallest group */
/* Age from which running transactions are reported: creating the slot waits for them. */
#define OLD_TRANSACTION "1 minute"
/* Names that a finding lists. */
#define MAX_NAMES 5

typedef struct Preflight
{
	RpFindings out;
	const char *dsn;  /* NULL: none given */
	int nodes;        /* nodes in this cluster, without this database's */
	bool is_node;     /* this database is a node already */
	RpDsnProbe probe; /* of the dsn */
	bool joins;       /* the dsn leads to a sponsor, and the next two fields are set */
	RpFit fit;
	RpSponsorSize size;
} Preflight;

typedef struct PreflightCheck
{
	const char *name;
	void (*run)(Preflight *p);
	const char *fine; /* detail when it finds nothing */
	bool of_join;     /* it runs only if the dsn leads to a sponsor */
} PreflightCheck;

static void check_preload(Preflight *p);
static void check_primary(Preflight *p);
static void check_read_only(Preflight *p);
static void check_wal_level(Preflight *p);
static void check_workers(Preflight *p);
static void check_connections(Preflight *p);
static void check_slots(Preflight *p);
static void check_origins(Preflight *p);
static void check_slot_limits(Preflight *p);
static void check_databases(Preflight *p);
static void check_node(Preflight *p);
static void check_data_folder(Preflight *p);
static void check_encoding(Preflight *p);
static void check_tables(Preflight *p);
static void check_unique_keys(Preflight *p);
static void check_triggers(Preflight *p);
static void check_expressions(Preflight *p);
static void check_code_owners(Preflight *p);
static void check_roles(Preflight *p);
static void check_large_objects(Preflight *p);
static void check_extensions(Preflight *p);
static void check_publications(Preflight *p);
static void check_prepared(Preflight *p);
static void check_transactions(Preflight *p);
static void check_dump(Preflight *p);
static void check_dsn(Preflight *p);
static void check_locale(Preflight *p);
static void check_versions(Preflight *p);
static void check_locks(Preflight *p);
static void check_disk(Preflight *p);
static void check_sponsor(Preflight *p);

static const PreflightCheck checks[] = {
	{"preload", check_preload, "replp2p is in shared_preload_libraries"},
	{"primary", check_primary, "this server is a primary"},
	{"read_only", check_read_only, "transactions may write"},
	{"wal_level", check_wal_level, "wal_level is " RP_WAL_LEVEL_NAME " or more"},
	{"max_worker_processes", check_workers, "there are enough worker processes"},
	{"max_connections", check_connections, "there are enough connections"},
	{"max_replication_slots", check_slots, "there is a free replication slot"},
	{"replication_origins", check_origins, "there are enough replication origins"},
	{"slot_limits", check_slot_limits, "the server never invalidates a replication slot"},
	{"max_databases", check_databases, "the server has room for one more node"},
	{"node", check_node, "this database is not a node yet"},
	{"data_folder", check_data_folder, "the server can write logs and keys to the data directory"},
	{"encoding", check_encoding, "the database has a defined encoding"},
	{"tables", check_tables, "all tables are replicated, and have a key"},
	{"unique_keys", check_unique_keys, "no table has a second unique key"},
	{"triggers", check_triggers, "every trigger that is enabled for replication fires"},
	{"search_path", check_expressions,
	 "no function in an index or generated column relies on search_path"},
	{"code_owners", check_code_owners, "no table of a superuser uses code of an ordinary role"},
	{"roles", check_roles, "no role that the database needs is left out of replication"},
	{"large_objects", check_large_objects, "there are no large objects"},
	{"extensions", check_extensions, "no extension is known to need care"},
	{"publications", check_publications, "no publication contains tables of replp2p"},
	{"prepared_transactions", check_prepared, "there are no prepared transactions"},
	{"running_transactions", check_transactions, "no transaction has been open for long"},
	{"pg_dump", check_dump, "other nodes can join by this one"},
	{"dsn", check_dsn, "a peer can connect with it and call replp2p.exchange"},
	{"locale", check_locale, "the sponsor has the same encoding and locale", true},
	{"versions", check_versions, "no extension or collation is known to differ from the sponsor's",
	 true},
	{"max_locks_per_transaction", check_locks, "there are enough locks for a join", true},
	{"disk_space", check_disk, "the disk has room for the copy", true},
	{"sponsor", check_sponsor, "the sponsor has enough locks, connections and origins", true},
};

/* Find out where the dsn leads, and what a join by that database would need. */
static void
dsn_examine(Preflight *p)
{
	rp_dsn_probe(p->dsn, &p->probe);
	/* no node joins by a spoke, so such a dsn is meant for this database */
	if (p->probe.fault == RP_DSN_FINE && !p->probe.here && rp_dsn_is_spoke(p->dsn))
		p->probe.fault = RP_DSN_ELSEWHERE;
	if (p->is_node)
		return;
	rp_dsn_judge_sponsor(&p->probe);
	p->joins = p->probe.fault == RP_DSN_FINE && !p->probe.here;
	if (p->joins)
		rp_fit_read(p->dsn, &p->fit, &p->size);
}

/* Set nodes and is_node. */
static void
nodes_count(Preflight *p)
{
	p->nodes = 0;
	p->is_node = false;
	if (rp_shared == NULL)
		return;
	LWLockAcquire(&rp_shared->lock, LW_SHARED);
	for (int i = 0; i < rp_shared->max_nodes; i++)
	{
		RpNode *node = &rp_shared->nodes[i];

		if (!node->in_use)
			continue;
		if (node->dboid == MyDatabaseId)
			p->is_node = true;
		else
			p->nodes++;
	}
	LWLockRelease(&rp_shared->lock);
}

/* SQL: preflight(dsn text) -> rows of (check_name, status, detail, hint). */
Datum
rp_preflight(PG_FUNCTION_ARGS)
{
	Preflight p = {0};

	p.dsn = PG_ARGISNULL(0) ? NULL : text_to_cstring(PG_GETARG_TEXT_PP(0));
	/* The server connects as its operating system user, so only a superuser may name a target. */
	if (p.dsn != NULL && !superuser())
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("must be superuser to check a dsn"),
				errhint("Call replp2p.preflight() without an argument."));
	rp_row_begin(&p.out.row, fcinfo);
	nodes_count(&p);
	if (p.dsn != NULL)
		dsn_examine(&p);
	for (size_t i = 0; i < lengthof(checks); i++)
	{
		if ((checks[i].run == check_dsn && p.dsn == NULL) || (checks[i].of_join && !p.joins) ||
			(checks[i].run == check_dump && !superuser()))
			continue;
		CHECK_FOR_INTERRUPTS();
		p.out.check = checks[i].name;
		p.out.found = 0;
		checks[i].run(&p);
		if (p.out.found == 0)
			rp_findings_put(&p.out, OK_STATUS, checks[i].fine, NULL);
	}
	return (Datum) 0;
}

static void
check_preload(Preflight *p)
{
	if (rp_shared == NULL)
		rp_finding(&p->out, CRITICAL_STATUS,
				   "Add replp2p to shared_preload_libraries and restart the server.",
				   "replp2p is not loaded at server start");
}

static void
check_primary(Preflight *p)
{
	if (RecoveryInProgress())
		rp_finding(&p->out, CRITICAL_STATUS, "Use the primary of this standby.",
				   "this server is a standby");
}

static void
check_read_only(Preflight *p)
{
	if (DefaultXactReadOnly)
		rp_finding(&p->out, WARNING_STATUS,
				   "Call replp2p.create_group() or replp2p.join_group() in a transaction that "
				   "begins with BEGIN READ WRITE.",
				   "default_transaction_read_only is on");
}

static void
check_wal_level(Preflight *p)
{
	if (wal_level < RP_WAL_LEVEL)
		rp_finding(&p->out, CRITICAL_STATUS,
				   "Set wal_level = " RP_WAL_LEVEL_NAME " and restart the server.",
				   "wal_level is %s", wal_level == WAL_LEVEL_REPLICA ? "replica" : "minimal");
}

/*
 * Required are our launcher, the workers of all nodes, and the server's logical replication
 * launcher. Recommended are max_parallel_workers more, for parallel queries.
 */
static void
check_workers(Preflight *p)
{
	int needed = rp_workers_needed(p->nodes + 1);

	if (max_worker_processes < needed)
		rp_finding(&p->out, CRITICAL_STATUS,
				   psprintf("Set max_worker_processes to %d or more and restart the server.",
							needed + max_parallel_workers),
				   "max_worker_processes is %d, and %d are needed", max_worker_processes, needed);
	else if (max_worker_processes < needed + max_parallel_workers)
		rp_finding(&p->out, WARNING_STATUS,
				   psprintf("Set max_worker_processes to %d or more and restart the server.",
							needed + max_parallel_workers),
				   "max_worker_processes is %d, and nodes need %d of them: too few remain for "
				   "max_parallel_workers (%d)",
				   max_worker_processes, needed, max_parallel_workers);
}

/* Return the number of rows of a view in pg_catalog. */
static int
rows_count(const char *view)
{
	RpCatalog catalog;
	int n;

	rp_catalog_open(&catalog);
	rp_catalog_run(psprintf("SELECT count(*)::integer FROM pg_catalog.%s", view), SPI_OK_SELECT,
				   NULL, 0);
	n = DatumGetInt32(rp_column(0, 1));
	rp_catalog_close(&catalog);
	return n;
}

static void
check_connections(Preflight *p)
{
	rp_find_connections(&p->out, (int) p->size.members);
}

static void
check_slots(Preflight *p)
{
	if (!p->is_node && rows_count("pg_replication_slots") >= max_replication_slots)
		rp_finding(&p->out, CRITICAL_STATUS,
				   psprintf("Set max_replication_slots to %d or more and restart the server.",
							max_replication_slots + 1),
				   "all %d replication slots are in use", max_replication_slots);
}

static void
check_origins(Preflight *p)
{
	int origins = p->is_node ? 0 : rows_count("pg_replication_origin_status");
	int required = origins + Max(ORIGINS_MIN, (int) p->size.members + 1);
	int recommended = Max(required, origins + ORIGINS_PER_NODE);

	if (!p->is_node && recommended > rp_max_origins)
		rp_finding(&p->out, required > rp_max_origins ? CRITICAL_STATUS : WARNING_STATUS,
				   psprintf("Set " RP_ORIGINS_SETTING " to %d or more and restart the server.",
							recommended),
				   "%d of %d replication origins are in use; a node needs one for each member",
				   origins, rp_max_origins);
}

static void
check_slot_limits(Preflight *p)
{
	rp_find_slot_limits(&p->out);
}

static void
check_databases(Preflight *p)
{
	if (rp_shared != NULL && !p->is_node && p->nodes >= rp_shared->max_nodes)
		rp_finding(&p->out, CRITICAL_STATUS,
				   psprintf("Set replp2p.max_databases to %d or more and restart the server.",
							p->nodes + 1),
				   "limit of %d databases reached (replp2p.max_databases)", rp_shared->max_nodes);
}

static void
check_node(Preflight *p)
{
	RpCatalog catalog;

	rp_catalog_open(&catalog);
	if (rp_catalog_run("SELECT node_name, group_name, status, system_identifier, database_oid"
					   " FROM replp2p.local_node",
					   SPI_OK_SELECT, NULL, 0) > 0 &&
		((uint64) DatumGetInt64(rp_column(0, 4)) != GetSystemIdentifier() ||
		 DatumGetObjectId(rp_column(0, 5)) != MyDatabaseId))
		rp_finding(&p->out, CRITICAL_STATUS,
				   "Run DROP EXTENSION replp2p and CREATE EXTENSION replp2p in this database.",
				   "this database is a clone of node \"%s\", not a node",
				   NameStr(*DatumGetName(rp_column(0, 1))));
	else if (SPI_processed > 0 && !rp_identity_exists(MyDatabaseId))
		rp_finding(&p->out, CRITICAL_STATUS,
				   "Restore the file from a backup of this data directory. If this server is a "
				   "promoted standby, save what only it has, run DROP EXTENSION replp2p and "
				   "CREATE EXTENSION replp2p, and join with an empty database.",
				   "the tables of this database belong to node \"%s\", but the key file of that "
				   "node is missing",
				   NameStr(*DatumGetName(rp_column(0, 1))));
	else if (SPI_processed > 0)
		rp_finding(&p->out, OK_STATUS, "To leave the group, call replp2p.leave_group().",
				   "this database is already node \"%s\" of group \"%s\"; its status is %s",
				   NameStr(*DatumGetName(rp_column(0, 1))), NameStr(*DatumGetName(rp_column(0, 2))),
				   TextDatumGetCString(rp_column(0, 3)));
	else if (p->is_node)
		rp_finding(&p->out, WARNING_STATUS,
				   "Wait a few seconds. If this continues, see the server log.",
				   "a former node of this database is still being removed");
	rp_catalog_close(&catalog);
}

/* Can the server write the node's folder? Creates nothing: create_group and join_group do that. */
static void
check_data_folder(Preflight *p)
{
	struct stat st;

	if (rp_log_directory[0] != '\0' && access(rp_log_directory, R_OK | W_OK | X_OK) != 0)
		rp_finding(&p->out, CRITICAL_STATUS,
				   "Create this directory for the server's user, or reset replp2p.log_directory.",
				   "replp2p.log_directory is \"%s\", which is not writable: %m", rp_log_directory);
	if (access(DataDir, R_OK | W_OK | X_OK) != 0)
		rp_finding(&p->out, CRITICAL_STATUS,
				   "Make sure that the server's user owns the data directory.",
				   "the data directory is not writable");
	else if (stat(RP_DIRECTORY, &st) != 0)
	{
		if (errno != ENOENT)
			rp_finding(&p->out, CRITICAL_STATUS, "Check the permissions of the data directory.",
					   "folder \"%s\" of the data directory cannot be read", RP_DIRECTORY);
	}
	else if (!S_ISDIR(st.st_mode) || access(RP_DIRECTORY, R_OK | W_OK | X_OK) != 0)
		rp_finding(&p->out, CRITICAL_STATUS,
				   "Make sure that it is a folder that the server's user can write.",
				   "\"%s\" in the data directory is not usable", RP_DIRECTORY);
}

static void
check_encoding(Preflight *p)
{
	if (GetDatabaseEncoding() == PG_SQL_ASCII)
		rp_finding(&p->out, WARNING_STATUS, "Use a database with ENCODING 'UTF8'.",
				   "the encoding is SQL_ASCII: nodes cannot convert texts to other encodings");
}

/*
 * Report a finding if a query returns rows. from: a query with one column, "name". The finding's
 * detail consists of the number of rows, the text in what, and up to five names.
 */
static void
names_check(Preflight *p, const char *from, const char *status, const char *what, const char *hint)
{
	RpCatalog catalog;
	int64 n;

	rp_catalog_open(&catalog);
	rp_catalog_run(psprintf("SELECT count(*), coalesce(string_agg(name, ', ' ORDER BY name)"
							" FILTER (WHERE n <= %d), '')"
							" FROM (SELECT name, row_number() OVER (ORDER BY name) AS n"
							" FROM (%s) named) numbered",
							MAX_NAMES, from),
				   SPI_OK_SELECT, NULL, 0);
	n = DatumGetInt64(rp_column(0, 1));
	if (n > 0)
		rp_finding(&p->out, status, hint, INT64_FORMAT " %s: %s%s", n, what,
				   TextDatumGetCString(rp_column(0, 2)), n > MAX_NAMES ? ", ..." : "");
	rp_catalog_close(&catalog);
}

#define KEYLESS \
	"replicated AND identity = 'none'" \
	" AND relation IN (SELECT oid FROM pg_catalog.pg_class WHERE relkind = 'r')"

static void
hashed_tables_check(Preflight *p)
{
	MemoryContext context = CurrentMemoryContext;
	char *found = "0";
	RpCatalog catalog;
	List *tables;
	ListCell *cell;

	rp_catalog_open(&catalog);
	tables = rp_column_oids(
		rp_catalog_run("SELECT c.oid FROM pg_partitioned_table JOIN pg_class c ON c.oid = partrelid"
					   " WHERE partstrat = 'h' AND relpersistence <> 't'",
					   SPI_OK_SELECT, NULL, 0),
		context);
	rp_catalog_close(&catalog);
	foreach(cell, tables)
	{
		if (rp_table_hashes_oids(lfirst_oid(cell)))
			found = psprintf("%s, %u", found, lfirst_oid(cell));
	}
	names_check(p,
				psprintf("SELECT oid::regclass::text AS name FROM pg_class WHERE oid IN (%s)",
						 found),
				WARNING_STATUS,
				"tables are partitioned by a hash that differs between nodes, so TRUNCATE or DROP "
				"of a partition removes other rows on each",
				"Partition them by LIST, or by a column that is no enum.");
}

static void
check_tables(Preflight *p)
{
	StringInfoData keyless;
	List *tables;
	ListCell *cell;
	MemoryContext context = CurrentMemoryContext;
	RpCatalog catalog;

	initStringInfo(&keyless);
	rp_catalog_open(&catalog);
	tables =
		rp_column_oids(rp_catalog_run("SELECT relation::oid FROM replp2p.tables WHERE " KEYLESS,
									  SPI_OK_SELECT, NULL, 0),
					   context);
	rp_catalog_close(&catalog);
	foreach(cell, tables)
	{
		/* create_group() gives a key to tables that have such an index */
		if (p->is_node || !OidIsValid(rp_key_index_of(lfirst_oid(cell))))
			appendStringInfo(&keyless, ", %u", lfirst_oid(cell));
	}
	names_check(
		p,
		psprintf("SELECT relation::text AS name FROM replp2p.tables WHERE relation::oid IN (0%s)",
				 keyless.data),
		WARNING_STATUS,
		"tables have no key, so a row that two nodes update at once becomes two rows",
		"Add a primary key if you can, or update these tables on one node only.");
	names_check(p, "SELECT relation::text AS name FROM replp2p.tables WHERE warning IS NOT NULL",
				WARNING_STATUS, "tables are not replicated, or only in part",
				"See the column warning of replp2p.tables.");
	hashed_tables_check(p);
}

/* FROM clause of the following checks: the indexes (i) of all replicated tables of users (c). */
#define USER_TABLES \
	" FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace" \
	" JOIN pg_catalog.pg_index i ON i.indrelid = c.oid" \
	" WHERE replp2p._is_user_table(c, n)" \
	" AND NOT EXISTS (SELECT FROM replp2p.excluded_tables e WHERE e.relation = c.oid)"

/*
 * The winner rule compares versions of rows with the same replica identity. Rows that differ in it
 * can still clash in another unique key.
 */
static void
check_unique_keys(Preflight *p)
{
	names_check(
		p,
		"SELECT c.oid::pg_catalog.regclass::text AS name" USER_TABLES
		" AND i.indisunique GROUP BY c.oid HAVING count(*) > 1",
		OK_STATUS, "tables have more than one unique key",
		"If two nodes insert the same value at the same time, the later row stays in the table. "
		"The other one is in the view replp2p.displaced until the value is free.");
}

/*
 * Which triggers do not fire for rows of other nodes, although they are enabled for replication
 * (rows/triggers.c)?
 */
static void
check_triggers(Preflight *p)
{
	names_check(
		p,
		"SELECT pg_catalog.quote_ident(t.tgname) || ' on ' || t.tgrelid::pg_catalog.regclass AS"
		" name"
		" FROM pg_catalog.pg_trigger t JOIN replp2p.tables r ON r.relation = t.tgrelid"
		" WHERE r.replicated AND NOT t.tgisinternal AND t.tgenabled IN ('A', 'R')"
		" AND t.tgtype & 32 = 0 AND (t.tgtype & 1 = 0 OR t.tgtype & 2 <> 0)",
		WARNING_STATUS,
		"triggers are enabled for replication, but do not fire for rows of other nodes",
		"Only AFTER triggers FOR EACH ROW do. The row is the same on all nodes, so a BEFORE "
		"trigger is needed only where a client writes the row.");
}

/*
 * Return the replicated tables that have a generated column, or an index with an expression. This
 * does not join the view tables: a new node has no statistics, and would compare each pair of rows.
 */
static List *
tables_with_expressions(void)
{
	List *tables = rp_catalog_oids("SELECT relid FROM " RP_EXPRESSIONS " e"
								   " GROUP BY relid ORDER BY relid::regclass::text");
	ListCell *cell;

	foreach(cell, tables)
	{
		if (!rp_table_is_replicated(lfirst_oid(cell)))
			tables = foreach_delete_current(tables, cell);
	}
	return tables;
}

/* Which indexes and generated columns need the search_path of a client? */
static void
check_expressions(Preflight *p)
{
	const ListCell *cell;

	foreach(cell, tables_with_expressions())
	{
		char *cure = rp_search_path_try(lfirst_oid(cell));

		if (cure != NULL)
			rp_finding(
				&p->out, WARNING_STATUS, cure,
				"an index or generated column of table %s needs the search_path of a client: its "
				"changes cannot be applied, and it prevents joins",
				rp_relation_name(lfirst_oid(cell)));
	}
}

/* Which tables of superusers have expressions that run as another role (rights/table_role.c)? */
static void
check_code_owners(Preflight *p)
{
	const ListCell *cell;

	foreach(cell, tables_with_expressions())
	{
		if (rp_table_uses_others_code(lfirst_oid(cell)))
			rp_finding(&p->out, WARNING_STATUS,
					   "That code runs with the rights of its owner for rows of other nodes. If it "
					   "needs more, give the table to an ordinary role.",
					   "table %s belongs to a superuser, and uses a function or domain of an "
					   "ordinary role",
					   rp_relation_name(lfirst_oid(cell)));
	}
}

/* Report the roles that a node needs, and that commands of other nodes cannot alter. */
static void
foreign_roles_report(Preflight *p)
{
	RpCatalog catalog;
	uint64 n;

	rp_catalog_open(&catalog);
	n = rp_catalog_run("SELECT pg_get_userbyid(role)::text FROM replp2p._needed_roles()"
					   " WHERE role NOT IN (SELECT role FROM replp2p._adopted_roles()) ORDER BY 1",
					   SPI_OK_SELECT, NULL, 0);
	for (uint64 i = 0; i < n; i++)
	{
		const char *role = TextDatumGetCString(rp_column(i, 1));

		rp_finding(
			&p->out, WARNING_STATUS,
			psprintf("If it is the same role as on the other nodes, run: %s",
					 rp_role_adoption_command(role)),
			"role \"%s\" of this server does not belong to the group, so its changes are not "
			"replicated",
			role);
	}
	rp_catalog_close(&catalog);
}

/* Which roles does a node need, although they are not adopted? Which passwords cannot travel? */
static void
check_roles(Preflight *p)
{
	if (!rp_replicate_roles)
		return;
	if (p->is_node)
		foreign_roles_report(p);
	if (superuser())
		names_check(p,
					"SELECT rolname::text AS name FROM pg_authid a"
					" JOIN replp2p._needed_roles(NOT EXISTS (SELECT FROM replp2p.local_node))"
					" ON a.oid = role WHERE rolpassword LIKE 'md5%'",
					WARNING_STATUS,
					"roles have a password as an MD5 hash, which a joining node does not get",
					"Set the passwords again while password_encryption is scram-sha-256.");
}

static void
check_large_objects(Preflight *p)
{
	names_check(p, "SELECT oid::text AS name FROM pg_catalog.pg_largeobject_metadata",
				WARNING_STATUS, "large objects are not replicated, and cannot be written on a node",
				RP_LARGE_OBJECTS_HINT);
}

static void
check_extensions(Preflight *p)
{
	const ListCell *cell;

	foreach(cell, rp_local_extensions())
	{
		const RpLocalExtension *extension = lfirst(cell);

		rp_finding(&p->out, WARNING_STATUS, extension->hint, "%s", extension->problem);
	}
}

static void
check_publications(Preflight *p)
{
	char *hint = NULL;
	const char *message = rp_publications_describe(&hint);

	if (message != NULL)
		rp_finding(&p->out, p->is_node ? WARNING_STATUS : CRITICAL_STATUS, hint, "%s", message);
}

static void
check_dump(Preflight *p)
{
	const char *failure = rp_dump_check();

	if (failure != NULL)
		rp_finding(&p->out, WARNING_STATUS,
				   "The server must be a current minor release, with pg_dump beside it. That logs "
				   "in locally as the first "
				   "superuser, by peer authentication or the .pgpass file of the server's user.",
				   "no other node can join by this one: %s", failure);
}

static void
check_prepared(Preflight *p)
{
	if (!p->is_node)
		names_check(p,
					"SELECT gid || ' (database ' || database || ')' AS name"
					" FROM pg_catalog.pg_prepared_xacts",
					WARNING_STATUS,
					"transactions are prepared, and the replication slot cannot "
					"be created before they end",
					"Let the applications that have prepared them finish them.");
}

static void
check_transactions(Preflight *p)
{
	if (!p->is_node)
		names_check(p,
					"SELECT 'pid ' || pid AS name FROM pg_catalog.pg_stat_activity"
					" WHERE backend_xid IS NOT NULL AND pid <> pg_catalog.pg_backend_pid()"
					" AND xact_start < pg_catalog.clock_timestamp() - interval '" OLD_TRANSACTION
					"'",
					WARNING_STATUS,
					"transactions have been open for more than " OLD_TRANSACTION
					", and the replication slot cannot be created before they end",
					"Wait until they end.");
}

/*
 * Report the relations that a join by this sponsor would have to create, but that exist here
 * already.
 */
static void
find_same_relations(Preflight *p)
{
	List *same = rp_same_relations(p->dsn);
	StringInfoData names;
	ListCell *cell;

	initStringInfo(&names);
	foreach(cell, same)
	{
		Oid relation = lfirst_oid(cell);

		if (foreach_current_index(cell) == MAX_NAMES)
			appendStringInfoString(&names, ", ...");
		if (foreach_current_index(cell) >= MAX_NAMES)
			break;
		appendStringInfo(&names, "%s%s", names.len > 0 ? ", " : "", rp_relation_name(relation));
	}
	if (same != NIL)
		rp_finding(
			&p->out, CRITICAL_STATUS,
			"Save the rows that you need, then drop these here: join_group() copies the schema and "
			"the data.",
			"relations that exist both here and in the database of the dsn: %d (%s)",
			list_length(same), names.data);
}

/*
 * Can a peer connect by this dsn? If the dsn leads to another database, is that one a suitable
 * sponsor for a join?
 */
static void
check_dsn(Preflight *p)
{
	const RpDsnProbe *probe = &p->probe;

	if (probe->fault != RP_DSN_FINE)
		rp_finding(&p->out, CRITICAL_STATUS, rp_dsn_fault_hint(probe->fault), "the dsn %s%s%s",
				   rp_dsn_fault_text(probe->fault), probe->detail[0] != '\0' ? ": " : "",
				   probe->detail);
	if (p->joins && p->fit.locale == NULL)
		find_same_relations(p);
	if (p->out.found == 0)
		rp_findings_put(
			&p->out, OK_STATUS,
			probe->here ? "it leads to this database, and a peer can "
						  "connect with it"
						: "it leads to another database with the extension, and its role can call "
						  "replp2p.exchange",
			NULL);
	p->out.found++;
}

static void
misfit_report(Preflight *p, const RpMisfit *misfit)
{
	rp_finding(&p->out, misfit->is_fatal ? CRITICAL_STATUS : WARNING_STATUS, misfit->hint, "%s",
			   misfit->detail);
}

static void
check_locale(Preflight *p)
{
	if (p->fit.locale != NULL)
		misfit_report(p, p->fit.locale);
}

static void
check_versions(Preflight *p)
{
	const ListCell *cell;

	foreach(cell, p->fit.versions)
		misfit_report(p, lfirst(cell));
}

static void
check_locks(Preflight *p)
{
	rp_find_join_locks(&p->out, &p->size);
}

static void
check_disk(Preflight *p)
{
	rp_find_join_disk(&p->out, &p->size);
}

static void
check_sponsor(Preflight *p)
{
	rp_find_sponsor_needs(&p->out, &p->size);
}
