/*
 * row_body.c
 *	  One row as bytes that stay readable when the table's columns change. Called by
 *	  conflict/displaced.c and others.
 *
 * core/p2p_image.h has the format.
 *
 * Columns are matched by name, so a row can return to its table after columns were added or
 * dropped. If a column gets another name or type, the bytes are written again
 * (conflict/stored_rows.c). Generated columns are left out and computed again. A value is binary if
 * its type's binary form means the same on every server, since a joining node copies these bytes.
 * Otherwise it is text, written under the fixed settings of a worker.
 *
 * Decoding compares the columns with those of the open table. It does not use a relation map, as
 * apply/choose/stream.c does, because a dropped column would be an error there.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "executor/executor.h"
#include "executor/nodeModifyTable.h"
#include "mb/pg_wchar.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteHandler.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/lsyscache.h"
#include "utils/rel.h"

#include "p2p_image.h"

#include "rights/owner.h"
#include "rights/table_role.h"
#include "rows/key_hash.h"
#include "rows/row_body.h"
#include "rows/row_decode.h"
#include "tables/replica_identity.h"
#include "values/conversion.h"
#include "values/datum_text.h"
#include "values/sent_type.h"

static Bitmapset *key_columns(const RpRelationMap *map);
static void value_encode(Form_pg_attribute att, Datum datum, P2pValue *value);
static void value_convert(P2pColumn *column, P2pValue *value, const char *change,
						  Form_pg_attribute att);
static int attno_by_name(const void *a, const void *b, void *desc);
static int value_compare(Form_pg_attribute att, Datum a, Datum b);
static bytea *image_write(const P2pImage *image);
static P2pImage image_read(bytea *bytes);
static Datum value_missing(RpOpenRelation *open, int attno, bool *isnull);
static int column_find(TupleDesc desc, const char *name);

/* Encode a row, or only its key. */
bytea *
rp_rowbody_encode(RpOpenRelation *open, TupleTableSlot *row, bool key_only)
{
	P2pImage image = {.key_only = key_only};
	Bitmapset *key = key_columns(open->map);

	rp_rowbody_describe(open->rel, key, &image.relation);
	image.values = rp_rowbody_values(open->rel, key_only ? key : NULL, row);
	return image_write(&image);
}

const P2pValue *
rp_rowbody_read(bytea *bytes, P2pRelation *relation)
{
	P2pImage image = image_read(bytes);

	*relation = image.relation;
	return image.values;
}

bytea *
rp_rowbody_alter(bytea *bytes, const char *column, const char *new_name, const char *change,
				 Form_pg_attribute att)
{
	P2pImage image = image_read(bytes);
	P2pRelation relation = image.relation;
	P2pValue *values = image.values;
	uint32 n = 0;

	for (uint32 i = 0; i < relation.ncolumns; i++)
	{
		relation.columns[n] = relation.columns[i];
		values[n] = values[i];
		if (strcmp(relation.columns[i].name, column) == 0)
		{
			if (new_name[0] == '\0')
				continue;
			strlcpy(relation.columns[n].name, new_name, P2P_NAME_SIZE);
			if (change != NULL)
				value_convert(&relation.columns[n], &values[n], change, att);
		}
		n++;
	}
	image.relation.ncolumns = n;
	return image_write(&image);
}

bytea *
rp_rowbody_add(bytea *bytes, Form_pg_attribute att, const char *array)
{
	P2pImage image = image_read(bytes);
	uint32 n = image.relation.ncolumns++;

	if (image.key_only)
		return bytes;
	image.relation.columns =
		memcpy(palloc0_array(P2pColumn, n + 1), image.relation.columns, n * sizeof(P2pColumn));
	image.values = memcpy(palloc0_array(P2pValue, n + 1), image.values, n * sizeof(P2pValue));
	strlcpy(image.relation.columns[n].name, NameStr(att->attname), P2P_NAME_SIZE);
	rp_sent_type_set(&image.relation.columns[n], att->atttypid, att->atttypmod);
	if (array != NULL)
	{
		ArrayType *one = DatumGetArrayTypeP(rp_fill_check(att, array));

		value_encode(att, fetch_att(ARR_DATA_PTR(one), att->attbyval, att->attlen),
					 &image.values[n]);
	}
	else
		image.values[n].kind = P2P_VALUE_NULL;
	return image_write(&image);
}

/* Convert a value, if there is one, after a change of the column's type. */
static void
value_convert(P2pColumn *column, P2pValue *value, const char *change, Form_pg_attribute att)
{
	RpConversion *conversion =
		rp_conversion_make(column, list_make1(unconstify(char *, change)), att);
	bool isnull = true;
	Datum converted = (Datum) 0;

	if (conversion == NULL)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("a stored row does not say which type column \"%s\" had", column->name));
	if (value->kind != P2P_VALUE_ABSENT)
		converted = rp_conversion_run(conversion, value, NULL, &isnull);
	if (!isnull)
		value_encode(att, converted, value);
	else if (value->kind != P2P_VALUE_ABSENT)
		value->kind = P2P_VALUE_NULL;
	rp_sent_type_set(column, att->atttypid, att->atttypmod);
}

static bytea *
image_write(const P2pImage *image)
{
	P2pWriter writer;
	size_t size;
	bytea *bytes;

	p2p_writer_init(&writer, NULL, 0);
	p2p_put_image(&writer, image);
	size = writer.length;
	if (size > MaxAllocSize - VARHDRSZ)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("row of table \"%s\" is too large to be stored as a displaced row",
					   image->relation.name),
				errhint("Shorten the row, or change its unique value that another row also has."));
	bytes = palloc(VARHDRSZ + size);
	SET_VARSIZE(bytes, VARHDRSZ + size);
	p2p_writer_init(&writer, VARDATA(bytes), size);
	p2p_put_image(&writer, image);
	Assert(!writer.overflow);
	return bytes;
}

void
rp_rowbody_describe(Relation rel, const Bitmapset *key, P2pRelation *relation)
{
	TupleDesc desc = RelationGetDescr(rel);

	strlcpy(relation->schema, get_namespace_name(RelationGetNamespace(rel)), P2P_NAME_SIZE);
	strlcpy(relation->name, RelationGetRelationName(rel), P2P_NAME_SIZE);
	relation->columns = palloc0_array(P2pColumn, Max(desc->natts, 1));
	for (int a = 0; a < desc->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, a);
		P2pColumn *column = &relation->columns[relation->ncolumns];

		if (att->attisdropped || att->attgenerated)
			continue;
		strlcpy(column->name, NameStr(att->attname), P2P_NAME_SIZE);
		rp_sent_type_set(column, att->atttypid, att->atttypmod);
		column->flags = bms_is_member(a + 1, key) ? P2P_COLUMN_KEY : 0;
		relation->ncolumns++;
	}
}

/* Return the attribute numbers, from 1, of the key. */
static Bitmapset *
key_columns(const RpRelationMap *map)
{
	Bitmapset *key = NULL;

	for (int k = 0; k < map->nkeys; k++)
		key = bms_add_member(key, map->key_attnos[k] + 1);
	return key;
}

/* The values are in the order of the description. */
P2pValue *
rp_rowbody_values(Relation rel, const Bitmapset *only, TupleTableSlot *row)
{
	TupleDesc desc = RelationGetDescr(rel);
	P2pValue *values = palloc0_array(P2pValue, Max(desc->natts, 1));
	int n = 0;

	slot_getallattrs(row);
	for (int a = 0; a < desc->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, a);

		if (att->attisdropped || att->attgenerated)
			continue;
		if (only != NULL && !bms_is_member(a + 1, only))
			values[n].kind = P2P_VALUE_ABSENT;
		else if (row->tts_isnull[a])
			values[n].kind = P2P_VALUE_NULL;
		else
			value_encode(att, row->tts_values[a], &values[n]);
		n++;
	}
	return values;
}

/* Encode a value that is not null. */
static void
value_encode(Form_pg_attribute att, Datum datum, P2pValue *value)
{
	Oid base = getBaseType(att->atttypid);
	Oid function;
	bool varlena;

	if (rp_type_is_portable(base))
	{
		FmgrInfo send;
		bytea *bytes;

		getTypeBinaryOutputInfo(base, &function, &varlena);
		fmgr_info(function, &send);
		bytes = rp_datum_bytes(&send, datum);
		value->kind = P2P_VALUE_BINARY;
		value->data = (const uint8_t *) VARDATA(bytes);
		value->length = VARSIZE(bytes) - VARHDRSZ;
	}
	else
	{
		value->kind = P2P_VALUE_TEXT;
		value->data = (const uint8_t *) rp_datum_text(base, datum);
		value->length = strlen((const char *) value->data);
	}
}

/* Compare the keys of two rows, with the same result on every node. */
int
rp_rowbody_key_compare(RpOpenRelation *open, TupleTableSlot *a, TupleTableSlot *b)
{
	TupleDesc desc = RelationGetDescr(open->rel);
	int attnos[INDEX_MAX_KEYS];
	int order = 0;

	memcpy(attnos, open->map->key_attnos, sizeof(int) * open->map->nkeys);
	qsort_arg(attnos, open->map->nkeys, sizeof(int), attno_by_name, desc);
	slot_getallattrs(a);
	slot_getallattrs(b);
	for (int k = 0; k < open->map->nkeys && order == 0; k++)
	{
		int attno = attnos[k];

		order =
			value_compare(TupleDescAttr(desc, attno), a->tts_values[attno], b->tts_values[attno]);
	}
	return order;
}

/* Compare two attributes (0-based) by name, since the order of columns may differ between nodes. */
static int
attno_by_name(const void *a, const void *b, void *desc)
{
	return strcmp(NameStr(TupleDescAttr((TupleDesc) desc, *(const int *) a)->attname),
				  NameStr(TupleDescAttr((TupleDesc) desc, *(const int *) b)->attname));
}

/* Compare two values by their encoded bytes. The order only has to be the same on every node. */
static int
value_compare(Form_pg_attribute att, Datum a, Datum b)
{
	P2pValue va = {0};
	P2pValue vb = {0};
	int order;

	value_encode(att, a, &va);
	value_encode(att, b, &vb);
	order = memcmp(va.data, vb.data, Min(va.length, vb.length));
	if (order == 0 && va.length != vb.length)
		order = va.length < vb.length ? -1 : 1;
	return order;
}

/* Decode a row as a row of the table in its present form. */
void
rp_rowbody_decode(RpOpenRelation *open, bytea *bytes, TupleTableSlot *slot)
{
	TupleDesc desc = RelationGetDescr(open->rel);
	P2pImage image = image_read(bytes);
	P2pRelation relation = image.relation;
	P2pValue *values = image.values;
	bool key_only = image.key_only;
	bool *given = palloc0_array(bool, Max(desc->natts, 1));
	RpOwner before;

	rp_owner_begin(open->map->role, &before);
	ExecClearTuple(slot);
	memset(slot->tts_values, 0, sizeof(Datum) * desc->natts);
	memset(slot->tts_isnull, true, sizeof(bool) * desc->natts);
	for (uint32 i = 0; i < relation.ncolumns; i++)
	{
		int a = column_find(desc, relation.columns[i].name);

		if (a < 0)
			continue; /* dropped since */
		given[a] = true;
		if (values[i].kind != P2P_VALUE_BINARY && values[i].kind != P2P_VALUE_TEXT)
			continue;
		slot->tts_values[a] = rp_value_decode(&values[i], TupleDescAttr(desc, a)->atttypid);
		slot->tts_isnull[a] = false;
	}
	for (int a = 0; a < desc->natts && !key_only; a++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, a);

		if (!given[a] && !att->attisdropped && !att->attgenerated)
			slot->tts_values[a] = value_missing(open, a, &slot->tts_isnull[a]);
	}
	ExecStoreVirtualTuple(slot);
	slot->tts_tableOid = RelationGetRelid(open->rel);
	if (!key_only && desc->constr && desc->constr->has_generated_stored)
		ExecComputeStoredGenerated(open->result, open->estate, slot, CMD_INSERT);
	rp_owner_end(&before);
}

bytea *
rp_rowbody_key_encode(Relation rel, const Bitmapset *key, TupleTableSlot *row)
{
	P2pRelation relation = {0};
	P2pValue *values = rp_rowbody_values(rel, key, row);
	uint32 n = 0;

	rp_rowbody_describe(rel, key, &relation);
	for (uint32 i = 0; i < relation.ncolumns; i++)
	{
		if ((relation.columns[i].flags & P2P_COLUMN_KEY) == 0)
			continue;
		relation.columns[n] = relation.columns[i];
		values[n++] = values[i];
	}
	relation.ncolumns = n;
	return image_write(&(P2pImage) {relation, values, true});
}

void
rp_rowbody_key_decode(TupleDesc desc, Oid role, const Bitmapset *key, bytea *bytes,
					  TupleTableSlot *slot)
{
	P2pRelation relation;
	const P2pValue *values = rp_rowbody_read(bytes, &relation);
	RpOwner before;

	rp_owner_begin(role, &before);
	ExecClearTuple(slot);
	for (int a = 0; a < desc->natts; a++)
		slot->tts_values[a] = getmissingattr(desc, a + 1, &slot->tts_isnull[a]);
	for (uint32 i = 0; i < relation.ncolumns; i++)
	{
		int a = column_find(desc, relation.columns[i].name);

		if (a < 0 || !bms_is_member(a + 1, key) ||
			(values[i].kind != P2P_VALUE_BINARY && values[i].kind != P2P_VALUE_TEXT))
			continue;
		slot->tts_values[a] = rp_value_decode(&values[i], TupleDescAttr(desc, a)->atttypid);
		slot->tts_isnull[a] = false;
	}
	ExecStoreVirtualTuple(slot);
	rp_owner_end(&before);
}

RpKeyHash
rp_rowbody_key_hash(RpRelationMap *map, bytea *bytes, TupleTableSlot *slot)
{
	rp_rowbody_key_decode(map->desc, map->role, key_columns(map), bytes, slot);
	return rp_key_hash(map, slot);
}

/* Read an image into CurrentMemoryContext. Its values point into bytes. */
static P2pImage
image_read(bytea *bytes)
{
	P2pImage image;

	if (p2p_image_parse(VARDATA_ANY(bytes), VARSIZE_ANY_EXHDR(bytes),
						palloc(p2p_body_reader_memory()), &image) != P2P_OK)
		ereport(ERROR, errcode(ERRCODE_DATA_CORRUPTED),
				errmsg("malformed image of a displaced row"),
				errhint("Check whether a table in schema replp2p was modified manually."));
	return image;
}

/* Return the value of a column that did not exist when the row was encoded. */
static Datum
value_missing(RpOpenRelation *open, int attno, bool *isnull)
{
	TupleDesc desc = RelationGetDescr(open->rel);
	Expr *expr;
	RpOwner before;
	Datum value;

	if (TupleDescAttr(desc, attno)->atthasmissing)
		return getmissingattr(desc, attno + 1, isnull);
	expr = (Expr *) build_column_default(open->rel, attno + 1);
	if (expr == NULL)
	{
		*isnull = true;
		return (Datum) 0;
	}
	rp_owner_begin(rp_table_role(RelationGetRelid(open->rel), (Node *) expr), &before);
	value = ExecEvalExpr(ExecInitExpr(expression_planner(expr), NULL),
						 GetPerTupleExprContext(open->estate), isnull);
	rp_owner_end(&before);
	return value;
}

/* Return the attribute (0-based) with this name, or -1. */
static int
column_find(TupleDesc desc, const char *name)
{
	for (int a = 0; a < desc->natts; a++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, a);

		if (!att->attisdropped && !att->attgenerated && strcmp(NameStr(att->attname), name) == 0)
			return a;
	}
	return -1;
}
