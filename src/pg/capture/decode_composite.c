/*
 * decode_composite.c
 *	  Returns the text of a value that contains composite values, without a lock on their types.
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
 * be 300,000 times that of the stored value.
 *
 * Called by decode.c and decode_relation.c.
 */
#include "postgres.h"

#include <ctype.h>

#include "access/htup_details.h"
#include "catalog/pg_type.h"
#include "lib/stringinfo.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/memutils.h"
#include "utils/multirangetypes.h"
#include "utils/rel.h"
#include "utils/syscache.h"

#include "p2p_batch.h"

#include "capture/decode_composite.h"
#include "support/compat.h"

/* Besides white space, these characters make quotes necessary. */
#define FIELD_SPECIALS "\"\\(),"
#define BOUND_SPECIALS "\"\\()[],"

static char *record_text(Oid type, Datum value);
static char *array_text(Oid element_type, Datum value);
static char *multirange_text(Oid range_type, Datum value);
static char *range_text(Oid type, const RangeType *range);
static void part_append(StringInfo out, const char *part, const char *specials);

/* Return whether a type is an array whose elements can have a long text, and are separated as
 * usual. */
static bool
has_long_elements(Oid type)
{
	Oid element = get_element_type(type);

	return OidIsValid(element) && get_typlen(element) == -1 &&
		   (char) GetSysCacheOid1(TYPEOID, Anum_pg_type_typdelim, ObjectIdGetDatum(element)) == ',';
}

bool
rp_type_is_taken_apart(Oid type)
{
	for (;;)
	{
		char kind;

		type = getBaseType(type);
		kind = get_typtype(type);
		if (kind == TYPTYPE_COMPOSITE || has_long_elements(type))
			return true;
		type = kind == TYPTYPE_RANGE        ? get_range_subtype(type)
			   : kind == TYPTYPE_MULTIRANGE ? get_multirange_range(type)
											: get_element_type(type);
		if (!OidIsValid(type))
			return false;
	}
}

char *
rp_decode_composite(Oid type, Datum value)
{
	Oid output;
	bool is_varlena;

	check_stack_depth();
	type = getBaseType(type);
	if (!rp_type_is_taken_apart(type))
	{
		getTypeOutputInfo(type, &output, &is_varlena);
		return OidOutputFunctionCall(output, value);
	}
	switch (get_typtype(type))
	{
		case TYPTYPE_COMPOSITE:
			return record_text(type, value);
		case TYPTYPE_RANGE:
			return range_text(type, DatumGetRangeTypeP(value));
		case TYPTYPE_MULTIRANGE:
			return multirange_text(get_multirange_range(type), value);
		default:
			return array_text(get_element_type(type), value);
	}
}

static char *
record_text(Oid type, Datum value)
{
	HeapTupleData tuple = {.t_data = rp_composite_copy(value)};
	Relation relation = RelationIdGetRelation(get_typ_typrelid(type));
	const char *separator = "";
	TupleDesc desc;
	Datum *values;
	bool *nulls;
	StringInfoData out;

	if (!RelationIsValid(relation))
		elog(ERROR, "could not open the relation of type %u", type);
	desc = CreateTupleDescCopyConstr(RelationGetDescr(relation));
	RelationClose(relation);
	values = palloc(desc->natts * sizeof(Datum));
	nulls = palloc(desc->natts * sizeof(bool));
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
			part_append(&out, rp_decode_composite(TupleDescAttr(desc, i)->atttypid, values[i]),
						FIELD_SPECIALS);
	}
	appendStringInfoChar(&out, ')');
	return out.data;
}

/* Let the server print an array of the elements' texts. */
static char *
array_text(Oid element_type, Datum value)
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
		element = rp_decode_composite(element_type, elements[i]);
		MemoryContextSwitchTo(caller);
		if ((size += strlen(element)) > P2P_BATCH_MAX_BODY)
			ereport(ERROR, errcode(ERRCODE_PROGRAM_LIMIT_EXCEEDED),
					errmsg("the text of an array is too large to be replicated"));
		elements[i] = CStringGetTextDatum(element);
		MemoryContextReset(scratch);
	}
	MemoryContextDelete(scratch);
	array = construct_md_array(elements, nulls, ARR_NDIM(array), ARR_DIMS(array), ARR_LBOUND(array),
							   TEXTOID, -1, false, TYPALIGN_INT);
	return OidOutputFunctionCall(F_ARRAY_OUT, PointerGetDatum(array));
}

static char *
multirange_text(Oid range_type, Datum value)
{
	RangeType **ranges;
	int32 n;
	StringInfoData out;

	multirange_deserialize(lookup_type_cache(range_type, TYPECACHE_RANGE_INFO),
						   DatumGetMultirangeTypeP(value), &n, &ranges);
	initStringInfo(&out);
	appendStringInfoChar(&out, '{');
	for (int i = 0; i < n; i++)
		appendStringInfo(&out, "%s%s", i > 0 ? "," : "", range_text(range_type, ranges[i]));
	appendStringInfoChar(&out, '}');
	return out.data;
}

static char *
range_text(Oid type, const RangeType *range)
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
		part_append(&out, rp_decode_composite(subtype, lower.val), BOUND_SPECIALS);
	appendStringInfoChar(&out, ',');
	if (!upper.infinite)
		part_append(&out, rp_decode_composite(subtype, upper.val), BOUND_SPECIALS);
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
