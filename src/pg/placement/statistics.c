/*
 * statistics.c
 *	  Planner statistics of tables of which this node has no replica.
 *
 * Such a table is empty here, and ANALYZE finds nothing. But plans of this node can read it
 * (plan.c), and are better if the planner knows its rows. So this node takes the statistics from a
 * node that has a replica, and stores them in pg_statistic, as ANALYZE does. The number of rows is
 * in replp2p.aside_tables, because VACUUM and ANALYZE set pg_class.reltuples to 0. A hook passes
 * the number to the planner.
 *
 * The placement worker does this once an hour, and some seconds after a client has run ANALYZE for
 * the table. The client's session does not do it itself, because it would need the rights of the
 * table's owner.
 *
 * The other node sends the texts of pg_stats. Types and operators are those of this node, and
 * invalid values are left out, because the planner does not validate statistics. Statistics of
 * array elements, of ranges, and of CREATE STATISTICS are not sent.
 */
#include "postgres.h"

#include <float.h>
#include <math.h>

#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/indexing.h"
#include "catalog/namespace.h"
#include "catalog/pg_statistic.h"
#include "catalog/pg_type.h"
#include "miscadmin.h"
#include "parser/parse_oper.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/inval.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "link/peer_call.h"
#include "placement/request.h"
#include "placement/statistics.h"
#include "query/catalog.h"
#include "rights/owner.h"
#include "support/attempt.h"
#include "values/datum_parse.h"

/* A row of the answer: serve.c. */
typedef struct Sent
{
	Oid relation;
	char *tuples;
	char *column; /* NULL: the table has never been analyzed there */
	char *null_fraction;
	char *width;
	char *distinct;
	char *common;
	char *frequencies;
	char *histogram;
	char *correlation;
} Sent;

/* A row of pg_statistic. */
typedef struct Statistics
{
	Datum values[Natts_pg_statistic];
	bool nulls[Natts_pg_statistic];
	int nslots;
} Statistics;

/* Return the number in a text, clamped to this range. */
static double
number_read(const char *text, double least, double most)
{
	double number = text == NULL ? 0 : strtod(text, NULL);

	return isnan(number) ? least : Min(Max(number, least), most);
}

/* Return the list in a text, or NULL if there is none that the planner can use. */
static ArrayType *
list_read(const char *text, Oid element)
{
	ArrayType *list;

	/* the condition of a domain would show the values to its owner */
	if (text == NULL || rp_input_may_check(element))
		return NULL;
	list =
		DatumGetArrayTypeP(OidInputFunctionCall(F_ARRAY_IN, unconstify(char *, text), element, -1));
	return ARR_NDIM(list) == 1 && !array_contains_nulls(list) ? list : NULL;
}

/* Return the number of values in a list. */
static int
list_count(const ArrayType *list)
{
	return ARR_DIMS(list)[0];
}

/* Return whether a list has a frequency for each of n values. */
static bool
frequencies_are_valid(const ArrayType *list, int n)
{
	const float4 *frequencies = (const float4 *) ARR_DATA_PTR(list);

	if (list_count(list) != n)
		return false;
	for (int i = 0; i < n; i++)
	{
		if (!(frequencies[i] >= 0 && frequencies[i] <= 1))
			return false;
	}
	return true;
}

/* Add one of the kinds of statistics that a column can have. */
static void
slot_add(Statistics *row, int16 kind, Oid operator, Oid collation, const ArrayType *numbers,
		 const ArrayType *values)
{
	int i = row->nslots++;

	Assert(i < STATISTIC_NUM_SLOTS);
	row->values[Anum_pg_statistic_stakind1 - 1 + i] = Int16GetDatum(kind);
	row->values[Anum_pg_statistic_staop1 - 1 + i] = ObjectIdGetDatum(operator);
	row->values[Anum_pg_statistic_stacoll1 - 1 + i] = ObjectIdGetDatum(collation);
	row->values[Anum_pg_statistic_stanumbers1 - 1 + i] = PointerGetDatum(numbers);
	row->nulls[Anum_pg_statistic_stanumbers1 - 1 + i] = numbers == NULL;
	row->values[Anum_pg_statistic_stavalues1 - 1 + i] = PointerGetDatum(values);
	row->nulls[Anum_pg_statistic_stavalues1 - 1 + i] = values == NULL;
}

/* Initialize a row of pg_statistic with empty slots. */
static void
row_begin(Statistics *row, const Sent *sent, AttrNumber column)
{
	memset(row, 0, sizeof(*row));
	row->values[Anum_pg_statistic_starelid - 1] = ObjectIdGetDatum(sent->relation);
	row->values[Anum_pg_statistic_staattnum - 1] = Int16GetDatum(column);
	row->values[Anum_pg_statistic_stainherit - 1] = BoolGetDatum(false);
	row->values[Anum_pg_statistic_stanullfrac - 1] =
		Float4GetDatum((float4) number_read(sent->null_fraction, 0, 1));
	row->values[Anum_pg_statistic_stawidth - 1] =
		Int32GetDatum((int32) number_read(sent->width, 0, MaxAllocSize / MaxHeapAttributeNumber));
	row->values[Anum_pg_statistic_stadistinct - 1] =
		Float4GetDatum((float4) number_read(sent->distinct, -1, FLT_MAX));
	for (int i = 0; i < STATISTIC_NUM_SLOTS; i++)
	{
		row->nulls[Anum_pg_statistic_stanumbers1 - 1 + i] = true;
		row->nulls[Anum_pg_statistic_stavalues1 - 1 + i] = true;
	}
}

/*
 * rp_attempt_on_rows() callback: store the statistics of a column. The texts of its values must fit
 * its type.
 */
static void
column_store(void *arg)
{
	const Sent *sent = arg;
	AttrNumber column = get_attnum(sent->relation, sent->column);
	Relation catalog;
	HeapTuple old;
	Statistics row;
	ArrayType *common;
	ArrayType *frequencies;
	ArrayType *histogram;
	Datum correlation = Float4GetDatum((float4) number_read(sent->correlation, -1, 1));
	RpOwner before;
	Oid type;
	Oid collation;
	int32 typmod;
	Oid less;
	Oid equal;

	if (column <= 0)
		return;
	get_atttypetypmodcoll(sent->relation, column, &type, &typmod, &collation);
	rp_owner_begin(rp_table_owner(sent->relation), &before);
	type = getBaseType(type); /* a list of a domain's values would check its conditions */
	get_sort_group_operators(type, false, false, false, &less, &equal, NULL, NULL);
	common = list_read(sent->common, type);
	frequencies = list_read(sent->frequencies, FLOAT4OID);
	histogram = list_read(sent->histogram, type);
	rp_owner_end(&before);

	row_begin(&row, sent, column);
	if (OidIsValid(equal) && common != NULL && frequencies != NULL &&
		frequencies_are_valid(frequencies, list_count(common)))
		slot_add(&row, STATISTIC_KIND_MCV, equal, collation, frequencies, common);
	if (OidIsValid(less) && histogram != NULL && list_count(histogram) >= 2)
		slot_add(&row, STATISTIC_KIND_HISTOGRAM, less, collation, NULL, histogram);
	if (OidIsValid(less) && sent->correlation != NULL)
		slot_add(&row, STATISTIC_KIND_CORRELATION, less, collation,
				 construct_array(&correlation, 1, FLOAT4OID, sizeof(float4), true, TYPALIGN_INT),
				 NULL);

	catalog = table_open(StatisticRelationId, RowExclusiveLock);
	old = SearchSysCache3(STATRELATTINH, ObjectIdGetDatum(sent->relation), Int16GetDatum(column),
						  BoolGetDatum(false));
	if (HeapTupleIsValid(old))
	{
		CatalogTupleDelete(catalog, &old->t_self);
		ReleaseSysCache(old);
	}
	CatalogTupleInsert(catalog, heap_form_tuple(RelationGetDescr(catalog), row.values, row.nulls));
	table_close(catalog, RowExclusiveLock);
}

void
rp_statistics_postpone(Oid relation)
{
	RpArg args[] = {rp_arg_oid(relation)};

	(void) rp_catalog_execute(
		"UPDATE replp2p.aside_tables SET statistics_due = now() + interval '5 minutes'"
		" WHERE relation = $1",
		SPI_OK_UPDATE, args, lengthof(args));
}

/*
 * Note how many rows a table has on other nodes. If it has never been analyzed there, the time of
 * the next attempt is not changed.
 */
static void
size_store(Oid relation, double tuples, bool analyzed)
{
	RpArg args[] = {rp_arg_oid(relation),
					{FLOAT8OID, Float8GetDatum(tuples), false},
					rp_arg_bool(analyzed)};

	(void) rp_catalog_execute(
		"UPDATE replp2p.aside_tables SET tuples = $2,"
		" statistics_due = CASE WHEN $3 THEN now() + interval '1 hour' ELSE statistics_due END"
		" WHERE relation = $1",
		SPI_OK_UPDATE, args, lengthof(args));
	CacheInvalidateRelcacheByRelid(relation); /* force replanning */
}

void
rp_statistics_take(Oid relation)
{
	Relation rel = table_open(relation, NoLock);
	RpRequest *request = rp_request_make(rp_shell(rel), P2P_FETCH_STATISTICS, NIL);
	double tuples = 0;
	bool analyzed = false;

	table_close(rel, NoLock);
	(void) rp_request_send(request, false);
	while (rp_request_tag(request) == P2P_FETCH_TAG_ROW)
	{
		Sent sent = {.relation = relation};
		char **fields[] = {&sent.tuples,      &sent.column,    &sent.null_fraction,
						   &sent.width,       &sent.distinct,  &sent.common,
						   &sent.frequencies, &sent.histogram, &sent.correlation};

		for (size_t field = 0; field < lengthof(fields); field++)
			*fields[field] = rp_peer_answer_value(&request->r);
		if (request->r.bad)
			rp_codec_refuse();
		tuples = number_read(sent.tuples, 0, FLT_MAX);
		if (sent.column == NULL)
			continue;
		analyzed = true;
		(void) rp_attempt_on_rows(column_store, &sent);
	}
	size_store(relation, tuples, analyzed);
}

/* Make the statistics of a table and its partitions due; InvalidOid: those of all tables. */
static void
tables_expire(Oid named)
{
	RpArg args[] = {rp_arg_oid(named), rp_arg_oid(GetUserId())};

	/* only for a role that can analyze the table, since this locks a row */
	(void) rp_catalog_execute(
		"UPDATE replp2p.aside_tables SET statistics_due = now() WHERE relation IN"
		" (SELECT relation FROM replp2p.aside_tables WHERE placed AND ($1 = 0 OR relation = $1"
		"  OR relation IN (SELECT relid FROM pg_catalog.pg_partition_tree($1)))"
		" AND (pg_has_role($2, 'pg_database_owner', 'USAGE') OR pg_has_role($2,"
		"  (SELECT relowner FROM pg_catalog.pg_class WHERE oid = relation), 'USAGE'))"
		" FOR UPDATE SKIP LOCKED)",
		SPI_OK_UPDATE, args, lengthof(args));
}

void
rp_statistics_expire(const VacuumStmt *command)
{
	ListCell *cell;

	if (command->rels == NIL)
		tables_expire(InvalidOid);
	foreach(cell, command->rels)
	{
		Oid named = RangeVarGetRelid(lfirst_node(VacuumRelation, cell)->relation, NoLock, true);

		if (OidIsValid(named))
			tables_expire(named);
	}
}
