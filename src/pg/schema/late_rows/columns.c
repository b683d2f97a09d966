/*
 * columns.c
 *	  The columns of tables, as they are now or were before a command.
 *
 * The catalogs are read with a snapshot that sees every transaction that has committed by now, and
 * the current transaction up to a given command. They are scanned directly, because an SQL query
 * would take longer than most schema changes do.
 *
 * Called by table_changes.c and alteration.c.
 */
#include "postgres.h"

#include "access/genam.h"
#include "access/htup_details.h"
#include "access/table.h"
#include "access/xact.h"
#include "catalog/partition.h"
#include "catalog/pg_constraint.h"
#include "catalog/pg_index.h"
#include "catalog/pg_inherits.h"
#include "catalog/pg_namespace.h"
#include "miscadmin.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"

#include "schema/late_rows/columns.h"
#include "server/compat_values.h"
#include "support/settings.h"
#include "values/datum_text.h"

/* Columns that are being read. */
typedef struct Reading
{
	bool present; /* the columns after the command are read */
	RpColumn *columns;
	uint64 n;
	uint64 room;
} Reading;

/*
 * Return copies of the rows of a catalog that have an oid in a column. index: InvalidOid if none
 * fits.
 */
static List *
rows_find(Oid catalog, Oid index, AttrNumber column, Oid oid)
{
	Relation rel = table_open(catalog, AccessShareLock);
	List *rows = NIL;
	ScanKeyData key;
	SysScanDesc scan;
	HeapTuple row;

	ScanKeyInit(&key, column, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(oid));
	scan = systable_beginscan(rel, index, OidIsValid(index), GetActiveSnapshot(), 1, &key);
	while ((row = systable_getnext(scan)) != NULL)
		rows = lappend(rows, heap_copytuple(row));
	systable_endscan(scan);
	table_close(rel, AccessShareLock);
	return rows;
}

/* Return the index of a table's key, or NULL. */
static Form_pg_index
key_find(Form_pg_class class)
{
	Form_pg_index primary = NULL;
	ListCell *cell;

	foreach(cell,
			rows_find(IndexRelationId, IndexIndrelidIndexId, Anum_pg_index_indrelid, class->oid))
	{
		Form_pg_index index = (Form_pg_index) GETSTRUCT((HeapTuple) lfirst(cell));

		if (index->indisexclusion)
			continue;
		if (index->indisreplident)
			return index;
		if (index->indisprimary && index->indimmediate)
			primary = index;
	}
	return class->relreplident == REPLICA_IDENTITY_DEFAULT ||
				   class->relreplident == REPLICA_IDENTITY_FULL
			   ? primary
			   : NULL;
}

/* Return the value that a column has in rows older than the column, as the text of an array. */
static char *
missing_value(HeapTuple attribute)
{
	Relation rel = table_open(AttributeRelationId, AccessShareLock);
	FmgrInfo output;
	bool isnull;
	Datum value =
		rp_tuple_column(attribute, Anum_pg_attribute_attmissingval, RelationGetDescr(rel), &isnull);

	table_close(rel, AccessShareLock);
	fmgr_info(F_ANYARRAY_OUT, &output);
	return isnull ? NULL : rp_output_text(&output, value);
}

/* Return whether a value from before a command has a text. Its type may be gone or altered. */
static bool
is_printable(Oid type)
{
	return get_typtype(type) != '\0' &&
		   (getBaseType(type) < FirstNormalObjectId || type_is_enum(getBaseType(type)));
}

/* Append an entry that is like `table`, and return it. */
static RpColumn *
column_append(Reading *reading, const RpColumn *table)
{
	if (reading->n == reading->room)
	{
		reading->room *= 2;
		reading->columns = repalloc_huge(reading->columns, sizeof(RpColumn) * reading->room);
	}
	reading->columns[reading->n] = *table;
	return &reading->columns[reading->n++];
}

static void
attributes_read(Reading *reading, const RpColumn *table, Form_pg_index key)
{
	uint64 before = reading->n;
	ListCell *cell;

	foreach(cell, rows_find(AttributeRelationId, AttributeRelidNumIndexId,
							Anum_pg_attribute_attrelid, table->relation))
	{
		Form_pg_attribute att = (Form_pg_attribute) GETSTRUCT((HeapTuple) lfirst(cell));
		RpColumn *column;

		if (att->attnum <= 0 || att->attisdropped)
			continue;
		column = column_append(reading, table);
		column->number = att->attnum;
		strlcpy(column->name, NameStr(att->attname), NAMEDATALEN);
		column->type = (RpColumnType) {att->atttypid, att->atttypmod};
		column->collation = att->attcollation;
		column->required = att->attnotnull;
		column->computed = att->attgenerated != '\0';
		if (att->atthasmissing && (reading->present || is_printable(att->atttypid)))
			column->value = missing_value(lfirst(cell));
		else
			column->value = NULL;
		for (int k = key != NULL ? key->indnkeyatts : 0; k > 0; k--)
		{
			if (key->indkey.values[k - 1] == att->attnum)
				column->key = k;
		}
	}
	if (reading->n == before)
		(void) column_append(reading, table);
}

/* Append the columns of a user's sequence, or of a permanent relation that has a row type. */
static void
relation_read(Reading *reading, Oid relation)
{
	List *rows = rows_find(RelationRelationId, ClassOidIndexId, Anum_pg_class_oid, relation);
	Form_pg_class class =
		rows != NIL ? (Form_pg_class) GETSTRUCT((HeapTuple) linitial(rows)) : NULL;
	RpColumn table = {.relation = relation};
	const char *owner;

	if (class == NULL ||
		(class->relkind == RELKIND_SEQUENCE
			 ? class->relpersistence == RELPERSISTENCE_TEMP
			 : !OidIsValid(class->reltype) || class->relpersistence != RELPERSISTENCE_PERMANENT))
		return;
	rows = rows_find(NamespaceRelationId, NamespaceOidIndexId, Anum_pg_namespace_oid,
					 class->relnamespace);
	if (rows == NIL)
		return;
	strlcpy(table.schema,
			NameStr(((Form_pg_namespace) GETSTRUCT((HeapTuple) linitial(rows)))->nspname),
			NAMEDATALEN);
	strlcpy(table.table, NameStr(class->relname), NAMEDATALEN);
	owner = GetUserNameFromId(class->relowner, true);
	strlcpy(table.owner, owner != NULL ? owner : "", NAMEDATALEN);
	table.is_table = class->relkind == RELKIND_RELATION;
	table.is_followed =
		table.is_table || class->relkind == RELKIND_SEQUENCE || class->relkind == RELKIND_MATVIEW;
	table.file = class->relfilenode;
	if (strcmp(table.schema, RP_SCHEMA) != 0)
		attributes_read(reading, &table, key_find(class));
}

/* Read the columns as this transaction's commands before `until` have left them. */
static RpColumns
columns_read(const RpTableCommand *command, CommandId until, bool present)
{
	Reading reading = {present, palloc_array(RpColumn, 8), 0, 8};
	List *relations = list_copy(command->relations);
	ListCell *schema;
	ListCell *cell;

	rp_columns_snapshot_push(until);
	foreach(schema, command->schemas)
	{
		foreach(cell, rows_find(RelationRelationId, InvalidOid, Anum_pg_class_relnamespace,
								lfirst_oid(schema)))
			relations =
				lappend_oid(relations, ((Form_pg_class) GETSTRUCT((HeapTuple) lfirst(cell)))->oid);
	}
	list_sort(relations, list_oid_cmp);
	list_deduplicate_oid(relations);
	foreach(cell, relations)
		relation_read(&reading, lfirst_oid(cell));
	PopActiveSnapshot();
	return (RpColumns) {reading.columns, reading.n};
}

void
rp_columns_read(const RpTableCommand *command, RpColumns *before, RpColumns *now)
{
	CommandCounterIncrement();
	*before = columns_read(command, command->before, false);
	*now = before->n == 0 ? *before : columns_read(command, GetCurrentCommandId(false), true);
}

List *
rp_columns_nullable(Oid relation, CommandId before)
{
	List *numbers = NIL;
	ListCell *cell;

	rp_columns_snapshot_push(before);
	foreach(cell, rows_find(AttributeRelationId, AttributeRelidNumIndexId,
							Anum_pg_attribute_attrelid, relation))
	{
		Form_pg_attribute att = (Form_pg_attribute) GETSTRUCT((HeapTuple) lfirst(cell));

		if (att->attnum > 0 && !att->attnotnull)
			numbers = lappend_int(numbers, att->attnum);
	}
	PopActiveSnapshot();
	return numbers;
}

List *
rp_table_checks(Oid relation, CommandId before)
{
	List *checks = NIL;
	ListCell *cell;

	rp_columns_snapshot_push(before);
	foreach(cell, rows_find(ConstraintRelationId, ConstraintRelidTypidNameIndexId,
							Anum_pg_constraint_conrelid, relation))
	{
		Form_pg_constraint constraint = (Form_pg_constraint) GETSTRUCT((HeapTuple) lfirst(cell));

		if (constraint->contype == CONSTRAINT_CHECK)
			checks = lappend_oid(checks, constraint->oid);
	}
	PopActiveSnapshot();
	list_sort(checks, list_oid_cmp);
	return checks;
}

bool
rp_was_outside_of_tree(Oid table, Oid parent)
{
	Oid root = llast_oid(lcons_oid(parent, get_partition_ancestors(parent)));
	List *rows;

	rp_columns_snapshot_push(FirstCommandId);
	while ((rows = rows_find(InheritsRelationId, InheritsRelidSeqnoIndexId,
							 Anum_pg_inherits_inhrelid, table)) != NIL)
		table = ((Form_pg_inherits) GETSTRUCT((HeapTuple) linitial(rows)))->inhparent;
	PopActiveSnapshot();
	return table != root;
}

void
rp_columns_snapshot_push(CommandId before)
{
	PushCopiedSnapshot(GetLatestSnapshot());
	GetActiveSnapshot()->curcid = before;
}

RpColumns
rp_columns_take(RpColumns *list, Oid relation)
{
	RpColumns table;

	for (; list->n > 0 && list->columns->relation < relation; list->n--)
		list->columns++;
	for (table = (RpColumns) {list->columns, 0}; list->n > 0 && list->columns->relation == relation;
		 list->n--)
	{
		list->columns++;
		table.n++;
	}
	return table;
}

Bitmapset *
rp_columns_key(const RpColumns *table)
{
	Bitmapset *key = NULL;

	for (uint64 i = 0; i < table->n; i++)
	{
		if (table->columns[i].key > 0 && table->columns[i].computed)
			return NULL;
		if (table->columns[i].key > 0)
			key = bms_add_member(key, table->columns[i].number);
	}
	return key;
}

bool
rp_columns_keep_key(const RpColumns *before, const RpColumns *now)
{
	return rp_columns_key(before) != NULL && bms_equal(rp_columns_key(before), rp_columns_key(now));
}
