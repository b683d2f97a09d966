/*
 * fk_violations.c
 *	  SQL function fk_violations(): find orphans, that is, rows whose foreign key references a row
 *	  that does not exist.
 *
 * Foreign keys are checked by triggers, and those do not fire when the apply worker writes a row.
 * The origin has checked the row, but another node can delete the referenced row at the same time.
 * The result is an orphan, the same one on every node. A user has to decide what to do with it.
 *
 * The caller needs SELECT on both tables. But casts, and the functions in indexes, belong to the
 * owners of the tables, and the planner runs some of them. So each table is read as its owner, if
 * the caller has that role's rights (rights/owner.h). Each constraint takes two queries:
 *
 *	  as the owner of the referencing table, a batch of rows at a time:
 *		SELECT key, foreign key, f.a, f.b FROM referencing f
 *		WHERE f.a IS NOT NULL AND f.b IS NOT NULL		(MATCH FULL: OR)
 *	  as the owner of the referenced table, with these values as arrays:
 *		SELECT i FROM generate_series(1, rows) i
 *		WHERE NOT EXISTS (SELECT FROM referenced p WHERE p.x = a[i] AND p.y = b[i])
 *
 * The comparisons use the constraint's own operators, and the first query converts the values to
 * the argument types of these operators. With MATCH FULL, a key that is NULL in part violates the
 * constraint. The query finds such rows, too, as they equal no referenced row. The operator of
 * a PERIOD finds the rows that overlap it, and together these must cover it.
 *
 * A partitioned table is read as a whole, once for the constraint on its root. A partition is read
 * alone if the caller names it. If a constraint is NOT VALID, the function also finds violations
 * that are older than the constraint.
 *
 * On a node, the constraints with orphans are kept in replp2p.violated_keys, for health().
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "catalog/namespace.h"
#include "catalog/pg_class.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_type.h"
#include "executor/spi.h"
#include "fmgr.h"
#include "miscadmin.h"
#include "utils/acl.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/ruleutils.h"
#include "utils/syscache.h"

#include "node/shmem.h"
#include "query/catalog.h"
#include "query/pinned_name.h"
#include "rights/owner.h"
#include "server/compat_constraints.h"
#include "support/row_builder.h"
#include "tables/tables.h"

/* Number of rows that are fetched at a time. */
#define FETCH_ROWS 1000

PG_FUNCTION_INFO_V1(rp_fk_violations);

/* One foreign key constraint. */
typedef struct ForeignKey
{
	Oid oid;
	char *name;
	Oid relation;
	Oid referenced;
	Oid types[INDEX_MAX_KEYS]; /* in which the referencing values are compared */
	bool match_full;
	bool has_period; /* its last column is a range, which referenced rows must cover */
	bool is_part;    /* of the constraint of a partitioned table */
	bool is_violated;
	int n;
	AttrNumber columns[INDEX_MAX_KEYS];
	AttrNumber referenced_columns[INDEX_MAX_KEYS];
	Oid equal[INDEX_MAX_KEYS]; /* referenced = referencing */
} ForeignKey;

static List *foreign_keys_find(Oid relation);
static bool is_wanted(Form_pg_constraint form, Oid relation);
static ForeignKey *foreign_key_read(HeapTuple tuple);
static void reading_required(Oid relation);
static void results_store(const List *keys);
static void orphans_put(RpRow *row, ForeignKey *fk);
static void batch_put(RpRow *row, ForeignKey *fk, SPITupleTable *rows, uint64 n, SPIPlanPtr *plan);
static Datum array_of_column(SPITupleTable *rows, uint64 n, int column, Oid type);
static char *referencing_query(const ForeignKey *fk);
static char *orphans_query(const ForeignKey *fk);
static Oid compared_type(const ForeignKey *fk, int i);
static void put_object(StringInfo sql, Oid relation, const AttrNumber *columns, int n);
static void put_conditions(StringInfo sql, const ForeignKey *fk);
static const char *table_of(Oid relation);
static const char *column_of(const char *alias, Oid relation, AttrNumber attno);

/*
 * SQL: fk_violations(relation regclass): return the orphans of a table; relation NULL: those of all
 * tables that the caller may read.
 */
Datum
rp_fk_violations(PG_FUNCTION_ARGS)
{
	Oid relation = PG_ARGISNULL(0) ? InvalidOid : PG_GETARG_OID(0);
	List *keys;
	List *checked = NIL;
	ListCell *cell;
	RpRow row;

	if (OidIsValid(relation))
		reading_required(relation);
	rp_row_begin(&row, fcinfo);
	keys = foreign_keys_find(relation);
	foreach(cell, keys)
	{
		ForeignKey *fk = lfirst(cell);

		CHECK_FOR_INTERRUPTS();
		if (OidIsValid(relation))
			reading_required(fk->referenced);
		else if (!rp_table_is_readable(fk->relation) || !rp_table_is_readable(fk->referenced))
			continue;
		orphans_put(&row, fk);
		checked = lappend(checked, fk);
	}
	results_store(checked);
	return (Datum) 0;
}

/*
 * Record for health() which of these foreign keys are violated. This comes last, so that the
 * transaction writes only now.
 */
static void
results_store(const List *keys)
{
	ListCell *cell;

	if (XactReadOnly || rp_node_current() == NULL)
		return;
	foreach(cell, keys)
	{
		const ForeignKey *fk = lfirst(cell);
		RpArg args[] = {rp_arg_oid(fk->relation), rp_arg_name(fk->name)};

		if (fk->is_part)
			continue; /* a call for the whole table would not find it again */
		if (get_rel_persistence(fk->relation) == RELPERSISTENCE_TEMP)
			continue; /* it concerns only this session */
		if (fk->is_violated)
			(void) rp_catalog_execute(
				"INSERT INTO replp2p.violated_keys (relation, constraint_name) VALUES ($1, $2)"
				" ON CONFLICT DO NOTHING",
				SPI_OK_INSERT, args, lengthof(args));
		else
			(void) rp_catalog_execute(
				"DELETE FROM replp2p.violated_keys WHERE relation = $1 AND constraint_name = $2",
				SPI_OK_DELETE, args, lengthof(args));
	}
}

/* Return the foreign keys of a table, or of all tables if relation is InvalidOid. */
static List *
foreign_keys_find(Oid relation)
{
	Relation catalog = table_open(ConstraintRelationId, AccessShareLock);
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple tuple;
	List *found = NIL;

	ScanKeyInit(&key, Anum_pg_constraint_conrelid, BTEqualStrategyNumber, F_OIDEQ,
				ObjectIdGetDatum(relation));
	scan = systable_beginscan(catalog, ConstraintRelidTypidNameIndexId, true, NULL,
							  OidIsValid(relation) ? 1 : 0, &key);
	while (HeapTupleIsValid(tuple = systable_getnext(scan)))
	{
		if (is_wanted((Form_pg_constraint) GETSTRUCT(tuple), relation))
			found = lappend(found, foreign_key_read(tuple));
	}
	systable_endscan(scan);
	table_close(catalog, AccessShareLock);
	return found;
}

/*
 * Is this a foreign key that we have to check?
 *
 * A foreign key of or to a partitioned table has child constraints for the partitions. If relation
 * is InvalidOid, we check only constraints without a parent, which cover all partitions. Otherwise
 * we check the topmost constraint of that relation: its parent, if any, belongs to another table.
 */
static bool
is_wanted(Form_pg_constraint form, Oid relation)
{
	HeapTuple parent;
	bool same_table;

	if (form->contype != CONSTRAINT_FOREIGN)
		return false;
	if (!OidIsValid(form->conparentid))
		return true;
	if (!OidIsValid(relation))
		return false;
	parent = SearchSysCache1(CONSTROID, ObjectIdGetDatum(form->conparentid));
	if (!HeapTupleIsValid(parent))
		return true;
	same_table = ((Form_pg_constraint) GETSTRUCT(parent))->conrelid == relation;
	ReleaseSysCache(parent);
	return !same_table;
}

/* Read a foreign key from its pg_constraint tuple. */
static ForeignKey *
foreign_key_read(HeapTuple tuple)
{
	Form_pg_constraint form = (Form_pg_constraint) GETSTRUCT(tuple);
	ForeignKey *fk = palloc0_object(ForeignKey);

	fk->oid = form->oid;
	fk->name = pstrdup(NameStr(form->conname));
	fk->relation = form->conrelid;
	fk->referenced = form->confrelid;
	fk->match_full = form->confmatchtype == FKCONSTR_MATCH_FULL;
	fk->has_period = rp_constraint_has_period(form);
	fk->is_part = OidIsValid(form->conparentid);
	DeconstructFkConstraintRow(tuple, &fk->n, fk->columns, fk->referenced_columns, fk->equal, NULL,
							   NULL, NULL, NULL);
	return fk;
}

/* ERROR unless the relation can have foreign keys and the caller can read all of its rows. */
static void
reading_required(Oid relation)
{
	char kind = get_rel_relkind(relation);

	if (kind == '\0')
		ereport(ERROR, errcode(ERRCODE_UNDEFINED_TABLE),
				errmsg("relation with OID %u does not exist", relation),
				errhint("Call this function with the name of an existing table."));
	if (kind != RELKIND_RELATION && kind != RELKIND_PARTITIONED_TABLE)
		ereport(ERROR, errcode(ERRCODE_WRONG_OBJECT_TYPE),
				errmsg("\"%s\" is not a table", get_rel_name(relation)),
				errhint("Give a table that has foreign keys, or no argument to check all "
						"tables."));
	if (pg_class_aclcheck(relation, GetUserId(), ACL_SELECT) != ACLCHECK_OK)
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("permission denied for table %s", get_rel_name(relation)),
				errhint("Ask for the SELECT privilege on this table, which is necessary to "
						"find orphans."));
	if (!rp_table_is_readable(relation))
		ereport(ERROR, errcode(ERRCODE_INSUFFICIENT_PRIVILEGE),
				errmsg("cannot read all rows of table \"%s\"", get_rel_name(relation)),
				errdetail("Row-level security hides some of them, or you may not use its schema, "
						  "or it is a temporary table of another session. "
						  "Rows could wrongly be reported as orphans."),
				errhint("Ask the owner of the table or a superuser to call this function."));
}

/*
 * Call batch_put(). Code of the other owner must neither close the cursor meanwhile, nor read from
 * it.
 */
static void
batch_put_guarded(RpRow *row, ForeignKey *fk, Portal portal, SPITupleTable *rows, SPIPlanPtr *plan)
{
	MarkPortalActive(portal);
	PG_TRY();
	{
		batch_put(row, fk, rows, rows->numvals, plan);
	}
	PG_FINALLY();
	{
		portal->status = PORTAL_READY;
	}
	PG_END_TRY();
}

/* Add a result row for each orphan of a foreign key. */
static void
orphans_put(RpRow *row, ForeignKey *fk)
{
	Portal portal;
	long batch = FETCH_ROWS;
	SPIPlanPtr plan = NULL;
	uint64 n;
	RpOwner before;

	SPI_connect();
	rp_owner_begin(rp_table_owner(fk->relation), &before);
	(void) rp_name_pin(fk->relation);
	for (int i = 0; i < fk->n; i++)
	{
		fk->types[i] = compared_type(fk, i);
		if (type_is_array(fk->types[i]))
			batch = 1; /* there are no arrays of arrays */
	}
	portal = SPI_cursor_open_with_args(NULL, referencing_query(fk), 0, NULL, NULL, NULL, true, 0);
	do
	{
		SPITupleTable *rows;

		SPI_cursor_fetch(portal, true, batch);
		rows = SPI_tuptable;
		n = SPI_processed;
		if (n > 0)
			batch_put_guarded(row, fk, portal, rows, &plan);
		SPI_freetuptable(rows);
	} while (n > 0);
	SPI_cursor_close(portal);
	rp_owner_end(&before);
	SPI_finish();
}

/* Find the orphans among n referencing rows, and add their result rows. */
static void
batch_put(RpRow *row, ForeignKey *fk, SPITupleTable *rows, uint64 n, SPIPlanPtr *plan)
{
	Oid types[INDEX_MAX_KEYS + 1] = {INT4OID};
	Datum values[INDEX_MAX_KEYS + 1] = {Int32GetDatum((int32) n)};
	char nulls[INDEX_MAX_KEYS + 1] = {' '};
	SPITupleTable *orphans;
	uint64 norphans;
	RpOwner before;

	for (int i = 0; i < fk->n; i++)
	{
		types[i + 1] = type_is_array(fk->types[i]) ? fk->types[i] : get_array_type(fk->types[i]);
		values[i + 1] = array_of_column(rows, n, i + 3, fk->types[i]);
		nulls[i + 1] = values[i + 1] == (Datum) 0 ? 'n' : ' ';
	}
	rp_owner_begin(rp_table_owner(fk->referenced), &before);
	if (*plan == NULL)
		*plan = SPI_prepare(orphans_query(fk), fk->n + 1, types);
	if (*plan == NULL || SPI_execute_plan(*plan, values, nulls, true, 0) != SPI_OK_SELECT)
		elog(ERROR, "could not look for referenced rows: %s", SPI_result_code_string(SPI_result));
	rp_owner_end(&before);
	orphans = SPI_tuptable;
	norphans = SPI_processed;
	fk->is_violated |= norphans > 0;
	for (uint64 i = 0; i < norphans; i++)
	{
		bool isnull;
		int32 at = DatumGetInt32(SPI_getbinval(orphans->vals[i], orphans->tupdesc, 1, &isnull));

		rp_row_name(row, fk->name);
		rp_row_oid(row, fk->relation);
		rp_row_oid(row, fk->referenced);
		for (int column = 1; column <= 2; column++)
		{
			Datum value = SPI_getbinval(rows->vals[at - 1], rows->tupdesc, column, &isnull);

			rp_row_datum(row, value, isnull);
		}
		rp_row_end(row);
	}
	SPI_freetuptable(orphans);
}

/* Return the values of a column as an array. Of an array column, return its one value, or 0. */
static Datum
array_of_column(SPITupleTable *rows, uint64 n, int column, Oid type)
{
	ArrayBuildState *values = initArrayResult(type, CurrentMemoryContext, false);

	if (getBaseType(SPI_gettypeid(rows->tupdesc, column)) != getBaseType(type))
		ereport(ERROR, errcode(ERRCODE_DATATYPE_MISMATCH),
				errmsg("the type of a foreign key has changed during the check"),
				errhint("Call this function again."));
	for (uint64 i = 0; i < n; i++)
	{
		bool isnull;
		Datum value = SPI_getbinval(rows->vals[i], rows->tupdesc, column, &isnull);

		if (type_is_array(type))
			return isnull ? (Datum) 0 : value;
		(void) accumArrayResult(values, value, isnull, type, CurrentMemoryContext);
	}
	return makeArrayResult(values, CurrentMemoryContext);
}

/*
 * Return the type in which the constraint's operator takes the i-th referencing column. Polymorphic
 * operators, such as those of arrays and enums, take the type of the column.
 */
static Oid
compared_type(const ForeignKey *fk, int i)
{
	Oid left;
	Oid right;

	op_input_types(fk->equal[i], &left, &right);
	return get_typtype(right) == TYPTYPE_PSEUDO
			   ? getBaseType(get_atttype(fk->relation, fk->columns[i]))
			   : right;
}

/*
 * Return the query for the referencing rows. Its columns are the row's key (primary key, else
 * replica identity) and its foreign key, both as jsonb, and then the values to compare.
 */
static char *
referencing_query(const ForeignKey *fk)
{
	Relation rel = table_open(fk->relation, AccessShareLock);
	Bitmapset *identity = RelationGetIndexAttrBitmap(rel, INDEX_ATTR_BITMAP_PRIMARY_KEY);
	AttrNumber key[INDEX_MAX_KEYS];
	int nkey = 0;
	StringInfoData sql;

	if (bms_is_empty(identity))
		identity = RelationGetIndexAttrBitmap(rel, INDEX_ATTR_BITMAP_IDENTITY_KEY);
	for (int a = -1; nkey < INDEX_MAX_KEYS && (a = bms_next_member(identity, a)) >= 0;)
		key[nkey++] = a + FirstLowInvalidHeapAttributeNumber;
	table_close(rel, NoLock);

	initStringInfo(&sql);
	appendStringInfoString(&sql, "SELECT ");
	put_object(&sql, fk->relation, key, nkey);
	appendStringInfoString(&sql, ", ");
	put_object(&sql, fk->relation, fk->columns, fk->n);
	for (int i = 0; i < fk->n; i++)
	{
		appendStringInfo(&sql, ", %s", column_of("f", fk->relation, fk->columns[i]));
		/* never name the column's own type: its owner could give the name to another type */
		if (fk->types[i] != getBaseType(get_atttype(fk->relation, fk->columns[i])))
			appendStringInfo(&sql, "::%s",
							 format_type_extended(fk->types[i], -1,
												  FORMAT_TYPE_TYPEMOD_GIVEN |
													  FORMAT_TYPE_FORCE_QUALIFY));
	}
	appendStringInfo(&sql, " FROM %s f WHERE ", table_of(fk->relation));
	for (int i = 0; i < fk->n; i++)
		appendStringInfo(&sql, "%s%s IS NOT NULL",
						 i == 0           ? ""
						 : fk->match_full ? " OR "
										  : " AND ",
						 column_of("f", fk->relation, fk->columns[i]));
	return sql.data;
}

/*
 * Return the query for the orphans: the numbers of those rows, from 1, that reference nothing. Its
 * parameters are the number of rows, and an array of values for each column of the foreign key.
 */
static char *
orphans_query(const ForeignKey *fk)
{
	StringInfoData sql;

	initStringInfo(&sql);
	appendStringInfo(&sql,
					 "SELECT g.i FROM pg_catalog.generate_series(1, $1) g (i)"
					 " WHERE NOT EXISTS (SELECT FROM %s p WHERE ",
					 table_of(fk->referenced));
	put_conditions(&sql, fk);
	if (fk->has_period)
		appendStringInfo(&sql,
						 " HAVING ($%d)[g.i] OPERATOR(pg_catalog.<@) pg_catalog.range_agg(%s)",
						 fk->n + 1,
						 column_of("p", fk->referenced, fk->referenced_columns[fk->n - 1]));
	appendStringInfoString(&sql, ") ORDER BY i");
	return sql.data;
}

/* Append an expression that makes a jsonb object of some columns of f; NULL if there are none. */
static void
put_object(StringInfo sql, Oid relation, const AttrNumber *columns, int n)
{
	if (n == 0)
	{
		appendStringInfoString(sql, "NULL::pg_catalog.jsonb");
		return;
	}
	appendStringInfoString(sql, "pg_catalog.jsonb_build_object(");
	for (int i = 0; i < n; i++)
	{
		const char *value = column_of("f", relation, columns[i]);

		/* as in rows/row_image.c, no cast of a type's owner may run */
		if (getBaseType(get_atttype(relation, columns[i])) >= FirstNormalObjectId)
			value = psprintf("CASE WHEN %s IS DISTINCT FROM NULL THEN pg_catalog.concat(%s) END",
							 value, value);
		appendStringInfo(sql, "%s%s, %s", i == 0 ? "" : ", ",
						 quote_literal_cstr(get_attname(relation, columns[i], false)), value);
	}
	appendStringInfoChar(sql, ')');
}

/* Append the conditions under which row i references p. */
static void
put_conditions(StringInfo sql, const ForeignKey *fk)
{
	for (int i = 0; i < fk->n; i++)
	{
		Oid type = fk->types[i];
		Oid referenced_type;
		int32 typmod;
		Oid collation;

		/* Foreign keys are compared with the collation of the referenced column. */
		get_atttypetypmodcoll(fk->referenced, fk->referenced_columns[i], &referenced_type, &typmod,
							  &collation);
		if (i > 0)
			appendStringInfoString(sql, " AND ");
		generate_operator_clause(sql, column_of("p", fk->referenced, fk->referenced_columns[i]),
								 referenced_type, fk->equal[i],
								 psprintf("($%d)%s", i + 2, type_is_array(type) ? "" : "[g.i]"),
								 type);
		if (OidIsValid(collation))
			appendStringInfo(sql, " COLLATE %s", generate_collation_name(collation));
	}
}

/* Return a table for FROM: with its partitions, but without its inheritance children. */
static const char *
table_of(Oid relation)
{
	return psprintf("%s%s", get_rel_relkind(relation) == RELKIND_PARTITIONED_TABLE ? "" : "ONLY ",
					rp_pinned_name(relation));
}

/* Return a quoted column name with its alias. */
static const char *
column_of(const char *alias, Oid relation, AttrNumber attno)
{
	return psprintf("%s.%s", alias, quote_identifier(get_attname(relation, attno, false)));
}
