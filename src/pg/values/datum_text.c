/*
 * datum_text.c
 *	  Returns the text of a value, with a bounded amount of memory.
 *
 * record_out() locks the relation of a composite type to read its columns. Capture must not wait
 * for that lock. The owner of the type could hold it for ever, and a synchronous commit that holds
 * it waits for capture. Decoding needs no lock, because its snapshot shows the columns as they
 * were.
 *
 * So this file takes a value apart until it reaches types without composite values, and calls their
 * output functions. It joins the texts as record_out(), range_out() and multirange_out() do.
 *
 * Arrays are taken apart, too: array_out() builds all texts before it checks their size, which can
 * be 300,000 times that of the stored value. The same holds for multiranges.
 *
 * A cast from "char" can put a zero byte into a text. Output functions stop there, so another node
 * would read a different value, perhaps the key of another row. Such a value has no text: ERROR.
 */
#include "postgres.h"

#include <ctype.h>

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_proc.h"
#include "catalog/pg_type.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/jsonb.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/multirangetypes.h"
#include "utils/rel.h"
#include "utils/snapmgr.h"
#include "utils/syscache.h"

#include "server/compat_values.h"
#include "server/compat_version.h"
#include "p2p_batch.h"

#include "values/datum_text.h"
#include "values/tsquery_text.h"

/* Besides white space, these characters make quotes necessary. */
#define FIELD_SPECIALS "\"\\(),"
#define BOUND_SPECIALS "\"\\()[],"

static char *record_text(Oid type, Datum value, size_t *budget);
static char *array_text(Oid element_type, Datum value, size_t *budget);
static char *multirange_text(Oid range_type, Datum value, size_t *budget);
static char *range_text(Oid type, const RangeType *range, size_t *budget);
static void part_append(StringInfo out, const char *part, const char *specials);

/* Return whether elements of this type can be long, and are separated by commas. */
static bool
is_long_element(Oid element)
{
	return OidIsValid(element) && get_typlen(element) == -1 &&
		   (char) GetSysCacheOid1(TYPEOID, Anum_pg_type_typdelim, ObjectIdGetDatum(element)) == ',';
}

/* Return whether the output function of a type must not be called directly. */
static bool
is_taken_apart(Oid type)
{
	for (;;)
	{
		char kind;

		type = getBaseType(type);
		kind = get_typtype(type);
		if (kind == TYPTYPE_COMPOSITE || kind == TYPTYPE_MULTIRANGE || type == TSQUERYOID ||
			is_long_element(get_element_type(type)))
			return true;
		type = kind == TYPTYPE_RANGE ? get_range_subtype(type) : get_element_type(type);
		if (!OidIsValid(type))
			return false;
		if (kind == TYPTYPE_RANGE && get_typlen(type) == -1) /* a bound may have a zero byte */
			return true;
	}
}

pg_noreturn static void
zero_byte_error(void)
{
	ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
			errmsg("a text with a zero byte cannot be replicated"),
			errhint("Correct or delete the row on the node that has written it."));
}

static void
jsonb_check(Datum value)
{
	JsonbIterator *iterator = JsonbIteratorInit(&DatumGetJsonbP(value)->root);
	JsonbIteratorToken token;
	JsonbValue part;

	while ((token = JsonbIteratorNext(&iterator, &part, false)) != WJB_DONE)
	{
		if ((token == WJB_KEY || token == WJB_VALUE || token == WJB_ELEM) &&
			part.type == jbvString &&
			memchr(part.val.string.val, '\0', part.val.string.len) != NULL)
			zero_byte_error();
	}
}

/* Return whether an output function copies the bytes of a text. citext uses textout(), too. */
static bool
copies_text(Oid output)
{
	HeapTuple tuple;
	bool isnull;
	bool copies;

	if (output < FirstNormalObjectId)
		return output == F_TEXTOUT || output == F_VARCHAROUT || output == F_BPCHAROUT ||
			   output == F_XML_OUT;
	tuple = SearchSysCache1(PROCOID, ObjectIdGetDatum(output));
	if (!HeapTupleIsValid(tuple))
		elog(ERROR, "cache lookup failed for function %u", output);
	copies =
		strcmp(TextDatumGetCString(SysCacheGetAttr(PROCOID, tuple, Anum_pg_proc_prosrc, &isnull)),
			   "textout") == 0;
	ReleaseSysCache(tuple);
	return copies;
}

/* Call the output function of a type that is not taken apart. */
static char *
simple_text(FmgrInfo *output, Datum value)
{
	bool is_text = copies_text(output->fn_oid);

	if (is_text || output->fn_oid == F_JSONB_OUT)
		value = PointerGetDatum(PG_DETOAST_DATUM(value));
	if (output->fn_oid == F_JSONB_OUT)
		jsonb_check(value);
	else if (is_text && memchr(VARDATA(DatumGetPointer(value)), '\0',
							   VARSIZE(DatumGetPointer(value)) - VARHDRSZ) != NULL)
		zero_byte_error();
	return OutputFunctionCall(output, value);
}

bytea *
rp_datum_bytes(FmgrInfo *send, Datum value)
{
	if (send->fn_oid == F_JSONB_SEND || send->fn_oid == F_ARRAY_SEND)
		value = PointerGetDatum(PG_DETOAST_DATUM(value));
	if (send->fn_oid == F_JSONB_SEND)
		jsonb_check(value);
	else if (send->fn_oid == F_ARRAY_SEND && ARR_ELEMTYPE(DatumGetArrayTypeP(value)) == JSONBOID)
	{
		ArrayIterator elements = array_create_iterator(DatumGetArrayTypeP(value), 0, NULL);
		Datum element;
		bool isnull;

		while (array_iterate(elements, &element, &isnull))
		{
			if (!isnull)
				jsonb_check(element);
		}
	}
	return SendFunctionCall(send, value);
}

static char *
any_text(Oid type, Datum value, size_t *budget)
{
	FmgrInfo function;
	Oid output;
	bool is_varlena;

	check_stack_depth();
	type = getBaseType(type);
	if (type == TSQUERYOID)
		return rp_tsquery_text(value);
	if (!is_taken_apart(type))
	{
		getTypeOutputInfo(type, &output, &is_varlena);
		fmgr_info(output, &function);
		return simple_text(&function, value);
	}
	switch (get_typtype(type))
	{
		case TYPTYPE_COMPOSITE:
			return record_text(type, value, budget);
		case TYPTYPE_RANGE:
			return range_text(type, DatumGetRangeTypeP(value), budget);
		case TYPTYPE_MULTIRANGE:
			return multirange_text(get_multirange_range(type), value, budget);
		default:
			return array_text(get_element_type(type), value, budget);
	}
}

static void
size_check(size_t size, size_t limit)
{
	if (size > limit)
		ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
				errmsg("the text of a value is too large to be replicated"));
}

char *
rp_datum_text_within(Oid type, Datum value, size_t *budget)
{
	char *text = any_text(type, value, budget);
	size_t size = strlen(text);

	size_check(size, *budget);
	*budget -= size;
	return text;
}

char *
rp_datum_text(Oid type, Datum value)
{
	size_t budget = MaxAllocSize;

	return rp_datum_text_within(type, value, &budget);
}

char *
rp_output_text(FmgrInfo *output, Datum value)
{
	size_t budget = MaxAllocSize;
	void *whole;

	switch (output->fn_oid)
	{
		case F_ARRAY_OUT:
		case F_ANYARRAY_OUT:
			whole = PG_DETOAST_DATUM(value);
			value = PointerGetDatum(whole);
			if (is_long_element(ARR_ELEMTYPE((ArrayType *) whole)))
				return array_text(ARR_ELEMTYPE((ArrayType *) whole), value, &budget);
			break;
		case F_RECORD_OUT:
			whole = PG_DETOAST_DATUM(value);
			return record_text(HeapTupleHeaderGetTypeId((HeapTupleHeader) whole),
							   PointerGetDatum(whole), &budget);
		case F_TSQUERYOUT:
			return rp_tsquery_text(value);
		case F_RANGE_OUT:
			whole = PG_DETOAST_DATUM(value);
			return rp_datum_text(RangeTypeGetOid((RangeType *) whole), PointerGetDatum(whole));
		case F_MULTIRANGE_OUT:
			whole = PG_DETOAST_DATUM(value);
			return rp_datum_text(MultirangeTypeGetOid((MultirangeType *) whole),
								 PointerGetDatum(whole));
	}
	return simple_text(output, value);
}

/* Return the columns of a composite type. Takes no lock during decoding. */
static TupleDesc
columns_of(Oid type)
{
	Relation relation;
	TupleDesc desc;

	if (!HistoricSnapshotActive())
		return lookup_rowtype_tupdesc_copy(type, -1);
	relation = RelationIdGetRelation(get_typ_typrelid(type));
	if (!RelationIsValid(relation))
		elog(ERROR, "could not open the relation of type %u", type);
	desc = CreateTupleDescCopyConstr(RelationGetDescr(relation));
	RelationClose(relation);
	return desc;
}

static char *
record_text(Oid type, Datum value, size_t *budget)
{
	HeapTupleData tuple = {.t_data = rp_composite_copy(value)};
	const char *separator = "";
	TupleDesc desc = columns_of(type);
	Datum *values = palloc(desc->natts * sizeof(Datum));
	bool *nulls = palloc(desc->natts * sizeof(bool));
	StringInfoData out;

	tuple.t_len = HeapTupleHeaderGetDatumLength(tuple.t_data);
	heap_deform_tuple(&tuple, desc, values, nulls);
	initStringInfo(&out);
	appendStringInfoChar(&out, '(');
	for (int i = 0; i < desc->natts; i++)
	{
		if (TupleDescAttr(desc, i)->attisdropped)
			continue;
		appendStringInfoString(&out, separator);
		separator = ",";
		if (!nulls[i])
			part_append(&out,
						rp_datum_text_within(TupleDescAttr(desc, i)->atttypid, values[i], budget),
						FIELD_SPECIALS);
	}
	appendStringInfoChar(&out, ')');
	return out.data;
}

/* Let the server print an array of the elements' texts. */
static char *
array_text(Oid element_type, Datum value, size_t *budget)
{
	ArrayType *array = DatumGetArrayTypeP(value);
	MemoryContext scratch =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p array element", ALLOCSET_SMALL_SIZES);
	int16 length;
	bool by_value;
	char alignment;
	Datum *elements;
	bool *nulls;
	size_t size = 0;
	int n;

	get_typlenbyvalalign(element_type, &length, &by_value, &alignment);
	deconstruct_array(array, element_type, length, by_value, alignment, &elements, &nulls, &n);
	for (int i = 0; i < n; i++)
	{
		MemoryContext caller;
		const char *element;

		if (nulls[i])
			continue;
		CHECK_FOR_INTERRUPTS();
		caller = MemoryContextSwitchTo(scratch);
		element = rp_datum_text_within(element_type, elements[i], budget);
		MemoryContextSwitchTo(caller);
		size += strlen(element);
		size_check(size, P2P_BATCH_MAX_BODY);
		elements[i] = CStringGetTextDatum(element);
		MemoryContextReset(scratch);
	}
	MemoryContextDelete(scratch);
	array = construct_md_array(elements, nulls, ARR_NDIM(array), ARR_DIMS(array), ARR_LBOUND(array),
							   TEXTOID, -1, false, TYPALIGN_INT);
	return OidOutputFunctionCall(F_ARRAY_OUT, PointerGetDatum(array));
}

static char *
multirange_text(Oid range_type, Datum value, size_t *budget)
{
	MemoryContext scratch =
		AllocSetContextCreate(CurrentMemoryContext, "replp2p range", ALLOCSET_DEFAULT_SIZES);
	RangeType **ranges;
	int32 n;
	StringInfoData out;

	multirange_deserialize(lookup_type_cache(range_type, TYPECACHE_RANGE_INFO),
						   DatumGetMultirangeTypeP(value), &n, &ranges);
	initStringInfo(&out);
	appendStringInfoChar(&out, '{');
	for (int i = 0; i < n; i++)
	{
		MemoryContext caller = MemoryContextSwitchTo(scratch);

		CHECK_FOR_INTERRUPTS();
		appendStringInfo(&out, "%s%s", i > 0 ? "," : "", range_text(range_type, ranges[i], budget));
		size_check(out.len, P2P_BATCH_MAX_BODY);
		MemoryContextSwitchTo(caller);
		MemoryContextReset(scratch);
	}
	MemoryContextDelete(scratch);
	appendStringInfoChar(&out, '}');
	return out.data;
}

static char *
range_text(Oid type, const RangeType *range, size_t *budget)
{
	Oid subtype = get_range_subtype(type);
	RangeBound lower;
	RangeBound upper;
	bool is_empty;
	StringInfoData out;

	range_deserialize(lookup_type_cache(type, TYPECACHE_RANGE_INFO), range, &lower, &upper,
					  &is_empty);
	if (is_empty)
		return pstrdup(RANGE_EMPTY_LITERAL);
	initStringInfo(&out);
	appendStringInfoChar(&out, lower.inclusive ? '[' : '(');
	if (!lower.infinite)
		part_append(&out, rp_datum_text_within(subtype, lower.val, budget), BOUND_SPECIALS);
	appendStringInfoChar(&out, ',');
	if (!upper.infinite)
		part_append(&out, rp_datum_text_within(subtype, upper.val, budget), BOUND_SPECIALS);
	appendStringInfoChar(&out, upper.inclusive ? ']' : ')');
	return out.data;
}

/* Append the text of a field or a bound, in quotes if it needs them. */
static void
part_append(StringInfo out, const char *part, const char *specials)
{
	bool needs_quotes = part[0] == '\0';

	for (const char *c = part; *c != '\0' && !needs_quotes; c++)
		needs_quotes = strchr(specials, *c) != NULL || isspace((unsigned char) *c);
	if (!needs_quotes)
	{
		appendStringInfoString(out, part);
		return;
	}
	appendStringInfoChar(out, '"');
	for (const char *c = part; *c != '\0'; c++)
	{
		if (*c == '"' || *c == '\\')
			appendStringInfoCharMacro(out, *c);
		appendStringInfoCharMacro(out, *c);
	}
	appendStringInfoChar(out, '"');
}
