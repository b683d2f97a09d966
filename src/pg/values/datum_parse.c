/*
 * datum_parse.c
 *	  Reads a value from its text, and runs no code of users.
 *
 * Input functions evaluate the conditions of all domains inside a value. The origin has done that
 * already, and a stored value need not pass again. For example, an assignment to one field of a
 * record leaves the others NULL. Besides, a key may be read in the session of an administrator.
 *
 * Nor does any reader of sent values apply a type modifier. A writer can store a value that exceeds
 * it, and a rounded key would be that of another row. If modifiers differ, conversion.c casts.
 *
 * So this file is the reverse of datum_text.c. It lets the server split a container into texts, and
 * calls the input functions of base types only. Only a superuser can define those.
 */
#include "postgres.h"

#include "access/htup_details.h"
#include "access/transam.h"
#include "catalog/pg_type.h"
#include "funcapi.h"
#include "miscadmin.h"
#include "utils/array.h"
#include "utils/builtins.h"
#include "utils/fmgroids.h"
#include "utils/lsyscache.h"
#include "utils/multirangetypes.h"
#include "utils/syscache.h"

#include "server/array_input.h"
#include "server/compat_values.h"
#include "server/compat_version.h"
#include "server/function_address.h"
#include "support/scratch.h"
#include "values/datum_parse.h"

/* Return whether values of a type, which is no domain itself, can contain a user's domain. */
static bool
is_container(Oid type)
{
	return type >= FirstNormalObjectId && (type_is_rowtype(type) || type_is_range(type) ||
										   type_is_multirange(type) || type_is_array(type));
}

/* Split the text of a record into its n fields. NULL stands for an SQL NULL. */
static char **
fields_split(char *string, int n)
{
	TupleDesc desc = CreateTemplateTupleDesc(n);
	char **fields = palloc_array(char *, n);
	Datum *values = palloc_array(Datum, n);
	bool *nulls = palloc_array(bool, n);
	HeapTupleData record = {0};
	Datum read;

	for (int i = 1; i <= n; i++)
		TupleDescInitEntry(desc, (AttrNumber) i, NULL, TEXTOID, -1, 0);
	/* no code of users: all fields are texts */
	read = OidInputFunctionCall(F_RECORD_IN, string, RECORDOID, rp_tupdesc_finish(desc)->tdtypmod);
	record.t_data = (HeapTupleHeader) DatumGetPointer(read);
	record.t_len = HeapTupleHeaderGetDatumLength(record.t_data);
	heap_deform_tuple(&record, desc, values, nulls);
	for (int i = 0; i < n; i++)
		fields[i] = nulls[i] ? NULL : TextDatumGetCString(values[i]);
	FreeTupleDesc(desc);
	return fields;
}

static Datum
record_parse(Oid type, char *string)
{
	TupleDesc desc = lookup_rowtype_tupdesc(type, -1);
	Datum *values = palloc0_array(Datum, desc->natts);
	bool *nulls = palloc_array(bool, desc->natts);
	HeapTuple record;
	char **fields;
	int n = 0;

	for (int i = 0; i < desc->natts; i++)
		n += !TupleDescAttr(desc, i)->attisdropped;
	fields = fields_split(string, n);
	for (int i = 0; i < desc->natts; i++)
	{
		Form_pg_attribute att = TupleDescAttr(desc, i);
		char *field = att->attisdropped ? NULL : *fields++;

		nulls[i] = field == NULL;
		if (field != NULL)
			values[i] = rp_datum_parse(att->atttypid, field);
	}
	record = heap_form_tuple(desc, values, nulls);
	ReleaseTupleDesc(desc);
	return HeapTupleGetDatum(record);
}

/* Return an array with the dimensions of `texts`, whose elements are containers. */
static ArrayType *
elements_parse(Oid element, ArrayType *texts)
{
	int16 length;
	bool by_value;
	char alignment;
	Datum *values;
	bool *nulls;
	int n;

	deconstruct_array(texts, TEXTOID, -1, false, TYPALIGN_INT, &values, &nulls, &n);
	get_typlenbyvalalign(element, &length, &by_value, &alignment);
	for (int i = 0; i < n; i++)
	{
		RpScratch scratch;

		if (nulls[i])
			continue;
		scratch = rp_scratch_begin();
		values[i] =
			rp_scratch_end_with(scratch, rp_datum_parse(element, TextDatumGetCString(values[i])));
	}
	return construct_md_array(values, nulls, ARR_NDIM(texts), ARR_DIMS(texts), ARR_LBOUND(texts),
							  element, length, by_value, alignment);
}

static Datum
array_parse(Oid element, char *string)
{
	Oid base = getBaseType(element);
	ArrayType *array;

	if (is_container(base))
		array = elements_parse(base, rp_array_split(element, string));
	else
	{
		/* no code of users: the elements contain no domain */
		array = DatumGetArrayTypeP(OidInputFunctionCall(F_ARRAY_IN, string, base, -1));
	}
	ARR_ELEMTYPE(array) = element;
	return PointerGetDatum(array);
}

pg_noreturn static void
text_refuse(Oid type)
{
	ereport(ERROR, errcode(ERRCODE_INVALID_TEXT_REPRESENTATION),
			errmsg("malformed value of type %s", format_type_be(type)),
			errhint("Give the column the same type on every node."));
}

/* Apart from its brackets, a range has the text of a record with two fields. */
static RangeType *
range_parse(Oid type, const char *string)
{
	TypeCacheEntry *described = lookup_type_cache(type, TYPECACHE_RANGE_INFO);
	int last = (int) strlen(string) - 1;
	RangeBound bounds[2];
	char **fields;

	if (strcmp(string, RANGE_EMPTY_LITERAL) == 0)
		return make_empty_range(described);
	if (last < 1 || strchr("[(", string[0]) == NULL || strchr("])", string[last]) == NULL)
		text_refuse(type);
	fields = fields_split(psprintf("(%.*s)", last - 1, string + 1), lengthof(bounds));
	bounds[0] = (RangeBound) {.inclusive = string[0] == '[', .lower = true};
	bounds[1] = (RangeBound) {.inclusive = string[last] == ']'};
	for (size_t i = 0; i < lengthof(bounds); i++)
	{
		bounds[i].infinite = fields[i] == NULL;
		if (fields[i] != NULL)
			bounds[i].val = rp_datum_parse(get_range_subtype(type), fields[i]);
	}
	return rp_range_make(described, &bounds[0], &bounds[1]);
}

/* Each range ends at a closing bracket outside of quotes. reshape.c escapes by backslashes. */
static Datum
multirange_parse(Oid type, const char *string)
{
	Oid range_type = get_multirange_range(type);
	RangeType **ranges = palloc_array(RangeType *, strlen(string) / strlen("(,),") + 1);
	const char *before = string; /* the brace or comma before the next range */
	bool is_quoted = false;
	int n = 0;

	for (const char *at = string; *at != '\0' && *before == (n == 0 ? '{' : ','); at++)
	{
		if (*at == '\\' && at[1] != '\0')
		{
			at++;
			continue;
		}
		is_quoted ^= *at == '"';
		if (is_quoted || (*at != ']' && *at != ')'))
			continue;
		ranges[n++] = range_parse(range_type, pnstrdup(before + 1, at - before));
		before = at + 1;
	}
	if (strcmp(before, n == 0 ? "{}" : "}") != 0)
		text_refuse(type);
	return MultirangeTypePGetDatum(
		make_multirange(type, lookup_type_cache(range_type, TYPECACHE_RANGE_INFO), n, ranges));
}

Datum
rp_datum_parse(Oid type, char *string)
{
	Oid input;
	Oid ioparam;

	check_stack_depth();
	CHECK_FOR_INTERRUPTS();
	type = getBaseType(type);
	if (!is_container(type))
	{
		getTypeInputInfo(type, &input, &ioparam);
		/* no code of users: the type contains no domain */
		return OidInputFunctionCall(input, string, ioparam, -1);
	}
	switch (get_typtype(type))
	{
		case TYPTYPE_COMPOSITE:
			return record_parse(type, string);
		case TYPTYPE_RANGE:
			return RangeTypePGetDatum(range_parse(type, string));
		case TYPTYPE_MULTIRANGE:
			return multirange_parse(type, string);
		default:
			return array_parse(get_element_type(type), string);
	}
}

bool
rp_input_may_check(Oid type)
{
	char kind = get_typtype(type);
	Oid part = kind == TYPTYPE_RANGE        ? get_range_subtype(type)
			   : kind == TYPTYPE_MULTIRANGE ? get_multirange_range(type)
											: get_element_type(type);

	check_stack_depth();
	return kind == TYPTYPE_DOMAIN || kind == TYPTYPE_COMPOSITE ||
		   (OidIsValid(part) && rp_input_may_check(part));
}

/* An input function whose second argument is the type of the value. */
static Datum
container_in(PG_FUNCTION_ARGS)
{
	return rp_datum_parse(PG_GETARG_OID(1), PG_GETARG_CSTRING(0));
}

Oid
rp_input_prepare(Oid type, FmgrInfo *input, MemoryContext memory)
{
	Oid base = getBaseType(type);
	Oid function;
	Oid ioparam;

	getTypeInputInfo(base, &function, &ioparam);
	fmgr_info_cxt(function, input, memory);
	if (!rp_input_may_check(base))
		return ioparam;
	(void) rp_function_divert(input, container_in);
	return base;
}
