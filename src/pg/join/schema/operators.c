/*
 * operators.c
 *	  Restores the comparisons for which pg_dump cannot name the operator.
 *
 * IS DISTINCT FROM, NULLIF, CASE x WHEN, USING and comparisons of rows look their operators up in
 * search_path. With only pg_catalog there, citext would be compared as text, and hstore not at all.
 * A wider search_path would let the objects of any role take over other names in the dump.
 *
 * So each operator that the sponsor lists (transfer/misread.c) gets an alias in pg_catalog: a
 * second row in pg_operator with the same OID, which only the index on names has. The parser finds
 * it by its name, and stores the OID of the real operator. The aliases are removed before the
 * commit, so no other transaction sees them. They are also removed before an index is built,
 * because they could change what its functions compute.
 *
 * The text of CASE and USING does not show all casts. So an alias could take over a comparison for
 * which the sponsor has a built-in operator. The result is therefore compared with the list.
 *
 * Called by schema.c and copy.c, and by hooks.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/heapam.h"
#include "access/htup_details.h"
#include "access/xact.h"
#include "catalog/index.h"
#include "catalog/indexing.h"
#include "catalog/pg_namespace.h"
#include "catalog/pg_operator.h"
#include "catalog/pg_type.h"
#include "utils/builtins.h"
#include "utils/memutils.h"
#include "utils/syscache.h"

#include "join/schema/operators.h"
#include "query/catalog.h"
#include "support/texts.h"
#include "transfer/list_columns.h"
#include "transfer/misread.h"

/* For each object in the array a, the operators in the array b that need an alias. */
#define OPERATORS_OF(a, b) \
	"(SELECT object, string_agg(operator, ', ' ORDER BY operator) FILTER (WHERE operator <> '')" \
	" AS operators FROM unnest(" a "::text[], " b "::text[]) c (object, operator)" \
	" GROUP BY object)"

/* With $5, an object that needs an alias counts also if it is not found here. */
/* clang-format off */
static const char different_sql[] =
	"SELECT object FROM " OPERATORS_OF("$1", "$2") " there"
	" LEFT JOIN " OPERATORS_OF("$3", "$4") " here USING (object)"
	" WHERE here.operators IS DISTINCT FROM there.operators AND (here.object IS NOT NULL OR $5)"
	" ORDER BY 1 LIMIT 1";
/* clang-format on */

static struct
{
	bool exist;
	bool until_build;
	List *rows; /* HeapTuple, in TopTransactionContext */
} aliases;

List *
rp_join_operators(const RpJoinRows *comparisons)
{
	List *operators = NIL;

	for (int i = 0; i < comparisons->nrows; i++)
	{
		const char *name = rp_join_text(comparisons, i, RP_LIST_COMPARISON_OPERATOR);

		if (name[0] != '\0' && !rp_texts_contain(operators, name))
			operators = rp_texts_sorted(lappend(operators, pstrdup(name)));
	}
	return operators;
}

/* Add the alias of an operator. If its name is taken, rp_join_comparisons_check() fails later. */
static void
alias_add(Relation catalog, Oid opno)
{
	HeapTuple row = SearchSysCacheCopy1(OPEROID, ObjectIdGetDatum(opno));
	Form_pg_operator alias = (Form_pg_operator) GETSTRUCT(row);
	Datum key[] = {NameGetDatum(&alias->oprname), ObjectIdGetDatum(alias->oprleft),
				   ObjectIdGetDatum(alias->oprright), ObjectIdGetDatum(PG_CATALOG_NAMESPACE)};
	bool nulls[lengthof(key)] = {false};
	Relation names;
	IndexInfo *info;

	if (SearchSysCacheExists4(OPERNAMENSP, key[0], key[1], key[2], key[3]))
		return;
	alias->oprnamespace = PG_CATALOG_NAMESPACE;
	simple_heap_insert(catalog, row);
	names = index_open(OperatorNameNspIndexId, RowExclusiveLock);
	/* no code of users: an index of a system catalog has no expressions */
	info = BuildIndexInfo(names);
	(void) index_insert(names, key, nulls, &row->t_self, catalog, UNIQUE_CHECK_YES, false, info);
	index_close(names, NoLock);
	aliases.rows = lappend(aliases.rows, row);
	CommandCounterIncrement();
}

void
rp_join_aliases_add(const List *operators, bool until_build)
{
	RpArg names;
	RpCatalog query;
	Relation catalog;
	uint64 n;

	aliases.until_build = until_build;
	if (aliases.exist || operators == NIL)
		return;
	aliases.exist = true;
	rp_catalog_open(&query);
	names = (RpArg) {TEXTARRAYOID, rp_texts_array(operators)};
	n = rp_catalog_run("SELECT oid FROM pg_operator WHERE oid >= 16384"
					   " AND (pg_identify_object(tableoid, oid, 0)).identity = ANY ($1)",
					   SPI_OK_SELECT, &names, 1);
	catalog = table_open(OperatorRelationId, RowExclusiveLock);
	for (uint64 i = 0; i < n; i++)
	{
		MemoryContext old = MemoryContextSwitchTo(TopTransactionContext);

		alias_add(catalog, DatumGetObjectId(rp_column(i, 1)));
		MemoryContextSwitchTo(old);
	}
	table_close(catalog, NoLock);
	rp_catalog_close(&query);
}

void
rp_join_aliases_remove(void)
{
	if (aliases.rows != NIL)
	{
		Relation catalog = table_open(OperatorRelationId, RowExclusiveLock);
		const ListCell *cell;

		foreach(cell, aliases.rows)
			CatalogTupleDelete(catalog, &((HeapTuple) lfirst(cell))->t_self);
		table_close(catalog, NoLock);
		CommandCounterIncrement();
	}
	rp_join_aliases_forget();
}

void
rp_join_aliases_forget(void)
{
	memset(&aliases, 0, sizeof(aliases));
}

/* The server creates an index after it has parsed the statement. */
void
rp_join_aliases_access(ObjectAccessType access, Oid class_id, Oid object, int sub_id, void *arg)
{
	if (aliases.until_build && access == OAT_POST_CREATE && class_id == RelationRelationId)
		rp_join_aliases_remove();
}

/* ERROR if the two lists have different operators for an object. Needs an open catalog. */
static void
comparisons_compare(const RpJoinRows *there, RpComparisons here, bool is_complete)
{
	RpArg args[] = {rp_join_column(there, RP_LIST_COMPARISON_OBJECT),
					rp_join_column(there, RP_LIST_COMPARISON_OPERATOR),
					{TEXTARRAYOID, rp_texts_array(here.objects)},
					{TEXTARRAYOID, rp_texts_array(here.operators)},
					rp_arg_bool(is_complete)};

	if (rp_catalog_run(different_sql, SPI_OK_SELECT, args, lengthof(args)) > 0)
		ereport(ERROR, errcode(ERRCODE_AMBIGUOUS_FUNCTION),
				errmsg("%s would compare with other operators here than at the sponsor",
					   TextDatumGetCString(rp_column(0, 1))),
				errdetail("pg_dump does not show which operator IS DISTINCT FROM, NULLIF, CASE or "
						  "USING has."),
				errhint(RP_COMPARISON_HINT));
}

void
rp_join_comparisons_check(const RpJoinRows *comparisons, bool is_complete)
{
	RpCatalog catalog;

	if (rp_join_operators(comparisons) == NIL)
		return;
	rp_catalog_open(&catalog);
	comparisons_compare(comparisons, rp_misread_comparisons(), is_complete);
	rp_catalog_close(&catalog);
}
