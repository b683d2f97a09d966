/*
 * rows_check.c
 *	  Checks the rows on a holder before a schema change that they could make fail.
 *
 * A partitioned table can have its partitions on different nodes, so that no node has all rows.
 * Each partition is then checked by a query here, which fetches its rows like any other query. A
 * row that is written between the query and the change is treated like a concurrent write of
 * another node (schema/late_rows/relax.c).
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/relation.h"
#include "access/sysattr.h"
#include "catalog/pg_constraint.h"
#include "executor/spi.h"
#include "miscadmin.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "parser/parse_coerce.h"
#include "parser/parse_expr.h"
#include "parser/parse_relation.h"
#include "parser/parse_type.h"
#include "utils/acl.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "placement/rows_check.h"
#include "query/catalog.h"
#include "query/constraint.h"
#include "query/pinned_name.h"
#include "query/tree_query.h"
#include "rights/owner.h"
#include "server/compat_constraints.h"
#include "server/compat_statements.h"
#include "server/compat_version.h"

/*
 * Run a query as the owner of the table, whose rights the client has, and with the settings of the
 * client. Returns whether it has a row. $1 in the text stands for the expression `tree`.
 */
static bool
query_finds(Oid relation, const char *targets, const char *rest, Node *tree)
{
	RpOwner before;
	const char *query;
	bool finds;

	if (!has_privs_of_role(GetUserId(), rp_table_owner(relation)))
		aclcheck_error(ACLCHECK_NOT_OWNER, OBJECT_TABLE, get_rel_name(relation));
	rp_owner_begin_as_is(rp_table_owner(relation), &before);
	query = psprintf("SELECT %s FROM ONLY %s %s LIMIT 1", targets, rp_pinned_name(relation), rest);
	SPI_connect();
	rp_tree_query_run(query, list_make1(tree));
	finds = SPI_processed > 0;
	(void) SPI_finish();
	rp_owner_end(&before);
	return finds;
}

bool
rp_rows_exist(Oid relation)
{
	return query_finds(relation, "", "", NULL);
}

/* Add the names of a table and of one of its parts to an error, as the server does. */
static int
names_report(Oid relation, int field, const char *name)
{
	err_generic_string(PG_DIAG_SCHEMA_NAME, get_namespace_name(get_rel_namespace(relation)));
	err_generic_string(PG_DIAG_TABLE_NAME, get_rel_name(relation));
	return name != NULL ? err_generic_string(field, name) : 0;
}

pg_noreturn static void
null_refuse(Oid relation, const char *column)
{
	ereport(ERROR, errcode(ERRCODE_NOT_NULL_VIOLATION),
			errmsg("column \"%s\" of relation \"%s\" contains null values", column,
				   get_rel_name(relation)),
			names_report(relation, PG_DIAG_COLUMN_NAME, column));
}

/* ERROR if a column is NULL in some row; or with `value`, if that expression is. */
static void
nulls_check(Oid relation, const char *column, Node *value)
{
	if (query_finds(relation, "",
					psprintf("WHERE %s IS NOT DISTINCT FROM NULL",
							 value != NULL ? "$1" : quote_identifier(column)),
					value))
		null_refuse(relation, column);
}

static void
condition_check(Oid relation, const char *name, Node *condition)
{
	if (!query_finds(relation, "", "WHERE NOT $1", condition))
		return;
	ereport(ERROR, errcode(ERRCODE_CHECK_VIOLATION),
			name != NULL
				? errmsg("check constraint \"%s\" of relation \"%s\" is violated by some row", name,
						 get_rel_name(relation))
				: errmsg("the check constraint is violated by some row of relation \"%s\"",
						 get_rel_name(relation)),
			names_report(relation, PG_DIAG_CONSTRAINT_NAME, name));
}

/*
 * Return a state in which an expression of a command can name the columns of a table. Analysis
 * changes the expression, so give it a copy. And keep no lock on the table: the command waits for
 * the schema lock next.
 */
static ParseState *
parse_begin(Relation rel)
{
	ParseState *state = make_parsestate(NULL);

	addNSItemToQuery(state,
					 addRangeTableEntryForRelation(state, rel, AccessShareLock, NULL, false, true),
					 false, true, true);
	return state;
}

/*
 * Check a constraint that is added. Returns false if it is not one of a kind that a query can
 * check.
 */
static bool
added_check(Oid relation, const Constraint *constraint)
{
	Relation rel;
	ParseState *state;
	Node *condition;

	if (constraint->contype != CONSTR_CHECK || constraint->raw_expr == NULL)
		return false;
	rel = relation_open(relation, AccessShareLock);
	state = parse_begin(rel);
	condition = coerce_to_boolean(state,
								  transformExpr(state, copyObject(constraint->raw_expr),
												EXPR_KIND_CHECK_CONSTRAINT),
								  "CHECK");
	condition_check(relation, constraint->conname, condition);
	free_parsestate(state);
	relation_close(rel, AccessShareLock);
	return true;
}

/*
 * Check a constraint that is validated. Returns false if it is not one of a kind that a query can
 * check.
 */
static bool
validated_check(Oid relation, const char *name)
{
	HeapTuple tuple = rp_constraint_row(relation, name);
	Datum condition;
	bool isnull;

	if (tuple == NULL || ((Form_pg_constraint) GETSTRUCT(tuple))->contype != CONSTRAINT_CHECK)
		return false;
	condition = SysCacheGetAttr(CONSTROID, tuple, Anum_pg_constraint_conbin, &isnull);
	condition_check(relation, name, stringToNode(TextDatumGetCString(condition)));
	return true;
}

/*
 * Compute an expression of a command for each row, and convert it to the type of a column, as an
 * assignment does. Returns the converted expression; NULL if the command itself fails, and says
 * why.
 */
static Node *
values_compute(Oid relation, Node *expression, ParseExprKind kind, const TypeName *name)
{
	Relation rel = relation_open(relation, AccessShareLock);
	ParseState *state = parse_begin(rel);
	Node *value = transformExpr(state, copyObject(expression), kind);
	Oid type;
	int32 typmod;

	typenameTypeIdAndMod(state, name, &type, &typmod);
	value = coerce_to_target_type(state, value, exprType(value), type, typmod, COERCION_ASSIGNMENT,
								  COERCE_IMPLICIT_CAST, -1);
	if (value != NULL)
		(void) query_finds(relation, "pg_catalog.count($1)", "", value);
	free_parsestate(state);
	relation_close(rel, AccessShareLock);
	return value;
}

/*
 * Return the columns of a table's unique key, of which it has only one, offset by
 * FirstLowInvalidHeapAttributeNumber.
 */
static Bitmapset *
key_columns(Oid relation)
{
	Relation rel = relation_open(relation, AccessShareLock);
	Bitmapset *columns = RelationGetIndexAttrBitmap(rel, INDEX_ATTR_BITMAP_KEY);

	relation_close(rel, AccessShareLock);
	return columns;
}

bool
rp_rows_key_changes(Oid relation, const AlterTableCmd *change)
{
	return change->subtype == AT_AlterColumnType &&
		   bms_is_member(get_attnum(relation, change->name) - FirstLowInvalidHeapAttributeNumber,
						 key_columns(relation));
}

/* ERROR if two rows have the same key when one of its columns has this value. */
static void
key_check(Oid relation, const char *column, Node *value)
{
	Bitmapset *columns = key_columns(relation);
	const char *key = "$1";

	for (int i = bms_next_member(columns, -1); i >= 0; i = bms_next_member(columns, i))
	{
		const char *name =
			get_attname(relation, (AttrNumber) (i + FirstLowInvalidHeapAttributeNumber), false);

		if (strcmp(name, column) != 0)
			key = psprintf("%s, %s", key, quote_identifier(name));
	}
	if (query_finds(relation, "",
					psprintf("GROUP BY ROW(%s) HAVING pg_catalog.count(*) OPERATOR(pg_catalog.>) 1",
							 key),
					value))
		ereport(ERROR, errcode(ERRCODE_UNIQUE_VIOLATION),
				errmsg("could not change the type of column \"%s\" of relation \"%s\"", column,
					   get_rel_name(relation)),
				errdetail("Two rows would have the same key."));
}

/* Return whether a column is NOT NULL. */
static bool
is_required(Oid relation, const char *column)
{
	HeapTuple tuple = SearchSysCacheAttName(relation, column);
	bool required = HeapTupleIsValid(tuple) && ((Form_pg_attribute) GETSTRUCT(tuple))->attnotnull;

	if (HeapTupleIsValid(tuple))
		ReleaseSysCache(tuple);
	return required;
}

/* Convert the values of a column to another type. Returns false if the key gets a collation. */
static bool
type_check(Oid relation, const AlterTableCmd *change)
{
	const ColumnDef *changed = castNode(ColumnDef, change->def);
	bool is_key = rp_rows_key_changes(relation, change);
	ColumnRef *old = makeNode(ColumnRef);
	Node *value;

	if (get_attnum(relation, change->name) <= 0)
		return true; /* the command itself fails */
	old->fields = list_make1(makeString(change->name));
	old->location = -1;
	if (is_key && changed->collClause != NULL)
		return false;
	value =
		values_compute(relation, changed->raw_default != NULL ? changed->raw_default : (Node *) old,
					   EXPR_KIND_ALTER_COL_TRANSFORM, changed->typeName);
	if (value != NULL && is_required(relation, change->name))
		nulls_check(relation, change->name, value);
	if (value != NULL && is_key)
		key_check(relation, change->name, value);
	return true;
}

/* Check a new column that has to get a value. Returns false if that cannot be checked from here. */
static bool
column_check(Oid relation, const ColumnDef *column)
{
	Node *generated = NULL;
	bool is_not_null = column->is_not_null;
	Oid type;
	ListCell *cell;

	foreach(cell, column->constraints)
	{
		const Constraint *constraint = lfirst(cell);

		if (constraint->contype == CONSTR_NOTNULL)
			is_not_null = true;
		else if (constraint->contype == CONSTR_GENERATED &&
				 rp_generated_kind(constraint) == ATTRIBUTE_GENERATED_STORED)
			generated = constraint->raw_expr;
		else
			return false;
	}
	type = LookupTypeNameOid(NULL, column->typeName, true);
	if (!OidIsValid(type) || get_typtype(type) == TYPTYPE_DOMAIN ||
		(generated != NULL && is_not_null))
		return false; /* bigserial, for example, is no type */
	if (generated != NULL)
		(void) values_compute(relation, generated, EXPR_KIND_GENERATED_COLUMN, column->typeName);
	else if (rp_rows_exist(relation))
		null_refuse(relation, column->colname);
	return true;
}

bool
rp_rows_check(Oid relation, const AlterTableCmd *change)
{
	switch (rp_part_demand(change))
	{
		case RP_DEMANDS_NOT_NULL:
			if (get_attnum(relation, change->name) > 0)
				nulls_check(relation, change->name, NULL);
			return true;
		case RP_DEMANDS_COLUMN:
			return column_check(relation, castNode(ColumnDef, change->def));
		case RP_DEMANDS_CONSTRAINT:
			return added_check(relation, castNode(Constraint, change->def));
		case RP_DEMANDS_VALID:
		case RP_DEMANDS_ENFORCED:
			return validated_check(relation, rp_part_constraint_name(change));
		case RP_DEMANDS_TYPE:
			return type_check(relation, change);
		default: /* the caller refuses it */
			return false;
	}
}
