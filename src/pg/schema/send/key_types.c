/*
 * key_types.c
 *	  Refuses a key whose equal values could get different hashes.
 *
 * Apply finds the tombstone of a key by its hash (rows/key_hash.c). That needs a type whose B-tree
 * operator class says that equal values have equal bytes, or that has an extended hash function.
 * For any other type, the text of the value is hashed. But the cubes '(1),(2)' and '(2),(1)' are
 * equal, so a delete of one would not stop a concurrent insert of the other on all nodes.
 *
 * No catalog says whether equal values have one text. So such a type is accepted only if we know
 * it.
 *
 * Called by refusals.c, and by health/check_tables.c.
 */
#include "postgres.h"

#include "catalog/pg_type.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/snapmgr.h"

#include "query/catalog.h"
#include "schema/late_rows/columns.h"
#include "schema/send/key_types.h"
#include "support/pinned_settings.h"

/* The output functions that give equal values one text. */
#define KNOWN_TEXTS "'{tsvectorout, ltree_out, isn_out, ean13_out}'"

/*
 * part: each type of a key column, with all types that its values contain. Many tables have few of
 * these types.
 */
char *
rp_key_types_sql(const char *condition)
{
	return psprintf(
		"WITH RECURSIVE keyed (relation, whole) AS ("
		" SELECT indrelid, atttypid FROM pg_index JOIN pg_attribute ON attrelid = indrelid"
		"  AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])"
		" WHERE (indisprimary OR indisreplident) AND indimmediate AND indrelid >= 16384 AND %s),"
		" part (whole, type) AS (SELECT whole, whole FROM keyed"
		" UNION SELECT whole, i.type FROM part JOIN pg_type t ON t.oid = part.type, LATERAL ("
		"  VALUES (typbasetype), (typelem)"
		"  UNION ALL SELECT rngsubtype FROM pg_range WHERE t.oid IN (rngtypid, rngmultitypid)"
		"  UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0)"
		"  i (type) WHERE i.type <> 0),"
		" unfit AS MATERIALIZED (SELECT whole, type FROM part JOIN pg_type t ON t.oid = type"
		" JOIN pg_proc p ON p.oid = typoutput WHERE typelem = 0 AND proname <> ALL (" KNOWN_TEXTS
		")"
		" AND (SELECT NOT bool_or((amname, amprocnum) IN (('btree', 4), ('hash', 2)))"
		"  FROM pg_opclass JOIN pg_am m ON m.oid = opcmethod"
		"  JOIN pg_amproc ON amprocfamily = opcfamily AND amproclefttype = opcintype"
		"  WHERE opcintype = type AND opcdefault AND amname IN ('btree', 'hash')))"
		" SELECT DISTINCT coalesce(pg_partition_root(relation)::oid, relation) AS relation, type"
		" FROM unfit JOIN keyed USING (whole) JOIN pg_class c ON c.oid = relation"
		" WHERE relpersistence = 'p' AND relation NOT IN (TABLE replp2p.excluded_tables)",
		condition);
}

void
rp_key_types_refuse(const List *relations, CommandId before)
{
	ArrayBuildState *oids = initArrayResult(OIDOID, CurrentMemoryContext, false);
	RpArg tables = {OIDARRAYOID};
	RpCatalog catalog;
	const ListCell *cell;
	List *present;
	uint64 n;

	foreach(cell, relations)
		(void) accumArrayResult(oids, ObjectIdGetDatum(lfirst_oid(cell)), false, OIDOID,
								CurrentMemoryContext);
	tables.value = makeArrayResult(oids, CurrentMemoryContext);
	rp_catalog_open(&catalog);
	rp_setting_override("jit", "off"); /* a recursive query only looks expensive */
	n = rp_catalog_run(rp_key_types_sql("indrelid = ANY ($1)"), SPI_OK_SELECT, &tables, 1);
	present = rp_column_oids(n, CurrentMemoryContext);
	if (present != NIL)
	{
		const char *type = format_type_be(DatumGetObjectId(rp_column(0, 2)));

		rp_columns_snapshot_push(before);
		n = rp_catalog_run_in(GetActiveSnapshot(), rp_key_types_sql("true"), SPI_OK_SELECT, NULL,
							  0);
		PopActiveSnapshot();
		present = list_difference_oid(present, rp_column_oids(n, CurrentMemoryContext));
		if (present != NIL)
			ereport(
				ERROR, errcode(ERRCODE_FEATURE_NOT_SUPPORTED),
				errmsg("cannot replicate the key of table \"%s\"",
					   get_rel_name(linitial_oid(present))),
				errdetail(
					"Type %s has no hash function by which all nodes can recognize equal values.",
					type),
				errhint("Give the table a primary key without that column. The column can still be "
						"UNIQUE."));
	}
	rp_catalog_close(&catalog);
}
