/*
 * merge_limits.c
 *	  Refuses a column merge together with a constraint that its result could violate.
 *
 * Two nodes each sell the last item, and the counter becomes -1 under CHECK (stock >= 0). Apply
 * cannot reject that, because both sales have committed. So a CHECK of a table or domain must not
 * depend on a counter. The result of max or min is a value that a client has written, so it passes
 * a CHECK of that column alone. It can fail one that also has other columns, because these can come
 * from another version. A generated column that uses a merged one counts like a counter.
 *
 * Many commands can bring the two together. So none is examined: the pairs in the catalogs are
 * compared with those before the command. A pair that existed before is only reported by health(),
 * and its table can still be altered, and get partitions.
 *
 * Called by publish.c and sql/set_handler.c.
 */
#include "postgres.h"

#include "catalog/partition.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "query/catalog.h"
#include "schema/late_rows/columns.h"
#include "schema/send/merge_limits.h"
#include "support/pinned_settings.h"

/* A merged column, and a constraint that limits it. */
typedef struct Pair
{
	Oid relation;
	Oid root; /* of its partition tree, or the relation itself */
	char column[NAMEDATALEN];
	char name[NAMEDATALEN];
} Pair;

/*
 * reached: the merged column and those that are generated from it, once for each level of their
 * domains. is_new: the column can get a value that no client has written. CHECK (n IS NOT NULL)
 * limits nothing.
 */
const char rp_merge_limits_sql[] =
	"WITH RECURSIVE merged AS ("
	" SELECT DISTINCT ON (relation, column_number) relation, column_number, setting"
	" FROM replp2p.table_handlers WHERE column_number > 0"
	" ORDER BY relation, column_number, stamp DESC NULLS FIRST, author_id DESC, author_epoch DESC,"
	"  seq DESC, serial DESC),"
	" reached (relation, column_name, attnum, is_new, type) AS ("
	" SELECT relation, m.attname, a.attnum, setting = 'counter' OR a.attnum <> m.attnum, a.atttypid"
	" FROM merged JOIN pg_attribute m ON m.attrelid = relation AND m.attnum = column_number"
	" JOIN pg_attribute a ON a.attrelid = relation"
	" WHERE setting <> 'none' AND (a.attnum = m.attnum OR a.attgenerated <> '' AND EXISTS ("
	"  SELECT FROM pg_attrdef f JOIN pg_depend ON classid = f.tableoid AND objid = f.oid"
	"  WHERE adrelid = relation AND adnum = a.attnum AND refobjid = relation"
	"  AND refobjsubid = m.attnum)) AND NOT m.attisdropped"
	" UNION ALL SELECT relation, column_name, attnum, is_new, typbasetype"
	" FROM reached JOIN pg_type t ON t.oid = type AND typtype = 'd')"
	" SELECT DISTINCT relation, column_name, conname FROM reached, LATERAL ("
	" SELECT * FROM pg_constraint WHERE conrelid = relation AND conkey && ARRAY[attnum, 0::int2]"
	"  AND (is_new OR conkey <> ARRAY[attnum])"
	" UNION ALL SELECT * FROM pg_constraint WHERE contypid = type AND is_new) c"
	" WHERE contype = 'c' AND conbin::text !~ '^[{]NULLTEST :arg [{][^{}]*[}] :nulltesttype 1 '";

static Pair *limits_copy(uint64 n);
static bool is_known(const Pair *limit, const Pair *former, uint64 nformer);

void
rp_merge_limits_refuse(CommandId before)
{
	RpCatalog catalog;
	Pair *present;
	Pair *former = NULL;
	uint64 npresent;
	uint64 nformer = 0;

	rp_catalog_open(&catalog);
	rp_setting_override("jit", "off"); /* a recursive query only looks expensive */
	npresent = rp_catalog_run(rp_merge_limits_sql, SPI_OK_SELECT, NULL, 0);
	present = limits_copy(npresent);
	if (npresent > 0)
	{
		rp_columns_snapshot_push(before);
		nformer =
			rp_catalog_run_in(GetActiveSnapshot(), rp_merge_limits_sql, SPI_OK_SELECT, NULL, 0);
		former = limits_copy(nformer);
		PopActiveSnapshot();
	}
	for (const Pair *limit = present; limit < present + npresent; limit++)
	{
		if (!is_known(limit, former, nformer))
			ereport(
				ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg(
					"column \"%s\" of table \"%s\" cannot have both a merge and constraint \"%s\"",
					limit->column, get_rel_name(limit->relation), limit->name),
				errdetail("Concurrent changes of two nodes could each satisfy the constraint, "
						  "while the merged row violates it."),
				errhint("Do without the constraint. If it must hold, use the merge none, and "
						"change the column on one node only."));
	}
	rp_catalog_close(&catalog);
}

/* Return the n rows of rp_merge_limits_sql in SPI_tuptable. */
static Pair *
limits_copy(uint64 n)
{
	Pair *limits = palloc_array(Pair, n);

	for (uint64 i = 0; i < n; i++)
	{
		Oid relation = DatumGetObjectId(rp_column(i, 1));

		limits[i].relation = relation;
		limits[i].root = llast_oid(lcons_oid(relation, get_partition_ancestors(relation)));
		rp_column_name(i, 2, limits[i].column);
		rp_column_name(i, 3, limits[i].name);
	}
	return limits;
}

/* A constraint keeps its name when it is inherited by a partition, or rebuilt for a new type. */
static bool
is_known(const Pair *limit, const Pair *former, uint64 nformer)
{
	for (uint64 i = 0; i < nformer; i++)
	{
		if (former[i].root == limit->root && strcmp(former[i].column, limit->column) == 0 &&
			strcmp(former[i].name, limit->name) == 0)
			return true;
	}
	return false;
}
